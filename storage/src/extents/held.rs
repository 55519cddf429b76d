//! The records of one chunk on this node, at most one for each form: the value of an `L` row.
//!
//! A lone whole copy takes 20 bytes, as in every release. Otherwise each record takes 21: those, and its form.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use gossamer_records::placement::{Form, Forms};

use super::record::Location;
use crate::kv::backend::BackendError;

const LOCATION_BYTES: usize = 8 + 8 + 4;
const ENTRY_BYTES: usize = LOCATION_BYTES + 1;

/// Allocates nothing unless there are pieces.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Held {
    whole: Option<Location>,
    pieces: Vec<Location>,
}

impl Held {
    /// Reads a row, if there is one.
    pub(super) fn of_row(row: Option<Bytes>) -> Result<Held, BackendError> {
        row.map_or_else(|| Ok(Held::default()), |value| Held::decode(&value))
    }

    pub(super) fn decode(value: &[u8]) -> Result<Held, BackendError> {
        let broken = || BackendError::Row("a location".to_owned());
        let is_plain = value.len() == LOCATION_BYTES;
        if !is_plain && (value.is_empty() || !value.len().is_multiple_of(ENTRY_BYTES)) {
            return Err(broken());
        }
        let mut held = Held::default();
        for mut entry in value.chunks(ENTRY_BYTES) {
            let form = Form::decode(entry.get(LOCATION_BYTES).copied().unwrap_or(0)).ok_or_else(broken)?;
            held.insert(Location {
                extent: entry.get_u64(),
                offset: entry.get_u64(),
                length: entry.get_u32(),
                form,
            });
        }
        Ok(held)
    }

    /// Returns the row. There is none if nothing is held.
    pub(super) fn encode(&self) -> Option<Bytes> {
        let mut value = BytesMut::with_capacity(LOCATION_BYTES + self.pieces.len() * (ENTRY_BYTES + 1));
        for at in self.iter() {
            value.put_u64(at.extent);
            value.put_u64(at.offset);
            value.put_u32(at.length);
            if self.has_pieces() {
                value.put_u8(at.form.encode());
            }
        }
        (!self.is_empty()).then(|| value.freeze())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Location> {
        self.whole.iter().chain(&self.pieces).copied()
    }

    pub(super) fn get(&self, form: Form) -> Option<Location> {
        self.iter().find(|at| at.form == form)
    }

    pub(super) fn contains(&self, at: &Location) -> bool {
        self.get(at.form) == Some(*at)
    }

    pub(super) fn forms(&self) -> Forms {
        self.iter().map(|at| at.form).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.whole.is_none() && !self.has_pieces()
    }

    pub(super) fn has_pieces(&self) -> bool {
        !self.pieces.is_empty()
    }

    /// Returns the bytes that all records take.
    pub(super) fn span(&self) -> u64 {
        self.iter().map(|at| at.span()).sum()
    }

    /// Adds a record, in place of any of the same form.
    pub(super) fn insert(&mut self, at: Location) {
        self.remove(at.form);
        match at.form {
            Form::Whole => self.whole = Some(at),
            Form::Piece(_) => self.pieces.push(at),
        }
    }

    pub(super) fn remove(&mut self, form: Form) {
        self.retain(|at| at.form != form);
    }

    pub(super) fn retain(&mut self, keeps: impl Fn(&Location) -> bool) {
        self.whole = self.whole.filter(&keeps);
        self.pieces.retain(keeps);
    }
}
