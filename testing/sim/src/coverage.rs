//! Counts the events that happened in runs. An event that never happened has not been tested.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use serde::{Deserialize, Serialize};

/// How often each thing happened.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Coverage(pub BTreeMap<String, u64>);

/// What must have happened at least once in a hundred runs.
pub const REQUIRED_EVENTS: &[&str] = &[
    "fault: kill",
    "fault: power loss",
    "fault: power loss, torn",
    "fault: power loss of all nodes",
    "fault: stop",
    "fault: freeze",
    "fault: wipe",
    "fault: partition of two",
    "fault: partition one way",
    "fault: partition into halves",
    "fault: partition into a ring",
    "fault: isolation",
    "fault: delay",
    "fault: broken connections",
    "fault: failing sync",
    "fault: failing write",
    "fault: full disk",
    "fault: hanging disk",
    "fault: failing chunk disk",
    "fault: absent chunk disk",
    "fault: drained chunk disk",
    "lasting fault: Hang of Leader",
    "lasting fault: Full of Leader",
    "lasting fault: Hang of All",
    "lasting fault: Full of All",
    "fault: full disks of all nodes",
    "fault: flipped bits in an extent",
    "fault: unreadable sector of an extent",
    "fault: flipped bits in the log",
    "fault: unreadable sector of the log",
    "fault: flipped bits in a snapshot",
    "fault: unreadable sector of a snapshot",
    "fault: join",
    "fault: replacement",
    "fault: a folder set back",
    "a folder that was set back came as a new node",
    "leader killed",
    "leader in the minority",
    "leader in the majority",
    "every change sent twice",
    "un-synced bytes lost with the power",
    "damage found by a node",
    "snapshot installed",
    "snapshot of files compared",
    "counts of buckets compared",
    "log truncated",
    "membership changed",
    "collect applied",
    "level raised",
    "placed: Arbiter",
    "placed: Draining",
    "placed: Absent",
    "returned to all copies",
    "copies counted after a commit",
    "copies counted after a drop",
    "upload resumed",
    "transaction applied",
    "transaction refused",
    "transaction in doubt",
    "write of an ended mount refused",
    "appends of mounts compared",
    "names of one file compared",
    "entry checked on a majority of disks",
    "chunks checked on a majority of disks",
    "two leaders at once, of different terms",
];

/// The same for runs with two machines.
pub const TWO_MACHINE_EVENTS: &[&str] = &[
    "partner: Paired",
    "partner: Silent",
    "partner: Stalled",
    "partner: Full",
    "partner: Stopped",
    "partnership ended by a change of members",
    "entry checked on the partner",
    "chunks checked on the partner",
    "takeover: SecondContinues",
    "takeover: FirstContinues",
    "takeover: BothReturn",
];

/// The same for runs with parity.
pub const PARITY_EVENTS: &[&str] = &[
    "placed with copies 2+1",
    "placed with copies 3+1",
    "placed with copies 2+2",
    "placed with copies 3+2",
    "placed with copies 2",
    "placed with copies all",
    "placed: Draining",
    "placed: Absent",
    "chunks decoded after a commit",
    "chunks decoded after a drop",
    "fault: wipe",
    "damage found by a node",
];

impl Coverage {
    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Coverage) {
        for (what, count) in &other.0 {
            *self.0.entry(what.clone()).or_default() += count;
        }
    }

    /// The required events that did not happen.
    pub fn missing(&self, required: &[&'static str]) -> Vec<&'static str> {
        required.iter().copied().filter(|what| !self.0.contains_key(*what)).collect()
    }
}

/// Counts events from anywhere in a run. Clones share the counts.
#[derive(Clone, Default)]
pub struct Counter(Arc<Mutex<Coverage>>);

impl Counter {
    /// Counts one occurrence of this event.
    pub fn happened(&self, what: &str) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner).0.entry(what.to_owned()).or_default() += 1;
    }

    /// What happened so far.
    pub fn coverage(&self) -> Coverage {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
