//! Snapshot schedules and the versioning of buckets, in words.

use gossamer_proto::schedule::{SnapshotSchedule, Timing};
use gossamer_proto::v1::Versioning;

use super::size;

/// Such as `of trips/ every 1h, and keeps the last 24`.
pub fn describe_schedule(schedule: &SnapshotSchedule) -> String {
    let what = if schedule.folder.is_empty() { "everything" } else { &schedule.folder };
    format!("of {what} every {}, and keeps {}", describe_timing(&schedule.timing), schedule.retention)
}

/// How often a schedule takes a snapshot, and at what time.
pub fn describe_timing(timing: &Timing) -> String {
    let time = timing.time.as_ref().map(|time| format!(" at {time}"));
    size::retention(timing.every_ms) + &time.unwrap_or_default()
}

/// The state of versioning, as `--versioning` takes it.
pub fn versioning(versioning: Versioning) -> &'static str {
    match versioning {
        Versioning::Off => "off",
        Versioning::Enabled => "on",
        Versioning::Suspended => "suspended",
    }
}
