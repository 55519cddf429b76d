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

use futures_util::future::join;
use tokio::sync::watch;
use tokio::time::timeout;

use super::RunError;
use super::judge::{Lacks, SetBackDetector};
use crate::config::Config;
use crate::enter::suspended::LogComparison;
use crate::enter::{AdmissionClient, EnterError, LeaderSearch};
use crate::far::{self, role::Role};
use crate::identity::Member;
use crate::raft::promised;
use crate::storage::open::Storage;

/// Number of terms for each second of the clock. If a node's folder and clock were both set back, its chance to draw a former term again is
/// one in this number.
const TERMS_PER_SECOND: u64 = 65_536;
/// If the cluster has a leader, the node waits only this long for the queue servers to report what they remember. Such a cluster does not
/// urgently need this node.
const RECALL_TIMEOUT: Duration = Duration::from_millis(300);

/// What the search for a leader has found while the folder was opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EarlySearch {
    /// The latest whole search found no leader, so [`begin`] need not wait for another one.
    NoLeader,
    /// The opening was over sooner, or a queue server had an answer. That is not kept, because it may be old by now.
    Undecided,
}

/// Runs `opening`, and looks for a leader meanwhile. Finding none takes a second, and so does opening a large folder.
pub(super) async fn search_during<T>(
    admission: &AdmissionClient,
    opening: impl Future<Output = T>,
) -> (T, EarlySearch) {
    let mut found = EarlySearch::Undecided;
    let Some(member) = &admission.identity.member else { return (opening.await, found) };
    let silent = watch::Sender::default();
    let search = async {
        while let Ok(LeaderSearch::NoLeader) = admission.admits(member, false).await {
            found = EarlySearch::NoLeader;
        }
        found = EarlySearch::Undecided;
    };
    let opened = tokio::select! {
        biased;
        opened = opening => opened,
        ((), never) = Box::pin(join(search, admission.consult(member, &silent))) => never,
    };
    (opened, found)
}

/// How a member starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    /// It takes part.
    TakePart,
    /// It must not take part, because its folder was set back or its cluster has gone on without it.
    Suspend(Lacks),
    /// It is a far replica, and starts again in the epoch of this recovery.
    FollowEpoch(u64),
}

/// Decides how the member starts, and sets the term with which it begins.
pub(super) async fn begin(
    config: &Config,
    storage: &Storage,
    member: &Member,
    admission: &AdmissionClient,
    detector: &SetBackDetector,
    early: EarlySearch,
) -> Result<Start, RunError> {
    let unreadable = |error: io::Error| RunError::Failed(format!("the log: {error}"));
    let vote = promised::vote(&storage.log).map_err(unreadable)?;
    // A log without entries belongs to a founder that has yet to write the first one, or to a replica. Neither has led a term.
    let vote = vote.filter(|_| storage.log.indexes().end > 0);
    let now = config.world.clock.unix_ms() / 1000 * TERMS_PER_SECOND;
    let forgiven = admission.memory.forgiven_term(&admission.identity.storage_id);
    let silent = watch::Sender::default();
    let is_removed = storage.catalogue.has_removed(member.node_id);
    let admitted = async {
        if early == EarlySearch::NoLeader && !is_removed {
            return Ok(LeaderSearch::NoLeader);
        }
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
        never = admission.consult(member, &silent) => never,
    };
    if let LeaderSearch::LaterEpoch(epoch) = led {
        let suspend = Start::Suspend(Lacks::Recovery(epoch));
        if admission.role != Role::Far {
            return Ok(suspend);
        }
        match far::epoch::compare_logs(admission, member, storage, epoch).await? {
            LogComparison::Holds => return Ok(Start::FollowEpoch(epoch)),
            LogComparison::Lacks(_) => return Ok(suspend),
            // The running node notices if that leader returns.
            LogComparison::Unknown { .. } => {}
        }
    }
    if let Some(lacks) = detector.lacks().await {
        return Ok(Start::Suspend(lacks));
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
    Ok(Start::TakePart)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use gossamer_proto::transport::channel::Channels;
    use gossamer_world::World;
    use tokio::time::sleep;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::enter::LevelCheck;
    use crate::enter::recall::VoterMemory;
    use crate::folder::Folder;
    use crate::net::own_address::OwnAddress;

    /// "No leader" counts only after a whole search, and only if no later search has ended otherwise.
    #[tokio::test(start_paused = true)]
    async fn early_search() {
        let dir = tempfile::tempdir().unwrap();
        let config = Config::new(World::real(), Vec::new(), String::new());
        let mut folder = Folder::open(&config.world, dir.path()).unwrap();
        let (cluster_id, cluster_name) = (vec![7; 16].into(), "lab".to_owned());
        folder.enter(Member { cluster_id, cluster_name, node_id: 3, founder: false, epoch: 0 }).unwrap();
        let admission = AdmissionClient {
            channels: Channels::new(&config.world, config.trust.clone()),
            queues: config.queues.clone(),
            identity: folder.identity().clone(),
            process: vec![1; 16].into(),
            own_address: OwnAddress::new(config.advertise.clone(), 1, 2),
            capacity: 0,
            role: Default::default(),
            highest: 1,
            level_check: LevelCheck::new(true),
            memory: Arc::new(VoterMemory::open(&config.world, dir.path()).await),
            shutdown: CancellationToken::new(),
        };
        let wait = |ms| sleep(Duration::from_millis(ms));
        assert_eq!(search_during(&admission, wait(900)).await.1, EarlySearch::Undecided);
        assert_eq!(search_during(&admission, wait(1500)).await.1, EarlySearch::NoLeader);
        let interrupted = async {
            wait(1500).await;
            admission.shutdown.cancel();
            wait(1).await;
        };
        assert_eq!(search_during(&admission, interrupted).await.1, EarlySearch::Undecided);
    }
}
