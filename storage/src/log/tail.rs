//! The end of the stream, where records are written. All functions here block.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use gossamer_world::files::is_full;
use gossamer_world::known_bug::{self, KnownBug};
use gossamer_world::{File, Files, Random};

use super::checkpoint::Checkpoint;
use super::record::{self, Kind, Record, encode};
use super::segment::{self, Segment, reserve};

/// How far the segment is filled with zeros ahead of its records, in bytes. The first write to a range that was only reserved also
/// changes the file's metadata, and then fdatasync takes twice as long.
const ZERO_AHEAD_BYTES: u64 = 512 << 10;
/// How far the segment is filled while nothing is written, in bytes. A burst of thousands of small files then writes nothing but
/// its own data.
const IDLE_ZERO_AHEAD_BYTES: u64 = 32 << 20;
/// Number of bytes filled at a time while nothing is written.
const ZERO_STEP_BYTES: u64 = 256 << 10;
/// Room for Raft's committed mark and the log's own mark after it, in bytes.
const MARKS_BYTES: u64 = 4 * record::HEADER_BYTES;
/// Largest buffer that is kept for the next batch, in bytes. The kernel has to clear each page of a new buffer.
const MAX_REUSED_BUFFER_BYTES: usize = 256 << 10;
/// Source of the zeros. A newly allocated buffer would have to be cleared each time.
static ZEROS: [u8; 64 << 10] = [0; 64 << 10];

/// Location of an entry.
#[derive(Clone)]
pub(super) struct EntryLocation {
    pub(super) segment: Arc<Segment>,
    /// Offset of the record in the file, in bytes.
    pub(super) offset: u64,
}

/// A segment that is part of the log.
pub(super) struct LogSegment {
    pub(super) segment: Arc<Segment>,
    /// The highest index of any entry ever written to it.
    pub(super) last_index: Option<u64>,
}

/// Result of writing a batch of records.
#[derive(Default)]
pub(super) struct WrittenBatch {
    /// Locations of the batch's entries, in order.
    pub(super) locations: Vec<EntryLocation>,
    /// For each segment that was filled: its highest index, and the segment that follows it.
    pub(super) rolled: Vec<(Option<u64>, Arc<Segment>)>,
}

/// Appends records to the stream.
pub(super) struct Tail {
    pub(super) files: Arc<dyn Files>,
    pub(super) random: Arc<dyn Random>,
    pub(super) dir: PathBuf,
    pub(super) segment_bytes: u64,
    pub(super) segment: Arc<Segment>,
    /// Offset of the next record in the file, in bytes.
    pub(super) offset: u64,
    /// Position up to which the stream is durable.
    pub(super) durable: u64,
    /// The highest index of any entry ever written to the segment.
    pub(super) last_index: Option<u64>,
    pub(super) checkpoint: Checkpoint,
    pub(super) spare: Option<Arc<dyn File>>,
    /// Offset up to which the segment was filled with zeros.
    pub(super) zeroed: u64,
    /// Whether the last batch was large.
    pub(super) is_bulk: bool,
    /// An empty buffer that the next batch reuses.
    pub(super) buffer: Vec<u8>,
}

impl Tail {
    /// Writes `records` and makes them durable with one fdatasync, plus one for each segment that is filled. After an error the log
    /// must not be written to again.
    pub(super) fn write(&mut self, records: &[&Record]) -> io::Result<WrittenBatch> {
        let mut written = WrittenBatch::default();
        let size: u64 = records.iter().map(|record| record.size()).sum();
        self.is_bulk = size > ZERO_AHEAD_BYTES / 4;
        let mut buffer = std::mem::take(&mut self.buffer);
        buffer.reserve_exact(size as usize);
        for record in records {
            // Leaves room for a mark after every batch.
            if self.offset + record.size() + record::HEADER_BYTES > self.segment.header.length {
                self.flush(&mut buffer)?;
                self.roll(record.size(), &mut written)?;
            }
            if record.kind == Kind::Entry {
                written.locations.push(EntryLocation { segment: self.segment.clone(), offset: self.offset });
                self.last_index = self.last_index.max(Some(record.index));
            }
            self.push(&mut buffer, record);
            self.checkpoint.note(record);
        }
        self.flush(&mut buffer)?;
        if buffer.capacity() <= MAX_REUSED_BUFFER_BYTES {
            self.buffer = buffer;
        }
        self.sync()?;
        self.mark()?;
        Ok(written)
    }

    /// Records how far the log is durable, to distinguish damage up to there from a torn tail. The mark is not synced: if the
    /// process dies, the page cache still has it, and the next sync includes it.
    pub(super) fn mark(&mut self) -> io::Result<()> {
        if self.offset + record::HEADER_BYTES > self.segment.header.length {
            return Ok(());
        }
        let mut buffer = Vec::new();
        self.push(&mut buffer, &Record { kind: Kind::Mark, index: 0, payload: bytes::Bytes::new() });
        self.flush(&mut buffer)
    }

    /// Returns whether a small record and its mark fit into the segment, so that they need no new one.
    pub(super) fn has_room_for_marks(&self) -> bool {
        self.offset + MARKS_BYTES <= self.segment.header.length
    }

    /// Creates the spare file if there is none. A full disk is not an error yet: the log tries again when it needs the file.
    pub(super) fn prepare_spare(&mut self) -> io::Result<()> {
        if self.spare.is_none() {
            self.spare = match reserve(&*self.files, &self.dir, self.segment_bytes) {
                Ok(file) => Some(file),
                Err(error) if is_full(&error) => {
                    tracing::warn!(%error, "the disk is too full to reserve the log's next segment");
                    None
                }
                Err(error) => return Err(error),
            };
        }
        Ok(())
    }

    /// Returns whether too little of the segment is filled ahead.
    pub(super) fn is_behind(&self) -> bool {
        // The cost of large batches lies in their bytes, not in the metadata.
        !self.is_bulk && self.zeroed < (self.offset + ZERO_AHEAD_BYTES / 2).min(self.segment.header.length)
    }

    /// Fills the next range with zeros if too little is filled. The zeros are not synced; the next batch's sync includes them.
    pub(super) fn write_ahead(&mut self) -> io::Result<()> {
        if self.is_behind() { self.write_zeros(self.offset + ZERO_AHEAD_BYTES) } else { Ok(()) }
    }

    /// Returns whether enough is filled with zeros for a burst. Less than one step may be lacking.
    pub(super) fn is_filled(&self) -> bool {
        let from = self.zeroed.max(self.offset);
        from >= self.segment.header.length || from + ZERO_STEP_BYTES > self.offset + IDLE_ZERO_AHEAD_BYTES
    }

    /// Fills one more step with zeros and syncs them, so that the next batch does not have to wait for that sync.
    pub(super) fn fill(&mut self) -> io::Result<()> {
        self.write_zeros(self.zeroed.max(self.offset) + ZERO_STEP_BYTES)?;
        self.segment.file.sync_data()
    }

    /// Fills the segment up to `upto`, or up to its end.
    fn write_zeros(&mut self, upto: u64) -> io::Result<()> {
        let upto = upto.min(self.segment.header.length);
        let mut from = self.zeroed.max(self.offset);
        while from < upto {
            let piece = &ZEROS[..ZEROS.len().min((upto - from) as usize)];
            self.segment.file.write_all_at(piece, from)?;
            from += piece.len() as u64;
        }
        self.zeroed = upto;
        Ok(())
    }

    fn position(&self) -> u64 {
        self.segment.header.base + self.offset
    }

    fn push(&mut self, buffer: &mut Vec<u8>, record: &Record) {
        encode(buffer, record, self.position(), self.durable, self.segment.header.nonce);
        self.offset += record.size();
    }

    /// Writes the buffer, which ends at `offset`.
    fn flush(&self, buffer: &mut Vec<u8>) -> io::Result<()> {
        if !buffer.is_empty() {
            self.segment.file.write_all_at(buffer, self.offset - buffer.len() as u64)?;
            buffer.clear();
        }
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        if !known_bug::is_back(KnownBug::AcknowledgedBeforeSync) {
            self.segment.file.sync_data()?;
        }
        self.durable = self.position();
        Ok(())
    }

    /// Continues in a new segment with room for a record of `size` bytes. The full segment is durable before the new one exists, so
    /// damage in it is always corruption, never a torn tail.
    fn roll(&mut self, size: u64, written: &mut WrittenBatch) -> io::Result<()> {
        self.sync()?;
        let spare = match self.spare.take() {
            Some(spare) => spare,
            None => reserve(&*self.files, &self.dir, self.segment_bytes)?,
        };
        let at = NewSegment { sequence: self.segment.header.sequence + 1, base: self.position(), room: size };
        let segment = begin(&*self.files, &*self.random, &self.dir, spare, &self.checkpoint, at)?;
        self.offset = segment.header.durable - segment.header.base;
        self.durable = segment.header.durable;
        self.segment = Arc::new(segment);
        self.zeroed = 0;
        written.rolled.push((self.last_index.take(), self.segment.clone()));
        Ok(())
    }
}

/// Position and size of a new segment.
pub(super) struct NewSegment {
    pub(super) sequence: u64,
    pub(super) base: u64,
    /// Minimum number of bytes that it must have room for.
    pub(super) room: u64,
}

/// Turns `spare` into a segment that begins with the state carried over.
pub(super) fn begin(
    files: &dyn Files,
    random: &dyn Random,
    dir: &std::path::Path,
    spare: Arc<dyn File>,
    checkpoint: &Checkpoint,
    at: NewSegment,
) -> io::Result<Segment> {
    let nonce = random.number();
    let start = at.base + segment::HEADER_BYTES;
    let mut carried = Vec::new();
    for record in checkpoint.records() {
        let position = start + carried.len() as u64;
        encode(&mut carried, &record, position, at.base, nonce);
    }
    let durable = start + carried.len() as u64;
    spare.allocate(durable - at.base + at.room + record::HEADER_BYTES)?;
    let header = segment::Header {
        sequence: at.sequence,
        base: at.base,
        first_index: checkpoint.next,
        length: spare.len()?,
        durable,
        nonce,
    };
    Segment::activate(files, dir, spare, header, &carried)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use bytes::Bytes;
    use gossamer_world::World;
    use gossamer_world::files::Mode;
    use gossamer_world::memory::Memory;

    use super::*;
    use crate::log::{Config, OpenError, recover};

    fn fresh() -> Tail {
        let world = World { files: Arc::new(Memory::new()), ..World::real() };
        let config = Config { segment_bytes: 64 << 20, cache_bytes: 0 };
        recover::open(&world, Path::new("/log"), &config).unwrap().1
    }

    fn write(tail: &mut Tail, bytes: usize) {
        let payload = Bytes::from(vec![1; bytes]);
        tail.write(&[&Record { kind: Kind::Entry, index: tail.checkpoint.next, payload }]).unwrap();
    }

    /// A log with a gap between two entries is refused, even if all records are intact and the gap follows a truncation of all entries.
    #[test]
    fn a_gap_is_damage() {
        let world = World { files: Arc::new(Memory::new()), ..World::real() };
        let open =
            || recover::open(&world, Path::new("/log"), &Config { segment_bytes: 4096, cache_bytes: 0 });
        let mut tail = open().unwrap().1;
        let mut write =
            |kind, index| drop(tail.write(&[&Record { kind, index, payload: Bytes::new() }]).unwrap());
        write(Kind::Entry, 7);
        write(Kind::Truncate, 7);
        write(Kind::Entry, 8);
        assert!(matches!(open(), Err(OpenError::Corrupt { what: "an entry is out of order", .. })));
    }

    /// Every record leaves room for a mark. If a segment still has no room, the mark is not written beyond its end.
    #[test]
    fn no_room_for_a_mark() {
        for (length, end) in [(111, 72), (112, 112)] {
            let memory = Memory::new();
            memory.create_dir_all(Path::new("/log")).unwrap();
            let file = memory.open(Path::new("/log/0000000000000001.log"), Mode::Create).unwrap();
            let header =
                segment::Header { sequence: 1, base: 0, first_index: 0, length, durable: 0, nonce: 7 };
            file.write_all_at(&header.encode(), 0).unwrap();
            file.allocate(length).unwrap();
            let world = World { files: Arc::new(memory), ..World::real() };
            let config = Config { segment_bytes: 1024, cache_bytes: 0 };
            assert_eq!(recover::open(&world, Path::new("/log"), &config).unwrap().1.offset, end);
        }
    }

    /// After small batches, the next half MiB is filled with zeros, and refilled once half of it is used. An idle log fills 32 MiB for a
    /// burst. Large batches cause no filling.
    #[test]
    fn filled_ahead() {
        let mut tail = fresh();
        write(&mut tail, 100);
        assert!(tail.is_behind() && !tail.is_filled());
        tail.write_ahead().unwrap();
        assert_eq!(tail.zeroed - tail.offset, 512 << 10);
        let fills = (0..1000).take_while(|_| !tail.is_filled() && tail.fill().is_ok()).count();
        assert_eq!((fills, tail.zeroed - tail.offset), (126, 32 << 20));
        write(&mut tail, 100);
        assert!(!tail.is_behind() && tail.is_filled());

        let mut tail = fresh();
        write(&mut tail, 100);
        tail.write_ahead().unwrap();
        let behind = [(); 3].map(|()| {
            write(&mut tail, 100 << 10);
            tail.is_behind()
        });
        assert_eq!(behind, [false, false, true]);

        let mut tail = fresh();
        write(&mut tail, 130 << 10);
        assert!(!tail.is_behind());
        write(&mut tail, 126 << 10);
        assert!(tail.is_behind());
    }
}
