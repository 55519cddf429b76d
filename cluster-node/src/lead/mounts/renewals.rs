//! When the leader has last heard of each mount. Nothing of this is in the log, so every leader begins to count anew.
//!
//! # Invariant
//! Once a session is condemned, no renewal of it is accepted in that term: the entry that ends it may still be on its way.

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_proto::mount::MAX_SILENCE;
use gossamer_proto::v1::{MountLease, ProgramState};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::questions::Questions;

/// Maximum number of wanted leases in the answer to one renewal.
const MAX_WANTED: usize = 1024;

/// The renewals of the latest term in which this node has led.
#[derive(Default)]
pub(in crate::lead) struct Renewals(Mutex<Term>);

#[derive(Default)]
struct Term {
    number: u64,
    mounts: BTreeMap<u64, Mount>,
}

pub(super) struct Mount {
    heard: Instant,
    is_condemned: bool,
    wanted: BTreeMap<u64, MountLease>,
    pub(super) questions: Questions,
    /// What its last renewal has said.
    pub(super) program: ProgramState,
    /// Whether it was chosen to get its folder next. That lapses when it falls silent.
    pub(super) is_chosen: bool,
}

impl Renewals {
    /// Calls `change` with what is known of a session, whose silence counts from the first call. `None` if the term is over.
    pub(super) fn with<T>(&self, term: u64, session: u64, change: impl FnOnce(&mut Mount) -> T) -> Option<T> {
        let mut known = self.0.lock();
        if known.number < term {
            *known = Term { number: term, mounts: BTreeMap::new() };
        }
        let new = || Mount {
            heard: Instant::now(),
            is_condemned: false,
            wanted: BTreeMap::new(),
            questions: Questions::default(),
            program: ProgramState::default(),
            is_chosen: false,
        };
        (known.number == term).then(|| change(known.mounts.entry(session).or_insert_with(new)))
    }

    /// Forgets the sessions that have ended.
    pub(super) fn retain(&self, exists: impl Fn(u64) -> bool) {
        self.0.lock().mounts.retain(|session, _| exists(*session));
    }
}

impl Mount {
    pub(super) fn silence(&self) -> Duration {
        self.heard.elapsed()
    }

    /// Ends the silence. Returns false if it is too late for that.
    pub(super) fn hear(&mut self) -> bool {
        self.is_chosen &= self.silence() < MAX_SILENCE;
        self.heard = Instant::now();
        !self.is_condemned
    }

    /// Returns whether the session has to end, which it does from the moment when it has been silent for this long.
    pub(super) fn condemn_after(&mut self, silence: Duration) -> bool {
        self.is_condemned |= self.silence() >= silence;
        self.is_condemned
    }

    pub(super) fn want(&mut self, lease: MountLease) {
        if !lease.is_folder() && self.wanted.len() < MAX_WANTED {
            self.wanted.insert(lease.inode, lease);
        }
    }

    pub(super) fn take_wanted(&mut self) -> Vec<MountLease> {
        std::mem::take(&mut self.wanted).into_values().collect()
    }
}
