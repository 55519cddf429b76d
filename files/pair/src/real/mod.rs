//! The sides of a pair as they are outside the simulation: a [`DiskFolder`], a [`ClusterStore`] and the [`SystemClock`].
//!
//! - `folder`: the disk, with its `spelling` of names, its `links`, `ignore_file`, `mounts` and `space`, the `trash_modes`, the `changes` that the system reports, and the `successors` of renamed folders
//! - `store`: the cluster, with its `feed`, `records`, `links`, the `refusals` for lack of room, and the content that `upload` and `download` move
//! - [`site`]: the places where no pair may be

mod clock;
mod folder;
pub mod site;
mod store;

pub use self::clock::SystemClock;
pub use self::folder::DiskFolder;
pub use self::store::ClusterStore;
