//! Checks the chunks of one extent for the scrub. It reads the file from front to back, dead records too, so that a hard disk need not seek.
//!
//! # Invariants
//! - Every chunk that is in the extent from the first step to the last is compared with its hash, and every piece with its checksum. One that the reading has missed or found
//!   damaged is read again by itself, and dropped if it is damaged.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::{Form, PieceId};
use gossamer_world::File;

use super::record::{EXTENT_HEADER_BYTES, RECORD_HEADER_BYTES, is_intact};
use super::scan::Scan;
use super::table::Extent;
use super::walk::live_records;
use super::{ChunkError, Chunks};

/// A step ends after this many bytes, or after [`STEP_RECORDS`].
const STEP_BYTES: u64 = CHUNK_BYTES as u64;
const STEP_RECORDS: usize = 256;

/// A check of one extent, made step by step.
pub(crate) struct ExtentCheck {
    number: u64,
    stage: Stage,
    /// The intact pieces of parity that were read. Only their chunks show that they are right.
    pub(crate) parity: Vec<(Hash, PieceId)>,
}

enum Stage {
    Unopened,
    Reading(Reading),
    /// These chunks remain to be read one by one, the last first.
    Rereading(Vec<(Hash, Form)>),
}

/// The progress through the file.
struct Reading {
    file: Arc<dyn File>,
    nonce: u64,
    /// The extent as it was when the check began.
    extent: Extent,
    offset: u64,
    /// The offsets of the live records that match their hashes.
    intact: BTreeSet<u64>,
    intact_bytes: u64,
    has_seen_damage: bool,
}

impl ExtentCheck {
    pub(crate) fn new(number: u64) -> Self {
        ExtentCheck { number, stage: Stage::Unopened, parity: Vec::new() }
    }

    /// Takes one small step. Returns the number of bytes that it has read, or `None` at the end.
    pub(crate) fn step(&mut self, chunks: &Chunks) -> Result<Option<u64>, ChunkError> {
        let Some(extent) = chunks.disks.extent(self.number).filter(|extent| extent.live > 0) else {
            return Ok(None);
        };
        match &mut self.stage {
            Stage::Unopened => {
                self.stage = match Reading::begin(chunks, self.number, extent) {
                    Ok(Some(reading)) => Stage::Reading(reading),
                    Ok(None) | Err(_) => list_unchecked(chunks, self.number, extent, &BTreeSet::new())?,
                };
                Ok(Some(0))
            }
            Stage::Reading(reading) if reading.offset < reading.extent.end => {
                let before = reading.offset;
                match reading.advance(chunks, self.number, &mut self.parity) {
                    Ok(()) => return Ok(Some(reading.offset - before)),
                    Err(ChunkError::Io(_)) => reading.give_up(),
                    Err(error) => return Err(error),
                }
                Ok(Some(0))
            }
            Stage::Reading(reading) => {
                // Otherwise a pass would push everything else out of the cache.
                reading.file.drop_cached(0, reading.extent.end);
                if !reading.has_seen_damage && reading.intact_bytes >= reading.extent.live {
                    return Ok(None);
                }
                self.stage = list_unchecked(chunks, self.number, extent, &reading.intact)?;
                Ok(Some(0))
            }
            Stage::Rereading(hashes) => {
                hashes.pop().map(|(hash, form)| reread(chunks, self.number, &hash, form)).transpose()
            }
        }
    }
}

impl Reading {
    /// `None` if the header of the extent is damaged.
    fn begin(chunks: &Chunks, number: u64, extent: Extent) -> io::Result<Option<Reading>> {
        let Some((file, header)) = chunks.disks.open_with_header(number)? else { return Ok(None) };
        // Once for the whole file. Before each record, it would discard what the kernel has just read ahead.
        file.drop_cached(0, extent.end);
        Ok(Some(Reading {
            file,
            nonce: header.nonce,
            extent,
            offset: EXTENT_HEADER_BYTES,
            intact: BTreeSet::new(),
            intact_bytes: 0,
            has_seen_damage: false,
        }))
    }

    fn advance(
        &mut self,
        chunks: &Chunks,
        number: u64,
        parity: &mut Vec<(Hash, PieceId)>,
    ) -> Result<(), ChunkError> {
        let until = self.extent.end.min(self.offset + STEP_BYTES);
        let mut scan = Scan::new(&*self.file, number, self.nonce, self.offset)?;
        for _ in 0..STEP_RECORDS {
            let Some((hash, at)) = scan.next()? else {
                self.offset = self.extent.end;
                break;
            };
            let payload = self.file.read_new(at.length as usize, at.offset + RECORD_HEADER_BYTES as u64)?;
            if at.offset < self.extent.end && chunks.index.held(&hash)?.contains(&at) {
                if is_intact(&hash, at.form, &payload.into()) {
                    parity.extend(at.form.piece().filter(|id| id.is_parity()).map(|id| (hash, id)));
                    self.intact.insert(at.offset);
                    self.intact_bytes += at.span();
                } else {
                    self.has_seen_damage = true;
                }
            }
            self.offset = scan.at();
            if self.offset >= until {
                break;
            }
        }
        Ok(())
    }

    /// Leaves the rest of a file that cannot be read to [`Stage::Rereading`], which judges each error.
    fn give_up(&mut self) {
        self.has_seen_damage = true;
        self.offset = self.extent.end;
    }
}

fn list_unchecked(
    chunks: &Chunks,
    number: u64,
    extent: Extent,
    intact: &BTreeSet<u64>,
) -> Result<Stage, ChunkError> {
    let records = live_records(chunks, number, extent.live)?;
    let unchecked = records.into_iter().rev().filter(|(_, at)| !intact.contains(&at.offset));
    Ok(Stage::Rereading(unchecked.map(|(hash, at)| (hash, at.form)).collect()))
}

/// Reads a chunk from the disk. A damaged one is dropped, and repair fetches it. Returns the number of bytes read.
fn reread(chunks: &Chunks, number: u64, hash: &Hash, form: Form) -> Result<u64, ChunkError> {
    if chunks.index.locate_form(hash, form)?.is_none_or(|at| at.extent != number) {
        return Ok(0);
    }
    match chunks.get_from_disk(hash, form) {
        Ok(data) => Ok(data.map_or(0, |data| data.len() as u64)),
        // Already logged and counted.
        Err(ChunkError::Corrupt(_)) => Ok(0),
        // The machine caused this error, not the chunk, whose state stays unknown.
        Err(ChunkError::Io(error)) => {
            tracing::warn!(%hash, %error, "a chunk could not be re-read");
            Ok(0)
        }
        Err(error) => Err(error),
    }
}
