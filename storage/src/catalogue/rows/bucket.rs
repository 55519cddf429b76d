//! `b` bucket, slash -> [`v1::BucketHistory`]. A bucket without settings and history has no row.

use bytes::Bytes;
use gossamer_records::v1;

use super::{file, message};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// First byte of the keys.
pub(in super::super) const KIND: u8 = b'b';

pub(in super::super) fn key(bucket: &str) -> Bytes {
    [&[KIND], bucket.as_bytes(), b"/"].concat().into()
}

pub(in super::super) fn decode(
    (key, value): (Bytes, Bytes),
) -> Result<(String, v1::BucketHistory), BackendError> {
    Ok((file::name(&key)?.trim_end_matches('/').to_owned(), message(value, "a bucket")?))
}

pub(in super::super) fn get(txn: &Transaction<'_>, bucket: &str) -> Result<v1::BucketHistory, BackendError> {
    message(txn.get(&key(bucket))?.unwrap_or_default(), "a bucket")
}

/// Whether a row says no more than its horizon.
pub(in super::super) fn has_only_horizon(bucket: &v1::BucketHistory) -> bool {
    let v1::Retained { undo, snapshots, versions } = bucket.retained.unwrap_or_default();
    bucket.keep_ms.is_none()
        && bucket.versioning() == v1::Versioning::Off
        && [undo, snapshots, versions].iter().flatten().all(|usage| usage.records == 0)
}
