//! The files of the cluster.
//!
//! - `list`: folders in pages; `get`, `put`: one file; `archive`: a folder as one ZIP, which `zip` writes; `change`: moves and removes

pub(crate) mod archive;
pub(crate) mod change;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod put;
mod search;
pub(crate) mod shared_folder;
mod zip;
