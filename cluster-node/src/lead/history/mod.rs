//! The leader's part in undo, snapshots, S3 versions and object locks.
//!
//! # Layout
//! - `change`: proposes the changes that clients ask for; `lost`: finds records whose content no member has
//! - `expiry`: releases what has had its time; `room`: lets undo give way on full disks
//! - `filling`: shortens its default period before they are full
//! - `schedules`: takes and prunes snapshots

mod change;
mod expiry;
mod filling;
pub(super) mod lost;
mod room;
mod schedules;

use std::time::Duration;

use gossamer_proto::v1::{self, command, history_change::Kind, outcome};
use tokio::time::sleep;

use super::Lead;
use crate::raft::ProposeError;
use crate::steal::answer::Answer;
use crate::storage::catalogue::Applied;
use crate::storage::extents::ChunkError;
use crate::storage::kv::backend::BackendError;
pub(super) use change::change;

/// Time between two checks whether the chunks of a large file have lost their references.
const DEREFERENCE_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Why old records were not released. It is tried again.
#[derive(Debug, thiserror::Error)]
enum TrimError {
    #[error(transparent)]
    Catalogue(#[from] BackendError),
    #[error(transparent)]
    Chunks(#[from] ChunkError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

/// Releases old records and follows the schedules while this node leads.
pub(super) async fn run(lead: &Lead) {
    tokio::join!(expiry::run(lead), room::run(lead), Box::pin(schedules::run(lead)));
}

/// `ReadHistory` in the leader queue reads nothing. Clients of 0.4.0 send it after a refusal, to wait for a rise of the level.
pub(super) fn nothing() -> Answer {
    Answer::Done(outcome::Kind::HistoryPage(v1::HistoryPage::default()))
}

/// Proposes a change of the leader's own, and returns what it has released.
async fn propose(lead: &Lead, kind: Kind, term: u64) -> Result<v1::Released, ProposeError> {
    let kind = command::Kind::History(v1::HistoryChange { kind: Some(kind) });
    Ok(match lead.propose(kind, term).await? {
        Applied::Released(released) => *released,
        _ => v1::Released::default(),
    })
}

/// The change that releases the oldest records of a bucket before their time.
fn early_trim(bucket: &str, at_least: v1::Usage) -> Kind {
    Kind::TrimUndo(v1::TrimUndo { bucket: bucket.to_owned(), upto: 0, at_least: Some(at_least) })
}

/// Waits until the chunks of the records that were released count among the released bytes.
async fn wait_for_dereferencing(lead: &Lead) -> Result<(), TrimError> {
    while lead.read(|_, chunks| chunks.index.is_dereferencing()).await? {
        lead.node.chunks.index.suspend_deferring();
        sleep(DEREFERENCE_POLL_INTERVAL).await;
    }
    Ok(())
}
