//! Stores a folder or file of a backup in a running cluster.
//!
//! # Layout
//! - `destination`: what the cluster has there; `plan`: what is to change; `transfer`: changes it
//! - `saved`: which metadata returns; `content`: reads a file; `in_use`: waits for mounts; `hard_links`: links names again
//!
//! # What it does not guarantee
//! - Readers see a mixture until it has ended. An interrupted run is completed by the next one.

mod content;
mod destination;
mod hard_links;
mod in_use;
mod plan;
mod saved;
mod transfer;

pub use self::content::Content;
pub use self::destination::Destination;
pub use self::in_use::await_unused;
pub use self::plan::{Plan, Present, Reach};
pub use self::transfer::{Done, Transfer};

/// Something that is no failure, but that the user may not expect.
pub enum Event<'a> {
    /// The cluster has not said which files lack their content, for this reason. Files that look unchanged are not stored again.
    ContentUnchecked(&'a str),
    /// A mount uses a file that is to change. The text names both.
    Waiting(&'a str),
    /// A hard link returns as a copy.
    NotLinked {
        /// The name of the copy.
        name: &'a str,
        /// The other name of the file.
        original: &'a str,
        /// Why the link was not made.
        why: &'a str,
    },
}
