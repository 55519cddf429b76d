//! Cuts chunks into pieces, and rebuilds them (ADR 143). `docs/design/internals/parity.md` defines the bytes.
//!
//! # Layout
//! - this file: a piece as it is stored and sent; `code`: the arithmetic
//!
//! # Invariants
//! - A piece is a pure function of its chunk, K and its position.
//! - Only bytes that match the chunk's hash are returned as the chunk.
//!
//! # What it does not guarantee
//! - That a piece with a valid checksum was computed correctly. Only [`rebuild`] or another cut shows that.

mod code;
#[cfg(test)]
mod tests;

use bytes::{Buf, BufMut, Bytes};
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::PieceId;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Number of bytes before those of a piece, on disks and between nodes.
pub const HEAD_BYTES: usize = 16;
/// The part of the head that precedes the checksum, and seeds it.
const SEEDING_BYTES: usize = 8;
/// How many pieces [`rebuild`] combines. One code has at most eight.
const MAX_COMBINED: usize = 12;

/// What a piece says about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PieceHead {
    /// Which piece it is.
    pub id: PieceId,
    /// The length of the whole chunk in bytes.
    pub chunk_length: u32,
    /// Of its bytes, the chunk's hash and the other fields.
    pub checksum: u64,
}

impl PieceHead {
    /// The head as it is stored.
    pub fn encode(&self) -> [u8; HEAD_BYTES] {
        let mut head = [0; HEAD_BYTES];
        let mut rest = &mut head[..];
        rest.put_u8(self.id.data_pieces() as u8);
        rest.put_u8(self.id.position() as u8);
        rest.put_u16_le(0);
        rest.put_u32_le(self.chunk_length);
        rest.put_u64_le(self.checksum);
        head
    }

    /// `None` if no piece has this head, or it has flags that this program does not know.
    pub fn decode(head: &[u8; HEAD_BYTES]) -> Option<PieceHead> {
        let mut rest = &head[..];
        let id = PieceId::new(rest.get_u8().into(), rest.get_u8().into())?;
        let flags = rest.get_u16_le();
        let chunk_length = rest.get_u32_le();
        let is_known = flags == 0 && (1..=CHUNK_BYTES as u32).contains(&chunk_length);
        is_known.then(|| PieceHead { id, chunk_length, checksum: rest.get_u64_le() })
    }

    /// The number of bytes that follow the head.
    pub fn body_length(&self) -> usize {
        (self.chunk_length as usize).div_ceil(self.id.data_pieces())
    }

    fn compute_checksum(&self, hash: &Hash, body: &[u8]) -> u64 {
        let seed = xxh3_64(&[hash.as_bytes(), &self.encode()[..SEEDING_BYTES]].concat());
        xxh3_64_with_seed(body, seed)
    }
}

/// A piece of a chunk. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    head: PieceHead,
    body: Bytes,
}

impl Piece {
    /// Cuts a piece from a chunk that was just compared with `hash`. A data piece without padding shares the chunk's memory.
    pub fn cut(hash: &Hash, chunk: &Bytes, id: PieceId) -> Piece {
        Piece::of_body(hash, id, chunk.len() as u32, code::cut(chunk, id))
    }

    /// Gives these bytes a valid checksum, whatever they are. Tests make wrong pieces with it.
    pub fn of_body(hash: &Hash, id: PieceId, chunk_length: u32, body: Bytes) -> Piece {
        let head = PieceHead { id, chunk_length, checksum: 0 };
        Piece { head: PieceHead { checksum: head.compute_checksum(hash, &body), ..head }, body }
    }

    /// Reads a head and its body. `None` if their lengths disagree. Does not compare the checksum.
    pub fn parse(stored: &Bytes) -> Option<Piece> {
        let head = PieceHead::decode(stored.first_chunk()?)?;
        let body = stored.slice(HEAD_BYTES..);
        (body.len() == head.body_length()).then_some(Piece { head, body })
    }

    /// Its head.
    pub fn head(&self) -> PieceHead {
        self.head
    }

    /// The bytes after the head.
    pub fn body(&self) -> &Bytes {
        &self.body
    }

    /// Whether its checksum says that it is an unchanged piece of this chunk.
    pub fn is_intact(&self, hash: &Hash) -> bool {
        self.head.checksum == self.head.compute_checksum(hash, &self.body)
    }
}

/// A chunk that was put together.
#[derive(Debug)]
pub struct Rebuilt {
    /// It matches its hash.
    pub chunk: Bytes,
    /// The positions in the given list of the pieces that were found wrong, each with the head that it should have.
    pub wrong: Vec<(usize, PieceHead)>,
}

/// Rebuilds a chunk from any pieces, of which some may be wrong. The first ones are tried first.
pub fn rebuild(hash: &Hash, pieces: &[Piece]) -> Option<Rebuilt> {
    let pieces = &pieces[..pieces.len().min(MAX_COMBINED)];
    let mut has_failed = false;
    for choice in 1..1u32 << pieces.len() {
        let chosen: Vec<&Piece> =
            (0..pieces.len()).filter(|at| choice & 1 << at != 0).map(|at| &pieces[at]).collect();
        if !is_stripe(&chosen) {
            continue;
        }
        let chunk = code::join(&chosen);
        if Hash::of(&chunk) == *hash {
            let wrong = if has_failed { find_wrong(hash, &chunk, pieces) } else { Vec::new() };
            return Some(Rebuilt { chunk, wrong });
        }
        has_failed = true;
    }
    None
}

/// Whether these are K different pieces of one code and one length.
fn is_stripe(pieces: &[&Piece]) -> bool {
    let fits = |(at, piece): (usize, &&Piece)| {
        piece.head.id.data_pieces() == pieces.len()
            && piece.head.chunk_length == pieces[0].head.chunk_length
            && pieces[..at].iter().all(|earlier| earlier.head.id != piece.head.id)
    };
    pieces.iter().enumerate().all(fits)
}

fn find_wrong(hash: &Hash, chunk: &Bytes, pieces: &[Piece]) -> Vec<(usize, PieceHead)> {
    let compare = |(at, piece): (usize, &Piece)| {
        let right = Piece::cut(hash, chunk, piece.head.id);
        (right != *piece).then_some((at, right.head))
    };
    pieces.iter().enumerate().filter_map(compare).collect()
}
