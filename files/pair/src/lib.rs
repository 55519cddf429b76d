//! Keeps a folder on a disk and one in the store the same, in both directions (ADR 102). Prints nothing.
//!
//! # The promise
//! Content is replaced or deleted only if the other side has seen that very version. Even then it goes to the trash, or to undo. Clocks
//! never decide which content stays.

mod base;
mod batch;
mod conflict;
mod engine;
mod ignore;
pub mod known_bug;
mod link;
mod name;
mod plan;
pub mod real;
mod report;
mod sets;
mod sides;
pub mod state;
pub mod trash;

pub use gossamer_client::{Attributes, Condition, Modified};
pub use gossamer_proto::hash::Hash;

pub use self::base::{Base, BaseError};
pub use self::engine::{Engine, Mode, Order};
pub use self::ignore::{IGNORE_FILE, MAX_IGNORE_FILE_BYTES};
pub use self::link::SkippedLink;
pub use self::name::{Name, NotAName, STATE_FOLDER};
pub use self::report::{
    Action, Event, Hold, Join, Preview, Report, RepositoryWait, Side, Stop, Trouble, Unsynced, Verb, Wait,
};
pub use self::sets::git::{digest_index, read_pack_index};
pub use self::sides::{
    Change, Clock, DiskSpace, Download, Duplicate, Feed, Folder, FolderError, Found, Identity, LocalFile,
    Marker, Part, Record, Skip, Skipped, Stamp, Store, StoreError, Touched, Transacted, Upload,
};
