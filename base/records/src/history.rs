//! What all programs must agree on about undo, snapshots, S3 versions and object locks.
//!
//! Nodes apply log entries by these definitions. So once they are released, they change only with a [`level`](crate::level).

use std::fmt;
use std::ops::{AddAssign, SubAssign};

use crate::limits::CHUNK_BYTES;
use crate::v1::{self, HistoryRefusal};

/// Milliseconds in a minute.
pub const MINUTE_MS: u64 = 60_000;
/// Milliseconds in a day.
pub const DAY_MS: u64 = 24 * 60 * MINUTE_MS;
/// Milliseconds in an average year.
pub const YEAR_MS: u64 = 365 * DAY_MS + DAY_MS / 4;
/// How long undo retains a record by default in a cluster that was founded at level 3 or 4, and in MinIO mode. It is also the part of
/// [`LONG_KEEP_MS`] that stays when the disks are filling.
pub const SHORT_KEEP_MS: u64 = 3 * DAY_MS;
/// How long undo retains a record by default in a cluster that was founded at [`LONG_UNDO`](crate::level::LONG_UNDO) or later.
pub const LONG_KEEP_MS: u64 = 30 * DAY_MS;
/// The longest that undo can retain a record.
pub const MAX_KEEP_MS: u64 = 90 * DAY_MS;
/// Maximum number of named snapshots. Every node keeps them in memory.
pub const MAX_SNAPSHOTS: usize = 1024;
/// The part of [`MAX_SNAPSHOTS`] that schedules can have. The rest is left for people, and for rollbacks.
pub const MAX_SCHEDULED_SNAPSHOTS: usize = 900;
/// Maximum number of schedules of snapshots.
pub const MAX_SCHEDULES: usize = 64;
/// Shortest interval of a schedule. The names of its snapshots have whole seconds.
pub const MIN_SCHEDULE_INTERVAL_MS: u64 = 1000;
/// Longest name of a time zone.
const ZONE_BYTES: usize = 64;
/// Maximum number of temporary snapshots.
pub const MAX_TEMPORARY_SNAPSHOTS: usize = 256;
/// Maximum number of temporary snapshots of one key, so that it cannot shut others out.
pub const MAX_TEMPORARY_SNAPSHOTS_PER_KEY: usize = 32;
/// How long a temporary snapshot lasts unless it is renewed.
pub const TEMPORARY_SNAPSHOT_MS: u64 = 10 * MINUTE_MS;
/// Number of old records that one command releases, unless very many are to go. Reads wait meanwhile.
pub const SHORT_TRIM_RECORDS: u64 = 128;
/// Longest name of a snapshot.
pub const SNAPSHOT_NAME_BYTES: usize = 128;

/// What S3 clients call a version of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionId {
    /// The one version that was written while versioning was not enabled.
    Null,
    /// The index of the log entry that first wrote it.
    Index(u64),
}

impl From<u64> for VersionId {
    fn from(number: u64) -> Self {
        if number == 0 { VersionId::Null } else { VersionId::Index(number) }
    }
}

impl From<VersionId> for u64 {
    fn from(id: VersionId) -> Self {
        match id {
            VersionId::Null => 0,
            VersionId::Index(index) => index,
        }
    }
}

impl v1::FileRecord {
    /// The attributes that a copy gets. A file stored from a stream has none: its last modification is the time when it was stored.
    pub fn attributes_for_copy(&self) -> v1::Attributes {
        self.attributes.unwrap_or(v1::Attributes {
            modified_s: (self.modified_ms / 1000) as i64,
            modified_ns: (self.modified_ms % 1000) as u32 * 1_000_000,
            executable: false,
        })
    }
}

/// Returns the bytes that the default period of undo should give up on disks of `total` bytes, which refuse writes below `reserve`.
///
/// It begins when 79 % are used, and then frees one percent more than that needs. On small disks it begins earlier, so that a tenth of the
/// space above the reserve stays free.
pub fn excess_bytes(total: u64, free: u64, reserve: u64) -> u64 {
    let percent = total / 100;
    let least_free = (21 * percent).max(reserve.saturating_add(total.saturating_sub(reserve) / 10));
    if free < least_free { (least_free - free).saturating_add(percent).min(total) } else { 0 }
}

/// Returns the bucket of a name, without the slash.
pub fn bucket_of(name: &str) -> &str {
    name.split_once('/').map_or(name, |(bucket, _)| bucket)
}

/// What old records count against the setting `keep-rows`. Each has its own row, one in a queue, and a reference to each of its chunks.
pub fn count_undo_rows(usage: v1::Usage) -> u64 {
    3 * usage.records + usage.bytes / CHUNK_BYTES as u64
}

/// Whether a snapshot may have this name.
pub fn is_snapshot_name(name: &str) -> bool {
    (1..=SNAPSHOT_NAME_BYTES).contains(&name.len())
        && !name.contains(|letter: char| letter.is_control() || letter == '/')
        && name.trim_ascii() == name
}

impl v1::FileRecord {
    /// The index of the entry that first wrote this S3 version. It orders the versions of a name.
    pub fn first_written(&self) -> u64 {
        if self.first_version == 0 { self.version } else { self.first_version }
    }

    /// Its S3 version id.
    pub fn version_id(&self) -> VersionId {
        if self.has_version_id { VersionId::Index(self.first_written()) } else { VersionId::Null }
    }
}

impl v1::FolderSnapshot {
    /// The moment that it retains.
    pub fn moment(&self) -> v1::Moment {
        v1::Moment { index: self.index, unix_ms: self.created_ms, snapshot: self.number }
    }
}

/// Why there can be no such schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum PlanError {
    #[error(
        "the name of a schedule must have 1 to 32 letters, digits, `-` or `_`, and begin with a letter or digit"
    )]
    Name,
    #[error("a schedule takes at most one snapshot a second")]
    Interval,
    #[error("a time of day lies between 00:00 and 23:59, and needs an interval of whole days")]
    Time,
}

impl v1::SchedulePlan {
    /// Checks all but the folder, whose rules are those of the level.
    pub fn check(&self) -> Result<(), PlanError> {
        let fits = |time: &v1::ScheduleTime| {
            time.hour < 24
                && time.minute < 60
                && time.zone.len() <= ZONE_BYTES
                && time.zone.bytes().all(|byte| byte.is_ascii_graphic())
                && self.every_ms.is_multiple_of(DAY_MS)
        };
        if !crate::backup::is_name(&self.name) {
            Err(PlanError::Name)
        } else if self.every_ms < MIN_SCHEDULE_INTERVAL_MS {
            Err(PlanError::Interval)
        } else if !self.time.as_ref().is_none_or(fits) {
            Err(PlanError::Time)
        } else {
            Ok(())
        }
    }

    /// The most snapshots that it has at once: those that it keeps, and a new one.
    pub fn most_snapshots(&self) -> u64 {
        let v1::ScheduleKeep { last, hourly, daily, weekly, monthly, yearly } = self.keep.unwrap_or_default();
        [last.max(1), hourly, daily, weekly, monthly, yearly, 1].into_iter().map(u64::from).sum()
    }
}

impl v1::BucketHistory {
    /// Whether undo has released the last record before its time.
    pub fn is_shortened(&self) -> bool {
        self.shortening() != v1::Shortening::None
    }
}

impl v1::Shortening {
    /// The end of a sentence that says how far undo reaches back.
    pub fn clause(self) -> &'static str {
        match self {
            Self::None => "",
            Self::LackOfSpace => ", for lack of space",
            Self::KeepRows => ", because of the setting keep-rows",
            Self::FillingDisks => ", because the disks were nearly 80 % full",
        }
    }
}

impl v1::DefaultRetention {
    /// How long a new version is locked.
    pub fn duration_ms(&self) -> u64 {
        let years = u64::from(self.years);
        // Never shorter than that many calendar years.
        (u64::from(self.days) + 365 * years + years.div_ceil(4)).saturating_mul(DAY_MS)
    }
}

impl AddAssign for v1::Usage {
    fn add_assign(&mut self, other: Self) {
        self.records = self.records.saturating_add(other.records);
        self.bytes = self.bytes.saturating_add(other.bytes);
    }
}

impl SubAssign for v1::Usage {
    fn sub_assign(&mut self, other: Self) {
        self.records = self.records.saturating_sub(other.records);
        self.bytes = self.bytes.saturating_sub(other.bytes);
    }
}

impl fmt::Display for HistoryRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "it was refused",
            Self::Governance => "this version is under governance retention, which only the token or an owner of everything can bypass",
            Self::Compliance => "this version is under compliance retention, which nobody can shorten",
            Self::LegalHold => "this version is under a legal hold",
            Self::RetentionTooLong => "this compliance retention is longer than the setting compliance-max allows",
            Self::NoLocking => "object lock is not enabled in this bucket",
            Self::NoVersioning => "this bucket has no versioning",
            Self::LockingNeedsVersioning => "object lock needs versioning to be on",
            Self::BucketNotEmpty => "versioning can only be suspended, because the bucket has files or versions",
            Self::DeleteMarker => "this version is a delete marker",
            Self::SnapshotExists => "a snapshot with this name exists",
            Self::TooManySnapshots => return write!(f, "the limit of {MAX_SNAPSHOTS} snapshots is reached; `gossamer snapshot rm` removes one"),
            Self::TooManyReaders => "too many commands are reading with `--at now`; try again later",
            Self::MetadataTooLong => "the metadata of this version would become too long",
            Self::TooManyQuotas => return write!(f, "at most {} buckets can have a quota; `gossamer quota rm` removes one", crate::quota::MAX_QUOTAS),
        })
    }
}
