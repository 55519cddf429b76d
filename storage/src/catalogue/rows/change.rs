//! `j` slot -> [`v1::NotedChange`]. The slots form a ring buffer of [`MAX_CHANGES`] changes.

use bytes::Bytes;
use gossamer_records::v1;
use prost::Message;

use crate::kv::backend::BackendError;

/// First byte of the keys.
pub(in super::super) const KIND: u8 = b'j';
/// Number of changes that are kept. Most rows have a few dozen bytes, the largest ones 33 KiB.
const MAX_CHANGES: u64 = 1000;

/// Returns the key of the change with this number.
pub(in super::super) fn key(number: u64) -> Bytes {
    [&[KIND][..], &(number % MAX_CHANGES).to_be_bytes()].concat().into()
}

/// Decodes the value of a row.
pub(in super::super) fn decode(value: Bytes) -> Result<v1::NotedChange, BackendError> {
    v1::NotedChange::decode(value).map_err(|error| BackendError::Row(format!("a noted change: {error}")))
}
