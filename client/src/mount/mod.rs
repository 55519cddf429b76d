//! What a file system needs from the cluster (`docs/design/internals/mount.md`).
//!
//! Names are full ones. Those of folders end with a slash, and `""` is the folder of all buckets.
//!
//! # Layout
//! - [`Volume`]: looks up and lists names; [`File`]: one version; `read`: its content, through the `cache` of chunks and `overlays`
//! - [`Session`]: changes `names`, and has [`Lease`]s, which `renewal`s keep; `locks`: asks about those of other mounts
//! - [`NameChanger`]: removes, renames and links names, and gets the feed with the answer
//! - [`Edit`]: a change of a file, which `write` sends whole or as patches, or for which it will `revise` some chunks; [`Staged`]: chunks
//!   that are sent ahead, or shared with an [`Original`]; `tree`: keeps the BLAKE3 of the whole true; `marks`: where a save ends
//! - `patch`: makes a patch, from which it will `trim` unchanged bytes, and for which it hashes only some `pieces` of a chunk
//! - `extras`: the extended attributes and access times that answers have brought; `holes`: the hashes of zeros
//! - `reservation`: the room for writes that a mount accepts
//! - `folder_times`: when names last came or went in folders; `writable`: where the key may write; [`WriteOnly`]: changes where it may not read
//! - `hard_links`: files with several names; `devices`: block and character devices
//! - `cluster`: what other programs ask about mounts; `rollback`: the session in which a folder is rolled back
//!
//! # Invariants
//! - No change of a session is applied after the cluster has ended it.
//! - A write applies only to the content and metadata on which it was based.
//!
//! # What it does not guarantee
//! - A change whose future is dropped may still be applied.
//! - A write that takes several patches may fail after some of them. These never make the file longer, so it can be repeated.

mod cache;
mod cluster;
mod detached;
mod devices;
mod edit;
mod error;
mod extras;
mod file;
mod folder_times;
mod hard_links;
mod holes;
mod locks;
mod marks;
mod name_changer;
mod names;
mod overlays;
mod patch;
mod pieces;
mod read;
mod renewal;
mod reservation;
mod revise;
mod rollback;
mod session;
mod share;
mod stage;
mod tree;
mod trim;
mod volume;
mod writable;
mod write;
mod write_only;

pub use detached::Detached;
pub use devices::Device;
pub use edit::Edit;
pub use error::MountError;
pub use extras::MetadataCache;
pub(crate) use file::is_symlink;
pub use file::{Entry, File, Inode, Metadata, Xattrs};
pub use folder_times::FolderTimes;
pub use gossamer_proto::mount::XATTR_BYTES;
pub use hard_links::{HardLinks, LinkNote};
pub use holes::Holes;
pub use marks::Marks;
pub use name_changer::{ChangedName, NameChanger};
pub use names::Replace;
pub use reservation::Reserving;
pub use rollback::RollbackLease;
pub(crate) use session::fit_label;
pub use session::{Lease, Session, SessionId};
pub use share::Original;
pub use stage::Staged;
pub(crate) use tree::Tree;
pub use volume::{Change, Cursor, Feed, Lookup, Space, Volume};
pub use writable::Writable;
pub use write_only::WriteOnly;

/// The length of a chunk, to compute with positions in files.
pub const CHUNK_BYTES: u64 = gossamer_proto::limits::CHUNK_BYTES as u64;
