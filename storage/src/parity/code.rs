//! The code of RAID-6, in GF(2^8) with the polynomial 0x11d. The data pieces are K equal slices of the chunk, padded with zeros. P is their
//! sum, and Q the sum of 2^i times slice i.

use bytes::Bytes;
use gossamer_records::placement::PieceId;
use rustfs_erasure_codec::galois_8::{div, mul_slice_xor};

use super::Piece;

/// The factor of a data piece in Q. K is too small for the polynomial to matter here.
fn weight(position: usize) -> u8 {
    1 << position
}

/// Returns the body of a piece.
pub(super) fn cut(chunk: &Bytes, id: PieceId) -> Bytes {
    let length = chunk.len().div_ceil(id.data_pieces());
    if !id.is_parity() {
        let start = chunk.len().min(id.position() * length);
        let slice = chunk.slice(start..chunk.len().min(start + length));
        if slice.len() == length {
            return slice;
        }
        let mut padded = slice.to_vec();
        padded.resize(length, 0);
        return padded.into();
    }
    let is_q = id.position() > id.data_pieces();
    // The first slice has the factor 1 in both. Zeroed memory of this size would be fresh pages, whose faults cost more than the sum.
    let mut sum = chunk[..length].to_vec();
    for (position, slice) in chunk.chunks(length).enumerate().skip(1) {
        mul_slice_xor(if is_q { weight(position) } else { 1 }, slice, &mut sum[..slice.len()]);
    }
    sum.into()
}

/// Returns the chunk of K different pieces of one code and one length.
pub(super) fn join(pieces: &[&Piece]) -> Bytes {
    let head = pieces[0].head;
    let find = |position: usize| pieces.iter().find(|piece| piece.head.id.position() == position);
    let lost: Vec<usize> = (0..pieces.len()).filter(|position| find(*position).is_none()).collect();
    let has_p = find(pieces.len()).is_some();
    let mut chunk = Vec::with_capacity(pieces.len() * head.body_length());
    for position in 0..pieces.len() {
        if let Some(piece) = find(position) {
            chunk.extend_from_slice(&piece.body);
            continue;
        }
        let start = chunk.len();
        let other = lost.iter().copied().find(|other| *other != position);
        if has_p && other.is_none() {
            chunk.extend_from_slice(&pieces[0].body);
            pieces[1..].iter().for_each(|piece| mul_slice_xor(1, &piece.body, &mut chunk[start..]));
            continue;
        }
        chunk.resize(start + head.body_length(), 0);
        for piece in pieces {
            mul_slice_xor(solve_by_q(piece.head.id, position, other), &piece.body, &mut chunk[start..]);
        }
    }
    chunk.truncate(head.chunk_length as usize);
    chunk.into()
}

/// The factor of a piece in the sum that gives the data piece `lost`. If an `other` one is lost, too, a multiple of P cancels it from Q.
fn solve_by_q(piece: PieceId, lost: usize, other: Option<usize>) -> u8 {
    let of_p = other.map_or(0, weight);
    let numerator = match piece.position().checked_sub(piece.data_pieces()) {
        None => weight(piece.position()) ^ of_p,
        Some(0) => of_p,
        Some(_) => 1,
    };
    div(numerator, weight(lost) ^ of_p)
}
