//! The store as a file system: a client of the cluster that answers the kernel's FUSE requests (ADR 75).
//!
//! # Layout
//! - [`Mount`], [`Config`], [`MountPoint`]: start and stop; [`fstab`]: options as mount(8) passes them
//! - `kernel`: requests, signals and the kernel's caches; only this knows FUSE
//! - `names`: finds, lists and changes names, and keeps what is known of them
//! - `content`: opens, reads, writes and commits files
//! - `locks`: file locks, and the mount leases behind them
//! - `drops`: the folders of a share in which its person may only write; `rights`: how the mount learns of them
//! - `state`, `node`: what these share; `session`: fencing; `upkeep`: work that no call waits for
//! - `caller`: the program behind a request; `acl`: what Samba is told of rights; `refusal`: logs what an error number cannot say
//!
//! # Invariants
//! - A change runs as a task of its own, so an interrupted call leaves nothing half done.
//! - Written data is stored, or an error says that it was not.
//!
//! # What it does not guarantee
//! - A call that was interrupted or has timed out may still take effect.

mod acl;
mod caller;
mod config;
mod content;
mod drops;
mod error;
pub mod fstab;
mod kernel;
mod locks;
mod memory;
mod names;
mod node;
mod refusal;
mod rights;
mod run;
mod session;
mod state;
mod upkeep;

#[doc(hidden)]
pub use caller::spell_for_samba;
pub use config::{Access, Config, Owner, Ownership};
pub use error::Error;
pub use gossamer_proto::v1::Application;
pub use kernel::point::MountPoint;
#[doc(hidden)]
pub use kernel::stand_in;
#[doc(hidden)]
pub use names::spelling;
pub use names::versions::VERSIONS_FOLDER;
pub use rights::{KeyRights, Reception, RightsSender};
pub use run::{Ending, Mount};
