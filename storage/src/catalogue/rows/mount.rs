//! `gm` id -> [`v1::MountSession`]; `gl` inode, bucket -> [`v1::HeldLease`]; `gt` id of a session, name of its temporary file -> the name.

use bytes::Bytes;
use gossamer_records::history::bucket_of;
use gossamer_records::v1;

use super::message;
use crate::kv::backend::{BackendError, prefix_end};
use crate::kv::transaction::Transaction;

const SESSION: &[u8] = b"gm";
const LEASE: &[u8] = b"gl";
const TEMPORARY: &[u8] = b"gt";

pub(in super::super) fn session_key(id: u64) -> Bytes {
    [SESSION, &id.to_be_bytes()].concat().into()
}

/// Clients choose inodes, so the bucket keeps them from locking the files of other buckets.
pub(in super::super) fn lease_key(lease: &v1::MountLease) -> Bytes {
    [LEASE, &lease.inode.to_be_bytes(), bucket_of(&lease.name).as_bytes()].concat().into()
}

pub(in super::super) fn temporary_key(session: u64, name: &str) -> Bytes {
    [TEMPORARY, &session.to_be_bytes(), name.as_bytes()].concat().into()
}

pub(in super::super) fn sessions(txn: &Transaction<'_>) -> Result<Vec<v1::MountSession>, BackendError> {
    values(txn, SESSION)?.into_iter().map(|row| message(row, "a mount session")).collect()
}

pub(in super::super) fn lease(
    txn: &Transaction<'_>,
    lease: &v1::MountLease,
) -> Result<Option<v1::HeldLease>, BackendError> {
    txn.get(&lease_key(lease))?.map(|row| message(row, "a mount lease")).transpose()
}

pub(in super::super) fn leases(txn: &Transaction<'_>) -> Result<Vec<v1::HeldLease>, BackendError> {
    values(txn, LEASE)?.into_iter().map(|row| message(row, "a mount lease")).collect()
}

pub(in super::super) fn temporary_files(
    txn: &Transaction<'_>,
    session: u64,
) -> Result<Vec<String>, BackendError> {
    Ok(values(txn, &temporary_key(session, ""))?
        .iter()
        .map(|name| String::from_utf8_lossy(name).into_owned())
        .collect())
}

fn values(txn: &Transaction<'_>, prefix: &[u8]) -> Result<Vec<Bytes>, BackendError> {
    Ok(txn.scan(prefix, &prefix_end(prefix), usize::MAX)?.into_iter().map(|(_, value)| value).collect())
}
