//! `gossamer backup run`, `ls`, `rm` and `resume`. They go through the cluster, so they work on any machine.

use std::time::{Duration, Instant};

use gossamer_client::Client;
use gossamer_proto::report::backup::{Attendance, JobStatus};
use gossamer_proto::v1::{BackupJob, BackupRun, Backups, backup_change::Kind};
use gossamer_world::World;
use serde::Serialize;

use super::opened::{PROGRESS_INTERVAL, own_job};
use super::policy::PolicyRow;
use crate::args::{BackupAccess, Common};
use crate::command::rows::JobRow;
use crate::command::{client_of, own_client};
use crate::failure::{FAILED, Failure, NOT_FOUND, UNAVAILABLE};
use crate::show::progress::Bar;
use crate::show::{self, confirm, size, table, tell};
use crate::whereabouts;

const NO_JOBS: &str = "there is no backup job; create one with `gossamer backup add`";

/// How long a machine may take to report a job whose file was just written.
const REPORT_DELAY: Duration = Duration::from_secs(5);

/// The result of a run in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Made<'a> {
    name: &'a str,
    /// As `--at` takes it.
    backup: String,
    time: String,
    unix_ms: u64,
    files: u64,
    bytes: u64,
    written_bytes: u64,
    lost_files: u64,
    warning: Option<&'a str>,
    seconds: f64,
}

pub(super) async fn list(common: &Common, access: &BackupAccess) -> Result<(), Failure> {
    let cluster = whereabouts::cluster_of_folder(common, access.dir.as_deref()).await?;
    let client = client_of(common, cluster.queues, cluster.trust)?;
    // The description may be a heartbeat behind.
    let (backups, description) = (client.backups().await?, client.describe().await?);
    let reported = JobStatus::all(&description);
    let mut lines =
        vec![["NAME", "MACHINE", "TARGET", "EVERY", "KEEPS", "LAST BACKUP"].map(str::to_owned).to_vec()];
    for job in &backups.jobs {
        let status = JobStatus::find(job, &reported, World::real().clock.unix_ms());
        let own = own_job(common, &job.name, access).ok().flatten().filter(|own| own.id[..] == job.id);
        let policy = own.as_ref().map(|own| own.policy(job));
        let row = JobRow {
            target: own.map(|own| own.location.to_string()),
            policy: policy.as_ref().map(PolicyRow::of),
            ..JobRow::of(&status)
        };
        if common.json {
            show::json(&row)?;
        }
        let every = row.every_ms.map(size::retention);
        let time = policy.as_ref().and_then(|policy| policy.time.as_ref());
        let every =
            every.map(|every| time.map_or_else(|| every.clone(), |time| format!("{every} at {time}")));
        let keeps = policy.map(|policy| policy.retention.to_string());
        let [target, every, keeps] =
            [row.target, every, keeps].map(|text| text.unwrap_or_else(|| "-".to_owned()));
        let state = row.line[row.name.len()..].trim_start().to_owned();
        lines.push(vec![row.name, row.machine, target, every, keeps, state]);
    }
    if backups.jobs.is_empty() && !common.quiet {
        tell!("gossamer: {NO_JOBS}");
    }
    if common.json || backups.jobs.is_empty() {
        return Ok(());
    }
    table::lines(&lines, &[]).iter().try_for_each(|line| show::line(line))
}

pub(super) async fn run(common: &Common, name: Option<String>) -> Result<(), Failure> {
    let client = own_client(common).await?;
    let backups = client.backups().await?;
    let jobs = match name {
        Some(name) => vec![find(&backups, &name)?],
        None if backups.jobs.is_empty() => return Err(Failure::new(NOT_FOUND, NO_JOBS)),
        None => backups.jobs,
    };
    let mut last_failure = None;
    for job in &jobs {
        let began = Instant::now();
        let made = Box::pin(request(common, &client, job))
            .await
            .and_then(|run| print(common, &job.name, &run, began));
        if let Some(earlier) = made.err().and_then(|failure| last_failure.replace(failure)) {
            earlier.tell();
        }
    }
    last_failure.map_or(Ok(()), Err)
}

/// Asks for a run, and waits for the first one that begins afterwards.
async fn request(common: &Common, client: &Client, job: &BackupJob) -> Result<BackupRun, Failure> {
    let name = &job.name;
    let requested = find(&client.change_backup(job, Kind::Request(true)).await?, name)?.requested;
    let (bar, mut heard) = (Bar::new(name, common.quiet), Instant::now());
    while heard.elapsed() < common.timeout {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        let now = find(&client.backups().await?, name)?;
        match [now.succeeded, now.failed].map(|run| run.filter(|run| run.index >= requested)) {
            [Some(run), _] => return Ok(run),
            [_, Some(run)] => return Err(Failure::new(FAILED, format!("backup {name}: {}", run.problem))),
            [None, None] => {}
        }
        let description = client.describe().await?;
        let status = JobStatus::all(&description).into_iter().find(|status| status.job.id == job.id);
        match status.map(|status| (status.attendance, status.problem())) {
            Some((Attendance::Heard(progress), _)) => {
                bar.set(progress.done_bytes, progress.total_bytes);
                heard = Instant::now();
            }
            Some((Attendance::Gone, Some(problem))) if heard.elapsed() > REPORT_DELAY => {
                return Err(Failure::new(UNAVAILABLE, format!("backup {name}: {problem}")));
            }
            _ => {}
        }
    }
    let why = "is unreachable, or has lost the job with its data folder; the backup is made when it is back";
    Err(Failure::new(UNAVAILABLE, format!("backup {name}: its machine, {}, {why}", job.machine())))
}

fn print(common: &Common, name: &str, run: &BackupRun, began: Instant) -> Result<(), Failure> {
    let BackupRun { index, unix_ms, files, bytes, written_bytes, lost_files, .. } = *run;
    let backup = gossamer_backup::format::BackupId::new(index, unix_ms).to_string();
    let (warning, seconds) =
        (Some(run.problem.as_str()).filter(|text| !text.is_empty()), began.elapsed().as_secs_f64());
    if common.json {
        show::json(&Made {
            name,
            backup,
            time: size::time(unix_ms),
            unix_ms,
            files,
            bytes,
            written_bytes,
            lost_files,
            warning,
            seconds,
        })?;
    } else if !common.quiet {
        let (files, bytes, written) = (size::files(files), size::bytes(bytes), size::bytes(written_bytes));
        tell!("gossamer: backup {backup} in {name} has {files}, {bytes}; wrote {written}; {seconds:.1} s");
    }
    match warning {
        Some(warning) if lost_files > 0 => return Err(Failure::new(FAILED, warning)),
        Some(warning) => tell!("gossamer: {warning}"),
        None => {}
    }
    Ok(())
}

pub(super) async fn remove(common: &Common, name: &str) -> Result<(), Failure> {
    let client = own_client(common).await?;
    let left = client.change_backup(&find(&client.backups().await?, name)?, Kind::Remove(true)).await?;
    let mut done = format!("ended the job {name}; its backups stay in the target, so keep their key");
    if left.jobs.is_empty() {
        done += ". `status` warns until you add another job, or run `gossamer backup off`";
    }
    confirm(common, &serde_json::json!({ "name": name, "removed": true }), &done)
}

pub(super) async fn resume(common: &Common) -> Result<(), Failure> {
    let client = own_client(common).await?;
    let was_paused = client.backups().await?.is_expiry_paused();
    if was_paused {
        client.change_backup(&BackupJob::default(), Kind::Resume(true)).await?;
    }
    let done = if was_paused {
        "alerts, lifecycle rules and the expiry of snapshots are resumed"
    } else {
        "nothing was paused by a restore"
    };
    confirm(common, &serde_json::json!({ "resumed": was_paused }), done)
}

pub(super) async fn turn_off(common: &Common) -> Result<(), Failure> {
    own_client(common).await?.change_backup(&BackupJob::default(), Kind::TurnOff(true)).await?;
    confirm(
        common,
        &serde_json::json!({ "off": true }),
        "the cluster has no backups, and does not warn of that",
    )
}

fn find(backups: &Backups, name: &str) -> Result<BackupJob, Failure> {
    let missing =
        || Failure::new(NOT_FOUND, format!("there is no backup job {name}; `gossamer backup ls` lists them"));
    backups.job(name).cloned().ok_or_else(missing)
}
