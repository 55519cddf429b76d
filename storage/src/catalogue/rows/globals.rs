//! `g` -> counters that belong to no other row.

use bytes::Bytes;
use gossamer_records::{level, v1};
use prost::Message;

use super::timeline::Timeline;
use crate::kv::backend::BackendError;

/// The only key.
pub(in super::super) const KEY: Bytes = Bytes::from_static(b"g");

/// Counters of the replicated state.
#[derive(Clone, PartialEq, Eq, Message)]
pub(in super::super) struct Globals {
    /// Number of the last applied Collect.
    #[prost(uint64, tag = "1")]
    pub(in super::super) collect_number: u64,
    /// The current generation of remembered operations.
    #[prost(uint64, tag = "2")]
    pub(in super::super) generation: u64,
    /// Index of the entry that opened the current generation.
    #[prost(uint64, tag = "3")]
    pub(in super::super) opened_at: u64,
    /// Index of the entry that opened the previous generation. If a client knew only earlier entries when it first sent an operation, that
    /// operation may have been remembered in a generation that has expired.
    #[prost(uint64, tag = "4")]
    pub(in super::super) floor: u64,
    /// The oldest generation that may still have rows.
    #[prost(uint64, tag = "5")]
    pub(in super::super) oldest_generation: u64,
    /// Number of operations remembered since the generation was opened.
    #[prost(uint64, tag = "6")]
    pub(in super::super) operations: u64,
    /// Number of files.
    #[prost(uint64, tag = "7")]
    pub(in super::super) files: u64,
    /// The cluster's level. Absent at the first level, because the first release has no such field.
    #[prost(uint32, tag = "8")]
    pub(in super::super) raised_to: u32,
    /// The level to which the cluster was raised when it was new. Absent in clusters that an older program has founded.
    #[prost(uint32, tag = "9")]
    pub(in super::super) founded_at: u32,
    /// Number of changes noted in rows of their own. Absent before the first one.
    #[prost(uint64, tag = "10")]
    pub(in super::super) changes: u64,
    /// Absent at levels without history, like the following fields.
    #[prost(message, optional, tag = "11")]
    pub(in super::super) timeline: Option<Timeline>,
    /// The old records of all buckets.
    #[prost(message, optional, tag = "12")]
    pub(in super::super) retained: Option<v1::Retained>,
    /// Number of snapshots that were ever taken.
    #[prost(uint64, tag = "13")]
    pub(in super::super) snapshots: u64,
    /// The names that private objects have left a moment ago, the oldest first. Absent below [`level::CLOSED_ACLS`].
    #[prost(message, repeated, tag = "340")]
    pub(in super::super) vacated_names: Vec<VacatedName>,
    /// Absent below [`level::PARTNERS`], and unless one node votes alone.
    #[prost(message, optional, tag = "400")]
    pub(in super::super) partnership: Option<v1::Partnership>,
    /// The entry in which undo last gave way to filling disks. Absent before that, and so below [`level::LONG_UNDO`].
    #[prost(uint64, tag = "490")]
    pub(in super::super) shortened_at: u64,
    /// Whether the counts of the buckets include all records. Absent at levels without quotas, like the next field.
    #[prost(bool, tag = "210")]
    pub(in super::super) is_counted: bool,
    /// Until then, they include the names up to this one.
    #[prost(string, tag = "211")]
    pub(in super::super) counted_to: String,
}

/// A name whose next file is private.
#[derive(Clone, PartialEq, Eq, Message)]
pub(in super::super) struct VacatedName {
    /// The beginning of the name's hash.
    #[prost(bytes = "vec", tag = "1")]
    pub(in super::super) hash: Vec<u8>,
    /// The leader's time at which this ends.
    #[prost(uint64, tag = "2")]
    pub(in super::super) until_ms: u64,
}

impl Globals {
    /// Whether the count of its bucket includes the record of this name.
    pub(in super::super) fn counts(&self, name: &str) -> bool {
        self.is_counted || name <= self.counted_to.as_str()
    }

    /// Returns the cluster's level.
    pub(in super::super) fn level(&self) -> u32 {
        self.raised_to.max(level::FIRST)
    }
}

/// Decodes the row. All values are zero before the first entry.
pub(in super::super) fn decode(value: Option<Bytes>) -> Result<Globals, BackendError> {
    Globals::decode(value.unwrap_or_default())
        .map_err(|error| BackendError::Row(format!("the globals: {error}")))
}
