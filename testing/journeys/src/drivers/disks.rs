//! Two backup disks with one key, of which one is plugged in, and the commands of `gossamer backup`.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow};
use gossamer_backup::format::BackupId;
use gossamer_backup::target::{Location, Target};
use gossamer_backup::{Choice, Key, Meter, PolicyChange, Repository, RetentionChange};
use gossamer_in_process::{Machine, RESERVE_BYTES, Waiter};
use gossamer_machine::backup::restore::Restore;
use gossamer_machine::backup::{Addition, Job};
use gossamer_machine::config::Surroundings;
use gossamer_proto::v1::backup_change::Kind;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};

use crate::model::Label;

const JOB: &str = "usb";

pub(crate) struct Disks {
    key: Key,
    labels: BTreeMap<BackupId, Label>,
    /// For the commands that need no machine.
    runtime: Runtime,
    folder: TempDir,
}

impl Disks {
    pub(crate) fn new() -> Result<Disks> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let disks =
            Disks { key: Key::generate(), labels: BTreeMap::new(), runtime, folder: tempfile::tempdir()? };
        fs::create_dir(disks.plugged())?;
        fs::create_dir(disks.shelved())?;
        Ok(disks)
    }

    pub(crate) fn swap(&self) -> Result<()> {
        let in_hand = self.folder.path().join("in-hand");
        fs::rename(self.plugged(), &in_hand)?;
        fs::rename(self.shelved(), self.plugged())?;
        Ok(fs::rename(in_hand, self.shelved())?)
    }

    /// `backup add`.
    pub(crate) fn add_job(&self, machine: &Machine, keep_last: Option<u32>) -> Result<()> {
        let addition = Addition {
            dir: machine.data_folder(),
            name: JOB.to_owned(),
            location: Location::Folder(self.plugged()),
            key: self.key.clone(),
            is_key_saved: true,
            change: describe_options(keep_last),
            bytes_per_second: None,
            meter: Meter::default(),
        };
        let prepared = machine.waiter.wait(addition.prepare(&machine.client, &machine.token))?;
        machine.waiter.wait(prepared.install(&machine.client, || Ok(()), anyhow::Error::from))
    }

    /// `backup set`.
    pub(crate) fn change_job(&self, machine: &Machine, keep_last: u32) -> Result<()> {
        let dir = machine.data_folder();
        let former = Job::read(&dir, JOB)?.context("no job")?;
        let retention = describe_options(Some(keep_last)).retention.apply_to(Some(former.retention));
        Ok(Job { retention, ..former }.write(&dir, JOB)?)
    }

    /// `backup rm`, if there is a job.
    pub(crate) fn remove_job(&self, machine: &Machine) -> Result<()> {
        if let Some(job) = machine.waiter.wait(machine.client.backups())?.job(JOB) {
            machine.waiter.wait(machine.client.change_backup(job, Kind::Remove(true)))?;
        }
        Ok(())
    }

    /// `backup run`.
    pub(crate) fn run_job(&mut self, machine: &Machine, label: Label) -> Result<()> {
        self.labels.insert(request_backup(machine)?.context("no job")?, label);
        Ok(())
    }

    /// Whether `backup run` adds a backup to the disk.
    pub(crate) fn try_backup(&self, machine: &Machine) -> Result<bool> {
        let Some(id) = request_backup(machine)? else { return Ok(false) };
        Ok(self.open_repository()?.backups()?.contains(&id))
    }

    /// `backup ls TARGET`: the oldest first.
    pub(crate) fn list_backups(&self) -> Result<Vec<Label>> {
        let label_of =
            |id: &BackupId| self.labels.get(id).copied().with_context(|| format!("nobody made {id}"));
        self.open_repository()?.backups()?.iter().map(label_of).collect()
    }

    /// `backup restore` into an empty folder, and `up` there.
    pub(crate) fn restore_machine(&self) -> Result<Machine> {
        let repository = self.open_repository()?;
        let folder = tempfile::tempdir()?;
        let restore = Restore {
            dir: folder.path().to_owned(),
            disks: Vec::new(),
            queues: Vec::new(),
            surroundings: Surroundings::Isolated,
            reserve_bytes: Some(RESERVE_BYTES),
            manifest: repository.manifest(repository.history()?.choose(Choice::Newest)?)?,
            spread_from: None,
        };
        self.waiter().wait(restore.run(repository))?;
        Machine::start(folder)
    }

    fn open_repository(&self) -> Result<Repository> {
        let target = self.waiter().wait(Target::open(&Location::Folder(self.plugged()), Meter::default()))?;
        Ok(Repository::new(target, self.key.clone()))
    }

    fn waiter(&self) -> Waiter {
        Waiter(self.runtime.handle().clone())
    }

    fn plugged(&self) -> PathBuf {
        self.folder.path().join("usb")
    }

    fn shelved(&self) -> PathBuf {
        self.folder.path().join("shelf")
    }
}

/// Returns the backup that the job has made; `None` if there is no job.
fn request_backup(machine: &Machine) -> Result<Option<BackupId>> {
    let Machine { waiter, client, .. } = machine;
    let listed = waiter.wait(client.backups())?;
    let Some(job) = listed.job(JOB) else { return Ok(None) };
    let asked = waiter.wait(client.change_backup(job, Kind::Request(true)))?;
    let requested = asked.job(JOB).context("no job")?.requested;
    let ended = waiter.poll("the backup", async || {
        let job = client.backups().await.ok()?.job(JOB)?.clone();
        let [succeeded, failed] =
            [job.succeeded, job.failed].map(|run| run.filter(|run| run.index >= requested));
        succeeded.map(Ok).or_else(|| failed.map(Err))
    })?;
    let run = ended.map_err(|failed| anyhow!("the backup has failed: {}", failed.problem))?;
    Ok(Some(BackupId::new(run.index, run.unix_ms)))
}

fn describe_options(keep_last: Option<u32>) -> PolicyChange {
    PolicyChange {
        retention: RetentionChange { last: keep_last, ..RetentionChange::default() },
        ..PolicyChange::default()
    }
}
