//! The backups that this machine makes, and the restore of a cluster into its data folder.
//!
//! # Layout
//! - [`Addition`]: makes a job, or gives it a further disk; [`Job`]: its target and secrets, in the data folder
//! - `schedule`: when a job is due; `runner`: runs the jobs; [`JobLock`]: keeps runs and pruning apart
//! - [`Disks`]: when each of the disks that take turns was last written
//! - `site`: whether a target would be lost with the cluster; `advice`: the way out of each failure
//! - `damage`: what follows from a check; `service`: answers the web UI
//! - [`restore`]: fills the folder; `fill`: reads what no single machine can hold into the running cluster
//!
//! # Invariants
//! - The token cannot destroy a backup. No request over the network names a retention, prunes, changes a job's file, or returns the key or
//!   credentials of an existing job. Ending a job leaves its backups.
//! - A request names a target only for a new job, and only one that is empty and apart from all other targets (ADR 161). So that job can
//!   prune nothing but what it has written itself.
//! - The log names no target. So a restored cluster writes nowhere until a person adds a job.
//!
//! # What it does not guarantee
//! - That the token cannot end or delay future backups: it can end a job, and fill a disk with another one.

mod addition;
mod advice;
mod damage;
mod disks;
mod error;
mod fill;
mod job;
mod lock;
pub mod restore;
pub(crate) mod runner;
mod schedule;
pub(crate) mod service;
mod site;

pub use addition::{Addition, Prepared};
pub use damage::{explain_damage, report_damage};
pub use disks::Disks;
pub use error::JobError;
pub use job::Job;
pub use lock::JobLock;
pub use site::SiteRisk;
