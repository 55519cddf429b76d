//! The file locks of this machine's processes, with the rules of `fcntl` and `flock`.

use std::collections::HashMap;
use std::ops::Range;

use crate::content::open::HandleId;
use crate::node::NodeId;

/// The kernel's number for a process or an open file. The two families of locks never conflict with each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockOwner {
    Fcntl(u64),
    Flock(u64),
}

/// What a lock leaves to others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sharing {
    /// Shared locks.
    Shared,
    /// Nothing.
    Exclusive,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lock {
    pub(crate) owner: LockOwner,
    pub(crate) handle: HandleId,
    pub(crate) range: Range<u64>,
    pub(crate) sharing: Sharing,
    pub(crate) pid: u32,
}

impl Lock {
    /// Whether another owner of the same family cannot have this range at the same time.
    pub(super) fn excludes(&self, range: &Range<u64>, sharing: Sharing) -> bool {
        overlap(&self.range, range) && [self.sharing, sharing].contains(&Sharing::Exclusive)
    }
}

/// Has no entry for a file without locks.
#[derive(Default)]
pub(crate) struct Table(HashMap<NodeId, Vec<Lock>>);

fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start < other.end && other.start < one.end
}

impl Table {
    pub(super) fn is_locked(&self, id: NodeId) -> bool {
        self.0.contains_key(&id)
    }

    pub(super) fn files(&self) -> impl Iterator<Item = (&NodeId, &Vec<Lock>)> {
        self.0.iter()
    }

    pub(super) fn conflict(&self, id: NodeId, wanted: &Lock) -> Option<&Lock> {
        self.0.get(&id)?.iter().find(|held| {
            held.owner != wanted.owner
                && std::mem::discriminant(&held.owner) == std::mem::discriminant(&wanted.owner)
                && held.excludes(&wanted.range, wanted.sharing)
        })
    }

    /// Replaces what the owner has in the range, and joins equal neighbours.
    pub(super) fn insert(&mut self, id: NodeId, mut lock: Lock) {
        self.unlock(id, lock.owner, &lock.range);
        let neighbours = self.remove(id, |held| {
            (held.owner, held.sharing) == (lock.owner, lock.sharing)
                && (held.range.end == lock.range.start || held.range.start == lock.range.end)
        });
        for Lock { range, .. } in neighbours {
            lock.range = lock.range.start.min(range.start)..lock.range.end.max(range.end);
        }
        self.0.entry(id).or_default().push(lock);
    }

    pub(super) fn unlock(&mut self, id: NodeId, owner: LockOwner, range: &Range<u64>) {
        for held in self.remove(id, |held| held.owner == owner && overlap(&held.range, range)) {
            for range in [held.range.start..range.start, range.end..held.range.end] {
                if !range.is_empty() {
                    self.0.entry(id).or_default().push(Lock { range, ..held });
                }
            }
        }
    }

    pub(crate) fn remove(&mut self, id: NodeId, is_meant: impl Fn(&Lock) -> bool) -> Vec<Lock> {
        let Some(locks) = self.0.get_mut(&id) else { return Vec::new() };
        let removed = locks.extract_if(.., |lock| is_meant(lock)).collect();
        if locks.is_empty() {
            self.0.remove(&id);
        }
        removed
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    /// The table decides like one that notes each byte for each owner.
    #[test]
    fn like_single_bytes() {
        let owners = [LockOwner::Fcntl(1), LockOwner::Fcntl(2), LockOwner::Flock(1), LockOwner::Flock(2)];
        let (mut random, mut table, mut bytes) =
            (SmallRng::seed_from_u64(1), Table::default(), [[None; 12]; 4]);
        for step in 0..20_000 {
            let (who, start) = (random.random_range(0..4), random.random_range(0..12));
            let (end, id) = (random.random_range(start + 1..=12), NodeId::ROOT);
            let (owner, range) = (owners[who], start as u64..end as u64);
            let wanted = [None, Some(Sharing::Shared), Some(Sharing::Exclusive)][random.random_range(0..3)];
            if let Some(sharing) = wanted {
                let lock = Lock { owner, handle: HandleId(1), range, sharing, pid: 0 };
                let is_refused = bytes[who ^ 1][start..end]
                    .iter()
                    .flatten()
                    .any(|held| [*held, sharing] != [Sharing::Shared; 2]);
                assert_eq!(table.conflict(id, &lock).is_some(), is_refused, "step {step}");
                if is_refused {
                    continue;
                }
                table.insert(id, lock);
            } else {
                table.unlock(id, owner, &range);
            }
            bytes[who][start..end].fill(wanted);
            assert_eq!(table.is_locked(id), bytes.as_flattened().iter().any(Option::is_some));
        }
    }
}
