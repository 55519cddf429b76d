//! Runs the jobs of this machine when they are due, and tells the cluster how they fare.
//!
//! # Invariants
//! - A job has at most one run at a time. Its lock belongs to the thread, which may still hang in a call to the target after the run was
//!   given up.
//! - A run begins after a read barrier, so it has every write that was acknowledged before its time.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use bytes::Bytes;
use gossamer_backup::save::{Run, Saved, Source};
use gossamer_backup::target::Target;
use gossamer_backup::{Error, Meter, Policy, Repository};
use gossamer_client::{Client, Kind as ErrorKind};
use gossamer_cluster_node::backup::{Link, ServingNode};
use gossamer_cluster_node::storage::catalogue::Catalogue;
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::credentials::Credentials;
use gossamer_proto::limits::RPC;
use gossamer_proto::v1::{BackupJob, BackupProgress, BackupRun, Failure, backup_change::Kind};
use gossamer_world::World;
use gossamer_world::alerts::one_line;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::advice::explain_failure;
use super::{Disks, Job, JobLock, SiteRisk, schedule};

/// How often the schedule is looked at. A request takes effect at once.
const SCHEDULE_INTERVAL: Duration = Duration::from_secs(1);
/// How often the progress of a run is reported.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);
/// A run fails if its target gives no sign of life for this long. A slow USB stick may need a minute to sync some packs.
pub(super) const SILENCE_TIMEOUT: Duration = Duration::from_secs(120);

/// A network folder that hangs does not keep a job from starting for longer than this.
const REVIEW_TIMEOUT: Duration = Duration::from_secs(3);

/// What the jobs of a machine share.
#[derive(Clone)]
pub(crate) struct Runner {
    pub world: World,
    pub dir: PathBuf,
    pub link: Link,
    pub client: Client,
    pub credentials: Credentials,
}

/// Stops the threads of a run when nobody waits for it any more.
pub(super) struct CancelOnDrop(pub(super) Meter);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

impl Runner {
    /// Works whenever the node serves, until it is dropped.
    pub(crate) async fn run(self) {
        let mut serving = self.link.node.subscribe();
        loop {
            let node = serving.borrow_and_update().clone();
            tokio::select! {
                _ = serving.changed() => self.link.progress.send_modify(BTreeMap::clear),
                Some(()) = async { self.follow(node?).await } => {}
            }
        }
    }

    /// Keeps one task for each job of the cluster.
    async fn follow(&self, node: ServingNode) -> Option<()> {
        let (mut changes, mut tasks) = (node.catalogue.access_changes(), JoinSet::new());
        tasks.spawn(self.clone().fill(node.clone()));
        let mut known: Vec<(BackupJob, AbortHandle)> = Vec::new();
        loop {
            if let Some(access) = node.catalogue.access() {
                let jobs = &access.backups.jobs;
                for (job, task) in
                    known.extract_if(.., |(job, _)| jobs.iter().all(|other| other.id != job.id))
                {
                    task.abort();
                    tasks.spawn(self.clone().forget(job));
                }
                for job in jobs {
                    if known.iter().all(|(other, _)| other.id != job.id) {
                        known
                            .push((job.clone(), tasks.spawn(self.clone().attend(node.clone(), job.clone()))));
                    }
                }
            }
            while tasks.try_join_next().is_some() {}
            changes.changed().await.ok()?;
        }
    }

    async fn forget(self, job: BackupJob) {
        self.link.progress.send_modify(|all| drop(all.remove(&job.id)));
        if let Err(error) = self.world.blocking.run(move || Job::forget(&self.dir, &job.name, &job.id)).await
        {
            tracing::warn!(%error, "the secrets of a removed backup job stay in the data folder");
        }
    }

    /// Runs a job whenever it is due, if this machine has its file.
    async fn attend(self, node: ServingNode, listed: BackupJob) {
        let (mut changes, mut is_site_reviewed) = (node.catalogue.access_changes(), false);
        loop {
            let (dir, name) = (self.dir.clone(), listed.name.clone());
            match self.world.blocking.run(move || Job::read(&dir, &name)).await {
                Ok(Some(job)) if job.id[..] == listed.id => {
                    self.show(&listed, None);
                    self.show_disks(&listed, job.clone()).await;
                    // The log may not be replayed yet, and a later result must not be overwritten.
                    if !is_site_reviewed && node.raft.barrier(RPC).await.is_ok() {
                        is_site_reviewed = true;
                        Box::pin(self.review_site(&node, &listed, &job)).await;
                    }
                    Box::pin(self.run_if_due(&node, &listed, job)).await;
                }
                _ => self.link.progress.send_modify(|all| drop(all.insert(listed.id.clone(), None))),
            }
            let _ = timeout(SCHEDULE_INTERVAL, changes.changed()).await;
        }
    }

    /// Adds a warning to the last run if its backup turns out to be on one of this machine's disks. An older program may have made it, or
    /// the disks have changed since.
    async fn review_site(&self, node: &ServingNode, listed: &BackupJob, job: &Job) {
        let (location, dir) = (job.location.clone(), self.dir.clone());
        let examined = self.world.blocking.run(move || SiteRisk::find_for_present(&location, &dir));
        let Ok(Some(risk)) = timeout(REVIEW_TIMEOUT, examined).await else { return };
        if let Some(current) =
            find_current(&node.catalogue, listed).filter(|current| current.problem().is_none())
            && let Some(run) = current.succeeded
        {
            let problem = one_line(&risk.explain(&listed.name));
            self.report(listed, Kind::Succeeded(BackupRun { problem, ..run })).await;
        }
    }

    async fn run_if_due(&self, node: &ServingNode, listed: &BackupJob, job: Job) {
        let find_due = || {
            let now_ms = self.world.clock.unix_ms();
            find_current(&node.catalogue, listed)
                .filter(|current| schedule::is_due(current, job.time.as_ref(), now_ms))
        };
        if find_due().is_none() || node.raft.barrier(RPC).await.is_err() {
            return;
        }
        let Some(current) = find_due() else { return };
        let index = node.catalogue.applied().at.unwrap_or_default().index;
        let saved = Box::pin(self.save(node, &current, job)).await;
        self.show(listed, None);
        Box::pin(self.report(listed, self.outcome(&current, index, saved))).await;
    }

    async fn save(&self, node: &ServingNode, listed: &BackupJob, job: Job) -> Result<Saved, Error> {
        let silent = || Error::Silent(SILENCE_TIMEOUT.as_secs());
        let lock =
            JobLock::acquire(&self.dir, &listed.name, SILENCE_TIMEOUT).await.map_err(io::Error::other)?;
        let lock = lock.ok_or_else(silent)?;
        let run = Run {
            name: listed.name.clone(),
            job: listed.id.clone(),
            token: self.credentials.token(),
            epoch: node.epoch,
            unix_ms: self.world.clock.unix_ms(),
            previous_ms: listed.failed.as_ref().map(|run| run.unix_ms).or_else(|| listed.succeeded_ms()),
            read_policy: Box::new(self.follow_policy(node, listed)),
            spool: Job::spool(&self.dir, &listed.name),
        };
        let meter = CancelOnDrop(Meter::limited(job.bytes_per_second));
        let repository =
            Repository::new(Target::open(&job.location, meter.0.clone()).await?, job.key.clone());
        let source = Source::new(&node.catalogue, &node.chunks)
            .with_others(fetch_from_others(node))
            .with_inquiry(inquire(node));
        let dir = self.dir.clone();
        let mut thread = tokio::task::spawn_blocking(move || {
            let _lock = lock;
            let mut saved = run.save(&source, &repository)?;
            saved.warnings.extend(SiteRisk::find(&job.location, &dir).map(|risk| risk.explain(&run.name)));
            let noted = Disks::read(&dir, &run.name, &job).and_then(|mut disks| {
                disks.note_backup(&saved.disk, run.unix_ms);
                disks.write(&dir, &run.name)
            });
            saved
                .warnings
                .extend(noted.err().map(|error| format!("the age of its disk was not noted: {error}")));
            Ok(saved)
        });
        while meter.0.silence() < SILENCE_TIMEOUT {
            self.show(listed, Some(&meter.0));
            if let Ok(ended) = timeout(PROGRESS_INTERVAL, &mut thread).await {
                return ended.map_err(|_| Error::Stopped)?;
            }
        }
        Err(silent())
    }

    /// Returns a function that reads the job's policy as it is at that time. It holds the catalogue weakly, as a [`Source`] does.
    fn follow_policy(
        &self,
        node: &ServingNode,
        listed: &BackupJob,
    ) -> impl Fn() -> Result<Policy, Error> + use<> {
        let (dir, catalogue, listed) = (self.dir.clone(), Arc::downgrade(&node.catalogue), listed.clone());
        move || {
            let job = Job::read(&dir, &listed.name)
                .map_err(io::Error::other)?
                .filter(|job| job.id[..] == listed.id);
            let current = catalogue.upgrade().and_then(|catalogue| find_current(&catalogue, &listed));
            job.zip(current).map(|(job, current)| job.policy(&current)).ok_or(Error::Stopped)
        }
    }

    /// Logs the result of a run that began after the entry `index`, and returns it for the cluster.
    fn outcome(&self, listed: &BackupJob, index: u64, saved: Result<Saved, Error>) -> Kind {
        let name = listed.name.as_str();
        match saved {
            Ok(Saved { manifest, written_bytes, warnings, .. }) => {
                tracing::info!(name, backup = %manifest.id(), written_bytes, "a backup was made");
                warnings.iter().for_each(|warning| tracing::warn!(name, "backup: {warning}"));
                Kind::Succeeded(BackupRun {
                    index: manifest.state().at.index,
                    unix_ms: manifest.unix_ms,
                    files: manifest.files,
                    bytes: manifest.bytes,
                    written_bytes,
                    lost_files: manifest.lost_files,
                    complete_ms: listed.complete_ms().filter(|_| manifest.lost_files > 0).unwrap_or(0),
                    problem: one_line(&warnings.join("; ")),
                })
            }
            Err(error) => {
                let error = explain_failure(&error, name);
                tracing::warn!(name, error, "a backup has failed");
                let unix_ms = self.world.clock.unix_ms();
                Kind::Failed(BackupRun { index, unix_ms, problem: one_line(&error), ..BackupRun::default() })
            }
        }
    }

    /// Waits until the cluster has the result, because the job would be due again without it.
    async fn report(&self, listed: &BackupJob, outcome: Kind) {
        while let Err(error) = self.client.change_backup(listed, outcome.clone()).await
            && error.kind() != ErrorKind::NotFound
        {
            tracing::info!(%error, "the result of a backup is not recorded yet");
            sleep(SCHEDULE_INTERVAL).await;
        }
    }

    fn show(&self, listed: &BackupJob, running: Option<&Meter>) {
        let (done_bytes, total_bytes) = running.map(Meter::progress).unwrap_or_default();
        self.change_progress(listed, |progress| {
            progress.is_running = running.is_some();
            progress.done_bytes = done_bytes;
            progress.total_bytes = total_bytes;
        });
    }

    /// A run warns if their file cannot be read.
    async fn show_disks(&self, listed: &BackupJob, job: Job) {
        let dir = self.dir.clone();
        let name = listed.name.clone();
        if let Ok(disks) = self.world.blocking.run(move || Disks::read(&dir, &name, &job)).await {
            self.change_progress(listed, |progress| progress.absent_disks = disks.list_absent());
        }
    }

    fn change_progress(&self, listed: &BackupJob, change: impl FnOnce(&mut BackupProgress)) {
        let new = || BackupProgress { id: listed.id.clone(), ..BackupProgress::default() };
        self.link
            .progress
            .send_modify(|all| change(all.entry(listed.id.clone()).or_default().get_or_insert_with(new)));
    }
}

/// Returns the job as the log has it by now.
fn find_current(catalogue: &Catalogue, listed: &BackupJob) -> Option<BackupJob> {
    catalogue.access()?.backups.jobs.iter().find(|job| job.id == listed.id).cloned()
}

/// Asks the cluster, for the threads of a run, why a chunk does not come.
fn inquire(node: &ServingNode) -> impl Fn(Hash) -> Option<Failure> + use<> {
    let inquiry = Arc::downgrade(&node.inquiry);
    let runtime = tokio::runtime::Handle::current();
    move |hash| {
        let inquiry = inquiry.upgrade()?;
        let (tell, told) = mpsc::sync_channel(1);
        runtime.spawn(async move { drop(tell.send(inquiry.explain(&[hash]).await)) });
        told.recv().ok()?.map(Failure::from)
    }
}

/// Fetches chunks for the threads of a run, if the node is not meant to have all of them.
fn fetch_from_others(node: &ServingNode) -> impl Fn(Hash) -> Option<Bytes> + use<> {
    let (holders, runtime) = (Arc::downgrade(&node.holders), tokio::runtime::Handle::current());
    move |hash| {
        let (holders, (tell, told)) =
            (holders.upgrade().filter(|holders| holders.are_spread())?, mpsc::sync_channel(1));
        runtime.spawn(async move { drop(tell.send(holders.fetch(&[hash]).await)) });
        told.recv().ok()?.pop().map(|(_, chunk)| chunk)
    }
}
