//! Hands leadership to another voter, so that no client waits for an election timeout.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_proto::v1::StateRequest;
use tokio::time::timeout;

use super::{Handle, view};

/// How long a leader waits until another node leads.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a successor may take to ask for votes before the next one is told to take over.
const CAMPAIGN_TIMEOUT: Duration = Duration::from_millis(100);
/// How long voters may take to say whether they lack chunks. Writes go on meanwhile.
const REPORT_TIMEOUT: Duration = Duration::from_millis(250);

impl Handle {
    /// Hands leadership to the voter that is most fit to lead. Returns when another node leads, or when none did within
    /// two seconds. Does nothing on a node that does not lead, and on the only voter.
    pub async fn hand_over(&self) {
        let voters = view::current(&self.shared.raft).voters;
        self.hand_over_to(&voters).await;
    }

    /// Hands leadership over like [`Handle::hand_over`], but only to one of these voters.
    pub async fn hand_over_to(&self, successors: &[u64]) {
        let now = view::current(&self.shared.raft);
        if !now.leading {
            return;
        }
        let whole = self.whole(successors).await;
        let order = in_order(successors, self.matched(), &whole);
        if order.is_empty() {
            return;
        }
        let mut view = self.view();
        let moved = async {
            for successor in order.iter().cycle() {
                // An error means that Raft has ended.
                if self.shared.raft.trigger().transfer_leader(*successor).await.is_err() {
                    return;
                }
                // The successor asks this node, too, for its vote in the next term.
                if timeout(CAMPAIGN_TIMEOUT, view.wait_for(|view| view.term > now.term)).await.is_ok() {
                    break;
                }
                tracing::info!(successor, "this voter does not take over leadership; trying the next one");
            }
            let _ = view.wait_for(|view| view.term > now.term && view.leader.is_some()).await;
        };
        if timeout(HAND_OVER_TIMEOUT, moved).await.is_err() {
            tracing::warn!(successors = ?order, "leadership was not taken over in time");
        }
    }

    /// Returns those of these nodes that say that they lack no chunk.
    async fn whole(&self, nodes: &[u64]) -> BTreeSet<u64> {
        let others = nodes.iter().copied().filter(|node| *node != self.id());
        let asked = others.map(|node| async move {
            let report = self.shared.peers.report(node, StateRequest::default());
            let report = timeout(REPORT_TIMEOUT, report).await.ok()??;
            (report.missing_chunks == 0).then_some(node)
        });
        join_all(asked).await.into_iter().flatten().collect()
    }
}

/// Returns the successors in the order in which they are tried. Those that hold every chunk come first, because others may have to fetch
/// chunks before they can commit files. Within each group, the node with the longest log comes first. `matched` has the last entry that
/// each node has acknowledged.
fn in_order(successors: &[u64], matched: Vec<(u64, u64)>, whole: &BTreeSet<u64>) -> Vec<u64> {
    let mut order = matched;
    order.retain(|(node, _)| successors.contains(node));
    order.sort_by_key(|(node, last)| Reverse((whole.contains(node), *last)));
    order.into_iter().map(|(node, _)| node).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A voter that lacks chunks comes after all that lack none, even if it has more of the log. A node that has
    /// acknowledged nothing, or that may not lead, is not tried.
    #[test]
    fn who_is_tried_first() {
        let matched = vec![(2, 90), (3, 100), (4, 95), (5, 99)];
        assert_eq!(in_order(&[1, 2, 3, 4, 6], matched.clone(), &[2, 4, 5].into()), [4, 2, 3]);
        assert_eq!(in_order(&[2, 3, 4], matched, &BTreeSet::new()), [3, 4, 2]);
        assert!(in_order(&[1], Vec::new(), &[1].into()).is_empty());
    }
}
