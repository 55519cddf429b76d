//! Written bytes that lie over a stored version. They can move to a newer one, if another client was quicker.
//!
//! # Invariants
//! - A run of bytes lies within one chunk, and touches no other run there. So a chunk that is written in full is a single run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use gossamer_client::Bytes;
use gossamer_client::mount::CHUNK_BYTES;
use gossamer_proto::patch::chunks_in;

use super::write::Position;

/// Memory for a run beside its bytes.
const RUN_BYTES: u64 = 128;

#[derive(Default)]
pub(crate) struct Overlay {
    base_size: u64,
    /// The lowest size to which the file was set.
    truncated: Option<u64>,
    /// The size that the writes need.
    end: u64,
    /// Whether anything but appends has happened. Appends alone follow the end of the base.
    is_positioned: bool,
    runs: BTreeMap<u64, Bytes>,
    written_bytes: u64,
    /// The number of chunks that have runs.
    written_chunks: u64,
    /// Numbers of the full chunks that were not yet taken for a batch.
    full: BTreeSet<u64>,
}

impl Overlay {
    pub(crate) fn new(base_size: u64) -> Overlay {
        Overlay { base_size, ..Overlay::default() }
    }

    /// How much of the base is left.
    pub(crate) fn kept(&self) -> u64 {
        self.base_size.min(self.truncated.unwrap_or(u64::MAX))
    }

    pub(crate) fn size(&self) -> u64 {
        self.kept().max(self.end)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.end == 0 && self.truncated.is_none()
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        self.written_bytes + self.runs.len() as u64 * RUN_BYTES
    }

    pub(crate) fn runs(&self) -> &BTreeMap<u64, Bytes> {
        &self.runs
    }

    /// How many chunks have runs once this range is written, too.
    pub(crate) fn count_chunks_with(&self, range: Range<u64>) -> u64 {
        self.written_chunks + chunks_in(range).filter(|number| !self.has_runs_in(*number)).count() as u64
    }

    /// The parts of runs in a range that is not empty, with their offsets.
    pub(crate) fn within(&self, range: Range<u64>) -> impl Iterator<Item = (u64, Bytes)> {
        let runs = self
            .runs
            .range(..range.end)
            .rev()
            .take_while(move |(at, run)| **at + run.len() as u64 > range.start);
        runs.map(move |(&at, run)| {
            let (from, to) = (range.start.max(at), range.end.min(at + run.len() as u64));
            (from, run.slice((from - at) as usize..(to - at) as usize))
        })
    }

    pub(crate) fn write(&mut self, offset: u64, data: &Bytes) {
        self.is_positioned = true;
        self.place(offset, data);
    }

    pub(crate) fn append(&mut self, data: &Bytes) {
        self.place(self.size(), data);
    }

    /// Whether a change at this position would keep an append from following the end of a newer base. After a truncation, no base has a say
    /// in the end.
    pub(crate) fn would_pin_appends(&self, next: Position) -> bool {
        match next {
            Position::At(_) => !self.is_positioned && self.end > 0,
            Position::End(_) => self.is_positioned && self.truncated.is_none(),
        }
    }

    /// Makes the file at least this long.
    pub(crate) fn extend(&mut self, size: u64) {
        (self.end, self.is_positioned) = (self.end.max(size), true);
    }

    /// Drops the runs in a range that gets other content beneath the overlay. It begins with a chunk, and ends with one or with the file.
    pub(crate) fn uncover(&mut self, range: Range<u64>) {
        while let Some((&at, _)) = self.runs.range(range.clone()).next() {
            self.take(at);
        }
        self.extend(range.end);
    }

    pub(crate) fn truncate(&mut self, size: u64) {
        self.truncated = Some(self.truncated.map_or(size, |lowest| lowest.min(size)));
        (self.end, self.is_positioned) = (size, true);
        while let Some((&at, _)) =
            self.runs.last_key_value().filter(|(at, run)| **at + run.len() as u64 > size)
        {
            let run = self.take(at);
            if at < size {
                // A slice would hold the memory of the whole run.
                self.put(at, Bytes::copy_from_slice(&run[..(size - at) as usize]));
            }
        }
    }

    pub(crate) fn rebase(&mut self, base_size: u64) {
        if !self.is_positioned && base_size != self.base_size {
            let appended = std::mem::replace(self, Overlay::new(base_size));
            appended.runs.values().for_each(|run| self.append(run));
        }
        self.base_size = base_size;
    }

    /// Returns the `count` chunks before an offset, and the number of the first, if all are full and were not returned before.
    pub(crate) fn batch(&mut self, before: u64, count: u64) -> Option<(u64, Vec<Bytes>)> {
        let numbers = (before / CHUNK_BYTES).checked_sub(count)?..before / CHUNK_BYTES;
        if !self.is_positioned || !numbers.clone().all(|number| self.full.contains(&number)) {
            return None;
        }
        self.full.retain(|number| !numbers.contains(number));
        Some((numbers.start, numbers.map(|number| self.runs[&(number * CHUNK_BYTES)].clone()).collect()))
    }

    /// Drops a chunk of a batch, unless it was written to since. Such a write has copied it, because the batch shares its memory.
    pub(crate) fn release(&mut self, number: u64, chunk: &Bytes) -> bool {
        let is_same =
            self.runs.get(&(number * CHUNK_BYTES)).is_some_and(|run| std::ptr::eq(&run[..], &chunk[..]));
        if is_same {
            self.take(number * CHUNK_BYTES);
        }
        is_same
    }

    fn place(&mut self, mut offset: u64, data: &Bytes) {
        let mut rest = data.clone();
        while !rest.is_empty() {
            let length = (CHUNK_BYTES - offset % CHUNK_BYTES).min(rest.len() as u64);
            self.place_in_chunk(offset, rest.split_to(length as usize));
            offset += length;
            self.end = self.end.max(offset);
        }
    }

    fn place_in_chunk(&mut self, offset: u64, data: Bytes) {
        let (chunk, end) = (offset - offset % CHUNK_BYTES, offset + data.len() as u64);
        let near = self.runs.range(chunk..=end.min(chunk + CHUNK_BYTES - 1)).rev();
        let mut touched: Vec<u64> =
            near.map_while(|(at, run)| (at + run.len() as u64 >= offset).then_some(*at)).collect();
        if touched.is_empty() && data.len() as u64 == CHUNK_BYTES {
            return self.put(offset, data);
        }
        // The first run is changed in place, so small sequential writes take linear time.
        let (start, mut joined) = match touched.pop_if(|first| *first <= offset) {
            Some(first) => (first, Vec::from(self.take(first))),
            None => (offset, Vec::new()),
        };
        let old = &mut joined[(offset - start) as usize..];
        let (over, beyond) = data.split_at(old.len().min(data.len()));
        old[..over.len()].copy_from_slice(over);
        joined.extend_from_slice(beyond);
        for at in touched {
            joined.extend_from_slice(self.take(at).get((end - at) as usize..).unwrap_or_default());
        }
        self.put(start, joined.into());
    }

    fn has_runs_in(&self, chunk: u64) -> bool {
        self.runs.range(chunk * CHUNK_BYTES..(chunk + 1) * CHUNK_BYTES).next().is_some()
    }

    fn put(&mut self, at: u64, run: Bytes) {
        self.written_chunks += u64::from(!self.has_runs_in(at / CHUNK_BYTES));
        if run.len() as u64 == CHUNK_BYTES {
            self.full.insert(at / CHUNK_BYTES);
        }
        self.written_bytes += run.len() as u64;
        self.runs.insert(at, run);
    }

    fn take(&mut self, at: u64) -> Bytes {
        let run = self.runs.remove(&at).unwrap_or_default();
        self.full.remove(&(at / CHUNK_BYTES));
        self.written_bytes -= run.len() as u64;
        self.written_chunks -= u64::from(!self.has_runs_in(at / CHUNK_BYTES));
        run
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn resized(bytes: &[u8], size: usize) -> Vec<u8> {
        [&bytes[..size.min(bytes.len())], &vec![0; size.saturating_sub(bytes.len())]].concat()
    }

    fn content(overlay: &Overlay, base: &[u8]) -> Vec<u8> {
        let mut all = resized(&base[..overlay.kept() as usize], overlay.size() as usize);
        for (at, run) in overlay.within(0..CHUNK_BYTES / 3).chain(overlay.within(CHUNK_BYTES / 3..u64::MAX)) {
            all[at as usize..][..run.len()].copy_from_slice(&run);
        }
        all
    }

    /// Writes and truncations at and beside the ends of chunks and runs give the same bytes as in a vector.
    #[test]
    fn like_a_vector() {
        for seed in 0..20 {
            let mut random = SmallRng::seed_from_u64(seed);
            let mut near =
                |quarters| (random.random_range(0..quarters) << 18) + random.random_range(0..2usize);
            let base = vec![255; near(8)];
            let (mut overlay, mut model) = (Overlay::new(base.len() as u64), base.clone());
            for step in 1..30 {
                let (at, data) = (near(9), Bytes::from(vec![step; near(6).max(1)]));
                if step % 7 == 0 {
                    overlay.truncate(at as u64);
                    model = resized(&model, at);
                } else {
                    overlay.write(at as u64, &data);
                    model = resized(&model, model.len().max(at + data.len()));
                    model[at..][..data.len()].copy_from_slice(&data);
                }
                assert!(content(&overlay, &base) == model, "seed {seed}, step {step}");
                assert_eq!(
                    overlay.written_bytes,
                    overlay.runs.values().map(|run| run.len() as u64).sum::<u64>()
                );
                let chunks = BTreeSet::from_iter(overlay.runs.keys().map(|at| at / CHUNK_BYTES).chain([0]));
                assert_eq!(overlay.count_chunks_with(0..1), chunks.len() as u64);
            }
        }
    }

    #[test]
    fn only_appends_follow_a_new_base() {
        let (mut appended, mut written) = (Overlay::new(2), Overlay::new(2));
        appended.append(&"x".into());
        written.write(2, &"x".into());
        for (mut overlay, expected) in [(appended, "abcdx"), (written, "abxd")] {
            overlay.rebase(4);
            assert_eq!(content(&overlay, b"abcd"), expected.as_bytes());
        }
    }

    #[test]
    fn a_write_during_an_upload_stays() {
        let mut overlay = Overlay::new(0);
        (0..4).for_each(|half| overlay.write(half << 19, &vec![1; 1 << 19].into()));
        let (_, chunks) = overlay.batch(2 * CHUNK_BYTES, 2).unwrap();
        assert!(overlay.batch(2 * CHUNK_BYTES, 2).is_none());
        overlay.write(5, &"x".into());
        assert_eq!([overlay.release(0, &chunks[0]), overlay.release(1, &chunks[1])], [false, true]);
    }
}
