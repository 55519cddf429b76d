//! `gs` owner -> [`Sharers`]. The row exists only while several records share the references of one owner.

use bytes::Bytes;
use gossamer_records::v1;
use prost::Message;

use super::{file, message};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Successive records of a file. They have the same `chunks`, and the side chunks of each begin with those of its predecessors.
#[derive(Message)]
pub(in super::super) struct Sharers {
    /// For each record, the number of its side chunks, in ascending order.
    #[prost(uint32, repeated, tag = "1")]
    pub(in super::super) side_chunks: Vec<u32>,
}

pub(in super::super) fn key(record: &v1::FileRecord) -> Bytes {
    let owner = file::owner(record);
    [&b"gs"[..], &owner.version.to_be_bytes(), &owner.ordinal.to_be_bytes()].concat().into()
}

/// Whether sharing saves anything for this record and its successors.
pub(in super::super) fn is_worthwhile(record: &v1::FileRecord) -> bool {
    !record.chunks.is_empty()
}

/// Returns the records that have the same owner as this one, including itself.
pub(in super::super) fn sharers(
    txn: &Transaction<'_>,
    record: &v1::FileRecord,
) -> Result<Sharers, BackendError> {
    if is_worthwhile(record)
        && let Some(row) = txn.get(&key(record))?
    {
        return message(row, "shared references");
    }
    Ok(Sharers { side_chunks: vec![record.side_chunks().count() as u32] })
}
