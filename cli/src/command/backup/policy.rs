//! The policy of a job, for people and in JSON.

use gossamer_backup::{Policy, Retention};
use serde::Serialize;

use crate::show::size;

/// A policy in JSON. Fields are only ever added.
#[derive(Serialize)]
pub(super) struct PolicyRow {
    every_ms: Option<u64>,
    time: Option<String>,
    /// None if all backups stay.
    keep: Option<Retention>,
    read_back_percent: u8,
}

impl PolicyRow {
    pub(super) fn of(policy: &Policy) -> Self {
        PolicyRow {
            every_ms: Some(policy.every_ms).filter(|every_ms| *every_ms > 0),
            time: policy.time.as_ref().map(ToString::to_string),
            keep: Some(policy.retention).filter(|retention| *retention != Retention::ALL),
            read_back_percent: policy.read_back_percent,
        }
    }
}

/// Such as `every 1d at 03:00 Europe/Berlin`.
pub(super) fn describe_schedule(policy: &Policy) -> String {
    let every = size::retention(policy.every_ms);
    match &policy.time {
        _ if policy.every_ms == 0 => "on request".to_owned(),
        Some(time) => format!("every {every} at {time}"),
        None => format!("every {every}"),
    }
}

/// Such as `1 backup`.
pub(super) fn count_backups(count: usize) -> String {
    format!("{count} backup{}", if count == 1 { "" } else { "s" })
}
