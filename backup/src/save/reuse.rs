//! Chooses the existing packs on which a new backup relies.
//!
//! A pack counts as absent if it is damaged, or if less than half of it is needed. Its chunks are then written again from the node, and it
//! goes with the last backup that lists it. So nothing is ever repacked, and no backup inherits known damage.

use std::collections::BTreeSet;

use gossamer_world::Random;
use gossamer_world::random::Kernel;

use crate::error::or_damage;
use crate::format::pack::{PackId, PackKind, span};
use crate::repository::Pack;
use crate::wanted::{Want, Wanted, order};
use crate::{Damage, Error, Repository, parallel};

/// Each run reads back one in this many packs of the last backup.
const PACKS_PER_SAMPLE: usize = 100;

/// The packs of a target that seem whole.
pub(super) struct Stock<'a> {
    repository: &'a Repository,
    /// Those of the last backup come first, so that backups keep sharing the same ones.
    packs: Vec<Pack>,
    /// The packs of the last backup.
    last: BTreeSet<PackId>,
    /// What was found wrong with them in this run.
    damage: Vec<Damage>,
    pub reused: Vec<PackId>,
}

impl<'a> Stock<'a> {
    pub(super) fn take(repository: &'a Repository) -> Result<Self, Error> {
        let newest = repository.newest_readable(&repository.list_backups()?)?;
        let last: BTreeSet<_> = newest.into_iter().flat_map(|manifest| manifest.packs).collect();
        let mut packs = repository.packs()?;
        let missing = last.iter().filter(|id| packs.binary_search_by_key(*id, |pack| pack.id).is_err());
        let mut damage: Vec<_> = missing.map(|id| Damage::missing(&id.tar_file())).collect();
        packs.retain(|pack| !pack.is_marked);
        packs.sort_by_key(|pack| !last.contains(&pack.id));

        let mut sample: Vec<_> = packs.iter().map(|pack| pack.id).filter(|id| last.contains(id)).collect();
        sample.sort_by_cached_key(|_| Kernel.number());
        sample.truncate(sample.len().div_ceil(PACKS_PER_SAMPLE));
        let verified =
            parallel::map(&sample, parallel::pack_threads(), |id| or_damage(repository.verify(*id)))?;
        for (id, found) in
            sample.into_iter().zip(verified).filter_map(|(id, verified)| Some((id, verified.err()?)))
        {
            repository.mark(id)?;
            packs.retain(|pack| pack.id != id);
            damage.push(found);
        }
        Ok(Stock { repository, packs, last, damage, reused: Vec::new() })
    }

    /// Reuses packs of this kind. Returns the chunks that they lack, in the order in which they are best read.
    pub(super) fn lacking(&mut self, kind: PackKind, wanted: Wanted) -> Result<Vec<Want>, Error> {
        let mut wanted = wanted.finish();
        let mut is_stored = vec![false; wanted.len()];
        let packs: Vec<_> = self.packs.iter().filter(|pack| pack.id.kind == kind).copied().collect();
        self.repository.each_index(&packs, |pack, index| {
            let slots = match index {
                Ok(index) if index.file_bytes == pack.file_bytes => index.slots,
                _ if !self.last.contains(&pack.id) => return Ok(()),
                index => {
                    self.damage.push(
                        index
                            .err()
                            .unwrap_or_else(|| Damage::new(&pack.id.tar_file(), "its length has changed")),
                    );
                    return self.repository.mark(pack.id);
                }
            };
            let found = slots.iter().filter_map(|slot| {
                wanted.binary_search_by_key(&order(&slot.hash), |want| order(&want.hash)).ok()
            });
            let needed: Vec<usize> = found.filter(|at| !is_stored[*at]).collect();
            let needed_bytes: u64 = needed.iter().map(|at| span(wanted[*at].length)).sum();
            if 2 * needed_bytes >= slots.iter().map(|slot| span(slot.length)).sum() {
                needed.into_iter().for_each(|at| is_stored[at] = true);
                self.reused.push(pack.id);
            }
            Ok(())
        })?;
        let mut is_stored = is_stored.into_iter();
        wanted.retain(|_| is_stored.next() == Some(false));
        wanted.shrink_to_fit();
        wanted.sort_unstable_by_key(|want| (want.place, want.sequence));
        Ok(wanted)
    }

    pub(super) fn warning(&self) -> Option<String> {
        let first = self.damage.first()?;
        Some(format!(
            "{first}; the new backup does not rely on it, and `gossamer backup check` shows what older ones lack"
        ))
    }
}
