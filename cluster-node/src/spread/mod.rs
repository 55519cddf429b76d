//! A node's work if not every node stores everything: with `copies N`, or with an arbiter (ADR 71, 72). Otherwise nothing here runs.
//!
//! # Layout
//! - `surplus`: follows the placement, and drops the chunks that their assignees have
//! - `census`: what the leader knows of all nodes; `admit`: whether the cluster has room for an upload
//!
//! The leader plans in `lead/placement/`, and seals in `write/bulk/`.

mod admit;
mod census;
mod surplus;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use gossamer_proto::placement::{Copies, Quorum, Shard};
pub(crate) use gossamer_proto::report::outage::is_arbiter;
use gossamer_proto::v1::peer_client::PeerClient;
use gossamer_proto::v1::{self, Code, Failure, NodeReport, Placement, ShareReport, SpreadReport};
use gossamer_world::Blocking;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

pub(crate) use self::admit::Upload;
pub(crate) use self::census::Census;
use crate::net::peers::Peers;
use crate::raft;
use crate::storage::copies::Stores;
use crate::storage::extents::Provision;

/// The state that these tasks, the writes and the planner share.
pub struct Spread {
    pub(crate) stores: Stores,
    pub(crate) provision: Provision,
    /// Wakes the planner.
    pub(crate) plan_due: Notify,
    blocking: Blocking,
    raft: raft::Handle,
    peers: Peers,
    own_report: OnceLock<watch::Receiver<NodeReport>>,
    census: Mutex<Arc<Census>>,
    summary: Mutex<Option<SpreadReport>>,
    demand: tokio::sync::Mutex<admit::Demand>,
    /// Whether all bulk references are marked as such. Before that, surplus may not be known.
    is_marked: AtomicBool,
}

impl Spread {
    pub(crate) fn new(
        stores: Stores,
        provision: Provision,
        blocking: Blocking,
        raft: raft::Handle,
        peers: Peers,
    ) -> Arc<Self> {
        let (plan_due, own_report, census, summary, demand, is_marked) = Default::default();
        Arc::new(Spread {
            stores,
            provision,
            plan_due,
            blocking,
            raft,
            peers,
            own_report,
            census,
            summary,
            demand,
            is_marked,
        })
    }

    /// Lets the census include this node. Its reports are made later than this value, because they have figures from here.
    pub(crate) fn follow_reports(&self, reports: watch::Receiver<NodeReport>) {
        self.own_report.get_or_init(|| reports);
    }

    /// This node's part, for its report. Does not block.
    pub(crate) fn share(&self) -> ShareReport {
        let Stores { node, catalogue, chunks } = &self.stores;
        let is_marked = self.is_marked.load(Ordering::Relaxed);
        // In this order, settled figures are those of this placement or a later one.
        let (placement, is_settled, space) =
            (catalogue.placement(), chunks.index.is_settled(), chunks.index.bulk_room().bulk_space());
        let (moving_chunks, moving_bytes) = self.count_moving();
        ShareReport {
            is_arbiter: self.provision.is_arbiter,
            zone: self.provision.zone.clone(),
            space_bytes: space.total,
            is_limited: space.is_limited,
            room_bytes: space.room,
            assigned_bytes: space.assigned,
            surplus_bytes: chunks.index.surplus_bytes(),
            placed_under: placement.index,
            is_settled: is_settled && (is_marked || placement.index == 0),
            is_spread: placement.is_spread(),
            duty: placement.duty_of(*node).unwrap_or_default().into(),
            is_drained: is_marked && self.stores.is_drained(),
            missing_common: chunks.missing_common(),
            moving_chunks,
            moving_bytes,
            uncut_bytes: chunks.index.uncut_bytes(),
        }
    }

    /// Returns the missing chunks and bytes that are as safe as before. The pass that finds them counts as one.
    fn count_moving(&self) -> (u64, u64) {
        let index = &self.stores.chunks.index;
        let is_finding = index.is_reconciling() && index.is_rebalance();
        let healing = index.health().healing();
        (healing.moving + u64::from(is_finding), healing.moving_bytes)
    }

    /// Renews the count of missing chunks in a report. Those that move are counted before and afterwards, because they may be found or
    /// fetched meanwhile, and must not seem endangered for that.
    pub(crate) fn count_missing(&self, report: &mut NodeReport) {
        let before = self.count_moving();
        report.missing_chunks = self.stores.chunks.missing_count();
        report.missing_bytes = self.stores.chunks.index.health().healing().missing_bytes;
        let after = self.count_moving();
        if let Some(share) = &mut report.share {
            share.moving_chunks = before.0.max(after.0).min(report.missing_chunks);
            share.moving_bytes = before.1.max(after.1).min(report.missing_bytes);
        }
    }

    /// What the planner has last found out, for the leader's report.
    pub(crate) fn summary(&self) -> Option<SpreadReport> {
        self.summary.lock().clone()
    }

    pub(crate) fn publish(&self, summary: Option<SpreadReport>) {
        *self.summary.lock() = summary;
    }

    /// Whether this node alone votes, and others cannot vote until they get chunks. If those are lost, only an upload to this node helps.
    pub(crate) fn others_wait_for_content(&self) -> bool {
        let waits = |report: &NodeReport| !is_arbiter(report) && missing_for_vote(report) > 0;
        self.raft.view().borrow().voters == [self.stores.node] && self.census().reports.values().any(waits)
    }

    /// Asks another node to confirm chunks, within the time that the request names.
    pub(crate) async fn ask(&self, node: u64, request: v1::SealRequest) -> Result<v1::SealAnswer, Failure> {
        let channel = self
            .peers
            .channel(node)
            .ok_or_else(|| Failure::new(Code::Unavailable, "its address is not known"))?;
        let mut peer = PeerClient::with_interceptor(channel, self.peers.target(node));
        let answer = timeout(Duration::from_millis(request.time_left_ms), peer.seal(request)).await;
        let mut answer = answer.map_err(|_| Failure::new(Code::Deadline, "no answer in time"))??.into_inner();
        answer.failure.take().map_or(Ok(answer), Err)
    }

    /// Runs a call on the stores on a thread that may block.
    async fn stores<T: Send + 'static>(&self, call: impl FnOnce(&Stores) -> T + Send + 'static) -> T {
        let stores = self.stores.clone();
        self.blocking.run(move || call(&stores)).await
    }
}

/// Returns the nodes that may store whole copies of a shard in place of pieces, the best first. Uploads and their seals both choose from
/// it, so that they agree.
pub(crate) fn list_substitutes(placement: &Placement, leader: u64, shard: Shard) -> Vec<u64> {
    let mut nodes = Quorum::new(placement, &[]).candidates();
    let position = |node| placement.assignees_of(shard).position(|assignee| assignee == node);
    nodes.sort_by_cached_key(|node| {
        (*node != leader, position(*node).unwrap_or(usize::MAX), placement.is_arbiter(*node))
    });
    nodes
}

/// Such as `3 copies` or `2+1 pieces`.
pub(crate) fn describe_copies(copies: Copies) -> String {
    format!("{copies} {}", if copies.has_parity() { "pieces" } else { "copies" })
}

/// How many chunks the node of this report lacks that a voter has to hold. With `copies N`, those are only the common ones.
pub(crate) fn missing_for_vote(report: &NodeReport) -> u64 {
    report
        .share
        .as_ref()
        .filter(|share| share.is_spread)
        .map_or(report.missing_chunks, |share| share.missing_common)
}
