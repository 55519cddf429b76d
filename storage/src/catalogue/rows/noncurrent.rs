//! `n` name, NUL, inverted index of the first write -> [`Noncurrent`]: the S3 versions of a name, except its current record.
//!
//! `z` name -> that index of its null version, if this is among them.

use bytes::Bytes;
use gossamer_records::history::VersionId;
use gossamer_records::v1;
use prost::Message;

use super::{file, message, versioned};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// First byte of the keys.
pub(in super::super) const KIND: u8 = b'n';

/// A noncurrent S3 version, or a delete marker.
#[derive(Clone, PartialEq, Message)]
pub(in super::super) struct Noncurrent {
    #[prost(uint64, tag = "1")]
    pub first_written: u64,
    #[prost(bool, tag = "2")]
    pub is_null: bool,
    /// The version of its old record. A delete marker has none.
    #[prost(uint64, optional, tag = "3")]
    pub version: Option<u64>,
    /// When the marker was written.
    #[prost(uint64, tag = "4")]
    pub modified_ms: u64,
    /// The key that wrote the marker.
    #[prost(string, tag = "5")]
    pub by: String,
}

impl Noncurrent {
    pub(in super::super) fn id(&self) -> VersionId {
        if self.is_null { VersionId::Null } else { VersionId::Index(self.first_written) }
    }
}

/// An S3 version.
pub(in super::super) enum Version {
    Current(Box<v1::FileRecord>),
    Noncurrent(Noncurrent),
}

pub(in super::super) fn key(name: &str, first_written: u64) -> Bytes {
    versioned::key(KIND, name, first_written)
}

pub(in super::super) fn null_key(name: &str) -> Bytes {
    [b"z", name.as_bytes()].concat().into()
}

pub(in super::super) fn decode(value: Bytes) -> Result<Noncurrent, BackendError> {
    message(value, "a noncurrent version")
}

pub(in super::super) fn find(
    txn: &Transaction<'_>,
    name: &str,
    id: VersionId,
) -> Result<Option<Noncurrent>, BackendError> {
    let first_written = match id {
        VersionId::Index(index) => index,
        VersionId::Null => match txn.get(&null_key(name))? {
            Some(value) => message(value, "the place of a null version")?,
            None => return Ok(None),
        },
    };
    Ok(txn.get(&key(name, first_written))?.map(decode).transpose()?.filter(|found| found.id() == id))
}

/// Returns the newest rows of a name that were first written in the entry `upto` or before.
pub(in super::super) fn newest(
    txn: &Transaction<'_>,
    name: &str,
    upto: u64,
    limit: usize,
) -> Result<Vec<Noncurrent>, BackendError> {
    let rows = txn.scan(&key(name, upto), &versioned::end(KIND, name), limit)?;
    rows.into_iter().map(|(_, value)| decode(value)).collect()
}

/// Returns the version with this id, or without an id the latest one.
pub(in super::super) fn find_version(
    txn: &Transaction<'_>,
    name: &str,
    id: Option<VersionId>,
) -> Result<Option<Version>, BackendError> {
    let current = file::find(txn, name)?.filter(|record| id.is_none_or(|id| record.version_id() == id));
    Ok(match (current, id) {
        (Some(record), _) => Some(Version::Current(Box::new(record))),
        (None, Some(id)) => find(txn, name, id)?.map(Version::Noncurrent),
        (None, None) => newest(txn, name, u64::MAX, 1)?.pop().map(Version::Noncurrent),
    })
}

/// Whether a row is the latest version of its name, which only a delete marker can be.
pub(in super::super) fn is_latest(
    txn: &Transaction<'_>,
    name: &str,
    row: &Noncurrent,
) -> Result<bool, BackendError> {
    Ok(row.version.is_none()
        && txn.get(&file::key(name))?.is_none()
        && !txn.any(&key(name, u64::MAX), &key(name, row.first_written))?)
}
