//! `/api/storage/schedules`: lists, adds, changes and removes the schedules of snapshots.

use gossamer_actions::Consequences;
use gossamer_actions::retention::schedule::{self, Row, StoredSchedule};
use gossamer_actions::text::{number, size};
use gossamer_client::folders::as_folder;
use gossamer_client::{Client, Kind};
use gossamer_proto::name;
use gossamer_proto::schedule::{Retention, SnapshotSchedule, TimeOfDay, Timing};
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::refusal::{Refusal, RefusalKind};

/// A schedule with what its form needs. Fields are only ever added.
#[derive(Serialize)]
struct Listed<'a> {
    #[serde(flatten)]
    row: Row<'a>,
    /// The interval, as it is typed.
    every: String,
    time_of_day: Option<&'a TimeOfDay>,
    revision: u64,
}

/// What the form sets.
#[derive(Deserialize)]
struct Options {
    /// The interval, as it is typed.
    every: String,
    time_of_day: Option<TimeOfDay>,
    keep: Retention,
}

#[derive(Deserialize)]
pub(super) struct AddRequest {
    name: String,
    /// Empty or `/`: everything.
    folder: String,
    options: Options,
}

#[derive(Deserialize)]
pub(super) struct ChangeRequest {
    name: String,
    /// That of the schedule which the user has seen.
    revision: u64,
    options: Options,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Deserialize)]
pub(super) struct RemoveRequest {
    name: String,
    /// That of the schedule which the user has seen.
    revision: u64,
    with_snapshots: bool,
    #[serde(flatten)]
    confirmation: Confirmation,
}

impl Options {
    /// Returns the schedule with these options, if it may have them.
    fn apply_to(self, mut schedule: SnapshotSchedule) -> Result<SnapshotSchedule, Refusal> {
        let every_ms = number::retention_ms(&self.every)
            .map_err(|why| Refusal::invalid(format!("the interval: {why}")))?;
        schedule.timing = Timing { every_ms, time: self.time_of_day };
        schedule.retention = self.keep;
        let plan = schedule.to_command().plan.unwrap_or_default();
        plan.check().map_err(|why| Refusal::invalid(why.to_string()))?;
        Ok(schedule)
    }
}

pub(super) async fn list(client: &Client) -> Result<Response<Body>, Refusal> {
    let all = client.snapshots_with_schedules().await?;
    let schedules: Vec<SnapshotSchedule> = all.schedules.into_iter().map(Into::into).collect();
    let listed = schedules.iter().map(|schedule| Listed {
        row: Row::of(schedule, &all.snapshots),
        every: size::retention(schedule.timing.every_ms),
        time_of_day: schedule.timing.time.as_ref(),
        revision: schedule.revision,
    });
    Ok(json(&listed.collect::<Vec<_>>()))
}

pub(super) async fn add(client: &Client, request: AddRequest) -> Result<Response<Body>, Refusal> {
    let folder =
        if matches!(&*request.folder, "" | "/") { String::new() } else { as_folder(&request.folder) };
    name::check_scope(&folder)?;
    let usual = SnapshotSchedule::new(request.name, folder, Timing::USUAL, Retention::USUAL);
    let new = request.options.apply_to(usual)?;
    // A schedule for a mistyped folder would protect nothing.
    if !new.folder.is_empty() && !Box::pin(client.has_folder(&new.folder)).await? {
        return Err(Refusal::missing(format!("there is no folder {}", new.folder)));
    }
    match Box::pin(schedule::add(client, &new)).await {
        Ok(()) => Ok(status(StatusCode::NO_CONTENT)),
        Err(error) if error.kind() == Kind::Condition => {
            Err(Refusal::new(RefusalKind::Exists, format!("there is a schedule {} already", new.name)))
        }
        Err(error) => Err(error.into()),
    }
}

pub(super) async fn change(client: &Client, request: ChangeRequest) -> Result<Response<Body>, Refusal> {
    let stored = find(client, &request.name, request.revision).await?;
    let changed = request.options.apply_to(stored.schedule.clone())?;
    let apply = async {
        Box::pin(stored.change(client, &changed)).await?;
        Ok(status(StatusCode::NO_CONTENT))
    };
    request.confirmation.run(stored.assess_change(&changed), apply).await
}

pub(super) async fn remove(client: &Client, request: RemoveRequest) -> Result<Response<Body>, Refusal> {
    let RemoveRequest { name, revision, with_snapshots, confirmation } = request;
    let stored = find(client, &name, revision).await?;
    let consequences =
        if with_snapshots { stored.assess_removal_with_snapshots() } else { Consequences::default() };
    let apply = async {
        if with_snapshots {
            Box::pin(stored.remove_snapshots(client)).await?;
        }
        Box::pin(stored.remove(client)).await?;
        Ok(status(StatusCode::NO_CONTENT))
    };
    confirmation.run(consequences, apply).await
}

/// Reads a schedule, unless it has been changed or replaced since the user has seen it.
async fn find(client: &Client, name: &str, revision: u64) -> Result<StoredSchedule, Refusal> {
    let found = Box::pin(StoredSchedule::find(client, name)).await?;
    let stored = found.ok_or_else(|| Refusal::missing("this schedule has been removed"))?;
    if stored.schedule.revision != revision {
        let why = "somebody has changed this schedule meanwhile; cancel, and look at it again";
        return Err(Refusal::new(RefusalKind::Exists, why));
    }
    Ok(stored)
}
