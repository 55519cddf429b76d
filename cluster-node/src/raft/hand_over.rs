//! Hands leadership to another voter, so that no client waits for an election timeout.

use std::time::Duration;

use tokio::time::timeout;

use super::{Handle, view};

/// How long a leader waits until another node leads.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a successor may take to ask for votes before the next one is told to take over.
const CAMPAIGN_TIMEOUT: Duration = Duration::from_millis(100);

impl Handle {
    /// Hands leadership to the first of these voters that takes it. Returns when another node leads, or when none did within two seconds.
    /// Does nothing on a node that does not lead. Voters that have acknowledged no entry are left out.
    pub async fn hand_over_to(&self, successors: &[u64]) {
        let now = view::current(&self.shared.raft);
        if !now.leading {
            return;
        }
        let matched = self.matched();
        let order: Vec<u64> =
            successors.iter().copied().filter(|id| matched.iter().any(|(node, _)| node == id)).collect();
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

    /// Stops heartbeats and campaigns for good, without waiting for anything, so that the others elect a leader.
    pub fn withdraw(&self) {
        let switches = self.shared.raft.runtime_config();
        switches.elect(false);
        switches.heartbeat(false);
    }
}
