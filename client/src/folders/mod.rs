//! Folders: a folder is the common beginning of names, up to a slash. [`Listing`](crate::Listing) lists names without regard to
//! them.
//!
//! - `name`: the parts of names; `find`: whether there is a folder
//! - [`Entries`]: one folder without the content of its folders; [`Leaves`]: all files and empty folders
//! - [`Sum`], [`Sums`]: count files and bytes
//! - `free`: whether a single name may be used; [`Beside`]: finds files with the name of a folder among many names

mod beside;
mod entries;
mod find;
mod free;
mod leaves;
mod name;
mod sum;

pub use beside::Beside;
pub use entries::{Entries, Entry};
pub use free::TakenError;
pub use leaves::Leaves;
pub use name::{ancestors, as_folder, common_folder, is_bucket, last_part, last_within};
pub use sum::{Sum, Sums};
