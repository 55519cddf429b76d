//! Keys and values of the rows for chunks. All are local to the node, and part of neither digest nor snapshot.
//!
//! | key | value | |
//! | --- | --- | --- |
//! | `L` hash | extent, offset, length and form of each record | [where a chunk is](super::held) |
//! | `R` hash version ordinal | length, if the reference is bulk | a record names this chunk |
//! | `U` hash | collect number | the chunk is held, and no record names it |
//! | `D` hash | | the chunk has lost a reference, and may need a U row |
//! | `M` hash | length, flags: 1 damaged, 2 bulk, 4 moving, 16 times K | the chunk is wanted, but not held or not yet durable |
//! | `S` hash | bytes, and any of an uncut piece | the chunk is named, and held in a form that is not wanted |
//! | `X` version ordinal hash | kind, position | a hash list whose references have to be added or removed |
//! | `W` | extent, offset | every record before this offset is in the index |
//! | `W` slot | extent, offset | the same for a chunk disk |
//! | `W` slot `s` | number | the stamp of the chunk disk that the rows of this slot describe |
//! | `C` | number | the last applied Collect |

use bytes::{BufMut, Bytes, BytesMut};
use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::Form;

use super::Owner;
use super::disk::Slot;
use crate::kv::backend::BackendError;
use crate::parity::HEAD_BYTES;

pub(super) const COLLECT_KEY: Bytes = Bytes::from_static(b"C");

/// What has to be done with a hash list, and how many of its hashes are done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ListProgress {
    Reference(u32),
    Dereference(u32),
}

/// A chunk that is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Missing {
    /// Maximum length in bytes.
    pub(super) length: u32,
    /// Whether the chunk was held and its bytes were damaged.
    pub(super) bad: bool,
    /// Whether only its assignees store it.
    pub(super) is_bulk: bool,
    /// Whether it is as safe as before, in the forms that an earlier placement asked for.
    pub(super) is_moving: bool,
    /// K, if a piece is wanted, or else 0.
    pub(super) data_pieces: u8,
}

/// What a node holds of a named chunk, beyond what it has to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Surplus {
    pub(super) bytes: u64,
    /// Of the piece that has to be cut before the whole copy can go.
    pub(super) uncut_bytes: u64,
}

/// Returns the length of the payload of a chunk's form.
pub(super) fn payload_length(form: Form, chunk_length: u32) -> u32 {
    form.piece().map_or(chunk_length, |id| chunk_length.div_ceil(id.data_pieces() as u32) + HEAD_BYTES as u32)
}

impl Missing {
    /// Describes a chunk that was never held. A chunk has at most [`CHUNK_BYTES`].
    pub(super) fn new(length: usize) -> Self {
        Missing {
            length: length.min(CHUNK_BYTES) as u32,
            bad: false,
            is_bulk: false,
            is_moving: false,
            data_pieces: 0,
        }
    }

    /// Returns the most bytes that the wanted form takes.
    pub(super) fn bytes(&self) -> u64 {
        self.length.div_ceil(self.data_pieces.max(1).into()).into()
    }
}

/// Returns the key of a row that contains one hash: kinds L, U and M.
pub(super) fn of(kind: u8, hash: &Hash) -> Bytes {
    Bytes::copy_from_slice(&key(kind, hash))
}

/// Returns the same key as [`of`] without allocating, for a look-up.
pub(super) fn key(kind: u8, hash: &Hash) -> [u8; 1 + Hash::BYTES] {
    let mut key = [kind; 1 + Hash::BYTES];
    key[1..].copy_from_slice(hash.as_bytes());
    key
}

/// Returns the key from which to continue after the rows of `after`, or the start of the kind if that is `None`.
pub(super) fn beyond(kind: u8, after: Option<&Hash>) -> Bytes {
    let mut key = BytesMut::with_capacity(34);
    key.put_u8(kind);
    if let Some(hash) = after {
        // Longer than any key that ends with the hash. For R rows, whose keys continue after the hash, it lies beyond the highest version.
        key.put_slice(hash.as_bytes());
        key.put_bytes(0xff, 13);
    }
    key.freeze()
}

/// Returns the first key after all rows of a kind.
pub(super) fn end(kind: u8) -> [u8; 1] {
    [kind + 1]
}

pub(super) fn reference(hash: &Hash, owner: Owner) -> Bytes {
    let mut key = BytesMut::with_capacity(45);
    key.put_u8(b'R');
    key.put_slice(hash.as_bytes());
    key.put_u64(owner.version);
    key.put_u32(owner.ordinal);
    key.freeze()
}

pub(super) fn list(owner: Owner, hash: &Hash) -> Bytes {
    let mut key = BytesMut::with_capacity(45);
    key.put_u8(b'X');
    key.put_u64(owner.version);
    key.put_u32(owner.ordinal);
    key.put_slice(hash.as_bytes());
    key.freeze()
}

/// Returns the hash in the key of an L, R, U or M row.
pub(super) fn hash_of(key: &[u8]) -> Result<Hash, BackendError> {
    key.get(1..33).and_then(|hash| Hash::try_from(hash).ok()).ok_or_else(|| broken("a key without a hash"))
}

/// Returns the owner in the key of an R row.
pub(super) fn owner_of(key: &[u8]) -> Result<Owner, BackendError> {
    owner_at(key, 33)
}

/// Returns owner and hash in the key of an X row.
pub(super) fn owner_and_list(key: &[u8]) -> Result<(Owner, Hash), BackendError> {
    let hash = key.get(13..45).and_then(|hash| Hash::try_from(hash).ok());
    Ok((owner_at(key, 1)?, hash.ok_or_else(|| broken("a list without its hash"))?))
}

pub(super) fn number(value: u64) -> Bytes {
    Bytes::copy_from_slice(&value.to_be_bytes())
}

pub(super) fn read_number(value: &[u8]) -> Result<u64, BackendError> {
    value.try_into().map(u64::from_be_bytes).map_err(|_| broken("a number"))
}

pub(super) fn surplus(surplus: Surplus) -> Bytes {
    match surplus.uncut_bytes {
        0 => number(surplus.bytes),
        uncut_bytes => [surplus.bytes.to_be_bytes(), uncut_bytes.to_be_bytes()].concat().into(),
    }
}

pub(super) fn read_surplus(value: &[u8]) -> Result<Surplus, BackendError> {
    let (bytes, uncut) = value.split_at_checked(8).ok_or_else(|| broken("surplus"))?;
    Ok(Surplus {
        bytes: read_number(bytes)?,
        uncut_bytes: if uncut.is_empty() { 0 } else { read_number(uncut)? },
    })
}

pub(super) fn missing(chunk: Missing) -> Bytes {
    let mut value = BytesMut::with_capacity(5);
    value.put_u32(chunk.length);
    value.put_u8(
        u8::from(chunk.bad)
            | u8::from(chunk.is_bulk) << 1
            | u8::from(chunk.is_moving) << 2
            | chunk.data_pieces << 4,
    );
    value.freeze()
}

pub(super) fn read_missing(value: &[u8]) -> Result<Missing, BackendError> {
    if value.is_empty() {
        // Written by a version that noted nothing else.
        return Ok(Missing::new(CHUNK_BYTES));
    }
    let (flags, length) = value.split_last().ok_or_else(|| broken("a missing chunk"))?;
    let length = length.try_into().map(u32::from_be_bytes).map_err(|_| broken("a missing chunk"))?;
    Ok(Missing {
        length,
        bad: flags & 1 != 0,
        is_bulk: flags & 2 != 0,
        is_moving: flags & 4 != 0,
        data_pieces: flags >> 4,
    })
}

/// Returns the value of an R row.
pub(super) fn bulk_length(length: Option<u32>) -> Bytes {
    length.map_or_else(Bytes::new, |length| Bytes::copy_from_slice(&length.to_be_bytes()))
}

/// Returns the maximum length of the chunk, if this is the value of a bulk reference.
pub(super) fn read_bulk_length(value: &[u8]) -> Option<u32> {
    value.try_into().ok().map(u32::from_be_bytes)
}

pub(super) fn watermark_key(slot: Slot) -> Bytes {
    if slot == Slot::FOLDER {
        Bytes::from_static(b"W")
    } else {
        [&b"W"[..], &slot.0.to_be_bytes()].concat().into()
    }
}

pub(super) fn stamp_key(slot: Slot) -> Bytes {
    [&watermark_key(slot)[..], b"s"].concat().into()
}

pub(super) fn watermark(at: (u64, u64)) -> Bytes {
    let mut value = BytesMut::with_capacity(16);
    value.put_u64(at.0);
    value.put_u64(at.1);
    value.freeze()
}

pub(super) fn read_watermark(value: &[u8]) -> Result<(u64, u64), BackendError> {
    if value.len() != 16 {
        return Err(broken("the watermark"));
    }
    Ok((read_number(&value[..8])?, read_number(&value[8..])?))
}

pub(super) fn list_progress(state: ListProgress) -> Bytes {
    let (kind, done) = match state {
        ListProgress::Reference(done) => (b'+', done),
        ListProgress::Dereference(done) => (b'-', done),
    };
    let mut value = BytesMut::with_capacity(5);
    value.put_u8(kind);
    value.put_u32(done);
    value.freeze()
}

pub(super) fn read_list_progress(value: &[u8]) -> Result<ListProgress, BackendError> {
    let done = value.get(1..5).and_then(|done| done.try_into().ok()).map(u32::from_be_bytes);
    match (value.first(), done) {
        (Some(b'+'), Some(done)) => Ok(ListProgress::Reference(done)),
        (Some(b'-'), Some(done)) => Ok(ListProgress::Dereference(done)),
        _ => Err(broken("the state of a hash list")),
    }
}

fn owner_at(key: &[u8], at: usize) -> Result<Owner, BackendError> {
    let bytes = key.get(at..at + 12).ok_or_else(|| broken("a key without an owner"))?;
    let ordinal =
        bytes[8..].try_into().map(u32::from_be_bytes).map_err(|_| broken("a key without an owner"))?;
    Ok(Owner { version: read_number(&bytes[..8])?, ordinal })
}

fn broken(what: &str) -> BackendError {
    BackendError::Row(what.to_owned())
}
