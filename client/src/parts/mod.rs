//! Uploads in parts, as S3 clients and browsers make them. An upload and its parts are [internal](gossamer_proto::name::internal) files
//! until their chunks are joined into an object.
//!
//! - [`Tree`]: hashes a part while it arrives, so that the BLAKE3 of the whole object is known without reading the part again
//! - [`list`], [`look_up`], [`are_whole`], [`join`]: find the parts, and make an object of them; [`StoredSource`]: content that is stored
//!   already
//! - [`Plan`]: the parts of a browser's upload; [`Resumption`]: completes one from a local file
//! - [`remove`]: removes parts; [`sweep`]: removes the parts of uploads that nobody completes

mod join;
mod list;
mod plan;
mod remove;
mod resume;
mod stored;
mod sweep;
mod whole;

pub use join::{JoinError, are_whole, join, look_up};
pub use list::list;
pub use plan::{Plan, etag};
pub use remove::{remove, remove_joined};
pub use resume::{ResumeError, Resumption};
pub use stored::StoredSource;
pub use sweep::sweep;
pub use whole::Tree;
pub(crate) use whole::WholeHash;
