//! A Bloom filter for each run tells whether the run certainly lacks a key, so that a search reads blocks of only a few runs.
//! Filters are stored, so the choice of bits must not change.

/// Bits of memory for each row. With this many, at most one look-up in a hundred is a false positive.
const ROW_BITS: usize = 16;
/// Number of bits that are set for each entry.
const PROBES: usize = 6;
/// Number of bits in a line, which has the size of a cache line. All bits of an entry are in one line.
const LINE_BITS: usize = 512;
/// Number of bits that choose a bit in a line.
const PROBE_BITS: usize = 9;

type Line = [u64; LINE_BITS / 64];

/// A Bloom filter of hashes.
pub(super) struct Filter(Box<[Line]>);

impl Filter {
    /// Creates an empty filter with room for `rows` rows.
    pub(super) fn new(rows: usize) -> Self {
        Filter(vec![[0; _]; (rows * ROW_BITS).div_ceil(LINE_BITS).max(1)].into())
    }

    pub(super) fn from_words(words: &[u64]) -> Option<Self> {
        let (lines, rest) = words.as_chunks();
        (!lines.is_empty() && rest.is_empty()).then(|| Filter(lines.into()))
    }

    pub(super) fn words(&self) -> &[u64] {
        self.0.as_flattened()
    }

    pub(super) fn add(&mut self, hash: u64) {
        let line = self.line(hash);
        for bit in bits(hash) {
            self.0[line][bit / 64] |= 1 << (bit % 64);
        }
    }

    /// Returns false only if the hash was never added.
    pub(super) fn may_have(&self, hash: u64) -> bool {
        let line = &self.0[self.line(hash)];
        bits(hash).all(|bit| line[bit / 64] >> (bit % 64) & 1 == 1)
    }

    fn line(&self, hash: u64) -> usize {
        // The upper half of the product is evenly spread over all lines.
        ((u128::from(hash) * self.0.len() as u128) >> 64) as usize
    }
}

/// Returns which bits of its line belong to a hash.
fn bits(hash: u64) -> impl Iterator<Item = usize> {
    // The upper bits of the hash have chosen the line. The upper bits of this product depend on all of its bits.
    let mixed = hash.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (1..=PROBES).map(move |probe| (mixed >> (64 - PROBE_BITS * probe)) as usize % LINE_BITS)
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    /// Each hash that was added is found, and few others are.
    #[test]
    fn what_is_found() {
        const ROWS: usize = 100_000;
        let random = &mut SmallRng::seed_from_u64(1);
        let mut filter = Filter::new(ROWS);
        let added: Vec<u64> = (0..ROWS).map(|_| random.random()).collect();
        added.iter().for_each(|hash| filter.add(*hash));
        assert!(added.iter().all(|hash| filter.may_have(*hash)));
        let false_positives = (0..ROWS).filter(|_| filter.may_have(random.random())).count();
        assert!(false_positives < ROWS / 100, "{false_positives}");
    }
}
