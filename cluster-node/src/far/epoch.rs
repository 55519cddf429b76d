//! Lets a far replica follow a recovery at home. It keeps its id, log and catalogue until the new leader's snapshot replaces them, so that it
//! can continue the cluster at any moment. Home nodes rejoin as new nodes, because their votes must not count twice; a far replica has none.
//!
//! # Invariants
//! - It follows only a leader that holds every entry that it has, and asks while Raft is not running.

use std::io;

use crate::enter::suspended::LogComparison;
use crate::enter::{AdmissionClient, EnterError};
use crate::identity::Member;
use crate::node::RunError;
use crate::raft::promised;
use crate::storage::open::Storage;

/// Compares the replica's log with that of the leader of `epoch`.
pub(crate) async fn compare_logs(
    admission: &AdmissionClient,
    member: &Member,
    storage: &Storage,
    epoch: u64,
) -> Result<LogComparison, RunError> {
    let unreadable = |error: io::Error| RunError::Failed(format!("the log: {error}"));
    let last = promised::last(&storage.log).await.map_err(unreadable)?.max(storage.catalogue.applied().at);
    let asking = admission.compare_logs(member, last, epoch);
    Ok(admission.shutdown.run_until_cancelled(asking).await.ok_or(EnterError::Stopped)?)
}
