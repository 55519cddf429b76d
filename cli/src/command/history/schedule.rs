//! `gossamer snapshot schedule add`, `set`, `ls` and `rm`

use gossamer_actions::retention::schedule::{self, Row, StoredSchedule, count_snapshots};
use gossamer_actions::text::history::{describe_schedule, describe_timing};
use gossamer_actions::text::name::shown;
use gossamer_client::Client;
use gossamer_client::history::FolderSnapshot;
use gossamer_proto::schedule::{SnapshotSchedule, Timing};

use super::snapshot::Scope;
use crate::args::{Common, ScheduleAction, ScheduleOptions};
use crate::command::client;
use crate::command::consent::Consent;
use crate::failure::{Failure, NOT_FOUND, USAGE};
use crate::show::{self, inform, size, table, tell};

pub(super) async fn run(common: &Common, action: ScheduleAction) -> Result<(), Failure> {
    match action {
        ScheduleAction::Add { name, folder, options } => {
            add(common, name, Scope::read(folder)?, &options).await
        }
        ScheduleAction::Set { name, options, yes } => set(common, &name, &options, yes).await,
        ScheduleAction::Ls => list(common).await,
        ScheduleAction::Rm { name, snapshots: false, .. } => end(common, &name).await,
        ScheduleAction::Rm { name, snapshots: true, yes } => end_with_snapshots(common, &name, yes).await,
    }
}

async fn add(common: &Common, name: String, scope: Scope, options: &ScheduleOptions) -> Result<(), Failure> {
    let (timing, retention) = options.changes().map_err(|why| Failure::new(USAGE, why))?;
    let client = client(common).await?;
    let warning = scope.check(&client).await?;
    let schedule =
        SnapshotSchedule::new(name, scope.folder, timing.apply_to(Timing::USUAL), retention.apply_to(None));
    schedule::add(&client, &schedule).await?;
    inform!(common, "gossamer: {} takes snapshots {}{warning}", schedule.name, describe_schedule(&schedule));
    say(common, &schedule, &[])
}

async fn set(common: &Common, name: &str, options: &ScheduleOptions, yes: bool) -> Result<(), Failure> {
    let (timing, retention) = options.changes().map_err(|why| Failure::new(USAGE, why))?;
    let client = client(common).await?;
    let stored = find(&client, name).await?;
    let mut schedule = stored.schedule.clone();
    schedule.timing = timing.apply_to(stored.schedule.timing.clone());
    schedule.retention = retention.apply_to(Some(stored.schedule.retention));
    let untold = Consent::Required.unless_given(yes).obtain(stored.assess_change(&schedule)).await?;
    stored.change(&client, &schedule).await?;
    untold.tell(common);
    inform!(common, "gossamer: {name} takes snapshots {}", describe_schedule(&schedule));
    say(common, &schedule, &stored.snapshots)
}

async fn list(common: &Common) -> Result<(), Failure> {
    let all = client(common).await?.snapshots_with_schedules().await?;
    let schedules: Vec<SnapshotSchedule> = all.schedules.into_iter().map(Into::into).collect();
    if common.json {
        return schedules.iter().try_for_each(|schedule| show::json(&Row::of(schedule, &all.snapshots)));
    }
    if schedules.is_empty() {
        inform!(common, "gossamer: there are no schedules; `gossamer snapshot schedule add NAME` adds one");
        return Ok(());
    }
    let mut rows =
        vec![["NAME", "FOLDER", "EVERY", "SNAPSHOTS", "LAST", "KEEPS"].map(str::to_owned).to_vec()];
    rows.extend(schedules.iter().map(|schedule| {
        vec![
            schedule.name.clone(),
            shown(&schedule.folder).to_owned(),
            describe_timing(&schedule.timing),
            schedule.select_own(&all.snapshots).count().to_string(),
            schedule.taken_ms.map_or_else(|| "-".to_owned(), size::minute),
            schedule.retention.to_string(),
        ]
    }));
    table::lines(&rows, &[3]).iter().try_for_each(|line| show::line(line))
}

async fn end(common: &Common, name: &str) -> Result<(), Failure> {
    let client = client(common).await?;
    let stored = find(&client, name).await?;
    stored.remove(&client).await?;
    let count = stored.snapshots.len();
    if !common.quiet && count > 0 {
        tell!("gossamer: keeping {} of {name}; `gossamer snapshot rm` removes them", count_snapshots(count));
    }
    say(common, &stored.schedule, &stored.snapshots)
}

async fn end_with_snapshots(common: &Common, name: &str, yes: bool) -> Result<(), Failure> {
    let client = client(common).await?;
    let consequences = find(&client, name).await?.assess_removal_with_snapshots();
    let untold = Consent::Required.unless_given(yes).obtain(consequences).await?;
    // The question may have waited for long.
    find(&client, name).await?.remove_snapshots(&client).await?;
    untold.tell(common);
    end(common, name).await
}

async fn find(client: &Client, name: &str) -> Result<StoredSchedule, Failure> {
    StoredSchedule::find(client, name).await?.ok_or_else(|| {
        Failure::new(
            NOT_FOUND,
            format!("{name}: no such schedule; `gossamer snapshot schedule ls` shows them"),
        )
    })
}

fn say(common: &Common, schedule: &SnapshotSchedule, snapshots: &[FolderSnapshot]) -> Result<(), Failure> {
    show::unless_closed(if common.json {
        show::json(&Row::of(schedule, snapshots))
    } else {
        show::line(&schedule.name)
    })
}
