//! Lists the jobs, and asks for a run or a check. The log has a job's results, and only its machine knows the rest.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_actions::text::web_ui::replace_commands;
use gossamer_proto::health::connected_reports;
use gossamer_proto::hex;
use gossamer_proto::report::backup::{Attendance, Fault, JobStatus};
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{BackupActivity, BackupJob, BackupJobDetails, DescribeBackupJobs, backup_change};
use gossamer_world::alerts::one_line;
use hyper::Response;
use serde::Serialize;

use super::{CALL_TIMEOUT, JobRequest, RemoteJob, connect, find_machine, find_node, parse_id};
use crate::answer::json;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::session::Session;

/// A machine that takes longer to describe its jobs does not hold up the list.
const DESCRIBE_TIMEOUT: Duration = Duration::from_millis(800);

/// The answer of `GET /api/backups`. Fields are only ever added, here and below.
#[derive(Serialize)]
struct JobsResponse {
    jobs: Vec<Job>,
    /// Those that can get a job.
    machines: Vec<Machine>,
}

#[derive(Serialize)]
struct Machine {
    id: u64,
    name: String,
    address: String,
}

#[derive(Serialize)]
struct Job {
    id: String,
    name: String,
    machine: String,
    state: State,
    problem: Option<String>,
    /// Null if it runs only on request.
    every_ms: Option<u64>,
    last: Option<LastBackup>,
    /// The time of the last run, if it made no backup.
    failed_ms: Option<u64>,
    is_requested: bool,
    running: Option<Progress>,
    /// Null if its machine has not told them.
    details: Option<Details>,
    /// The reason for that, if the machine runs.
    details_problem: Option<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    /// There is no backup yet.
    New,
    Good,
    Abandoned,
    Overdue,
    Failed,
    Incomplete,
    /// It has any other problem.
    Doubtful,
}

#[derive(Serialize)]
struct LastBackup {
    unix_ms: u64,
    files: u64,
    bytes: u64,
}

/// The total is 0 until it is known.
#[derive(Serialize)]
struct Progress {
    done_bytes: u64,
    total_bytes: u64,
}

#[derive(Serialize)]
struct Details {
    target: String,
    keeps: String,
    time: Option<String>,
    next_ms: Option<u64>,
    check: Option<Activity>,
    put_back: Option<Activity>,
}

#[derive(Serialize)]
struct Activity {
    subject: String,
    /// Null while it runs.
    ended_ms: Option<u64>,
    #[serde(flatten)]
    progress: Progress,
    has_failed: bool,
    summary: String,
    details: Vec<String>,
}

pub(super) async fn list(page: &Page, session: &Session) -> Result<Response<Body>, Refusal> {
    let listed = page.clients.member().backups().await?.jobs;
    let description = page.description().await?;
    let nodes: BTreeSet<u64> = listed.iter().filter_map(|job| find_node(&description, &job.id)).collect();
    let calls = Vec::from_iter(nodes.iter().map(|node| describe(page, *node, &listed)));
    let answers = join_all(calls).await;
    let reported = JobStatus::all(&description);
    let mut jobs = Vec::new();
    for job in &listed {
        let mut row = Job::of(&JobStatus::find(job, &reported, page.world.clock.unix_ms()));
        let node = find_node(&description, &job.id);
        match nodes.iter().zip(&answers).find(|(asked, _)| Some(**asked) == node) {
            Some((_, Ok(all))) => {
                let told = all.iter().find(|told| told.id == job.id).cloned();
                row.details = told.map(|told| Details::of(told, session));
            }
            Some((_, Err(refusal))) => row.details_problem = Some(refusal.to_string()),
            None => {}
        }
        jobs.push(row);
    }
    // A plain node has no web UI, and runs no job.
    let machines = connected_reports(&description).filter(|report| report.page_port != 0).map(|report| {
        Machine { id: report.id, name: one_line(&report.host_name), address: report.control_addr.clone() }
    });
    Ok(json(&JobsResponse { jobs, machines: machines.collect() }))
}

async fn describe(page: &Page, node: u64, jobs: &[BackupJob]) -> Result<Vec<BackupJobDetails>, Refusal> {
    let machine = find_machine(page, node).await?;
    let request = DescribeBackupJobs { jobs: jobs.to_vec() };
    Ok(machine.call(DESCRIBE_TIMEOUT, connect(&machine).describe(request)).await?.jobs)
}

/// The request goes through the log, so a machine that is off makes the backup when it is back.
pub(super) async fn run(page: &Page, request: JobRequest) -> Result<(), Refusal> {
    let id = parse_id(&request.job)?;
    let client = page.clients.member();
    let backups = client.backups().await?;
    let job = backups.jobs.iter().find(|job| job.id == id);
    let job = job.ok_or_else(|| Refusal::missing("this backup job has been removed"))?;
    client.change_backup(job, backup_change::Kind::Request(true)).await?;
    Ok(())
}

pub(super) async fn check(page: &Page, request: JobRequest) -> Result<(), Refusal> {
    let job = RemoteJob::find(page, &request.job).await?;
    job.machine.call(CALL_TIMEOUT, connect(&job.machine).check(job.to_id())).await?;
    Ok(())
}

pub(super) async fn stop_check(page: &Page, request: JobRequest) -> Result<(), Refusal> {
    let job = RemoteJob::find(page, &request.job).await?;
    job.machine.call(CALL_TIMEOUT, connect(&job.machine).stop_check(job.to_id())).await?;
    Ok(())
}

impl Job {
    /// Has no details yet.
    fn of(status: &JobStatus<'_>) -> Self {
        let job = status.job;
        let state = match status.fault() {
            None if status.is_good() => State::Good,
            None => State::New,
            Some(Fault::Abandoned) => State::Abandoned,
            Some(Fault::Overdue) => State::Overdue,
            Some(Fault::Failed) => State::Failed,
            Some(Fault::Incomplete) => State::Incomplete,
            Some(Fault::Postdated | Fault::Doubtful) => State::Doubtful,
        };
        let running = match status.attendance {
            Attendance::Heard(told) if told.is_running => {
                Some(Progress { done_bytes: told.done_bytes, total_bytes: told.total_bytes })
            }
            _ => None,
        };
        Job {
            id: hex(&job.id),
            name: job.name.clone(),
            machine: one_line(job.machine()),
            state,
            problem: status.problem().as_deref().map(replace_commands),
            every_ms: job.every_ms(),
            last: job.succeeded.as_ref().map(|run| LastBackup {
                unix_ms: run.unix_ms,
                files: run.files,
                bytes: run.bytes,
            }),
            failed_ms: job.failed.as_ref().map(|run| run.unix_ms),
            is_requested: job.is_requested(),
            running,
            details: None,
            details_problem: None,
        }
    }
}

impl Details {
    /// Only the token is told the names of files.
    fn of(told: BackupJobDetails, session: &Session) -> Self {
        let mut check = told.check.map(Activity::of);
        if let Some(check) = check.as_mut().filter(|_| !session.is_owner()) {
            check.details.clear();
        }
        Details {
            target: told.target,
            keeps: told.retention,
            time: Some(told.time).filter(|time| !time.is_empty()),
            next_ms: Some(told.next_ms).filter(|next_ms| *next_ms > 0),
            check,
            put_back: told.put_back.filter(|_| session.is_owner()).map(Activity::of),
        }
    }
}

impl Activity {
    fn of(told: BackupActivity) -> Self {
        Activity {
            subject: told.subject,
            ended_ms: Some(told.ended_ms).filter(|ended_ms| *ended_ms > 0),
            progress: Progress { done_bytes: told.done_bytes, total_bytes: told.total_bytes },
            has_failed: told.has_failed,
            summary: told.summary,
            details: told.details,
        }
    }
}
