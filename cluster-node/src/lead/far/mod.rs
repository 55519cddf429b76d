//! The leader's work for [far replicas](crate::far): it asks each for its state once a second, and sends it the entries that it has applied.
//!
//! The tree is not used for this. A parent gives a child 200 ms to answer, which a busy link between two sites exceeds.
//!
//! # Layout
//! - `progress`: when a replica was last whole
//!
//! # Invariants
//! - No other task waits for anything here.

mod progress;

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::limits::RPC;
use gossamer_proto::v1::{self, NodeReport, StateRequest, command};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::progress::{Mark, Progress};
use super::Lead;
use crate::raft::ProposeError;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Entries are sent in batches. One message for each would compete with the answer to the client whose write it is.
const FEED_DELAY: Duration = Duration::from_millis(500);

/// Works whenever this node leads.
pub(super) async fn run(lead: &Lead) {
    let mut view = lead.node.view.clone();
    // An error means that Raft has ended.
    while let Ok(term) = view.wait_for(|view| view.leading).await.map(|view| view.term) {
        let deposed = async { view.wait_for(|view| !view.leading || view.term != term).await.map(drop) };
        tokio::select! {
            biased;
            _ = deposed => {}
            () = serve_all(lead, term) => {}
        }
        lead.reporter.forget_far_replicas();
    }
}

/// Serves each far replica from its admission on.
async fn serve_all(lead: &Lead, term: u64) {
    let mut changes = lead.node.catalogue.access_changes();
    let mut begun = BTreeSet::new();
    let mut serving = FuturesUnordered::new();
    loop {
        for node in lead.node.catalogue.far_replicas().into_keys() {
            if begun.insert(node) {
                serving.push(serve(lead, node, term));
            }
        }
        tokio::select! {
            biased;
            // This cannot fail, because the catalogue has the other end.
            _ = changes.changed() => {}
            Some(()) = serving.next() => {}
        }
    }
}

/// The transfer of the log to one process of a replica.
struct Feed {
    process: Bytes,
    sending: AbortOnDropHandle<()>,
}

/// Returns when the node is no longer a far replica.
async fn serve(lead: &Lead, node: u64, term: u64) {
    // From then on, this node has applied all that was acknowledged.
    while lead.node.raft.barrier(RPC).await.is_err() {
        sleep(POLL_INTERVAL).await;
    }
    let Some(logged) = lead.node.catalogue.far_replicas().remove(&node) else { return };
    let mut progress = Progress::new(node, logged, lead.node.world.clock.unix_ms());
    let mut feed: Option<Feed> = None;
    while let Some(logged) = lead.node.catalogue.far_replicas().remove(&node) {
        let unix_ms = lead.node.world.clock.unix_ms();
        let index = lead.node.catalogue.applied().at.map_or(0, |at| at.index);
        let report = lead.node.peers.report(node, StateRequest::default()).await;
        progress.observe(Mark { unix_ms, index }, report.as_ref());
        lead.reporter.set_far_replica(progress.status());
        if let Some(report) = &report {
            let is_fed = |feed: &Feed| feed.process == report.process && !feed.sending.is_finished();
            if !feed.as_ref().is_some_and(is_fed) {
                feed = begin_feed(lead, report);
            }
            if let Err(error) = retire_former_ids(lead, report, term).await {
                tracing::info!(node, %error, "the former id of a far replica is yet to be removed");
            }
        }
        if let Some(state) = progress.to_log(logged, unix_ms)
            && let Err(error) = record(lead, node, state, term).await
        {
            tracing::info!(node, %error, "the state of a far replica is yet to be recorded");
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn begin_feed(lead: &Lead, report: &NodeReport) -> Option<Feed> {
    let applied = report.far.as_ref()?.applied.map(Into::into);
    let (raft, node) = (lead.node.raft.clone(), report.id);
    let sending = tokio::spawn(async move {
        let why = raft.feed(node, applied, FEED_DELAY, &CancellationToken::new()).await;
        tracing::info!(node, why, "a far replica no longer gets the log");
    });
    Some(Feed { process: report.process.clone(), sending: AbortOnDropHandle::new(sending) })
}

/// Removes the far replicas that this folder has been before. It gets a new id if its log is damaged, or a recovery lacks part of it.
async fn retire_former_ids(lead: &Lead, report: &NodeReport, term: u64) -> Result<(), ProposeError> {
    for former in report.replaces.iter().filter(|former| lead.node.catalogue.is_far(former.node_id)) {
        // Only the old folder knew its storage id.
        if read_storage_id(lead, former.node_id).await? == former.storage_id {
            let retire = v1::Retire { node: former.node_id, ..Default::default() };
            lead.propose(command::Kind::Retire(retire), term).await?;
        }
    }
    Ok(())
}

async fn record(lead: &Lead, node: u64, state: v1::FarState, term: u64) -> Result<(), ProposeError> {
    let storage_id = read_storage_id(lead, node).await?;
    let admit = v1::Admit { storage_id, far: Some(state), ..Default::default() };
    lead.propose(command::Kind::Admit(admit), term).await.map(drop)
}

async fn read_storage_id(lead: &Lead, node: u64) -> Result<Bytes, ProposeError> {
    let members = lead.read(|catalogue, _| catalogue.members()).await;
    let members = members.map_err(|error| ProposeError::Refused(error.to_string()))?;
    let found = members.into_iter().find(|(id, _)| *id == node).map(|(_, storage_id)| storage_id);
    found.ok_or_else(|| ProposeError::Refused(format!("there is no node {node}")))
}
