//! Runs the jobs of this machine when they are due, and tells the cluster how they fare.
//!
//! # Invariants
//! - A job has at most one run at a time, even if the thread of an abandoned one still hangs in a call to its target.
//! - A run begins after a read barrier, so it has every write that was acknowledged before its time.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use bytes::Bytes;
use gossamer_backup::save::{Run, Saved, Source};
use gossamer_backup::target::Target;
use gossamer_backup::{Error, Meter, Repository};
use gossamer_client::{Client, Kind as ErrorKind};
use gossamer_cluster_node::backup::{Link, ServingNode};
use gossamer_proto::credentials::Credentials;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::RPC;
use gossamer_proto::v1::{BackupJob, BackupProgress, BackupRun, backup_change::Kind};
use gossamer_world::World;
use gossamer_world::alerts::one_line;
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::{Job, schedule};

/// How often the schedule is looked at. A request takes effect at once.
const SCHEDULE_INTERVAL: Duration = Duration::from_secs(1);
/// How often the progress of a run is reported.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);
/// A run fails if its target gives no sign of life for this long. A slow USB stick may need a minute to sync some packs.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(120);

/// What the jobs of a machine share.
#[derive(Clone)]
pub(crate) struct Runner {
    pub world: World,
    pub dir: PathBuf,
    pub link: Link,
    pub client: Client,
    pub credentials: Credentials,
}

/// Its one permit belongs to the thread of the job's run.
type Turn = Arc<Semaphore>;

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
        let (mut serving, mut turns) = (self.link.node.subscribe(), BTreeMap::new());
        loop {
            let node = serving.borrow_and_update().clone();
            tokio::select! {
                _ = serving.changed() => self.link.progress.send_modify(BTreeMap::clear),
                Some(()) = async { self.follow(node?, &mut turns).await } => {}
            }
        }
    }

    /// Keeps one task for each job of the cluster.
    async fn follow(&self, node: ServingNode, turns: &mut BTreeMap<String, Turn>) -> Option<()> {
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
                        let turn =
                            turns.entry(job.name.clone()).or_insert_with(|| Semaphore::new(1).into()).clone();
                        known.push((
                            job.clone(),
                            tasks.spawn(self.clone().attend(node.clone(), job.clone(), turn)),
                        ));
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
    async fn attend(self, node: ServingNode, listed: BackupJob, turn: Turn) {
        let mut changes = node.catalogue.access_changes();
        let is_due = || {
            let is_due =
                |job: &BackupJob| job.id == listed.id && schedule::is_due(job, self.world.clock.unix_ms());
            node.catalogue.access().is_some_and(|access| access.backups.jobs.iter().any(is_due))
        };
        loop {
            let (dir, name) = (self.dir.clone(), listed.name.clone());
            let job = self.world.blocking.run(move || Job::read(&dir, &name)).await.transpose();
            if let Some(job) = job.filter(|job| !job.as_ref().is_ok_and(|job| job.id[..] != listed.id)) {
                self.show(&listed, None);
                if is_due() && node.raft.barrier(RPC).await.is_ok() && is_due() {
                    let index = node.catalogue.applied().at.unwrap_or_default().index;
                    let saved = match job {
                        Ok(job) => Box::pin(self.save(&node, &listed, job, &turn))
                            .await
                            .map_err(|error| error.to_string()),
                        Err(error) => Err(error.to_string()),
                    };
                    self.show(&listed, None);
                    Box::pin(self.report(&listed, self.outcome(&listed.name, index, saved))).await;
                }
            }
            let _ = timeout(SCHEDULE_INTERVAL, changes.changed()).await;
        }
    }

    async fn save(
        &self,
        node: &ServingNode,
        listed: &BackupJob,
        job: Job,
        turn: &Turn,
    ) -> Result<Saved, Error> {
        let silent = || Error::Silent(SILENCE_TIMEOUT.as_secs());
        let turn = timeout(SILENCE_TIMEOUT, turn.clone().acquire_owned()).await.map_err(|_| silent())?;
        let run = Run {
            job: listed.id.clone(),
            token: self.credentials.token(),
            epoch: node.epoch,
            unix_ms: self.world.clock.unix_ms(),
            retention: job.retention,
            spool: Job::spool(&self.dir, &listed.name),
        };
        let meter = CancelOnDrop(Meter::limited(job.bytes_per_second));
        let repository = Repository::new(Target::open(&job.location, meter.0.clone()).await?, job.key);
        let source = Source::new(&node.catalogue, &node.chunks).with_others(fetch_from_others(node));
        let mut thread = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            run.save(&source, &repository)
        });
        while meter.0.silence() < SILENCE_TIMEOUT {
            self.show(listed, Some(&meter.0));
            if let Ok(ended) = timeout(PROGRESS_INTERVAL, &mut thread).await {
                return ended.map_err(|_| Error::Stopped)?;
            }
        }
        Err(silent())
    }

    /// Logs the result of a run that began after the entry `index`, and returns it for the cluster.
    fn outcome(&self, name: &str, index: u64, saved: Result<Saved, String>) -> Kind {
        match saved {
            Ok(Saved { manifest, written_bytes, warnings }) => {
                tracing::info!(name, backup = %manifest.id(), written_bytes, "a backup was made");
                warnings.iter().for_each(|warning| tracing::warn!(name, "backup: {warning}"));
                Kind::Succeeded(BackupRun {
                    index: manifest.state().at.index,
                    unix_ms: manifest.unix_ms,
                    files: manifest.files,
                    bytes: manifest.bytes,
                    written_bytes,
                    lost_files: manifest.lost_files,
                    complete_ms: 0,
                    problem: one_line(&warnings.join("; ")),
                })
            }
            Err(error) => {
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
        let progress =
            BackupProgress { id: listed.id.clone(), is_running: running.is_some(), done_bytes, total_bytes };
        self.link.progress.send_modify(|all| drop(all.insert(listed.id.clone(), Some(progress))));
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
