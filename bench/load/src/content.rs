//! The stored content: noise, made by the same rules as in `gossamer bench`.

use bytes::Bytes;

/// Bytes in a piece.
pub const PIECE_BYTES: u64 = 1 << 20;

/// Noise that is different in every run, so that nothing can be compressed and no store has it already.
pub struct Noise(Vec<u8>);

impl Noise {
    /// Generates new noise.
    pub fn new() -> Self {
        let mut bytes = vec![0; PIECE_BYTES as usize];
        rand::fill(&mut bytes[..]);
        Noise(bytes)
    }

    /// The pieces of a file. The beginning of each is overwritten with its position, so that no two are equal.
    pub fn file(&self, number: u64, size: u64) -> Vec<Bytes> {
        let offsets = (0..size).step_by(PIECE_BYTES as usize);
        offsets.map(|offset| self.piece(number, offset, (size - offset).min(PIECE_BYTES))).collect()
    }

    fn piece(&self, number: u64, offset: u64, length: u64) -> Bytes {
        let mut piece = self.0[..length as usize].to_vec();
        let place = [number.to_le_bytes(), offset.to_le_bytes()].concat();
        let marked = piece.len().min(place.len());
        piece[..marked].copy_from_slice(&place[..marked]);
        piece.into()
    }
}

impl Default for Noise {
    fn default() -> Self {
        Noise::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_pieces_are_equal() {
        let noise = Noise::new();
        let [first, second] = [0, 1].map(|number| noise.file(number, 2 * PIECE_BYTES + 5));
        assert_eq!(first.iter().map(Bytes::len).collect::<Vec<_>>(), [1 << 20, 1 << 20, 5]);
        assert_ne!(first[0], first[1]);
        assert_ne!(first[0], second[0]);
    }
}
