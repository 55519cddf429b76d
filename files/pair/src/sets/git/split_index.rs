//! Merges a split index with its shared index, as `core.splitIndex` makes them. A commit then rewrites only the small one of the two.

use std::collections::BTreeMap;

use super::index::{Entry, Index, Reader, Staged, count_common, read_index};

/// The beginning of the name of a shared index.
pub(super) const SHARED_PREFIX: &str = "sharedindex.";
/// Paths are held in memory, and version 4 can repeat a long one in a few bytes. They may take this many times the size of their file.
const MAX_EXPANSION: usize = 8;
const WORD_BITS: usize = 64;

/// The extension `link`.
pub(super) struct Link<'a> {
    /// The checksum at the end of the shared index.
    shared_id: &'a [u8],
    /// Which of its entries are deleted, and which are replaced.
    bitmaps: &'a [u8],
}

impl<'a> Link<'a> {
    pub(super) fn read(extension: &'a [u8], id_length: usize) -> Option<Self> {
        let (shared_id, bitmaps) = extension.split_at_checked(id_length)?;
        Some(Link { shared_id, bitmaps })
    }

    pub(super) fn name_shared_index(&self) -> String {
        let digits: Vec<String> = self.shared_id.iter().map(|byte| format!("{byte:02x}")).collect();
        format!("{SHARED_PREFIX}{}", digits.concat())
    }

    /// The first entries of `split` have no paths, and replace shared ones. The others are added.
    pub(super) fn digest_merged(&self, split: &[u8], shared: &[u8]) -> Option<blake3::Hash> {
        let (Index::Whole, shared_entries) = self.list_entries(shared)? else { return None };
        if !shared.ends_with(self.shared_id) {
            return None;
        }
        let mut changes = self.list_entries(split)?.1.into_iter();
        let mut bitmaps = Reader(self.bitmaps);
        let deleted = read_bitmap(&mut bitmaps, shared_entries.len())?;
        let replaced = read_bitmap(&mut bitmaps, shared_entries.len())?;
        let mut merged = BTreeMap::new();
        for (position, (path, mut staged)) in shared_entries.into_iter().enumerate() {
            if replaced[position] {
                staged = changes.next().filter(|(path, _)| path.is_empty())?.1;
            }
            if !deleted[position] {
                merged.insert((path, staged.stage()), staged);
            }
        }
        merged.extend(changes.map(|(path, staged)| ((path, staged.stage()), staged)));

        let mut hasher = blake3::Hasher::new();
        let mut previous: &[u8] = &[];
        for ((path, _), staged) in &merged {
            Entry { staged: *staged, path, common: count_common(previous, path) }.add_to(&mut hasher);
            previous = path;
        }
        Some(hasher.finalize())
    }

    fn list_entries<'c>(&self, content: &'c [u8]) -> Option<(Index<'c>, Entries<'c>)> {
        let mut entries = Vec::new();
        let mut room_bytes = content.len().checked_mul(MAX_EXPANSION);
        let index = read_index(content, self.shared_id.len(), |entry| {
            room_bytes = room_bytes.and_then(|room| room.checked_sub(entry.path.len()));
            if room_bytes.is_some() {
                entries.push((entry.path.to_vec(), entry.staged));
            }
        })?;
        room_bytes.map(|_| (index, entries))
    }
}

/// Each with its path.
type Entries<'a> = Vec<(Vec<u8>, Staged<'a>)>;

/// Reads a bitmap in the EWAH encoding. `None` if it sets a bit beyond `length`.
fn read_bitmap(reader: &mut Reader<'_>, length: usize) -> Option<Vec<bool>> {
    let _bit_count = reader.take_u32()?;
    let word_count = usize::try_from(reader.take_u32()?).ok()?;
    let words = reader.take(word_count.checked_mul(8)?)?.as_chunks().0;
    let _last_marker = reader.take_u32()?;
    let mut words = words.iter().map(|word| u64::from_be_bytes(*word));
    let mut bits = vec![false; length];
    let mut position = 0_usize;
    // A marker has the bit of a run, the words of that run, and the number of literal words that follow.
    while let Some(marker) = words.next() {
        let run_words = usize::try_from(marker >> 1 & u64::from(u32::MAX)).ok()?;
        let end = position.checked_add(run_words.checked_mul(WORD_BITS)?)?;
        if marker & 1 == 1 {
            bits.get_mut(position..end)?.fill(true);
        }
        position = end;
        for _ in 0..marker >> 33 {
            let literal = words.next()?;
            for bit in (0..WORD_BITS).filter(|bit| literal >> bit & 1 == 1) {
                *bits.get_mut(position.checked_add(bit)?)? = true;
            }
            position = position.checked_add(WORD_BITS)?;
        }
    }
    Some(bits)
}
