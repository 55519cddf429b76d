//! `y` name -> [`Burst`], while the newest short-lived record of that name is retained. That of unfinished records has a NUL after the name.

use bytes::Bytes;
use prost::Message;

use super::message;
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Records of one name that ended in quick succession.
#[derive(Clone, PartialEq, Message)]
pub(in super::super) struct Burst {
    #[prost(uint32, tag = "1")]
    pub records: u32,
    /// The version of the last one.
    #[prost(uint64, tag = "2")]
    pub version: u64,
    /// When it ended, on the timeline.
    #[prost(uint64, tag = "3")]
    pub ended_ms: u64,
    /// Whether it was current at the beginning of a minute.
    #[prost(bool, tag = "4")]
    pub spans_minute: bool,
    /// Whether it was current at the beginning of a second.
    #[prost(bool, tag = "5")]
    pub spans_second: bool,
    /// The version of the last record that was dropped. From level 4 on.
    #[prost(uint64, tag = "6")]
    pub dropped_version: u64,
    /// When the record ended that marks the gap of that one.
    #[prost(uint64, tag = "7")]
    pub mark_ms: u64,
}

/// Which records of a name a burst counts.
#[derive(Clone, Copy)]
pub(in super::super) enum Series {
    Saves,
    Unfinished,
}

pub(in super::super) fn key(name: &str, series: Series) -> Bytes {
    let end: &[u8] = match series {
        Series::Saves => b"",
        Series::Unfinished => b"\0",
    };
    [b"y", name.as_bytes(), end].concat().into()
}

pub(in super::super) fn find(
    txn: &Transaction<'_>,
    name: &str,
    series: Series,
) -> Result<Option<Burst>, BackendError> {
    txn.get(&key(name, series))?.map(|value| message(value, "a burst")).transpose()
}
