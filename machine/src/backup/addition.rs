//! Adds a backup job to this machine, or gives one of its jobs the disk that is now at its path.
//!
//! # Invariants
//! - A job runs once its file is there, and that is written last. So no backup is made with a key that the user has not got.
//! - Of several jobs that find a target without an owner, one gets it, unless that is an S3 store without conditional writes.
//! - An option that is not given never shortens what a target keeps.

use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use gossamer_backup::format::Owner;
use gossamer_backup::target::{Location, Target};
use gossamer_backup::{Error, Key, Meter, Policy, PolicyChange, Repository};
use gossamer_client::Client;
use gossamer_proto::hash::Hash;
use gossamer_proto::health::connected_reports;
use gossamer_proto::hex;
use gossamer_proto::identity::token::Token;
use gossamer_proto::v1::{BackupJob, BackupPlan, backup_change::Kind};
use gossamer_world::World;

use super::site::{self, SiteRisk};
use super::{Job, JobError};
use crate::folders::{self, resolved};

/// What a person asks for.
pub struct Addition {
    /// The data folder of this machine.
    pub dir: PathBuf,
    /// The name of the job.
    pub name: String,
    /// Its target.
    pub location: Location,
    /// The key of the backups.
    pub key: Key,
    /// Whether the person has that key in a file.
    pub is_key_saved: bool,
    /// The options that were given.
    pub change: PolicyChange,
    /// The limit for writing to the target.
    pub bytes_per_second: Option<NonZeroU64>,
    /// Observes the calls to the target.
    pub meter: Meter,
}

/// An addition that was checked, and has changed nothing yet.
pub struct Prepared {
    /// What the job will have.
    pub policy: Policy,
    /// What the backups in the target were made with, if there are any.
    pub inherited: Option<Policy>,
    /// Whether the job exists, and gets the target as it is now.
    pub is_adoption: bool,
    /// Number of backups in the target that its own policy keeps, and the job's does not.
    pub dropped: usize,
    /// Why the backups would be lost together with this machine's data.
    pub risk: Option<SiteRisk>,
    dir: PathBuf,
    name: String,
    job: Job,
    /// Whether the cluster has had no backups so far.
    is_first: bool,
    /// Whether this is a new job, and its target has had no backups.
    expects_no_backups: bool,
    /// Whether no job has had the target.
    is_unowned: bool,
    owner: Owner,
    repository: Arc<Repository>,
}

impl Addition {
    /// Checks the target, and finds out the policy.
    pub async fn prepare(self, client: &Client, token: &Token) -> Result<Prepared, JobError> {
        let world = World::real();
        if let Location::Folder(root) = &self.location {
            let root = root.clone();
            let dir = self.dir.clone();
            world.blocking.run(move || check_folder(&root, &dir)).await?;
        }
        let earlier = client.backups().await?;
        let existing = match earlier.job(&self.name) {
            Some(listed) => Some(self.find_existing(listed).await?),
            None => None,
        };
        let id = existing.as_ref().map_or_else(|| world.random.id(), |(job, _)| job.id);
        let owner = Owner::new(token, &id, &self.key);
        let target = Target::open(&self.location, self.meter.clone()).await?;
        let repository = Arc::new(Repository::new(target, self.key.clone()));
        let examine = {
            let (repository, owner) = (repository.clone(), owner.clone());
            let (location, dir) = (self.location.clone(), self.dir.clone());
            move || -> Result<_, Error> {
                Ok((
                    repository.predecessor(&owner)?,
                    repository.inherited_history()?,
                    SiteRisk::find(&location, &dir),
                ))
            }
        };
        let (former, history, risk) = world.blocking.run(examine).await?;
        // A job is in the log before it claims its target, so only a list from after the look at the target has each owner.
        let backups = client.backups().await?;
        let is_unowned = former.is_none();
        match former.and_then(|former| backups.jobs.iter().find(|job| hex(&job.id) == former.job)) {
            Some(user) if user.name == self.name => return Err(JobError::Exists(self.name)),
            Some(user) => return Err(JobError::Taken(user.name.clone())),
            None => {}
        }

        let (inherited, is_adoption) = (history.policy(), existing.is_some());
        let (job, policy, owner) = if let Some((job, policy)) = existing {
            (Job { location: self.location, ..job }, policy, owner.on_disk(&world.random.id()))
        } else {
            let policy = self.change.apply_to(inherited.as_ref());
            let job = Job {
                id,
                location: self.location,
                key: self.key,
                retention: policy.retention,
                bytes_per_second: self.bytes_per_second,
                time: policy.time.clone(),
                read_back_percent: policy.read_back_percent,
                is_key_saved: self.is_key_saved,
            };
            (job, policy, owner)
        };
        let dropped =
            inherited.as_ref().map_or(0, |own| history.count_dropped(&own.retention, &policy.retention));
        let is_first = backups.jobs.is_empty()
            && !connected_reports(&client.describe().await?).any(|report| report.have_backups_ended);
        let (dir, name) = (self.dir, self.name);
        Ok(Prepared {
            policy,
            inherited,
            is_adoption,
            dropped,
            risk,
            dir,
            name,
            job,
            is_first,
            expects_no_backups: !is_adoption && history.ids().is_empty(),
            is_unowned,
            owner,
            repository,
        })
    }

    /// Returns the job that has the name, with its policy. Fails unless this addition repeats it.
    async fn find_existing(&self, listed: &BackupJob) -> Result<(Job, Policy), JobError> {
        let is_repeated = |job: &Job| {
            job.id[..] == listed.id && job.key == self.key && job.location.is_same_place(&self.location)
        };
        let dir = self.dir.clone();
        let name = self.name.clone();
        let job = World::real().blocking.run(move || Job::read(&dir, &name)).await?.filter(is_repeated);
        let job = job.ok_or_else(|| JobError::Exists(self.name.clone()))?;
        let policy = job.policy(listed);
        let has_other_rate = self.bytes_per_second.is_some_and(|given| Some(given) != job.bytes_per_second);
        if has_other_rate || self.change.apply_to(Some(&policy)) != policy {
            return Err(JobError::OtherOptions(self.name.clone()));
        }
        Ok((job, policy))
    }
}

impl Prepared {
    /// Gives the target to the job. `hand_out` gives the key to the person, before any backup can be made with it.
    /// `convert` gives all other errors the type of its own.
    pub async fn install<E>(
        &self,
        client: &Client,
        hand_out: impl FnOnce() -> Result<(), E>,
        convert: impl Fn(JobError) -> E,
    ) -> Result<(), E> {
        let listed =
            BackupJob { name: self.name.clone(), id: self.job.id.to_vec().into(), ..BackupJob::default() };
        if !self.is_adoption {
            let plan = BackupPlan { machine: World::real().host_name(), every_ms: self.policy.every_ms };
            client.change_backup(&listed, Kind::Add(plan)).await.map_err(|error| convert(error.into()))?;
        }
        if let Err(error) = self.claim(client).await {
            self.withdraw(client, &listed).await;
            return Err(convert(error));
        }
        if let Err(error) = hand_out() {
            self.withdraw(client, &listed).await;
            return Err(error);
        }
        if let Err(error) = self.write_job().await {
            self.withdraw(client, &listed).await;
            return Err(convert(error));
        }
        Ok(())
    }

    async fn write_job(&self) -> Result<(), JobError> {
        let job = self.job.clone();
        let dir = self.dir.clone();
        let name = self.name.clone();
        Ok(World::real().blocking.run(move || job.write(&dir, &name)).await?)
    }

    /// Writes the file `owner`, and fails if the cluster itself has received it.
    async fn claim(&self, client: &Client) -> Result<(), JobError> {
        let (blocking, repository) = (World::real().blocking, self.repository.clone());
        let (job, owner, dir) = (self.job.clone(), self.owner.clone(), self.dir.clone());
        let expects_no_backups = self.expects_no_backups;
        let is_unowned = self.is_unowned;
        let claim = move || -> Result<_, Error> {
            // A disk may have been mounted since the check. The claim would take it from its job, and this job would prune it.
            let check_unswapped = || -> Result<(), Error> {
                if expects_no_backups && repository.has_backups()? { Err(Error::Swapped) } else { Ok(()) }
            };
            check_unswapped()?;
            if is_unowned {
                repository.claim_unowned(&owner)?;
            } else {
                repository.claim(&owner)?;
            }
            check_unswapped()?;
            job.hand_over_target(&dir);
            Ok(site::find_name_in_cluster(&job.location))
        };
        let Some(folder) = blocking.run(claim).await? else { return Ok(()) };
        // If the cluster does not tell, the first run finds out.
        let stored = client.stat(&format!("{folder}{}", Owner::FILE)).await;
        if stored.is_ok_and(|stored| stored.blake3 == Hash::of(&self.owner.encode())) {
            let repository = self.repository.clone();
            blocking.run(move || repository.release()).await?;
            return Err(Error::InsideCluster.into());
        }
        Ok(())
    }

    async fn withdraw(&self, client: &Client, listed: &BackupJob) {
        if !self.is_adoption {
            // The first error matters more. `status` shows a job that stays.
            let _ = client.change_backup(listed, Kind::Remove(true)).await;
        }
        if self.is_first {
            // Otherwise `status` would say that backups have ended.
            let _ = client.change_backup(&BackupJob::default(), Kind::TurnOff(true)).await;
        }
    }
}

pub(super) fn check_folder(root: &Path, dir: &Path) -> Result<(), JobError> {
    if resolved(root).starts_with(resolved(dir)) {
        return Err(JobError::InDataFolder(root.to_owned()));
    }
    if let Some(parent) = root.parent().filter(|parent| !parent.exists()) {
        return Err(JobError::NoParent(parent.to_owned()));
    }
    Ok(folders::check_fstab(root)?)
}
