//! Finds whole blocks of zeros in a piece. They need not be written where the file has no data yet: they become holes.

use std::ops::Range;

/// Size in bytes of the smallest hole: a block on most file systems.
const BLOCK_BYTES: usize = 4 << 10;

/// A range of a piece.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Run {
    /// Every block of the range has something other than zeros.
    Data(Range<usize>),
    /// Blocks of zeros, possibly cut off by the ends of the piece.
    Zeros(Range<usize>),
}

/// Divides a piece that begins at `offset` of its file. In ordinary data, hardly more than one byte of each block is
/// looked at.
pub(super) fn runs(piece: &[u8], offset: u64) -> impl Iterator<Item = Run> {
    let mut start = 0;
    std::iter::from_fn(move || {
        let is_hole = |from: usize, to: usize| is_zero(&piece[from..to]);
        let mut end = end_of_block(piece.len(), offset, start);
        let zeros = is_hole(start, end);
        while end < piece.len() {
            let next = end_of_block(piece.len(), offset, end);
            if is_hole(end, next) != zeros {
                break;
            }
            end = next;
        }
        let run = start..end;
        start = end;
        (!run.is_empty()).then_some(if zeros { Run::Zeros(run) } else { Run::Data(run) })
    })
}

/// The end of the block that contains position `at` of a piece.
fn end_of_block(length: usize, offset: u64, at: usize) -> usize {
    let into = (offset % BLOCK_BYTES as u64) as usize + at;
    (at + BLOCK_BYTES - into % BLOCK_BYTES).min(length)
}

/// Whether all bytes are zero. Stops at the first that is not.
pub(super) fn is_zero(bytes: &[u8]) -> bool {
    // The bytes are compared with themselves, shifted by one: the system's own comparison is the fastest way.
    bytes.first().is_none_or(|first| *first == 0 && bytes[1..] == bytes[..bytes.len() - 1])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The blocks are those of the file, wherever a piece begins and ends. The runs cover the whole piece, in order.
    #[test]
    fn blocks() {
        let piece = |length: usize, data: &[usize]| {
            let mut piece = vec![0; length];
            data.iter().for_each(|at| piece[*at] = 7);
            piece
        };
        let of = |piece: &[u8], offset| runs(piece, offset).collect::<Vec<_>>();
        assert_eq!(of(&[], 0), []);
        assert_eq!(of(&piece(3 * BLOCK_BYTES, &[]), 0), [Run::Zeros(0..3 * BLOCK_BYTES)]);
        assert_eq!(
            of(&piece(5 * BLOCK_BYTES, &[BLOCK_BYTES, 3 * BLOCK_BYTES - 1]), 0),
            [
                Run::Zeros(0..BLOCK_BYTES),
                Run::Data(BLOCK_BYTES..3 * BLOCK_BYTES),
                Run::Zeros(3 * BLOCK_BYTES..5 * BLOCK_BYTES)
            ]
        );
        // The first byte of the piece is the last of a block.
        let shifted = of(&piece(2 * BLOCK_BYTES, &[1]), BLOCK_BYTES as u64 - 1);
        assert_eq!(
            shifted,
            [Run::Zeros(0..1), Run::Data(1..BLOCK_BYTES + 1), Run::Zeros(BLOCK_BYTES + 1..2 * BLOCK_BYTES)]
        );
        assert_eq!(
            of(&piece(BLOCK_BYTES + 5, &[0]), 0),
            [Run::Data(0..BLOCK_BYTES), Run::Zeros(BLOCK_BYTES..BLOCK_BYTES + 5)]
        );
        assert_eq!(of(&piece(9, &[8]), 0), [Run::Data(0..9)]);
    }
}
