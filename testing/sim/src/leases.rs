//! Checks the leases of the queue servers at every result: a result may be accepted only under a current lease.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use gossamer_queue_server::Witness;
use gossamer_queue_server::queue::{Effect, SessionId};

/// The leases that one queue server process has granted. Clones share them.
#[derive(Clone, Default)]
pub struct Leases(Arc<Mutex<LeaseTable>>);

#[derive(Default)]
struct LeaseTable {
    current: BTreeMap<u64, SessionId>,
    violations: Vec<String>,
}

impl Leases {
    /// The violations so far.
    pub fn violations(&self) -> Vec<String> {
        self.state().violations.clone()
    }

    fn state(&self) -> MutexGuard<'_, LeaseTable> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LeaseTable {
    fn see(&mut self, effects: &[Effect]) {
        for effect in effects {
            match effect {
                Effect::Assign { session, lease, .. } => {
                    if self.current.insert(*lease, *session).is_some() {
                        self.violations.push(format!("lease {lease} was given twice"));
                    }
                }
                Effect::Revoke { lease, .. } => {
                    self.current.remove(lease);
                }
                Effect::Answer { .. } | Effect::HeartbeatInterval { .. } => {}
            }
        }
    }
}

impl Witness for Leases {
    fn result(&self, session: SessionId, lease: u64, effects: &[Effect]) {
        let mut state = self.state();
        let counts = effects.iter().any(|effect| matches!(effect, Effect::Answer { answer: Ok(_), .. }));
        if state.current.remove(&lease) != Some(session) && counts {
            state.violations.push(format!("a result was accepted under lease {lease}, which was over"));
        }
        state.see(effects);
    }

    fn effects(&self, effects: &[Effect]) {
        self.state().see(effects);
    }

    fn session_over(&self, session: SessionId) {
        self.state().current.retain(|_, holder| *holder != session);
    }
}
