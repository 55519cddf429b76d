//! Lists, changes and removes the schedules of snapshots.

use gossamer_client::history::FolderSnapshot;
use gossamer_client::{AskError, Client, Kind as ErrorKind};
use gossamer_proto::schedule::{Retention, SnapshotSchedule};
use gossamer_proto::v1::{RemoveSchedule, history_change::Kind};
use serde::Serialize;

use crate::Consequences;
use crate::text::name::shown;

/// A schedule in JSON. Fields are only ever added.
#[derive(Serialize)]
pub struct Row<'a> {
    name: &'a str,
    folder: &'a str,
    every_ms: u64,
    time: Option<String>,
    keep: Retention,
    /// Number of the snapshots that belong to it.
    snapshots: usize,
    last_ms: Option<u64>,
    /// None until the first snapshot, which is due at once.
    next_ms: Option<u64>,
}

impl<'a> Row<'a> {
    /// Describes a schedule. `snapshots` may include those of others.
    pub fn of(schedule: &'a SnapshotSchedule, snapshots: &[FolderSnapshot]) -> Self {
        Row {
            name: &schedule.name,
            folder: shown(&schedule.folder),
            every_ms: schedule.timing.every_ms,
            time: schedule.timing.time.as_ref().map(ToString::to_string),
            keep: schedule.retention,
            snapshots: schedule.select_own(snapshots).count(),
            last_ms: schedule.taken_ms,
            next_ms: schedule.taken_ms.map(|_| schedule.next_ms()),
        }
    }
}

/// A schedule as the cluster has it.
pub struct StoredSchedule {
    /// Its options.
    pub schedule: SnapshotSchedule,
    /// The snapshots that belong to it, the oldest first.
    pub snapshots: Vec<FolderSnapshot>,
}

impl StoredSchedule {
    /// Reads the schedule of this name, if there is one.
    pub async fn find(client: &Client, name: &str) -> Result<Option<StoredSchedule>, AskError> {
        let all = client.snapshots_with_schedules().await?;
        let found = all.schedules.into_iter().map(SnapshotSchedule::from).find(|it| it.name == name);
        let Some(schedule) = found else { return Ok(None) };
        let snapshots = schedule.select_own(&all.snapshots).cloned().collect();
        Ok(Some(StoredSchedule { schedule, snapshots }))
    }

    /// The consequences of giving it the options of `changed`.
    pub fn assess_change(&self, changed: &SnapshotSchedule) -> Consequences {
        let dropped = changed.find_surplus(&self.snapshots).len();
        if dropped == 0 || changed.retention.covers(&self.schedule.retention) {
            return Consequences::default();
        }
        Consequences {
            lines: vec![
                format!("before, it keeps {}", self.schedule.retention),
                format!("after, it keeps {}", changed.retention),
            ],
            question: Some(format!("give up {} of {}", count_snapshots(dropped), changed.name)),
        }
    }

    /// Stores the options of `changed`. Fails if somebody has changed the schedule since that was read.
    pub async fn change(&self, client: &Client, changed: &SnapshotSchedule) -> Result<(), AskError> {
        if *changed == self.schedule {
            return Ok(());
        }
        let doing = format!("change the schedule {}", changed.name);
        client.change_schedule(doing, Kind::SetSchedule(changed.to_command())).await
    }

    /// The consequences of removing it together with its snapshots.
    pub fn assess_removal_with_snapshots(&self) -> Consequences {
        if self.snapshots.is_empty() {
            return Consequences::default();
        }
        let snapshots = count_snapshots(self.snapshots.len());
        Consequences {
            lines: vec!["old files that only these snapshots retain can no longer be restored".to_owned()],
            question: Some(format!("remove the schedule {} and its {snapshots}", self.schedule.name)),
        }
    }

    /// Removes its snapshots. That comes before [`StoredSchedule::remove`], so that an interrupted removal can be repeated.
    pub async fn remove_snapshots(&self, client: &Client) -> Result<(), AskError> {
        for snapshot in &self.snapshots {
            match client.remove_snapshot(snapshot).await {
                // The schedule has pruned it meanwhile.
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                removed => removed?,
            }
        }
        Ok(())
    }

    /// Removes the schedule. Its snapshots stay.
    pub async fn remove(&self, client: &Client) -> Result<(), AskError> {
        let remove =
            RemoveSchedule { name: self.schedule.name.clone(), folder: self.schedule.folder.clone() };
        let doing = format!("remove the schedule {}", remove.name);
        client.change_schedule(doing, Kind::RemoveSchedule(remove)).await
    }
}

/// Adds a schedule, which takes its first snapshot at once.
pub async fn add(client: &Client, schedule: &SnapshotSchedule) -> Result<(), AskError> {
    let doing = format!("add the schedule {}", schedule.name);
    client.change_schedule(doing, Kind::SetSchedule(schedule.to_command())).await
}

/// Such as `3 snapshots`.
pub fn count_snapshots(count: usize) -> String {
    format!("{count} snapshot{}", if count == 1 { "" } else { "s" })
}
