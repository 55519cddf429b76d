//! What the engine needs of the world: a local [`Folder`], a folder in the [`Store`], and a [`Clock`].
//!
//! The traits decide nothing. Every rule on which the promise rests is above them, where the simulation runs it. The engine runs on one
//! task, so no future has to be `Send`. It has a few hundred calls in flight, and may drop any of them.

mod clock;
mod folder;
mod store;

pub use self::clock::Clock;
pub use self::folder::{
    DiskSpace, Duplicate, Folder, FolderError, Found, LocalFile, Marker, Skip, Skipped, Stamp, Touched,
};
pub use self::store::{
    Change, Download, Feed, Identity, Part, Record, Store, StoreError, Transacted, Upload,
};
