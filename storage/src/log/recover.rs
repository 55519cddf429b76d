//! Opens a log. Replays the stream, and distinguishes a torn tail, which is cut off, from damage, which is refused.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use gossamer_world::{Files, World};

use super::checkpoint::Checkpoint;
use super::record::{Kind, Record};
use super::scan::{Window, after};
use super::segment::{self, Segment, reserve};
use super::state::{LogState, Slot};
use super::tail::{EntryLocation, LogSegment, NewSegment, Tail, begin};
use super::{Config, OpenError};

/// Opens the log in `dir`, or creates one.
pub(super) fn open(world: &World, dir: &Path, config: &Config) -> Result<(LogState, Tail), OpenError> {
    let files = &*world.files;
    files.create_dir_durably(dir)?;
    // An earlier process may have died after renaming or removing a segment, but before that was durable.
    files.sync_dir(dir)?;
    let mut segments = segments(files, dir)?;
    if segments.is_empty() {
        let spare = reserve(files, dir, config.segment_bytes)?;
        let at = NewSegment { sequence: 1, base: 0, room: 0 };
        segments.push(Arc::new(begin(files, &*world.random, dir, spare, &Checkpoint::default(), at)?));
    }
    let replay = Replay::of(&segments)?;
    let segment = segments[segments.len() - 1].clone();
    let mut tail = Tail {
        files: world.files.clone(),
        random: world.random.clone(),
        dir: dir.to_owned(),
        segment_bytes: config.segment_bytes,
        offset: replay.end - segment.header.base,
        durable: replay.end,
        last_index: replay.last_indexes.back().copied().flatten(),
        checkpoint: replay.checkpoint.clone(),
        spare: None,
        zeroed: 0,
        is_bulk: false,
        buffer: Vec::new(),
        segment,
    };
    if replay.settled < replay.end {
        tail.mark()?;
    }
    tail.prepare_spare()?;
    Ok((replay.state(segments), tail))
}

/// Opens the segments in `dir` in order. Fails if one is missing.
fn segments(files: &dyn Files, dir: &Path) -> Result<Vec<Arc<Segment>>, OpenError> {
    let mut sequences: Vec<u64> =
        files.list(dir)?.iter().filter_map(|name| segment::sequence(name)).collect();
    sequences.sort_unstable();
    if let Some(pair) = sequences.windows(2).find(|pair| pair[0] + 1 != pair[1]) {
        let file = segment::name(pair[0] + 1);
        return Err(OpenError::Corrupt { file, offset: 0, what: "the segment is missing" });
    }
    sequences.into_iter().map(|sequence| Ok(Arc::new(Segment::open(files, dir, sequence)?))).collect()
}

/// The state that results from replaying the records in order.
#[derive(Default)]
struct Replay {
    checkpoint: Checkpoint,
    first: u64,
    slots: VecDeque<Slot>,
    /// The highest index in each segment.
    last_indexes: VecDeque<Option<u64>>,
    /// Position of the end of the stream.
    end: u64,
    /// The highest durable mark.
    marked: u64,
    /// Position up to which a mark confirms that everything is durable.
    settled: u64,
}

impl Replay {
    fn of(segments: &[Arc<Segment>]) -> Result<Replay, OpenError> {
        let mut replay = Replay::default();
        for (number, segment) in segments.iter().enumerate() {
            if number == 0 {
                replay.first = segment.header.first_index;
                replay.checkpoint.next = replay.first;
            } else if segment.header.base != replay.end {
                // The previous segment must be completely durable, or this one would not exist.
                let at = replay.end - segments[number - 1].header.base;
                return Err(damaged(&segments[number - 1], at));
            } else if segment.header.first_index != replay.checkpoint.next {
                return Err(corrupt(segment, 0, "the segment does not continue where the previous one ends"));
            }
            replay.scan(segment)?;
        }
        if let [first, ..] = segments {
            replay.check_start(first)?;
            replay.cut(&segments[segments.len() - 1])?;
        }
        Ok(replay)
    }

    /// Replays one segment up to the first place without a valid record.
    fn scan(&mut self, segment: &Arc<Segment>) -> Result<(), OpenError> {
        let base = segment.header.base;
        let mut window = Window::new(segment);
        let mut offset = segment::HEADER_BYTES;
        self.last_indexes.push_back(None);
        self.marked = self.marked.max(segment.header.durable);
        self.settled = segment.header.durable;
        while let Some((header, record)) =
            window.record(offset).map_err(|error| unreadable(segment, offset, error))?
        {
            self.note(segment, offset, &record)?;
            self.marked = self.marked.max(header.durable);
            offset += header.size();
            if record.kind == Kind::Mark {
                self.settled = base + offset;
            }
        }
        self.end = base + offset;
        Ok(())
    }

    fn note(&mut self, segment: &Arc<Segment>, offset: u64, record: &Record) -> Result<(), OpenError> {
        match record.kind {
            Kind::Entry => {
                let untouched =
                    self.slots.is_empty() && self.checkpoint.purged.is_none() && self.checkpoint.next == 0;
                if untouched {
                    self.first = record.index;
                } else if record.index != self.checkpoint.next {
                    return Err(corrupt(segment, offset, "an entry is out of order"));
                }
                let location = EntryLocation { segment: segment.clone(), offset };
                let length = record.payload.len() as u32;
                self.slots.push_back(Slot { number: 0, length, payload: None, location: Some(location) });
                if let Some(last) = self.last_indexes.back_mut() {
                    *last = (*last).max(Some(record.index));
                }
            }
            Kind::Truncate => {
                self.slots.truncate(record.index.saturating_sub(self.first) as usize);
                self.first = self.first.min(record.index);
            }
            Kind::Purge => {
                let gone = (record.index + 1).saturating_sub(self.first).min(self.slots.len() as u64);
                self.slots.drain(..gone as usize);
                self.first = self.first.max(record.index + 1);
            }
            Kind::Vote | Kind::Committed | Kind::Mark => {}
        }
        self.checkpoint.note(record);
        Ok(())
    }

    /// Checks that everything before the oldest segment was purged.
    fn check_start(&self, oldest: &Segment) -> Result<(), OpenError> {
        let purged = self.checkpoint.purged.as_ref().map_or(0, |(upto, _)| upto + 1);
        if oldest.header.sequence > 1 && self.first != purged {
            return Err(corrupt(oldest, 0, "the segments before are missing, with entries not purged"));
        }
        Ok(())
    }

    /// Checks that whatever follows the last record was never durable, and overwrites it with zeros.
    ///
    /// The records that are kept are written again before they are synced. If an earlier process died of a
    /// failed sync, the page cache may contain bytes that are not on the disk but are marked as clean.
    fn cut(&self, newest: &Segment) -> Result<(), OpenError> {
        let base = newest.header.base;
        let rest =
            after(newest, self.end - base).map_err(|error| unreadable(newest, self.end - base, error))?;
        if self.end < self.marked.max(rest.marked) {
            return Err(damaged(newest, self.end - base));
        }
        let kept = self.marked.saturating_sub(base)..(self.end - base);
        rewrite(newest, kept, |file, part, offset| file.read_exact_at(part, offset))?;
        if rest.dirty_to > self.end - base {
            tracing::info!(file = newest.name(), from = self.end - base, "cut a torn tail off the log");
            rewrite(newest, (self.end - base)..rest.dirty_to, |_, part, _| {
                part.fill(0);
                Ok(())
            })?;
        }
        newest.file.sync_data()?;
        Ok(())
    }

    fn state(self, segments: Vec<Arc<Segment>>) -> LogState {
        let held = segments.into_iter().zip(self.last_indexes);
        LogState {
            vote: self.checkpoint.vote,
            committed: self.checkpoint.committed,
            purged: self.checkpoint.purged,
            first: self.first,
            // Entries read from the disk have number 0 and never move. New entries start at 1.
            next_number: 1,
            cached_from: self.first + self.slots.len() as u64,
            slots: self.slots,
            segments: held.map(|(segment, last_index)| LogSegment { segment, last_index }).collect(),
            ..LogState::default()
        }
    }
}

/// Writes a range with the bytes that `fill` provides, piece by piece.
fn rewrite(
    segment: &Segment,
    range: Range<u64>,
    fill: impl Fn(&dyn gossamer_world::File, &mut [u8], u64) -> io::Result<()>,
) -> io::Result<()> {
    const PIECE_BYTES: u64 = 1 << 20;
    let mut buffer = vec![0; range.end.saturating_sub(range.start).min(PIECE_BYTES) as usize];
    for offset in range.clone().step_by(PIECE_BYTES as usize) {
        let part = &mut buffer[..(range.end - offset).min(PIECE_BYTES) as usize];
        fill(&*segment.file, part, offset)?;
        segment.file.write_all_at(part, offset)?;
    }
    Ok(())
}

fn unreadable(segment: &Segment, offset: u64, error: io::Error) -> OpenError {
    OpenError::reading(&segment.name(), offset, error)
}

fn damaged(segment: &Segment, offset: u64) -> OpenError {
    corrupt(segment, offset, "a record that was durable cannot be read")
}

fn corrupt(segment: &Segment, offset: u64, what: &'static str) -> OpenError {
    OpenError::Corrupt { file: segment.name(), offset, what }
}
