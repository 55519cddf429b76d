//! The format of a record: a header with its own checksum, then the payload, padded to eight bytes.

use bytes::Bytes;

/// Size of a record's header in bytes. A record without payload has the same size.
pub(super) const HEADER_BYTES: u64 = 40;
/// Alignment of records in bytes.
pub(super) const ALIGN_BYTES: u64 = 8;

/// Limit for positions and indexes. No log reaches it, and the sum of two such numbers cannot overflow.
pub(super) const MAX_POSITION: u64 = 1 << 62;

const MAGIC: [u8; 3] = *b"GLR";

/// Kind of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The payload is the vote.
    Vote = 1,
    /// The payload is the entry with this index.
    Entry = 2,
    /// Entries from this index on are removed.
    Truncate = 3,
    /// Entries up to this index are removed. The payload is the id of the last one.
    Purge = 4,
    /// The payload is the committed mark.
    Committed = 5,
    /// No content of its own. It exists for the durable mark in its header.
    Mark = 6,
}

impl Kind {
    fn from_byte(byte: u8) -> Option<Kind> {
        use Kind::{Committed, Entry, Mark, Purge, Truncate, Vote};
        [Vote, Entry, Truncate, Purge, Committed, Mark].into_iter().find(|kind| *kind as u8 == byte)
    }
}

/// A record that has no position in the stream yet.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) kind: Kind,
    pub(super) index: u64,
    pub(super) payload: Bytes,
}

impl Record {
    pub(super) fn size(&self) -> u64 {
        HEADER_BYTES + padded(self.payload.len() as u32)
    }
}

/// A decoded header whose checksum was correct.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) kind: Kind,
    /// Length of the payload in bytes, without padding.
    pub(super) length: u32,
    /// Position of the record in the stream.
    pub(super) position: u64,
    pub(super) index: u64,
    /// Position up to which the stream was known to be durable when the record was written.
    pub(super) durable: u64,
    payload_crc: u32,
}

impl Header {
    /// Decodes a header from the first [`HEADER_BYTES`] of `bytes`. `None` if it is not a header of this segment.
    pub(super) fn decode(bytes: &[u8], nonce: u64) -> Option<Header> {
        let (header, crc) = bytes.first_chunk::<{ HEADER_BYTES as usize }>()?.split_at(36);
        if header[..3] != MAGIC || crc != checksum(nonce, header).to_le_bytes() {
            return None;
        }
        let header = Header {
            kind: Kind::from_byte(header[3])?,
            length: u32_at(header, 4),
            position: u64_at(header, 8),
            index: u64_at(header, 16),
            durable: u64_at(header, 24),
            payload_crc: u32_at(header, 32),
        };
        let is_valid = header.position.max(header.index).max(header.durable) <= MAX_POSITION;
        is_valid.then_some(header)
    }

    /// Returns the size of the whole record in bytes.
    pub(super) fn size(&self) -> u64 {
        HEADER_BYTES + padded(self.length)
    }

    /// Returns whether this is the record's payload, including its padding.
    pub(super) fn matches(&self, padded_payload: &[u8], nonce: u64) -> bool {
        padded_payload.len() as u64 == padded(self.length)
            && checksum(nonce, padded_payload) == self.payload_crc
    }
}

/// Appends a record to `into`.
pub(super) fn encode(into: &mut Vec<u8>, record: &Record, position: u64, durable: u64, nonce: u64) {
    let start = into.len();
    let payload = start + HEADER_BYTES as usize;
    into.resize(payload, 0);
    // Copied, so that a batch is written to the file at once, however many entries it has.
    into.extend_from_slice(&record.payload);
    into.resize(start + record.size() as usize, 0);
    let payload_crc = checksum(nonce, &into[payload..]);
    let header = &mut into[start..payload];
    header[..3].copy_from_slice(&MAGIC);
    header[3] = record.kind as u8;
    header[4..8].copy_from_slice(&(record.payload.len() as u32).to_le_bytes());
    header[8..16].copy_from_slice(&position.to_le_bytes());
    header[16..24].copy_from_slice(&record.index.to_le_bytes());
    header[24..32].copy_from_slice(&durable.to_le_bytes());
    header[32..36].copy_from_slice(&payload_crc.to_le_bytes());
    let crc = checksum(nonce, &header[..36]);
    header[36..].copy_from_slice(&crc.to_le_bytes());
}

/// Returns the CRC-32 (IEEE) of the segment's nonce and `bytes`. Because of the nonce, bytes of another segment do not match.
pub(super) fn checksum(nonce: u64, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&nonce.to_le_bytes());
    hasher.update(bytes);
    hasher.finalize()
}

pub(super) fn u32_at(bytes: &[u8], at: usize) -> u32 {
    bytes[at..].first_chunk().map_or(0, |b| u32::from_le_bytes(*b))
}

pub(super) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    bytes[at..].first_chunk().map_or(0, |b| u64::from_le_bytes(*b))
}

fn padded(length: u32) -> u64 {
    u64::from(length).next_multiple_of(ALIGN_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A record with a correct checksum is still refused if it contains impossible values.
    #[test]
    fn what_cannot_be() {
        let decoded = |index: u64, position: u64, durable: u64| {
            let mut bytes = Vec::new();
            let record = Record { kind: Kind::Purge, index, payload: Bytes::from_static(b"id") };
            encode(&mut bytes, &record, position, durable, 7);
            Header::decode(&bytes, 7)
        };
        assert!(
            decoded(MAX_POSITION, MAX_POSITION, MAX_POSITION)
                .is_some_and(|header| header.index == MAX_POSITION)
        );
        assert_eq!(decoded(u64::MAX, 0, 0), None);
        assert_eq!(decoded(0, MAX_POSITION + 1, 0), None);
        assert_eq!(decoded(0, 0, u64::MAX), None);
    }
}
