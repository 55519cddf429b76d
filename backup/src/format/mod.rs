//! The files of a target, as docs/backup-format.md describes them. Nothing here touches a target.
//!
//! # Layout
//! - [`Owner`]: whose backups these are; [`Manifest`]: one backup
//! - [`pack`]: chunks in a tar file, and its index; [`page`]: rows of the catalogue as a chunk

mod manifest;
mod owner;
pub mod pack;
pub mod page;

pub use manifest::{BackupId, Manifest};
pub use owner::Owner;

/// The version of the format.
pub(crate) const VERSION: u32 = 1;

/// The folders with the two copies of each manifest.
pub(crate) const MANIFESTS: [&str; 2] = ["backups", "spare"];
/// The folder with packs and their indexes.
pub(crate) const PACKS: &str = "packs";
/// The folder with an empty file for each pack that was found damaged.
pub(crate) const DAMAGED: &str = "damaged";
/// All folders of a target.
pub const FOLDERS: [&str; 4] = [MANIFESTS[0], MANIFESTS[1], PACKS, DAMAGED];
