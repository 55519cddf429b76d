//! Reads a segment from start to end: its records, and whatever follows the last one.

use std::io;

use bytes::Bytes;

use super::record::{ALIGN_BYTES, HEADER_BYTES, Header, Record};
use super::segment::Segment;

/// Number of bytes read at a time.
const WINDOW_BYTES: u64 = 1 << 20;

/// A part of a segment in memory, which moves forward.
pub(super) struct Window<'a> {
    segment: &'a Segment,
    start: u64,
    bytes: Vec<u8>,
}

impl<'a> Window<'a> {
    pub(super) fn new(segment: &'a Segment) -> Self {
        Window { segment, start: 0, bytes: Vec::new() }
    }

    /// Returns `length` bytes at `offset`. They must lie within the segment.
    fn get(&mut self, offset: u64, length: u64) -> io::Result<&[u8]> {
        let end = self.start + self.bytes.len() as u64;
        if offset < self.start || offset + length > end {
            let ahead = WINDOW_BYTES.min(self.segment.header.length - offset);
            let wanted = ahead.max(length) as usize;
            if self.bytes.len() != wanted {
                self.bytes = vec![0; wanted];
            }
            self.start = offset;
            self.segment.file.read_exact_at(&mut self.bytes, offset)?;
        }
        let from = (offset - self.start) as usize;
        Ok(&self.bytes[from..from + length as usize])
    }

    /// Returns the record at `offset`, or `None` if there is no complete and intact one.
    pub(super) fn record(&mut self, offset: u64) -> io::Result<Option<(Header, Record)>> {
        let segment = &self.segment.header;
        let (nonce, position, left) = (segment.nonce, segment.base + offset, segment.length - offset);
        if left < HEADER_BYTES {
            return Ok(None);
        }
        let header = Header::decode(self.get(offset, HEADER_BYTES)?, nonce);
        let Some(header) = header.filter(|h| h.position == position && h.size() <= left) else {
            return Ok(None);
        };
        let payload = self.get(offset + HEADER_BYTES, header.size() - HEADER_BYTES)?;
        if !header.matches(payload, nonce) {
            return Ok(None);
        }
        // Copied, because the window moves on.
        let payload = Bytes::copy_from_slice(&payload[..header.length as usize]);
        Ok(Some((header, Record { kind: header.kind, index: header.index, payload })))
    }
}

/// What follows the last record of a segment.
#[derive(Default)]
pub(super) struct Remainder {
    /// The highest durable mark in any header found there.
    pub(super) marked: u64,
    /// Offset after the last byte that is not zero.
    pub(super) dirty_to: u64,
}

/// Examines everything from `offset` to the end of the segment.
pub(super) fn after(segment: &Segment, offset: u64) -> io::Result<Remainder> {
    const BLOCK_BYTES: u64 = 64 << 10;
    static ZEROS: [u8; (BLOCK_BYTES + HEADER_BYTES) as usize] = [0; (BLOCK_BYTES + HEADER_BYTES) as usize];
    let mut rest = Remainder::default();
    let mut window = Window::new(segment);
    let end = segment.header.length;
    for block in (offset..end).step_by(BLOCK_BYTES as usize) {
        // A header that begins in this block may end in the next one.
        let bytes = window.get(block, (BLOCK_BYTES + HEADER_BYTES).min(end - block))?;
        // Most of a segment is empty. Comparing slices is fast even in a program that is not optimized.
        if *bytes == ZEROS[..bytes.len()] {
            continue;
        }
        let Some(last) = bytes.iter().rposition(|byte| *byte != 0) else { continue };
        rest.dirty_to = block + last as u64 + 1;
        for at in (0..bytes.len().min(BLOCK_BYTES as usize)).step_by(ALIGN_BYTES as usize) {
            let header = Header::decode(&bytes[at..], segment.header.nonce);
            if let Some(header) = header.filter(|h| h.position == segment.header.base + block + at as u64) {
                rest.marked = rest.marked.max(header.durable);
            }
        }
    }
    Ok(rest)
}
