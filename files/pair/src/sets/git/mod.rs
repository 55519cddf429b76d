//! What `pair` knows of git's files (ADR 140). `plan/repository/` decides with it, and `batch/repository/` acts.
//!
//! - `layout`: which repository a name belongs to, and its role there
//! - `digest`: the part of a file that reading the repository leaves alone
//! - `index`: the same for git's index

mod digest;
mod index;
mod layout;

pub(crate) use self::digest::Format;
pub use self::index::digest_index;
pub(crate) use self::layout::{
    Role, find_repository, is_hook, is_locked_by_git, is_object_store, locate, name_head, name_lock,
};
