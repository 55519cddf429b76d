//! Reads closed segments again, and checks that each still contains what was written, up to the start of the next one.

use std::io;
use std::sync::Arc;

use super::scan::Window;
use super::segment::{HEADER_BYTES, Segment};
use super::{Log, OpenError};

/// A segment that is no longer written to, and how much of it has been checked.
pub(crate) struct ClosedSegment {
    segment: Arc<Segment>,
    /// End of its last record, in bytes from the start of the file.
    end: u64,
    last_index: Option<u64>,
    offset: u64,
}

impl Log {
    /// Returns all segments except the last one, oldest first. They stay readable even if they are removed meanwhile.
    pub(crate) fn closed(&self) -> Vec<ClosedSegment> {
        let state = self.0.shared.state();
        let next = state.segments.iter().skip(1);
        let pairs = state.segments.iter().zip(next);
        let closed = pairs.map(|(held, next)| ClosedSegment {
            segment: held.segment.clone(),
            end: next.segment.header.base - held.segment.header.base,
            last_index: held.last_index,
            offset: 0,
        });
        closed.collect()
    }
}

impl ClosedSegment {
    /// Returns the segment's number.
    pub(crate) fn sequence(&self) -> u64 {
        self.segment.header.sequence
    }

    /// Returns the highest index of any entry in the segment.
    pub(crate) fn last_index(&self) -> Option<u64> {
        self.last_index
    }

    /// Reads and checks about `bytes` more. Returns how many were read, or None once the whole segment was found intact. A part
    /// that cannot be read counts as damaged.
    pub(crate) fn step(&mut self, bytes: u64) -> Result<Option<u64>, OpenError> {
        let from = self.offset;
        if from >= self.end {
            return Ok(None);
        }
        self.segment.file.drop_cached(from, bytes.min(self.end - from));
        let read = self.read(bytes);
        let (file, offset) = (self.segment.name(), self.offset);
        match read {
            Ok(true) => Ok(Some(offset - from)),
            Ok(false) => {
                let what = "a record that was durable is not what was written";
                Err(OpenError::Corrupt { file, offset, what })
            }
            Err(error) => Err(OpenError::reading(&file, offset, error)),
        }
    }

    fn read(&mut self, bytes: u64) -> io::Result<bool> {
        let until = self.end.min(self.offset.saturating_add(bytes));
        if self.offset == 0 {
            let mut header = [0; HEADER_BYTES as usize];
            self.segment.file.read_exact_at(&mut header, 0)?;
            if header != self.segment.header.encode() {
                return Ok(false);
            }
            self.offset = HEADER_BYTES;
        }
        let mut window = Window::new(&self.segment);
        while self.offset < until {
            let Some((header, _)) = window.record(self.offset)? else { return Ok(false) };
            self.offset += header.size();
        }
        Ok(self.offset <= self.end)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use bytes::Bytes;
    use gossamer_world::memory::Memory;
    use gossamer_world::{Blocking, World};
    use tokio::sync::oneshot;

    use crate::log::{Config, Log};

    /// All segments but the last one are closed. Each is read once from start to end, in steps of any size.
    #[tokio::test]
    async fn in_steps() {
        let world = World { files: Arc::new(Memory::new()), blocking: Blocking::Inline, ..World::real() };
        let config = Config { segment_bytes: 1024, cache_bytes: 0 };
        let log = Log::open(&world, Path::new("/log"), config).await.unwrap();
        // With its mark, an entry takes 184 bytes, so five of them fit into a segment.
        for index in 0..12 {
            let (done, durable) = oneshot::channel();
            let entry = (index, Bytes::from(vec![1; 100]));
            log.append(vec![entry], Box::new(|written| done.send(written).unwrap())).await.unwrap();
            durable.await.unwrap().unwrap();
        }
        for (bytes, steps) in [(1, 11), (u64::MAX, 1)] {
            let closed = log.closed();
            let held = closed.iter().map(|segment| (segment.sequence(), segment.last_index()));
            assert!(held.eq([(1, Some(4)), (2, Some(9))]));
            for mut segment in closed {
                let read: Vec<u64> = std::iter::from_fn(|| segment.step(bytes).unwrap()).collect();
                assert_eq!((read.len(), read.iter().sum::<u64>()), (steps, 72 + 5 * 184));
            }
        }
    }
}
