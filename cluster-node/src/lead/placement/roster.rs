//! Decides which nodes a placement lists, with which space and duty.
//!
//! # Invariants
//! - A node that is silent, or has lost space, keeps its shards for `rebuild-after`, and for longer if they would not fit on the others.
//! - A folder that has come back under a new id takes over from its former id in one step.

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_proto::placement::{Copies, capacity_bytes, check_machines};
use gossamer_proto::v1::{Duty, PlacedNode, Placement};
use tokio::time::Instant;

use crate::spread::Census;

/// A node's space has to change by more than itself divided by this before shards move.
const SPACE_CHANGE_DIVISOR: u64 = 20;

/// Since when each node has been silent, or has had less space than is listed, as far as this leader knows.
#[derive(Default)]
pub(super) struct Roster(BTreeMap<u64, Instant>);

/// Returns the placement with the ids that its folders have now. Its nodes may be out of order.
pub(super) fn renamed(placement: &Placement, census: &Census) -> Placement {
    let mut renamed = placement.clone();
    for report in
        census.reports.values().filter(|report| placement.node(report.id).is_none() && report.share.is_some())
    {
        let is_former =
            |id: u64| census.is_silent(id) && report.replaces.iter().any(|former| former.node_id == id);
        if let Some(node) = renamed.nodes.iter_mut().find(|node| is_former(node.id)) {
            node.id = report.id;
        }
        for table in &mut renamed.former_tables {
            if let Some(id) = table.nodes.iter_mut().find(|id| is_former(**id)) {
                *id = report.id;
            }
        }
    }
    renamed
}

/// Whether these nodes can hold so many copies of so many bytes.
fn can_hold(nodes: &[PlacedNode], copies: Copies, used_bytes: u64) -> bool {
    check_machines(copies, nodes).is_ok() && capacity_bytes(copies, nodes) >= used_bytes
}

impl Roster {
    /// Returns the nodes that should be listed after `former`, by id.
    pub(super) fn next(
        &mut self,
        former: &Placement,
        census: &Census,
        rebuild_after: Duration,
    ) -> Vec<PlacedNode> {
        let listed = |id: u64| former.nodes.iter().find(|node| node.id == id);
        let (mut nodes, mut losses) = (Vec::new(), Vec::new());
        for id in census.members.iter().copied() {
            let Some(share) = census.share(id) else {
                if let Some(node) = listed(id) {
                    if node.duty() == Duty::Data {
                        losses.push((nodes.len(), PlacedNode { duty: Duty::Absent.into(), ..node.clone() }));
                    }
                    nodes.push(node.clone());
                }
                continue;
            };
            let duty = match listed(id).map(PlacedNode::duty) {
                Some(Duty::Draining) => Duty::Draining,
                _ if share.is_arbiter => Duty::Arbiter,
                _ => Duty::Data,
            };
            let mut node = PlacedNode {
                id,
                space_bytes: share.space_bytes,
                zone: share.zone.clone(),
                duty: duty.into(),
            };
            if let Some(before) = listed(id).map(|node| node.space_bytes).filter(|_| !share.is_limited) {
                if before.abs_diff(node.space_bytes) <= before / SPACE_CHANGE_DIVISOR {
                    node.space_bytes = before;
                } else if node.space_bytes < before && former.is_spread() {
                    losses.push((nodes.len(), node.clone()));
                    node.space_bytes = before;
                }
            }
            nodes.push(node);
        }
        self.0.retain(|id, _| losses.iter().any(|(_, node)| node.id == *id));
        for (at, reduced) in losses {
            let is_due = self.0.entry(reduced.id).or_insert_with(Instant::now).elapsed() >= rebuild_after;
            if let Some(used_bytes) = census.used_bytes.filter(|_| is_due && former.is_spread()) {
                let before = std::mem::replace(&mut nodes[at], reduced);
                if !can_hold(&nodes, former.scheme(), used_bytes) {
                    nodes[at] = before;
                }
            }
        }
        nodes
    }
}
