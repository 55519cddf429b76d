//! Sorts the rows of packed batches by their addresses. Sorted as [`Row`]s, they would take eight times as much memory, and each
//! comparison would miss the processor's cache.

use std::cmp::Reverse;
use std::vec;

use super::backend::Row;
use super::packed::Packed;

/// The last row of each key in some batches, in the order of the keys.
pub(super) struct NewestRows {
    batches: Vec<Packed>,
    sorted: vec::IntoIter<SortEntry>,
}

#[derive(Clone, Copy)]
struct SortEntry {
    /// The first bytes of the key. They decide most comparisons, because most keys contain a hash.
    prefix: u64,
    batch: u32,
    at: u32,
}

impl NewestRows {
    /// `batches` has the oldest one first.
    pub(super) fn of(batches: Vec<Packed>, is_wanted: impl Fn(&[u8]) -> bool) -> Self {
        let mut entries = Vec::with_capacity(batches.iter().map(Packed::rows).sum());
        for (batch, rows) in (0..).zip(&batches) {
            let wanted = rows.offsets().filter(|at| is_wanted(rows.key(*at)));
            entries.extend(wanted.map(|at| SortEntry { prefix: read_prefix(rows.key(at)), batch, at }));
        }
        let key = |entry: &SortEntry| batches[entry.batch as usize].key(entry.at);
        let compare_keys = |one: &SortEntry, other: &SortEntry| {
            one.prefix.cmp(&other.prefix).then_with(|| key(one).cmp(key(other)))
        };
        let age = |entry: &SortEntry| Reverse((entry.batch, entry.at));
        entries.sort_unstable_by(|one, other| compare_keys(one, other).then(age(one).cmp(&age(other))));
        entries.dedup_by(|older, newest| compare_keys(older, newest).is_eq());
        NewestRows { batches, sorted: entries.into_iter() }
    }
}

impl Iterator for NewestRows {
    type Item = Row;

    fn next(&mut self) -> Option<Row> {
        self.sorted.next().map(|entry| self.batches[entry.batch as usize].row(entry.at))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.sorted.size_hint()
    }
}

/// A short key is filled up with zeros, so a smaller prefix always means a smaller key.
fn read_prefix(key: &[u8]) -> u64 {
    let mut prefix = [0; 8];
    let length = key.len().min(prefix.len());
    prefix[..length].copy_from_slice(&key[..length]);
    u64::from_be_bytes(prefix)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    /// Keys of zeros and ones, shorter and longer than the prefix, are often equal or differ only in their length.
    #[test]
    fn agrees_with_a_map() {
        for seed in 0..100 {
            let mut random = SmallRng::seed_from_u64(seed);
            let mut draw_row = |number: u8| {
                let key: Bytes =
                    (0..random.random_range(0..11)).map(|_| u8::from(random.random_bool(0.1))).collect();
                (key, random.random_bool(0.8).then(|| Bytes::from(vec![number])))
            };
            let rows: Vec<Row> = (0..200).map(&mut draw_row).collect();
            let is_wanted = |key: &[u8]| key.len() != 3;
            let mut expected = BTreeMap::new();
            expected.extend(rows.iter().filter(|(key, _)| is_wanted(key)).cloned());
            let newest = NewestRows::of(rows.chunks(30).map(Packed::new).collect(), is_wanted);
            assert_eq!(Vec::from_iter(newest), Vec::from_iter(expected), "seed {seed}");
        }
    }
}
