//! Reads the rows and chunks of backups. A chunk is taken from any pack that has it whole, also from one of a later backup.

use std::collections::BTreeSet;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::v1::FileRecord;
use gossamer_storage::catalogue::backup::{Row, SavedRecord};
use parking_lot::Mutex;

use crate::error::or_damage;
use crate::format::pack::{PackId, Slot};
use crate::format::{Manifest, page};
use crate::parallel::{self, REQUEST_THREADS};
use crate::repository::Pack;
use crate::wanted::{each_chunk, hashes, order};
use crate::{Damage, Error, Repository};

/// Chunks that are at most this far apart in a pack are fetched with one request.
const MAX_GAP_BYTES: u64 = 512 << 10;
/// Number of pages that are fetched together.
pub(crate) const BATCH_PAGES: usize = 512;

/// A record whose content a backup lacks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LostRecord {
    /// Otherwise it is an S3 version, or part of a snapshot.
    pub is_current: bool,
    /// The name of its file.
    pub name: String,
    /// Its version.
    pub version: u64,
}

/// One copy of a chunk.
#[derive(Clone, Copy)]
pub(crate) struct Stored {
    /// Position in [`Reader::packs`].
    pub pack: u32,
    pub slot: Slot,
}

/// The chunks of all packs of a target, in 44 bytes of memory each.
pub struct Reader {
    pub(crate) repository: Repository,
    pub(crate) packs: Vec<Pack>,
    /// Ordered by hash.
    pub(crate) stored: Vec<Stored>,
    pub(crate) damage: Mutex<BTreeSet<(PackId, Damage)>>,
}

impl Reader {
    /// Reads all indexes. It can read the backups that were complete before this call.
    pub fn open(repository: Repository) -> Result<Self, Error> {
        let (packs, mut stored, mut damage) = (repository.packs()?, Vec::new(), BTreeSet::new());
        let mut position = 0;
        repository.each_index(&packs, |pack, index| {
            let slots = or_damage(index)?.map(|index| index.slots).or_else(|found| {
                damage.insert((pack.id, found));
                repository.salvage(pack.id)
            })?;
            stored.extend(slots.into_iter().map(|slot| Stored { pack: position, slot }));
            position += 1;
            Ok(())
        })?;
        stored.sort_unstable_by_key(|copy| (order(&copy.slot.hash), copy.pack));
        Ok(Reader { repository, packs, stored, damage: Mutex::new(damage) })
    }

    /// Returns what is known so far to be wrong with the packs of a backup, once for each file.
    pub fn damage(&self, manifest: &Manifest) -> Vec<Damage> {
        let listed: BTreeSet<_> = manifest.packs.iter().collect();
        let mut all: Vec<_> = self
            .damage
            .lock()
            .iter()
            .filter(|(id, _)| listed.contains(id))
            .map(|(_, damage)| damage.clone())
            .collect();
        let missing =
            listed.into_iter().filter(|id| self.packs.binary_search_by_key(*id, |pack| pack.id).is_err());
        all.extend(missing.map(|id| Damage::missing(&id.tar_file())));
        all.dedup_by(|one, other| one.file == other.file);
        all
    }

    /// Returns the checked chunks in their order, with `None` for those that no pack has whole.
    pub fn chunks(&self, hashes: &[Hash]) -> Result<Vec<Option<Bytes>>, Error> {
        let mut chunks = vec![None; hashes.len()];
        for attempt in 0.. {
            let open = (0..hashes.len()).filter(|at| chunks[*at].is_none());
            let mut wanted: Vec<_> =
                open.filter_map(|at| Some((at, self.copies(&hashes[at]).nth(attempt)?))).collect();
            if wanted.is_empty() {
                break;
            }
            wanted.sort_unstable_by_key(|(_, copy)| (copy.pack, copy.slot.offset));
            let requests: Vec<_> = wanted
                .chunk_by(|(_, one), (_, next)| {
                    one.pack == next.pack && u64::from(next.slot.offset) <= one.slot.end() + MAX_GAP_BYTES
                })
                .collect();
            let read = parallel::map(&requests, REQUEST_THREADS, |near| {
                self.read(
                    &self.packs[near[0].1.pack as usize],
                    &near.iter().map(|(_, copy)| copy.slot).collect::<Vec<_>>(),
                )
            })?;
            wanted.iter().zip(read.into_iter().flatten()).for_each(|((at, _), chunk)| chunks[*at] = chunk);
        }
        Ok(chunks)
    }

    /// Returns the hashes of a record's content, or `None` if their list is lost.
    pub fn content(&self, record: &FileRecord) -> Result<Option<Vec<Hash>>, Error> {
        let named = hashes(&record.chunks)?;
        if record.depth == 0 {
            return Ok(Some(named));
        }
        let lists: Option<Vec<Bytes>> = self.chunks(&named)?.into_iter().collect();
        Ok(lists.and_then(|lists| Hash::list(&lists.concat()).ok()))
    }

    /// Returns a key that orders records as their content lies in the packs.
    pub fn position(&self, record: &FileRecord) -> impl Ord + use<> {
        let first = record.chunks.first_chunk().and_then(|hash| self.copies(&Hash::from(*hash)).next());
        first.map(|copy| (copy.pack, copy.slot.offset))
    }

    /// Returns the rows of a backup in order. A page that is lost gives one [`Error::RowsLost`], after which the others follow.
    pub fn rows<'a>(&'a self, manifest: &'a Manifest) -> impl Iterator<Item = Result<Row, Error>> + 'a {
        self.rows_of(&manifest.pages)
    }

    pub(crate) fn rows_of<'a>(&'a self, pages: &'a [Hash]) -> impl Iterator<Item = Result<Row, Error>> + 'a {
        fn spread<T>(all: Result<Vec<T>, Error>) -> Vec<Result<T, Error>> {
            all.map_or_else(|error| vec![Err(error)], |all| all.into_iter().map(Ok).collect())
        }
        let pages = pages.chunks(BATCH_PAGES).flat_map(|batch| spread(self.chunks(batch)));
        pages.flat_map(|page| spread(page.and_then(|page| page.and_then(page::rows).ok_or(Error::RowsLost))))
    }

    /// Returns the record in a row if any of its chunks is lost.
    pub(crate) fn lost(
        &self,
        row: Row,
        mut is_lost: impl FnMut(Hash) -> bool,
    ) -> Result<Option<LostRecord>, Error> {
        let Some(SavedRecord { name, record, is_current }) = SavedRecord::of(row)? else { return Ok(None) };
        let mut has_lost = false;
        self.each_hash(&record, |hash| has_lost |= is_lost(hash))?;
        Ok(has_lost.then_some(LostRecord { is_current, name, version: record.version }))
    }

    /// Returns the packs that claim to have a chunk.
    pub(crate) fn packs_with(&self, hash: &Hash) -> impl Iterator<Item = PackId> {
        self.copies(hash).map(|copy| self.packs[copy.pack as usize].id)
    }

    /// Returns the chunks that a pack claims to have, but does not have whole.
    pub(crate) fn unreadable(&self, pack: &Pack) -> Result<Vec<Hash>, Error> {
        let own = self.stored.iter().filter(|copy| self.packs[copy.pack as usize].id == pack.id);
        let mut slots: Vec<_> = own.map(|copy| copy.slot).collect();
        slots.sort_unstable_by_key(|slot| slot.offset);
        Ok(self
            .read(pack, &slots)?
            .iter()
            .zip(slots)
            .filter_map(|(chunk, slot)| chunk.is_none().then_some(slot.hash))
            .collect())
    }

    pub(crate) fn each_hash(&self, record: &FileRecord, mut each: impl FnMut(Hash)) -> Result<(), Error> {
        each_chunk(record, |list| Ok(self.chunks(&[list])?.pop().flatten()), |want| each(want.hash))
    }

    /// Returns the position of the first copy.
    pub(crate) fn find(&self, hash: &Hash) -> Option<usize> {
        let at = self.stored.partition_point(|copy| order(&copy.slot.hash) < order(hash));
        (self.stored.get(at)?.slot.hash == *hash).then_some(at)
    }

    fn copies(&self, hash: &Hash) -> impl Iterator<Item = Stored> {
        let rest = self.find(hash).map_or(&[][..], |at| &self.stored[at..]);
        rest.iter().take_while(move |copy| copy.slot.hash == *hash).copied()
    }

    fn read(&self, pack: &Pack, slots: &[Slot]) -> Result<Vec<Option<Bytes>>, Error> {
        let chunks = or_damage(self.repository.read(pack, slots))?
            .unwrap_or_else(|damage| vec![Err(damage); slots.len()]);
        Ok(chunks
            .into_iter()
            .map(|chunk| chunk.map_err(|damage| self.damage.lock().insert((pack.id, damage))).ok())
            .collect())
    }
}
