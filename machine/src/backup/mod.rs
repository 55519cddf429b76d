//! The backups that this machine makes, and the restore of a cluster into its data folder.
//!
//! # Layout
//! - [`Job`]: target and secrets, in the data folder; `schedule`: when a job is due; `runner`: runs the jobs
//! - [`restore`]: fills the folder; `fill`: reads what no single machine can hold into the running cluster
//!
//! # Invariants
//! - No request over the network names a target or a retention. So neither a client nor a restored cluster can make a machine write
//!   somewhere, or shorten what it keeps.

mod fill;
mod job;
pub mod restore;
pub(crate) mod runner;
mod schedule;

pub use job::Job;
