//! The filter, the counts and a checksum of a large run, stored beside it. With them, a start need not look at each row (ADR 78).
//!
//! A summary is a header and the pieces of the filter, all of little-endian words. Their keys lie behind the list of runs, where release
//! 0.2.0 ignores them.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::RUN_LIST_NUMBER;
use super::block::block_key;
use super::cache::BlockCache;
use super::filter::Filter;
use super::plan::Census;
use super::run::Run;
use crate::kv::backend::{Backend, BackendError, after};

/// Smaller runs are read in a few milliseconds.
pub(super) const MIN_ROWS: u64 = 1 << 16;
/// Words in one piece, which then has the size of a block.
const PIECE_WORDS: usize = 512;
/// Number of blocks or pieces that are read or written together.
const PAGE_BLOCKS: usize = 64;

/// A checksum of values, and of their order.
#[derive(Clone, Copy, Default)]
pub(super) struct Checksum(u64);

impl Checksum {
    pub(super) fn add(&mut self, value: &[u8]) {
        self.0 = xxh3_64_with_seed(value, self.0);
    }
}

/// The key of a run's header. The keys of its pieces begin with it.
pub(super) fn key(run: u32) -> Bytes {
    block_key(RUN_LIST_NUMBER, &run.to_be_bytes())
}

/// Writes the summary of a run that is not listed yet, if it is large. `checksum` covers its blocks.
pub(super) fn write(below: &dyn Backend, run: &Run, mut checksum: Checksum) -> Result<(), BackendError> {
    if run.rows < MIN_ROWS {
        return Ok(());
    }
    let (header_key, mut batch) = (key(run.number), Vec::new());
    for (number, words) in (0_u32..).zip(run.filter.words().chunks(PIECE_WORDS)) {
        let piece = encode(words);
        checksum.add(&piece);
        batch.push(([&header_key[..], &number.to_be_bytes()].concat().into(), Some(piece)));
        if batch.len() == PAGE_BLOCKS {
            below.write(std::mem::take(&mut batch))?;
        }
    }
    batch.push((
        header_key,
        Some(encode(&[&[checksum.0, run.bytes], run.census.to_words().as_flattened()].concat())),
    ));
    below.write(batch)
}

/// Returns the run if it has a summary. Fails unless its blocks and its filter are as they were written.
pub(super) fn read(below: &dyn Backend, number: u32, rows: u64) -> Result<Option<Run>, BackendError> {
    let Some(header) = below.get(&key(number))? else { return Ok(None) };
    let damaged = || BackendError::Row(format!("run {number} does not match its checksum"));
    let [written, bytes, ref counts @ ..] = decode(&header).collect::<Vec<_>>()[..] else {
        return Err(damaged());
    };
    let (mut checksum, mut words) = (Checksum::default(), Vec::new());
    each_value(below, block_key(number, b""), &block_key(number + 1, b""), |block| checksum.add(block))?;
    each_value(below, after(&key(number)), &key(number + 1), |piece| {
        checksum.add(piece);
        words.extend(decode(piece));
    })?;
    match (Census::from_words(counts), Filter::from_words(&words)) {
        (Some(census), Some(filter)) if checksum.0 == written => {
            Ok(Some(Run { number, rows, census, bytes, filter, cache: BlockCache::default() }))
        }
        _ => Err(damaged()),
    }
}

fn each_value(
    below: &dyn Backend,
    mut from: Bytes,
    to: &[u8],
    mut take: impl FnMut(&[u8]),
) -> Result<(), BackendError> {
    loop {
        let page = below.scan(&from, to, PAGE_BLOCKS)?;
        let Some((last, _)) = page.last() else { return Ok(()) };
        from = after(last);
        page.iter().for_each(|(_, value)| take(value));
    }
}

fn encode(words: &[u64]) -> Bytes {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

fn decode(bytes: &[u8]) -> impl Iterator<Item = u64> {
    bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word))
}
