//! The backups that this machine makes, and the restore of a cluster into its data folder.
//!
//! # Layout
//! - [`Addition`]: makes a job, or gives it a further disk; [`Job`]: its target and secrets, in the data folder
//! - `schedule`: when a job is due; `runner`: runs the jobs; [`JobLock`]: keeps runs and pruning apart
//! - [`Disks`]: when each of the disks that take turns was last written
//! - `site`: whether a target would be lost with the cluster; `advice`: the way out of each failure
//! - [`restore`]: fills the folder; `fill`: reads what no single machine can hold into the running cluster
//!
//! # Invariants
//! - No request over the network names a target or a retention. So neither a client nor a restored cluster can make a machine write
//!   somewhere, or shorten what it keeps.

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
mod site;

pub use addition::{Addition, Prepared};
pub use damage::{explain_damage, report_damage};
pub use disks::Disks;
pub use error::JobError;
pub use job::Job;
pub use lock::JobLock;
pub use site::SiteRisk;
