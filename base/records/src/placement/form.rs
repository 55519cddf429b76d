//! The forms in which a chunk is stored: whole, or as one of its pieces (ADR 143).
//!
//! Three questions about the forms that are held have different answers:
//! - *whole*, [`Forms::has_whole`]: they can be sent to a client as they are
//! - *sufficient*, [`Forms::suffice_for`]: a node has what the placement asks of it
//! - *readable*, [`Forms::are_readable`]: together they give the chunk

use std::fmt;
use std::ops::{BitOr, BitOrAssign};

/// The greatest K.
pub const MAX_DATA_PIECES: u8 = 6;
/// The greatest M.
pub const MAX_PARITY_PIECES: u8 = 2;

/// Names a piece of any chunk: the number of data pieces, K, and a position. Those below K are data, K is P, and K + 1 is Q.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PieceId {
    data_pieces: u8,
    position: u8,
}

impl PieceId {
    /// `None` if no code has such a piece.
    pub fn new(data_pieces: usize, position: usize) -> Option<PieceId> {
        let exists = (2..=MAX_DATA_PIECES.into()).contains(&data_pieces)
            && position < data_pieces + usize::from(MAX_PARITY_PIECES);
        exists.then_some(PieceId { data_pieces: data_pieces as u8, position: position as u8 })
    }

    /// All pieces with this K, by position.
    pub fn all(data_pieces: usize) -> impl Iterator<Item = PieceId> {
        (0..).map_while(move |position| PieceId::new(data_pieces, position))
    }

    /// K.
    pub fn data_pieces(self) -> usize {
        self.data_pieces.into()
    }

    /// Its position in a row of the placement.
    pub fn position(self) -> usize {
        self.position.into()
    }

    /// Whether it is P or Q, and not a slice of the chunk.
    pub fn is_parity(self) -> bool {
        self.position >= self.data_pieces
    }
}

/// How a node stores a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Form {
    /// All its bytes.
    Whole,
    /// One piece.
    Piece(PieceId),
}

impl Form {
    /// The byte that stands for it on disks and between nodes: 0, or 16 times K plus the position.
    pub fn encode(self) -> u8 {
        self.piece().map_or(0, |piece| piece.data_pieces << 4 | piece.position)
    }

    /// Reads that byte.
    pub fn decode(byte: u8) -> Option<Form> {
        if byte == 0 {
            return Some(Form::Whole);
        }
        PieceId::new((byte >> 4).into(), (byte & 0xf).into()).map(Form::Piece)
    }

    /// The piece, unless it is whole.
    pub fn piece(self) -> Option<PieceId> {
        if let Form::Piece(piece) = self { Some(piece) } else { None }
    }

    /// How many forms like this one give the chunk.
    pub fn data_pieces(self) -> usize {
        self.piece().map_or(1, PieceId::data_pieces)
    }

    /// Bit 0 is the whole chunk. The pieces follow by K and position.
    fn bit(self) -> u32 {
        const FIRST_BITS: [u8; 5] = [1, 5, 10, 16, 23];
        self.piece().map_or(1, |piece| 1 << (FIRST_BITS[piece.data_pieces() - 2] + piece.position))
    }
}

/// A set of forms of one chunk, on one node or on several.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Forms(u32);

impl Forms {
    /// The empty set.
    pub const NONE: Forms = Forms(0);

    /// The number that stands for the set between nodes.
    pub fn encode(self) -> u32 {
        self.0
    }

    /// Reads that number, without bits that mean nothing.
    pub fn decode(bits: u32) -> Forms {
        Forms(bits & u32::MAX >> 1)
    }

    /// Whether there is none.
    pub fn is_empty(self) -> bool {
        self == Forms::NONE
    }

    /// Whether exactly this form is among them.
    pub fn contains(self, form: Form) -> bool {
        self.0 & form.bit() != 0
    }

    /// The set without this form.
    pub fn without(self, form: Form) -> Forms {
        Forms(self.0 & !form.bit())
    }

    /// Whether the whole chunk is among them.
    pub fn has_whole(self) -> bool {
        self.contains(Form::Whole)
    }

    /// Whether a node with these forms has what is `wanted` of it. A whole copy stands in for any piece.
    pub fn suffice_for(self, wanted: Form) -> bool {
        self.has_whole() || self.contains(wanted)
    }

    /// Whether they give the chunk. Pieces of different K never count together.
    pub fn are_readable(self) -> bool {
        self.has_whole() || self.complete_codes().next().is_some()
    }

    /// Each K of which there are at least K pieces.
    pub fn complete_codes(self) -> impl Iterator<Item = usize> {
        let count = move |code| PieceId::all(code).filter(|id| self.contains(Form::Piece(*id))).count();
        (2..=MAX_DATA_PIECES.into()).filter(move |code| count(*code) >= *code)
    }

    /// The forms, the whole chunk first.
    pub fn iter(self) -> impl Iterator<Item = Form> {
        let pieces = (2..=MAX_DATA_PIECES.into()).flat_map(PieceId::all).map(Form::Piece);
        [Form::Whole].into_iter().chain(pieces).filter(move |form| self.contains(*form))
    }
}

impl From<Form> for Forms {
    fn from(form: Form) -> Forms {
        Forms(form.bit())
    }
}

impl BitOr for Forms {
    type Output = Forms;

    fn bitor(self, other: Forms) -> Forms {
        Forms(self.0 | other.0)
    }
}

impl BitOrAssign for Forms {
    fn bitor_assign(&mut self, other: Forms) {
        self.0 |= other.0;
    }
}

impl<T: Into<Forms>> FromIterator<T> for Forms {
    fn from_iter<I: IntoIterator<Item = T>>(forms: I) -> Forms {
        forms.into_iter().fold(Forms::NONE, |all, more| all | more.into())
    }
}

impl fmt::Debug for Forms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_has_a_byte_and_a_bit_of_its_own() {
        let all: Vec<Form> = (0..=u8::MAX).filter_map(Form::decode).collect();
        assert_eq!(all.len(), 31);
        assert!(all.iter().all(|form| Form::decode(form.encode()) == Some(*form)));
        assert!(all.iter().map(|form| form.bit()).eq((0..31).map(|bit| 1 << bit)));
        assert!(Forms::decode(u32::MAX).iter().eq(all));
    }

    #[test]
    fn only_pieces_of_one_code_count_together() {
        let of = |bytes: &[u8]| bytes.iter().filter_map(|byte| Form::decode(*byte)).collect::<Forms>();
        assert!(of(&[0x20, 0x23]).are_readable() && of(&[0]).are_readable());
        assert!(!of(&[0x20, 0x20, 0x31, 0x32, 0x43]).are_readable());
        let wanted = Form::decode(0x21).unwrap();
        assert!(of(&[0]).suffice_for(wanted) && of(&[0x21]).suffice_for(wanted));
        assert!(!of(&[0x20, 0x22, 0x31]).suffice_for(wanted) && !of(&[0x20, 0x21]).suffice_for(Form::Whole));
    }
}
