//! Stores a file or folder of a backup in the cluster, as `gossamer backup put` does without options.
//!
//! # Invariants
//! - No file that differs from the backup is replaced, and none is removed.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use gossamer_actions::text::size;
use gossamer_backup::Contents;
use gossamer_client::{Client, Kind, Progress};
use gossamer_proto::name;
use gossamer_proto::v1::PutBackFromBackup;
use gossamer_restore::put::{Destination, Done, Event, Plan, Reach, Transfer, await_unused};
use gossamer_restore::selection::Selection;
use gossamer_sync::{CopyProgress, Error, Failures};
use gossamer_world::World;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use super::activity::{Outcome, Task};
use super::error::RequestError;
use super::{Service, browse};

/// Maximum number of names in a folder. Their records are in the memory of the node's process, at about a kilobyte each.
const MAX_NAMES: usize = 200_000;

/// The bytes that are stored, and their total. Clones share both.
#[derive(Clone, Default)]
struct Counters {
    done_bytes: Arc<AtomicU64>,
    total_bytes: Arc<AtomicU64>,
}

struct PutBack {
    client: Client,
    contents: Arc<Contents>,
    from: String,
    to: String,
    counters: Counters,
}

pub(super) async fn begin(service: &Service, request: PutBackFromBackup) -> Result<(), RequestError> {
    let path = request.path.unwrap_or_default();
    let to = request.to;
    if path.name.is_empty() || to.is_empty() {
        return Err(RequestError::invalid("name a bucket, folder or file, and where to put it"));
    }
    name::check_scope(&to).map_err(RequestError::invalid)?;
    let job = service.find_job(&path.job).await?.job.id;
    let contents = browse::await_contents(service, &path).await?;
    if contents.estimate_names(&path.name) > MAX_NAMES {
        return Err(RequestError::Invalid(format!(
            "this folder has more than {}; put back its subfolders one by one, or run `gossamer backup put` on the job's machine",
            size::files(MAX_NAMES as u64)
        )));
    }
    let counters = Counters::default();
    let observed = counters.clone();
    let task = Task { job, subject: to.clone(), read_progress: Box::new(move || observed.read()) };
    let work = PutBack { client: service.client.clone(), contents, from: path.name, to, counters };
    let busy = "this machine is putting back other files; wait for the end, or stop that";
    service.put_backs.begin(task, busy, work.run_on_own_thread())
}

impl PutBack {
    /// A transfer cannot move between threads, and the plan of a large folder must not hold up those that serve.
    async fn run_on_own_thread(self) -> Outcome {
        let stop = CancellationToken::new();
        let _stops_thread = stop.clone().drop_guard();
        let runtime = Handle::current();
        let run = move || match runtime.block_on(stop.run_until_cancelled(Box::pin(self.run()))) {
            Some(Ok(outcome)) => outcome,
            Some(Err(error)) => Outcome::failure(error),
            None => Outcome::default(),
        };
        World::real().blocking.run(run).await
    }

    async fn run(self) -> Result<Outcome, Error> {
        let PutBack { client, contents, from, to, counters } = self;
        let name = from.clone();
        let selected = World::real().blocking.run(move || Selection::select_in(&contents, name)).await;
        let selection = selected.map_err(|error| Error::new(Kind::Failed, error))?;
        if selection.records.is_empty() {
            return Err(Error::new(Kind::NotFound, RequestError::NoFile(from)));
        }
        let mut failures = Failures::default();
        if let Some(gap) = selection.gap() {
            failures.add(gap);
        }
        let destination = Destination::new(&client, &selection.scope, Some(to), selection.records)?;
        let present = destination.compare(log_event).await?;
        let plan = Plan::new(&destination.saved, &present, Reach::Missing);
        for (name, why) in &plan.blocked {
            failures.add(Error::because(name, format_args!("not stored, because {why}")));
        }
        await_unused(&client, &plan, log_event).await?;
        counters.total_bytes.store(destination.count_bytes(&plan), Ordering::Relaxed);
        let done = Done::default();
        let transfer = Transfer {
            client: &client,
            reader: &selection.reader,
            saved: &destination.saved,
            done: &done,
            events: log_event,
        };
        Box::pin(transfer.run(&plan, &present, &counters, &mut failures)).await;
        Ok(describe(&plan, &done, &failures))
    }
}

fn describe(plan: &Plan, done: &Done, failures: &Failures) -> Outcome {
    let mut summary = format!("stored {}, {}", size::files(done.files.get()), size::bytes(done.bytes.get()));
    let kept = Vec::from_iter(
        plan.changed.iter().chain(&plan.outdated_journals).filter(|name| !name::is_folder(name)),
    );
    for (count, what) in [
        (plan.unchanged, "already there"),
        (kept.len() as u64, "left as changed since the backup; for the former state, choose another place"),
        ((failures.count() + failures.left_out()) as u64, "failed"),
    ] {
        if count > 0 {
            summary += &format!("; {} {what}", size::count(count));
        }
    }
    let failed = failures.kept().iter().map(|failure| failure.message.clone());
    let changed = kept.iter().map(|name| format!("changed: {name}"));
    Outcome { has_failed: failures.count() > 0, summary, details: Vec::new() }
        .with_details(failed.chain(changed))
}

fn log_event(event: Event<'_>) {
    match event {
        Event::ContentUnchecked(why) => {
            tracing::warn!(why, "files that are not put back may lack their content")
        }
        Event::Waiting(_) => tracing::info!("files wait for a mount before they are put back"),
        Event::NotLinked { why, .. } => tracing::info!(why, "a hard link is put back as a copy"),
    }
}

impl Counters {
    fn read(&self) -> (u64, u64) {
        let total_bytes = self.total_bytes.load(Ordering::Relaxed);
        (self.done_bytes.load(Ordering::Relaxed).min(total_bytes), total_bytes)
    }
}

impl CopyProgress for Counters {
    fn of_one(&self) -> impl Progress {
        self.clone()
    }

    fn copied(&self, _target: impl Display) {}
}

impl Progress for Counters {
    fn total(&self, _bytes: Option<u64>) {}

    fn moved(&self, bytes: u64) {
        self.done_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    fn waiting(&self, _why: &str) {}

    fn wants_reasons(&self) -> bool {
        false
    }
}
