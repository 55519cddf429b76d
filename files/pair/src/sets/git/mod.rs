//! What `pair` knows of git's files (ADR 140). `plan/repository/` decides with it, and `batch/repository/` acts.
//!
//! - `layout`: which repository a name belongs to, and its role there
//! - `digest`: the part of a file that reading the repository leaves alone
//! - `index`: the same for git's index; `split_index`: for one in two files
//! - `packs`: which packs a repository should have; `pack_index`: which objects a pack has

mod digest;
mod index;
mod layout;
mod pack_index;
mod packs;
mod split_index;

pub(crate) use self::digest::Format;
pub use self::index::digest_index;
pub(crate) use self::index::name_shared_index;
pub(crate) use self::layout::{
    Role, find_git_folder, find_repository, is_hook, is_locked_by_git, is_object_store, is_shared_index,
    locate, name_head, name_lock,
};
pub(crate) use self::pack_index::ObjectId;
pub use self::pack_index::read_pack_index;
pub(crate) use self::packs::{
    Holding, is_optional_in_pack, is_pack_list, name_pack_files, name_pack_list, read_holding, read_pack_list,
};
