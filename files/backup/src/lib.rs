//! Encrypted, incremental backups of a whole cluster (ADR 65). docs/design/backup-format.md describes the files.
//!
//! # Layout
//! - [`target`]: a folder or an S3 store; [`format`](mod@format): the files in it; [`Key`]: their encryption
//! - [`Repository`]: a target together with its key; [`History`]: its backups, in the order in which they were written
//! - [`Policy`]: when a job runs, and which backups its [`Retention`] keeps
//! - [`save`]: makes a backup from the stores of a node, and removes old ones
//! - [`Reader`]: finds rows and chunks again; [`check()`]: reads everything, and names what is damaged
//! - [`Contents`]: lists the folders of one backup
//! - [`Meter`]: progress, the limit of the rate, and cancellation; `wanted`: the chunks of a backup; `parallel`: threads
//!
//! # Invariants
//! - Calls block, and must not run on a worker of tokio. Only [`target::Target::open`] is `async`.
//! - A manifest is written after its packs are durable, and a pack is removed only if no manifest lists it. No pack is ever changed.
//! - Only the job that the file `owner` names writes backups or removes anything.
//! - New backups have format 2. Those of format 1 are still read, and their packs reused.
//! - No chunk is passed on without a check of its hash. A target that does not answer is never taken for a damaged one.
//!
//! # What it does not guarantee
//! - Whoever controls the target sees the sizes and times of backups, and can delete them.

mod check;
mod contents;
mod error;
pub mod format;
mod key;
mod meter;
mod parallel;
mod policy;
mod reader;
mod repository;
mod restore;
pub mod save;
pub mod target;
#[cfg(test)]
mod tests;
mod wanted;

pub use check::{Checked, check};
pub use contents::{Contents, Entry, Listing};
pub use error::{Damage, Error};
pub use gossamer_proto::schedule::{Retention, RetentionChange, TimeOfDay};
pub use key::Key;
pub use meter::Meter;
pub use policy::{Policy, PolicyChange};
pub use reader::{LostRecord, Reader};
pub use repository::{Choice, History, Repository};
pub use restore::Receiver;
