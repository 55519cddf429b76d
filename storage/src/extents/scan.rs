//! Finds the records of an extent without an index.

use std::io;

use gossamer_records::hash::Hash;
use gossamer_records::placement::Form;
use gossamer_world::File;

use super::disk::is_damage;
use super::record::{self, EXTENT_HEADER_BYTES, Location, RECORD_HEADER_BYTES};

/// Number of bytes searched at a time for the next header.
const WINDOW_BYTES: usize = 64 << 10;
/// Number of bytes that a disk reads at once. If one of them cannot be read, none can.
pub(super) const BLOCK_BYTES: u64 = 4096;

/// Chunks with their locations.
pub(super) type Records = Vec<(Hash, Location)>;

/// Reads one extent from start to end.
///
/// Where there is no valid header, it searches for the next one at every multiple of 8. So a damaged header costs one chunk, and a hole
/// that a full disk left costs no chunk. After one thread's torn write, the intact records of other threads are still found.
pub(super) struct Scan<'a> {
    file: &'a dyn File,
    extent: u64,
    nonce: Option<u64>,
    at: u64,
    end: u64,
}

impl<'a> Scan<'a> {
    /// Scans from byte `from`, where a record must begin or be able to begin.
    pub(super) fn new(file: &'a dyn File, extent: u64, nonce: u64, from: u64) -> io::Result<Self> {
        Ok(Scan { file, extent, nonce: Some(nonce), at: from.next_multiple_of(8), end: file.len()? })
    }

    /// Scans an extent whose header is lost. The caller has to check each payload, and must change nothing: what looks like a record may
    /// be part of another one.
    pub(super) fn without_nonce(file: &'a dyn File, extent: u64) -> io::Result<Self> {
        Ok(Scan { file, extent, nonce: None, at: EXTENT_HEADER_BYTES, end: file.len()? })
    }

    fn decode(&self, header: &[u8]) -> Option<(Hash, Form, u32)> {
        match self.nonce {
            Some(nonce) => record::decode_record(nonce, header),
            None => record::decode_unchecked(header),
        }
    }

    /// Returns the offset at which the next record begins or may begin.
    pub(super) fn at(&self) -> u64 {
        self.at
    }

    /// Continues after the block that could not be read.
    pub(super) fn skip(&mut self) {
        self.at = (self.at + 1).next_multiple_of(BLOCK_BYTES);
    }

    /// Returns the next record whose payload lies within the file. Does not read the payload.
    pub(super) fn next(&mut self) -> io::Result<Option<(Hash, Location)>> {
        let mut header = [0; RECORD_HEADER_BYTES];
        while self.at + RECORD_HEADER_BYTES as u64 <= self.end {
            self.file.read_exact_at(&mut header, self.at)?;
            if let Some((hash, form, length)) = self.decode(&header) {
                let location = Location { extent: self.extent, offset: self.at, length, form };
                if location.end() <= self.end {
                    self.at += location.span();
                    return Ok(Some((hash, location)));
                }
            }
            self.search(self.at + 8)?;
        }
        Ok(None)
    }

    /// Advances to the next valid header at or after `from`, or to the end of the file. Stops at a place that cannot be read.
    fn search(&mut self, from: u64) -> io::Result<()> {
        let mut window = vec![0; WINDOW_BYTES];
        self.at = from;
        while self.at + RECORD_HEADER_BYTES as u64 <= self.end {
            let length = (self.end - self.at).min(WINDOW_BYTES as u64) as usize;
            match self.file.read_exact_at(&mut window[..length], self.at) {
                Err(error) if is_damage(&error) => return self.search_slowly(length),
                read => read?,
            }
            let found = (0..=length - RECORD_HEADER_BYTES).step_by(8).find(|&start| {
                let candidate = &window[start..length];
                record::may_begin_record(candidate) && self.decode(candidate).is_some()
            });
            if let Some(start) = found {
                self.at += start as u64;
                return Ok(());
            }
            // Windows overlap by the length of a header, so that no header is split.
            self.at += (length - RECORD_HEADER_BYTES + 1).next_multiple_of(8) as u64;
        }
        self.at = self.end;
        Ok(())
    }

    /// Searches header by header in a window that cannot be read as a whole: there may be records before the damaged block.
    fn search_slowly(&mut self, window: usize) -> io::Result<()> {
        let mut header = [0; RECORD_HEADER_BYTES];
        let until = self.at + window as u64;
        while self.at + RECORD_HEADER_BYTES as u64 <= until {
            self.file.read_exact_at(&mut header, self.at)?;
            if self.decode(&header).is_some() {
                break;
            }
            self.at += 8;
        }
        Ok(())
    }
}
