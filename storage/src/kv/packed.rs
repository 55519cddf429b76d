//! Rows in one piece of memory, as they wait for the store ([`super::write_behind`]) and as the store keeps them ([`super::runs`]).
//! Separate keys and values would take four times as much.
//!
//! Each row is `u32 length of the key | u32 length of the value, or REMOVED_LENGTH | key | value`, with little-endian numbers.

use bytes::{BufMut, Bytes};

use super::backend::Row;

/// Length that marks a removed key, which has no value.
const REMOVED_LENGTH: u32 = u32::MAX;
/// Number of bytes before the key.
const HEADER_BYTES: usize = 8;

/// A [`Row`] that is borrowed, which saves the counting of references.
pub(super) type RowRef<'a> = (&'a [u8], Option<&'a [u8]>);

/// Rows that are addressed by their offsets.
#[derive(Clone)]
pub(super) struct Packed {
    bytes: Bytes,
    rows: usize,
}

impl Packed {
    /// Copies the rows.
    pub(super) fn new(rows: &[Row]) -> Self {
        let mut bytes = Vec::with_capacity(rows.iter().map(length).sum());
        rows.iter().for_each(|row| append(&mut bytes, borrowed(row)));
        Packed { bytes: bytes.into(), rows: rows.len() }
    }

    /// Reads what [`append`] wrote. `None` if it is damaged.
    pub(super) fn parse(bytes: Bytes) -> Option<Self> {
        let (mut rows, mut next) = (0, 0);
        while next < bytes.len() {
            bytes.get(next..next + HEADER_BYTES)?;
            let (key, value) = lengths(&bytes, next);
            next = next.checked_add(HEADER_BYTES + key)?.checked_add(value.unwrap_or_default())?;
            rows += 1;
        }
        (next == bytes.len()).then_some(Packed { bytes, rows })
    }

    pub(super) fn rows(&self) -> usize {
        self.rows
    }

    /// Returns the memory that the rows take, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the offset of each row.
    pub(super) fn offsets(&self) -> impl Iterator<Item = u32> {
        let mut next = 0;
        (0..self.rows).map(move |_| {
            let at = next;
            next = self.following(at);
            at
        })
    }

    fn following(&self, at: u32) -> u32 {
        let (key, value) = lengths(&self.bytes, at as usize);
        at + (HEADER_BYTES + key + value.unwrap_or_default()) as u32
    }

    pub(super) fn key(&self, at: u32) -> &[u8] {
        let begin = at as usize + HEADER_BYTES;
        &self.bytes[begin..begin + lengths(&self.bytes, at as usize).0]
    }

    pub(super) fn row_ref(&self, at: u32) -> RowRef<'_> {
        let (key, value) = lengths(&self.bytes, at as usize);
        let (key, rest) = self.bytes[at as usize + HEADER_BYTES..].split_at(key);
        (key, value.map(|value| &rest[..value]))
    }

    /// Returns key and value. Both are slices that keep the whole buffer in memory.
    pub(super) fn row(&self, at: u32) -> Row {
        let (key, value) = lengths(&self.bytes, at as usize);
        let begin = at as usize + HEADER_BYTES;
        let end = begin + key;
        (self.bytes.slice(begin..end), value.map(|value| self.bytes.slice(end..end + value)))
    }
}

pub(super) fn append(bytes: &mut Vec<u8>, (key, value): RowRef<'_>) {
    // A batch has at most some MiB.
    bytes.put_u32_le(key.len() as u32);
    bytes.put_u32_le(value.map_or(REMOVED_LENGTH, |value| value.len() as u32));
    bytes.put_slice(key);
    bytes.put_slice(value.unwrap_or_default());
}

pub(super) fn borrowed((key, value): &Row) -> RowRef<'_> {
    (key, value.as_deref())
}

/// Returns the number of bytes that a row takes.
pub(crate) fn length(row: &Row) -> usize {
    borrowed_length(borrowed(row))
}

pub(super) fn borrowed_length((key, value): RowRef<'_>) -> usize {
    HEADER_BYTES + key.len() + value.map_or(0, <[u8]>::len)
}

/// Returns the lengths of key and value of the row at `at`. A removed key has no value.
fn lengths(bytes: &[u8], at: usize) -> (usize, Option<usize>) {
    let number = |at: usize| {
        let mut number = [0; 4];
        number.copy_from_slice(&bytes[at..at + 4]);
        u32::from_le_bytes(number)
    };
    let value = number(at + 4);
    (number(at) as usize, (value != REMOVED_LENGTH).then_some(value as usize))
}
