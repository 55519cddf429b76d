//! Decides when a cluster in which nothing changes has had enough Collects.
//!
//! # Invariants
//! - A change counts even if it is applied while a Collect is being proposed. In the Collect's own entry, it counts if it releases a chunk.
//!
//! # What it does not guarantee
//! - Collects for a follower that tags its chunks much later than the leader (ADR 79).

/// The second Collect after a chunk's last protection frees it, so this many Collects after the last change free all unreferenced chunks.
pub(super) const COLLECTS_AFTER_CHANGE: u32 = 3;

/// What the leader has done so far.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Activity {
    pub(super) applied_index: u64,
    /// Also shows a change in the entry of a Collect, and chunks that are tagged in the background.
    pub(super) released_bytes: u64,
}

/// Counts the Collects since the last change.
#[derive(Default)]
pub(super) struct IdleCollects {
    /// The activity if nothing but the last Collect has happened.
    expected: Option<Activity>,
    proposed: u32,
}

impl IdleCollects {
    /// Returns whether a Collect that is due is of any use. If so, the caller proposes it.
    pub(super) fn admit(&mut self, now: Activity) -> bool {
        if self.expected != Some(now) {
            self.proposed = 0;
        }
        let is_useful = self.proposed < COLLECTS_AFTER_CHANGE;
        if is_useful {
            self.proposed += 1;
            self.expected = Some(Activity { applied_index: now.applied_index + 1, ..now });
        }
        is_useful
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Beside any of the Collects, another entry is applied, a chunk is released, or the proposal fails. Three more follow, and then none.
    #[test]
    fn a_change_beside_a_collect() {
        for (entries, released_bytes) in [(2, 0), (1, 100), (0, 0)] {
            for beside in 1..=3 {
                let (mut idle, mut collects) = (IdleCollects::default(), 0);
                let mut now = Activity { applied_index: 7, released_bytes: 0 };
                for _ in 0..20 {
                    if idle.admit(now) {
                        collects += 1;
                        let (entries, bytes) =
                            if collects == beside { (entries, released_bytes) } else { (1, 0) };
                        now.applied_index += entries;
                        now.released_bytes += bytes;
                    }
                }
                assert_eq!(collects, beside + 3);
            }
        }
    }
}
