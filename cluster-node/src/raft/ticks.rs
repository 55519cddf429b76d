//! Pauses openraft's timer while nothing can be due.
//!
//! openraft checks a hundred times a second whether a heartbeat or an election is due, and each check wakes all tasks that follow its
//! state. A follower that has just heard from its leader need not check at all, nor does a replica. This module tells an idle leader when
//! to send a heartbeat: half as often as openraft would, as long as a quorum answers.
//!
//! # Invariants
//! - The timer runs again before an election can be due, so no election begins later than it would with openraft alone.
//! - In all other cases the timer runs: on a candidate, on the only voter until it leads, on a leader without a quorum, and on a leader
//!   with changes.

use std::time::Duration;

use gossamer_proto::limits::{ELECTION_MIN_MS, HEARTBEAT_MS};
use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::failover::LeaderSignals;
use super::types::Raft;
use super::view::View;

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(HEARTBEAT_MS);
/// Interval between the heartbeats of an idle leader, if a quorum has answered the last heartbeat within [`HEARTBEAT_INTERVAL`].
const IDLE_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(HEARTBEAT_MS * 2);
/// How long the timer is paused after a follower has heard from its leader.
const TIMER_PAUSE: Duration = Duration::from_millis(HEARTBEAT_MS * 5 / 2);

// The lease of a leader that is known to be dead does not delay an election: openraft first checks a fifth of a heartbeat after the pause.
const _: () = assert!(HEARTBEAT_MS * 5 / 2 + HEARTBEAT_MS / 5 < ELECTION_MIN_MS);
// As long as heartbeats arrive in time, the timer of a follower does not run.
const _: () = assert!(IDLE_HEARTBEAT_INTERVAL.as_millis() < TIMER_PAUSE.as_millis());

/// What a node needs the timer for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TimerRole {
    /// The node needs the timer for heartbeats. A quorum has just answered the last ones.
    Leader,
    /// The node needs the timer for the election after the leader has fallen silent.
    Follower,
    /// The node does not need the timer, because it is no voter.
    Replica,
    /// The node may need the timer for an election right now.
    Other,
}

impl TimerRole {
    fn of(view: &View) -> Self {
        // While the voters change, the former ones may still have to elect a leader.
        let has_no_vote = view.membership_at.is_some() && !view.voters.contains(&view.id);
        match view.leader {
            _ if view.leading => TimerRole::Leader,
            _ if has_no_vote => TimerRole::Replica,
            // openraft elects the only voter at once, even while the leader that it replaces still sends heartbeats.
            Some(leader) if leader != view.id && view.voters != [view.id] => TimerRole::Follower,
            _ => TimerRole::Other,
        }
    }
}

/// Switches the timer off and on until Raft ends.
pub(super) async fn run(raft: Raft, signals: LeaderSignals, mut view: watch::Receiver<View>) {
    let mut written = None;
    loop {
        let (role, last, is_alone) = {
            let view = view.borrow_and_update();
            (TimerRole::of(&view), Some(view.last_log_index), view.voters == [view.id])
        };
        let is_unchanged = std::mem::replace(&mut written, last) == last;
        let now = Instant::now();
        let soon = now + HEARTBEAT_INTERVAL;
        let heard = signals.followed().map(|at| at + TIMER_PAUSE).filter(|until| *until > now);
        let (is_paused, next) = match role {
            TimerRole::Leader => (is_unchanged, Some(soon)),
            TimerRole::Follower => (heard.is_some(), Some(heard.unwrap_or(soon))),
            TimerRole::Replica => (true, None),
            TimerRole::Other => (false, None),
        };
        raft.runtime_config().tick(!is_paused);
        let sends = is_paused && role == TimerRole::Leader;
        if sends && raft.trigger().heartbeat().await.is_err() {
            return;
        }
        let due = async {
            // The only voter has nobody to wait for.
            if sends && (is_alone || is_answered(&raft, now).await) {
                sleep_until(now + IDLE_HEARTBEAT_INTERVAL).await;
            } else {
                sleep_until(next.unwrap_or(now)).await;
            }
        };
        tokio::select! {
            changed = view.changed() => if changed.is_err() { return },
            // Each heartbeat restarts the pause, so that it does not end while heartbeats keep arriving.
            () = signals.follows(), if role == TimerRole::Follower => {}
            () = due, if next.is_some() => {}
        }
    }
}

/// Returns whether a quorum answers a heartbeat of this leader within [`HEARTBEAT_INTERVAL`]. It was sent at `sent` or later.
async fn is_answered(raft: &Raft, sent: Instant) -> bool {
    let mut metrics = raft.metrics();
    let answered = async {
        loop {
            // openraft's instants give only their age.
            let age = metrics.borrow_watched().last_quorum_acked.map(|acked| acked.elapsed());
            if age.is_some_and(|age| age <= sent.elapsed()) {
                return true;
            }
            if metrics.changed().await.is_err() {
                return false;
            }
        }
    };
    timeout_at(sent + HEARTBEAT_INTERVAL, answered).await.unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::position::Position;

    /// After a restart, a former leader still names itself as the leader, and has to be elected again. A node that was only just removed
    /// from the voters may have to elect, too, and one that has replaced the only voter takes over from it.
    #[test]
    fn who_needs_the_timer() {
        let settled = Some(Position { term: 1, node: 1, index: 3 });
        let view = |id, leader| View {
            id,
            leader,
            voters: vec![1, 2, 3],
            membership_at: settled,
            ..View::default()
        };
        assert!(TimerRole::of(&View { leading: true, ..view(1, Some(1)) }) == TimerRole::Leader);
        assert!(TimerRole::of(&view(1, Some(1))) == TimerRole::Other);
        assert!(TimerRole::of(&view(1, None)) == TimerRole::Other);
        assert!(TimerRole::of(&view(2, Some(1))) == TimerRole::Follower);
        assert!(TimerRole::of(&View { voters: vec![2], ..view(2, Some(1)) }) == TimerRole::Other);
        assert!(TimerRole::of(&view(4, None)) == TimerRole::Replica);
        assert!(TimerRole::of(&View { membership_at: None, ..view(4, None) }) == TimerRole::Other);
    }
}
