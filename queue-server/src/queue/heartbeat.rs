//! Decides how often nodes send heartbeats: rarely while there are no requests. Every node sends them to every queue server, so a hundred
//! idle machines would otherwise send a hundred thousand heartbeats per second.

use gossamer_proto::limits::{BEAT, CALM_AFTER, CALM_BEAT, LEASE, SILENCE};
use tokio::time::{Duration, Instant};

use super::member::Member;
use super::{Effect, Queues};

/// The heartbeat interval that all nodes were given.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HeartbeatInterval {
    every: Duration,
    since: Instant,
    /// When the last request arrived.
    asked: Instant,
}

impl HeartbeatInterval {
    pub(super) fn new(now: Instant) -> Self {
        HeartbeatInterval { every: BEAT, since: now, asked: now }
    }

    /// Returns whether a node that was last heard at `heard` counts as live. After a change to the short interval, a node that kept the
    /// long one until then has [`SILENCE`] to adapt.
    pub(crate) fn is_live(&self, heard: Instant, now: Instant) -> bool {
        let slow = CALM_BEAT + SILENCE;
        if self.every == CALM_BEAT {
            return now.saturating_duration_since(heard) <= slow;
        }
        let kept = heard + slow >= self.since;
        now.saturating_duration_since(if kept { heard.max(self.since) } else { heard }) <= SILENCE
    }

    /// Returns how long a lease lasts while its node is silent.
    pub(super) fn lease(&self) -> Duration {
        LEASE + self.every - BEAT
    }
}

impl Queues {
    /// Switches the nodes to frequent heartbeats because of a request. Returns whether the heartbeats were frequent already.
    pub fn note_request(&mut self, now: Instant) -> bool {
        let were = self.heartbeats.every == BEAT;
        self.heartbeats.asked = now;
        self.set_heartbeats(BEAT, now);
        were
    }

    /// Returns the interval that nodes were given, which is needed to judge whether they are live.
    pub(crate) fn heartbeat_interval(&self) -> HeartbeatInterval {
        self.heartbeats
    }

    /// Returns whether a node may be given new work, because it was heard recently.
    pub(super) fn is_live(&self, member: &Member, now: Instant) -> bool {
        self.heartbeats.is_live(member.heard, now)
    }

    pub(super) fn slow_down_heartbeats(&mut self, now: Instant) {
        if self.tasks.is_empty() && now.saturating_duration_since(self.heartbeats.asked) > CALM_AFTER {
            self.set_heartbeats(CALM_BEAT, now);
        }
    }

    /// Returns whether [`Queues::tick`] would change nothing before the next request or session: leases, deadlines and pauses belong to
    /// tasks.
    pub fn is_idle(&self) -> bool {
        self.tasks.is_empty() && self.heartbeats.every == CALM_BEAT
    }

    fn set_heartbeats(&mut self, every: Duration, now: Instant) {
        if self.heartbeats.every != every {
            (self.heartbeats.every, self.heartbeats.since) = (every, now);
            let sessions = self.members.keys().copied();
            self.effects.extend(sessions.map(|session| Effect::HeartbeatInterval { session, every }));
        }
    }
}
