//! Decides how a member starts, before Raft runs: whether it still is a member, whether its folder was set back, and with which term it
//! begins.
//!
//! # Invariants
//! - No node leads the same term twice, even if its folder was set back to before it led that term. Otherwise two logs would have different
//!   entries under equal ids, and no node could tell them apart. The node keeps its term if it finds a leader that has a majority without
//!   it: no term after that leader's can have had a leader. Otherwise it begins with a new term beyond its last one. The upper bits of that
//!   term are the time, and the lower ones are random.
//! - A wrong clock does not cause a term to be used twice. The time only ensures that a node that starts later begins with a later term.
//!   That matters if a majority goes on with older copies: the one node that still has more is then outvoted and keeps its files, instead
//!   of outvoting all the others.

use std::io;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use super::RunError;
use super::judge::{Lacks, SetBackDetector};
use crate::config::Config;
use crate::enter::{AdmissionClient, EnterError, LeaderSearch};
use crate::identity::Member;
use crate::raft::promised;
use crate::storage::open::Storage;

/// Number of terms for each second of the clock. If a node's folder and clock were both set back, its chance to draw a former term again is
/// one in this number.
const TERMS_PER_SECOND: u64 = 65_536;
/// If the cluster has a leader, the node waits only this long for the queue servers to report what they remember. Such a cluster does not
/// urgently need this node.
const RECALL_TIMEOUT: Duration = Duration::from_millis(300);

/// Returns what the folder lacks if it was set back. The node must then not take part.
pub(super) async fn begin(
    config: &Config,
    storage: &Storage,
    member: &Member,
    admission: &AdmissionClient,
    detector: &SetBackDetector,
) -> Result<Option<Lacks>, RunError> {
    let unreadable = |error: io::Error| RunError::Failed(format!("the log: {error}"));
    let vote = promised::vote(&storage.log).map_err(unreadable)?;
    // A log without entries belongs to a founder that has yet to write the first one, or to a replica. Neither has led a term.
    let vote = vote.filter(|_| storage.log.indexes().end > 0);
    let now = config.world.clock.unix_ms() / 1000 * TERMS_PER_SECOND;
    let forgiven = admission.memory.forgiven_term(&admission.identity.storage_id);
    let silent = watch::Sender::default();
    let is_removed = storage.catalogue.has_removed(member.node_id);
    let admitted = async {
        let led = admission.admits(member, is_removed).await?;
        if led == LeaderSearch::OwnEpoch {
            // Queue servers that answer later tell the running node.
            let _ = timeout(RECALL_TIMEOUT, silent.subscribe().wait_for(|silent: &usize| *silent == 0)).await;
        }
        Ok::<_, EnterError>(led)
    };
    let led = tokio::select! {
        biased;
        led = admitted => led?,
        never = admission.consult(member, &silent) => match never {},
    };
    if let LeaderSearch::LaterEpoch(epoch) = led {
        return Ok(Some(Lacks::Recovery(epoch)));
    }
    if let Some(lacks) = detector.lacks().await {
        return Ok(Some(lacks));
    }
    if let (Some(vote), LeaderSearch::NoLeader) = (vote, led) {
        let voters =
            promised::voters(&storage.log, &storage.catalogue.applied()).await.map_err(unreadable)?;
        // A replica never leads, and with a later term it would only disturb the leader that it finds.
        if voters.contains(&member.node_id) {
            let later = now.max(vote.term.max(forgiven) + 1);
            let term = later + config.world.random.number() % TERMS_PER_SECOND;
            promised::begin_with(&storage.log, member.node_id, term).await.map_err(unreadable)?;
        }
    }
    Ok(None)
}
