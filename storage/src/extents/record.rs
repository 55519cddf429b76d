//! The format of an extent: its header, twice, then records, each aligned to a multiple of 8.
//!
//! Integers are little-endian. Magic, format and checksum will keep their places in every later format.
//!
//! | extent header (64 bytes, two copies) | | record header (48 bytes) | |
//! | --- | --- | --- | --- |
//! | 0 | magic `GOSSEXT\n` | 0 | magic |
//! | 8 | format | 4 | payload length |
//! | 16 | number | 8 | BLAKE3 of the payload |
//! | 24 | nonce, random | 40 | CRC-32 of the nonce and bytes 0..40 |
//! | 32 | extents below this number were durable when this one began | 44 | [`Checksum`] of the payload, or 0 |
//! | 60 | CRC-32 of bytes 0..60 | 48 | payload |
//!
//! The magic of a whole chunk is `GChk`. That of a piece is `GPc` and the byte of its form; its hash is that of the chunk, and its payload
//! has a [head](crate::parity::PieceHead) with a checksum of its own. Only extents of format 2 have pieces.
//!
//! Because of the nonce, a record header that a user has stored as the content of a file is never taken for a real one.

use bytes::{Buf, Bytes};
use gossamer_records::hash::Hash;
use gossamer_records::limits::{CHUNK_BYTES, INLINE_BYTES};
use gossamer_records::placement::Form;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::parity::Piece;

/// The format of an extent without pieces, which every release reads.
pub(super) const PLAIN_FORMAT: u32 = 1;
/// The format of an extent that may have pieces, and the newest that this program reads.
pub(super) const FORMAT: u32 = 2;
/// Number of bytes before the first record: two copies of the header, so that no single damaged byte costs a whole extent.
pub(super) const EXTENT_HEADER_BYTES: u64 = 128;
/// Number of bytes before a payload.
pub(super) const RECORD_HEADER_BYTES: usize = 48;

const EXTENT_MAGIC: &[u8; 8] = b"GOSSEXT\n";
const RECORD_MAGIC: [u8; 4] = *b"GChk";
const PIECE_MAGIC: [u8; 3] = *b"GPc";
/// Replaces the magic of a record whose payload did not reach the disk completely, so that it no longer counts as a record.
pub(super) const VOID_MAGIC: [u8; 4] = *b"Void";
const HEADER_COPY_BYTES: usize = 64;
/// Offset of the checksum in a record's header. Older releases write zeros there, and read nothing.
const CHECKSUM_AT: usize = 44;

/// Shows, much sooner than BLAKE3, that the disk has not changed a payload (ADR 119). It is xxh3, seeded with the chunk's hash, so that the
/// intact bytes of another chunk do not pass. A record whose checksum is absent or wrong may still be whole: the hash decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Checksum(u32);

impl Checksum {
    pub(super) const ABSENT: Checksum = Checksum(0);

    /// What is stored has to be of bytes that were compared with `hash`.
    pub(super) fn of(hash: &Hash, payload: &[u8]) -> Checksum {
        Checksum(xxh3_64_with_seed(payload, xxh3_64(hash.as_bytes())) as u32)
    }
}

/// The header of an extent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ExtentHeader {
    pub(super) number: u64,
    pub(super) nonce: u64,
    /// Every extent with a lower number was complete and durable when this one began.
    pub(super) durable_below: u64,
}

/// Result of decoding the first bytes of an extent file.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DecodedHeader {
    Known(ExtentHeader),
    Newer(u32),
    Damaged,
}

/// Location of a record and length of its payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Location {
    pub(super) extent: u64,
    /// Offset of the record's header in bytes.
    pub(super) offset: u64,
    /// Length of the payload in bytes.
    pub(super) length: u32,
    pub(super) form: Form,
}

impl Location {
    /// Returns the number of bytes that a payload of `length` takes in an extent.
    pub(super) fn span_of(length: usize) -> u64 {
        (RECORD_HEADER_BYTES + length).next_multiple_of(8) as u64
    }

    /// Returns the number of bytes that this record takes.
    pub(super) fn span(&self) -> u64 {
        Self::span_of(self.length as usize)
    }

    /// Whether a chunk disk may have this record.
    pub(super) fn is_large(&self) -> bool {
        is_large(self.form, self.length as usize)
    }

    /// Returns the end of the payload.
    pub(super) fn end(&self) -> u64 {
        self.offset + RECORD_HEADER_BYTES as u64 + u64::from(self.length)
    }
}

/// Whether a record with this payload counts as bulk, and may be on a chunk disk.
pub(super) fn is_large(form: Form, length: usize) -> bool {
    form != Form::Whole || length > INLINE_BYTES
}

/// Whether a payload is this form of the chunk, unchanged: by its hash, or by the checksum of a piece.
pub(super) fn is_intact(hash: &Hash, form: Form, payload: &Bytes) -> bool {
    match form {
        Form::Whole => Hash::of(payload) == *hash,
        Form::Piece(id) => {
            Piece::parse(payload).is_some_and(|piece| piece.head().id == id && piece.is_intact(hash))
        }
    }
}

fn magic_of(form: Form) -> [u8; 4] {
    let [first, second, third] = PIECE_MAGIC;
    if form == Form::Whole { RECORD_MAGIC } else { [first, second, third, form.encode()] }
}

/// Returns the form, if these bytes begin with the magic of a record.
fn read_magic(bytes: &[u8]) -> Option<Form> {
    if bytes.starts_with(&RECORD_MAGIC) {
        return Some(Form::Whole);
    }
    Form::decode(*bytes.strip_prefix(&PIECE_MAGIC)?.first()?).filter(|form| *form != Form::Whole)
}

impl ExtentHeader {
    /// Encodes the two copies of the header.
    pub(super) fn encode(&self, format: u32) -> [u8; EXTENT_HEADER_BYTES as usize] {
        let mut copy = [0; HEADER_COPY_BYTES];
        copy[..8].copy_from_slice(EXTENT_MAGIC);
        copy[8..12].copy_from_slice(&format.to_le_bytes());
        copy[16..24].copy_from_slice(&self.number.to_le_bytes());
        copy[24..32].copy_from_slice(&self.nonce.to_le_bytes());
        copy[32..40].copy_from_slice(&self.durable_below.to_le_bytes());
        let crc = crc32fast::hash(&copy[..60]);
        copy[60..].copy_from_slice(&crc.to_le_bytes());
        let mut both = [0; EXTENT_HEADER_BYTES as usize];
        both[..HEADER_COPY_BYTES].copy_from_slice(&copy);
        both[HEADER_COPY_BYTES..].copy_from_slice(&copy);
        both
    }

    /// Decodes the first copy that is undamaged.
    pub(super) fn decode(bytes: &[u8]) -> DecodedHeader {
        for copy in bytes.as_chunks::<HEADER_COPY_BYTES>().0.iter().take(2) {
            if &copy[..8] != EXTENT_MAGIC || number32(copy, 60) != crc32fast::hash(&copy[..60]) {
                continue;
            }
            let format = number32(copy, 8);
            if format > FORMAT {
                return DecodedHeader::Newer(format);
            }
            return DecodedHeader::Known(ExtentHeader {
                number: number64(copy, 16),
                nonce: number64(copy, 24),
                durable_below: number64(copy, 32),
            });
        }
        DecodedHeader::Damaged
    }
}

/// Encodes the header of a record.
pub(super) fn encode_record(
    nonce: u64,
    hash: &Hash,
    form: Form,
    length: u32,
    checksum: Checksum,
) -> [u8; RECORD_HEADER_BYTES] {
    let mut header = [0; RECORD_HEADER_BYTES];
    header[..4].copy_from_slice(&magic_of(form));
    header[4..8].copy_from_slice(&length.to_le_bytes());
    header[8..40].copy_from_slice(hash.as_bytes());
    let crc = record_crc(nonce, &header);
    header[40..44].copy_from_slice(&crc.to_le_bytes());
    header[CHECKSUM_AT..].copy_from_slice(&checksum.0.to_le_bytes());
    header
}

/// Returns hash, form and payload length if these bytes, at least [`RECORD_HEADER_BYTES`], begin with a valid record header of the extent with
/// this nonce.
pub(super) fn decode_record(nonce: u64, header: &[u8]) -> Option<(Hash, Form, u32)> {
    decode_unchecked(header).filter(|_| number32(header, 40) == record_crc(nonce, header))
}

/// Like [`decode_record`], if the nonce is lost. Only its payload shows whether this is a record.
pub(super) fn decode_unchecked(header: &[u8]) -> Option<(Hash, Form, u32)> {
    let form = read_magic(header)?;
    let length = number32(header, 4);
    let hash = Hash::try_from(&header[8..40]).ok()?;
    (length as usize <= CHUNK_BYTES).then_some((hash, form, length))
}

/// Returns whether these bytes begin the record of this chunk. Needs no nonce, because the index has already confirmed that it is a record.
pub(super) fn is_record_of(header: &[u8], hash: &Hash, form: Form, length: u32) -> bool {
    header[..4] == magic_of(form) && number32(header, 4) == length && header[8..40] == hash.as_bytes()[..]
}

/// Returns whether header and checksum of this record both say that its payload has this hash.
pub(super) fn confirms(record: &[u8], hash: &Hash) -> bool {
    let (header, payload) = record.split_at(RECORD_HEADER_BYTES);
    let stored = Checksum(number32(header, CHECKSUM_AT));
    stored != Checksum::ABSENT
        && is_record_of(header, hash, Form::Whole, payload.len() as u32)
        && stored == Checksum::of(hash, payload)
}

/// Returns whether a record header can begin with these bytes: a quick check before the checksum.
pub(super) fn may_begin_record(bytes: &[u8]) -> bool {
    read_magic(bytes).is_some()
}

fn record_crc(nonce: u64, header: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(&nonce.to_le_bytes());
    crc.update(&header[..40]);
    crc.finalize()
}

fn number32(bytes: &[u8], at: usize) -> u32 {
    (&bytes[at..]).get_u32_le()
}

fn number64(bytes: &[u8], at: usize) -> u64 {
    (&bytes[at..]).get_u64_le()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_bad_byte_never_costs_an_extent_and_never_forges_a_record() {
        let header = ExtentHeader { number: 7, nonce: 0x1234_5678_9abc, durable_below: 3 };
        let hash = Hash::of(b"content");
        let record = encode_record(header.nonce, &hash, Form::Whole, 7, Checksum::ABSENT);
        for at in 0..EXTENT_HEADER_BYTES as usize {
            let mut bytes = header.encode(FORMAT);
            bytes[at] ^= 1;
            assert_eq!(ExtentHeader::decode(&bytes), DecodedHeader::Known(header), "byte {at}");
        }
        for at in 0..44 {
            let mut bytes = record;
            bytes[at] ^= 1;
            assert_eq!(decode_record(header.nonce, &bytes), None, "byte {at}");
        }
        assert_eq!(decode_record(header.nonce, &record), Some((hash, Form::Whole, 7)));
        assert_eq!(decode_record(header.nonce + 1, &record), None, "a record of another extent");
        let longest = [0, 1]
            .map(|more| encode_record(5, &hash, Form::Whole, CHUNK_BYTES as u32 + more, Checksum::ABSENT));
        assert_eq!(longest.map(|record| decode_record(5, &record).is_some()), [true, false]);
    }

    #[test]
    fn a_checksum_confirms_only_its_own_chunk() {
        let (hash, other) = (Hash::of(b"content"), Hash::of(b"another"));
        let record =
            |hash, checksum| [&encode_record(1, hash, Form::Whole, 7, checksum)[..], b"content"].concat();
        let checksum = Checksum::of(&hash, b"content");
        let whole = record(&hash, checksum);
        assert!(confirms(&whole, &hash));
        assert!(!confirms(&whole, &other));
        assert!(!confirms(&record(&other, checksum), &other), "the header of another chunk");
        assert!(!confirms(&record(&hash, Checksum::ABSENT), &hash));
        for at in CHECKSUM_AT..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 1;
            assert!(!confirms(&changed, &hash), "byte {at}");
        }
    }
}
