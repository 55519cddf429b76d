//! `d` minute -> [`Minute`]. The timeline translates times into log indexes. It has a tick for each second in which files changed.

use bytes::Bytes;
use gossamer_records::history::MINUTE_MS;
use gossamer_records::v1;
use prost::Message;

use super::message;
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// The ends of the timeline. They are part of the globals.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(in super::super) struct Timeline {
    /// The entry that raised the cluster to a level with history.
    #[prost(uint64, tag = "1")]
    pub begun: u64,
    /// The states before this entry are incomplete in buckets that have no row any more.
    #[prost(uint64, tag = "2")]
    pub horizon: u64,
    /// Earlier times are forgotten. 0 before the first tick.
    #[prost(uint64, tag = "3")]
    pub first_ms: u64,
    /// The last entry that has a time.
    #[prost(uint64, tag = "4")]
    pub last: u64,
    #[prost(uint64, tag = "5")]
    pub last_ms: u64,
    /// The index in the last tick.
    #[prost(uint64, tag = "6")]
    pub second_index: u64,
    /// The index in the first tick of the last minute.
    #[prost(uint64, tag = "7")]
    pub minute_index: u64,
    /// Files have changed after `last`, while there was no agreed time.
    #[prost(bool, tag = "8")]
    pub has_untimed_changes: bool,
    /// Since when the agreed time has been behind `last_ms`.
    #[prost(uint64, optional, tag = "9")]
    pub behind_since_ms: Option<u64>,
    /// No later entry has purged a record, or dropped a lost one. From level 4 on.
    #[prost(uint64, tag = "10")]
    pub last_purge: u64,
    /// The last entry of the backup that the cluster was restored from. From level 4 on.
    #[prost(uint64, tag = "11")]
    pub restored: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(in super::super) struct Minute {
    #[prost(message, repeated, tag = "1")]
    pub ticks: Vec<Tick>,
}

/// The state at the beginning of a second.
#[derive(Clone, Copy, PartialEq, Message)]
pub(in super::super) struct Tick {
    /// Within the minute.
    #[prost(uint64, tag = "1")]
    pub second: u64,
    #[prost(uint64, tag = "2")]
    pub index: u64,
    /// A record of this state was dropped in a burst. This never happens to the first tick of a minute.
    #[prost(bool, tag = "3")]
    pub is_incomplete: bool,
}

/// Returns the key of the minute in which a time lies.
pub(in super::super) fn key(unix_ms: u64) -> Bytes {
    [&b"d"[..], &(unix_ms / MINUTE_MS).to_be_bytes()].concat().into()
}

pub(in super::super) fn second(unix_ms: u64) -> u64 {
    unix_ms % MINUTE_MS / 1000
}

pub(in super::super) fn minute(txn: &Transaction<'_>, unix_ms: u64) -> Result<Minute, BackendError> {
    message(txn.get(&key(unix_ms))?.unwrap_or_default(), "a minute")
}

impl Timeline {
    /// Returns the state at the beginning of the second in which a time lies. If a burst has left that state incomplete, returns the last
    /// complete one of its minute. `None` if the time is forgotten.
    pub(in super::super) fn moment(
        &self,
        txn: &Transaction<'_>,
        unix_ms: u64,
    ) -> Result<Option<v1::Moment>, BackendError> {
        if self.first_ms == 0 || unix_ms < self.first_ms {
            return Ok(None);
        }
        let (minute_ms, wanted) = (unix_ms - unix_ms % MINUTE_MS, second(unix_ms));
        let moment = |index, second| v1::Moment { index, unix_ms: minute_ms + 1000 * second, snapshot: 0 };
        let ticks = minute(txn, unix_ms)?.ticks;
        if let Some(next) = ticks.iter().position(|tick| tick.second >= wanted) {
            let complete = ticks[..=next].iter().rfind(|tick| !tick.is_incomplete);
            return Ok(complete.map(|tick| moment(tick.index, tick.second.min(wanted))));
        }
        let later = txn.scan(&key(unix_ms.saturating_add(MINUTE_MS)), &key(u64::MAX), 1)?.pop();
        let later: Minute = message(later.unwrap_or_default().1, "a minute")?;
        Ok(Some(moment(later.ticks.first().map_or(self.last, |tick| tick.index), wanted)))
    }

    /// Returns the earliest complete state of a second that includes the entry `index`. `None` if no change has a time after it.
    pub(in super::super) fn first_moment_from(
        &self,
        txn: &Transaction<'_>,
        index: u64,
    ) -> Result<Option<v1::Moment>, BackendError> {
        let mut seconds = self.first_ms.div_ceil(1000)..self.last_ms / 1000 + 2;
        let mut found = None;
        while !seconds.is_empty() {
            let middle = seconds.start.midpoint(seconds.end);
            match self.moment(txn, 1000 * middle)?.filter(|moment| moment.index >= index) {
                Some(moment) => (found, seconds.end) = (Some(moment), middle),
                None => seconds.start = middle + 1,
            }
        }
        Ok(found)
    }
}
