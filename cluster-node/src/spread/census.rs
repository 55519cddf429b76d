//! What the leader knows of all nodes, from asking them about once a second.
//!
//! # What it does not guarantee
//! - It may be out of date. It decides which nodes are asked and what is planned, never whether a copy exists.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::join_all;
use gossamer_proto::limits::RPC;
use gossamer_proto::placement::SHARDS;
use gossamer_proto::report::disk::DiskState;
use gossamer_proto::v1::{NodeReport, Placement, ShareReport, StateRequest};
use gossamer_world::alerts::one_line;

use super::Spread;
use crate::storage::catalogue::nodes::Nodes;
use crate::storage::kv::backend::BackendError;

/// The answers of one round.
#[derive(Clone, Default)]
pub(crate) struct Census {
    /// The term in which this node has asked.
    term: u64,
    /// All nodes that were not removed, except far replicas.
    pub(crate) members: BTreeSet<u64>,
    /// Of those that have answered, and whose disks work.
    pub(crate) reports: BTreeMap<u64, NodeReport>,
    /// The bytes of all named bulk chunks, each counted once. `None` until some node has counted its own.
    pub(crate) used_bytes: Option<u64>,
    /// The names of the machines that have ever answered this process.
    names: BTreeMap<u64, String>,
}

impl Census {
    pub(crate) fn share(&self, node: u64) -> Option<&ShareReport> {
        self.reports.get(&node)?.share.as_ref()
    }

    /// Whether the node was asked in vain.
    pub(crate) fn is_silent(&self, node: u64) -> bool {
        self.term > 0 && !self.reports.contains_key(&node)
    }

    /// Whether the node holds all that this placement asks of it.
    pub(crate) fn is_complete(&self, node: u64, placement: &Placement) -> bool {
        self.settled_share(node, placement).is_some() && self.reports[&node].missing_chunks == 0
    }

    /// The figures of a node, if they are those of this placement.
    pub(crate) fn settled_share(&self, node: u64, placement: &Placement) -> Option<&ShareReport> {
        self.share(node).filter(|share| share.is_settled && share.placed_under == placement.index)
    }

    /// Extrapolates from the shards of the nodes that have answered.
    fn estimate_use(&self, placement: &Placement) -> Option<u64> {
        let counts = match placement.is_spread() {
            true => placement.shard_counts(),
            false => self
                .members
                .iter()
                .filter(|node| !placement.is_arbiter(**node))
                .map(|node| (*node, SHARDS))
                .collect(),
        };
        let (mut bytes, mut shards) = (0, 0);
        for (node, count) in counts {
            if let Some(share) = self.settled_share(node, placement) {
                bytes += u128::from(share.assigned_bytes);
                shards += count as u128;
            }
        }
        (bytes * (SHARDS * placement.scheme().data_pieces()) as u128).checked_div(shards)?.try_into().ok()
    }
}

impl Spread {
    /// The last census of this term, or an empty one.
    pub(crate) fn census(&self) -> Arc<Census> {
        let census = self.census.lock().clone();
        if census.term == self.raft.view().borrow().term { census } else { Arc::default() }
    }

    /// A node in words, with the name of its machine if that is known.
    pub(crate) fn name_of(&self, node: u64) -> String {
        match self.census.lock().names.get(&node).filter(|name| !name.is_empty()) {
            Some(name) => format!("node {node} ({name})"),
            None => format!("node {node}"),
        }
    }

    /// Asks all members. If `settled` names an entry, an answer counts only if the node has applied that and synced its chunks.
    pub(crate) async fn take_census(&self, settled: Option<u64>) -> Result<Arc<Census>, BackendError> {
        let (term, silent) = (self.raft.view().borrow().term, self.raft.silent(RPC));
        let nodes = Nodes::of(&self.stores.catalogue, self.blocking).await?;
        let members: BTreeSet<u64> = nodes.home.iter().map(|member| member.id).collect();
        let request = StateRequest { settled: settled.unwrap_or(0), ..StateRequest::default() };
        let others = members.iter().filter(|node| **node != self.stores.node && !silent.contains(node));
        let mut reports = join_all(others.map(|node| self.peers.report(*node, request.clone()))).await;
        reports
            .retain(|report| report.as_ref().is_some_and(|report| report.applied_index >= request.settled));
        if settled.is_none() || self.stores(|stores| stores.chunks.sync()).await.is_ok() {
            reports.push(self.own_report.get().map(|own| {
                let mut report = NodeReport { share: Some(self.share()), ..own.borrow().clone() };
                self.count_missing(&mut report);
                report
            }));
        }
        let works = |report: &NodeReport| {
            members.contains(&report.id)
                && matches!(DiskState::of(report), DiskState::Working | DiskState::Full)
        };
        let reports = reports.into_iter().flatten().filter(works).map(|report| (report.id, report)).collect();
        let mut census =
            Census { term, members, reports, used_bytes: None, names: self.census.lock().names.clone() };
        census.names.extend(census.reports.values().map(|report| (report.id, one_line(&report.host_name))));
        census.used_bytes =
            census.estimate_use(&self.stores.catalogue.placement()).or_else(|| self.census().used_bytes);
        let census = Arc::new(census);
        *self.census.lock() = census.clone();
        Ok(census)
    }

    /// Takes a census that reflects all that this node has applied.
    pub(crate) async fn take_settled_census(&self) -> Result<Arc<Census>, BackendError> {
        self.take_census(self.stores.catalogue.applied().at.map(|at| at.index)).await
    }
}
