//! The files of the cluster.
//!
//! - `list`: folders in pages; `get`, `put`: one file; `archive`: a folder or a selection as one ZIP, which `zip` writes
//! - `copy`: copies and moves; `change`: makes folders, and removes; `thumbnail`: a small copy of a picture; `quota`
//! - `order`: how the names in a folder are sorted; `past`: moments and snapshots; `versions`: deleted files and the versions of a file
//! - `rollback`: makes a folder as it was; `purge`: removes old versions

pub(crate) mod archive;
pub(crate) mod change;
pub(crate) mod copy;
pub(crate) mod get;
pub(crate) mod list;
pub(crate) mod order;
pub(crate) mod past;
pub(crate) mod purge;
pub(crate) mod put;
pub(crate) mod quota;
pub(crate) mod rollback;
mod search;
pub(crate) mod shared_folder;
pub(crate) mod thumbnail;
pub(crate) mod versions;
mod zip;
