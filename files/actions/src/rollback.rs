//! Makes the names, contents and metadata in a folder equal to those of a moment (ADR 82).
//!
//! # Invariants
//! - Nothing changes unless the moment is complete, no other client can write in the folder, and a snapshot has its present state.
//! - Each step applies only to the version that it was planned for, and only while the lease lasts.
//!
//! # What it does not guarantee
//! - Readers see a mixture of both states meanwhile. An interrupted rollback leaves it, and can be repeated.

use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_client::folders::Sum;
use gossamer_client::history::{self, FolderSnapshot, Moment};
use gossamer_client::mount::{MountError, RollbackLease};
use gossamer_client::{Client, Info, Kind};
use gossamer_proto::history::bucket_of;
use gossamer_proto::mount::MAX_SILENCE;
use gossamer_proto::v1::ListDifferences;
use gossamer_sync::many::WRITE_CONCURRENCY;
use gossamer_world::known_bug::{self, KnownBug};
use tokio::time::{Instant, sleep};

use crate::names::{Items, is_file, read_entry};
use crate::outcome::blame;
use crate::text::name::shown;
use crate::text::size;
use crate::undo::Restore;
use crate::{Consequences, Error, Observer, Outcome, usage};

/// The snapshot of the former state lasts as long as undo reaches back, but at least this long.
const MIN_SNAPSHOT_LIFETIME: Duration = Duration::from_secs(3 * 24 * 3600);
/// Long enough for mounts to give back leases that they do not use, and for those of a dead mount or rollback to lapse.
const LEASE_PATIENCE: Duration = MAX_SILENCE.saturating_mul(2);
const LEASE_RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How many snapshots an error suggests.
const MAX_SUGGESTED_SNAPSHOTS: usize = 5;

/// The change of one name.
#[derive(Debug)]
pub enum Step {
    /// It gets the record that it had then.
    Restore(Restore),
    /// It did not exist then.
    Remove(Info),
}

impl Step {
    /// The record that comes back or goes.
    pub fn record(&self) -> &Info {
        match self {
            Step::Restore(restore) => &restore.old,
            Step::Remove(info) => info,
        }
    }
}

/// What differs from the moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Count {
    /// Files that were deleted or moved away since.
    pub missing: Sum,
    /// Files with other content or metadata, as they were then.
    pub changed: Sum,
    /// Files that did not exist then.
    pub added: Sum,
    /// Folders that differ in any of these ways.
    pub folders: u64,
}

impl Count {
    /// Number of files that change.
    pub fn files(&self) -> u64 {
        self.missing.files + self.changed.files + self.added.files
    }

    /// Whether the folder is as it was.
    pub fn is_empty(&self) -> bool {
        self.files() == 0 && self.folders == 0
    }

    fn add(&mut self, step: &Step) {
        let sum = match step {
            Step::Restore(Restore { current: None, .. }) => &mut self.missing,
            Step::Restore(_) => &mut self.changed,
            Step::Remove(_) => &mut self.added,
        };
        *sum = *sum + Sum::of(step.record());
        self.folders += u64::from(step.record().is_folder());
    }
}

/// A folder that can be rolled back.
pub struct Plan {
    client: Client,
    folder: String,
    moment: Moment,
    count: Count,
}

impl Plan {
    /// Counts the differences. `folder` ends with a slash, or is `""` for everything. Without a snapshot, `moment` needs only its index.
    pub async fn make(client: &Client, folder: &str, moment: Moment) -> Result<Plan, Error> {
        if is_file(folder) {
            return Err(usage(format!(
                "{folder}: write {folder}/ for a folder; `gossamer undo` restores single files"
            )));
        }
        let mut plan =
            Plan { client: client.clone(), folder: folder.to_owned(), moment, count: Count::default() };
        let mut steps = plan.preview();
        loop {
            match steps.try_next().await {
                Ok(Some(step)) => plan.count.add(&step),
                Ok(None) => break,
                Err(error) => return Err(suggest_snapshots(client, folder, error).await),
            }
        }
        if plan.count.is_empty() && !folder.is_empty() && !client.has_folder(folder).await? {
            return Err(Error::new(
                Kind::NotFound,
                format!("{folder}: no such folder, neither now nor then"),
            ));
        }
        Ok(plan)
    }

    /// What differed when the plan was made.
    pub fn count(&self) -> Count {
        self.count
    }

    /// What the rollback would do, such as `roll back app/: replace 1 file (40.0 KiB)`.
    pub fn describe(&self) -> String {
        let Count { missing, changed, added, .. } = self.count;
        let kinds = [("bring back", missing), ("replace", changed), ("remove", added)];
        let changes = kinds.into_iter().filter(|(_, sum)| sum.files > 0);
        let changes: Vec<String> = changes.map(|(verb, sum)| format!("{verb} {}", size::sum(sum))).collect();
        if changes.is_empty() {
            return format!("roll back {}, where only folders differ", shown(&self.folder));
        }
        format!("roll back {}: {}", shown(&self.folder), changes.join(", "))
    }

    /// What the user has to agree to. There is nothing if the folder is as it was.
    pub fn consequences(&self) -> Consequences {
        if self.count.is_empty() {
            return Consequences::default();
        }
        let lines = vec![
            "a snapshot keeps the present state for at least three days".to_owned(),
            "stop the programs that use this folder first".to_owned(),
        ];
        Consequences { lines, question: Some(self.describe()) }
    }

    /// Lists the steps, with those for the records of folders.
    pub fn preview(&self) -> Items<'static, Step> {
        let first =
            ListDifferences { folder: self.folder.clone(), moment: Some(self.moment), after: String::new() };
        let pages = stream::try_unfold((self.client.clone(), Some(first)), |(client, list)| async move {
            let Some(list) = list else { return Ok::<_, Error>(None) };
            let page = client.differences_page(list.clone()).await?;
            let next = page.next.map(|next| ListDifferences { after: next.name, ..list });
            Ok(Some((stream::iter(page.entries).map(|entry| read_step(&entry)), (client, next))))
        });
        pages.try_flatten().boxed()
    }

    /// Keeps other writers out, and takes a snapshot. They are told that `machine` has the folder.
    pub async fn begin(&self, machine: &str) -> Result<Rollback<'_>, Error> {
        let lease = Lease(RollbackLease::begin(&self.client, &self.folder, machine).await.map_err(convert)?);
        let snapshot = async {
            lease.acquire().await?;
            self.take_snapshot().await
        };
        match Box::pin(snapshot).await {
            Ok(snapshot) => Ok(Rollback { plan: self, lease, snapshot }),
            Err(error) => {
                lease.end().await;
                Err(error)
            }
        }
    }

    async fn take_snapshot(&self) -> Result<String, Error> {
        let buckets = match &*self.folder {
            "" => self.client.bucket_histories().await?,
            folder => vec![self.client.bucket_history(bucket_of(folder)).await?],
        };
        // A snapshot never gives way to filling disks. When it ends, undo takes over its records.
        let reaches = buckets.iter().map(|bucket| Duration::from_millis(bucket.min_keep_ms));
        let lifetime = reaches.fold(MIN_SNAPSHOT_LIFETIME, Duration::max);
        let name = format!("before-rollback-{}", self.client.last_index().await?);
        self.client.add_snapshot(&name, &self.folder, Some(lifetime)).await?;
        Ok(name)
    }
}

/// A rollback that has the folder to itself.
pub struct Rollback<'a> {
    plan: &'a Plan,
    lease: Lease,
    snapshot: String,
}

impl Rollback<'_> {
    /// The name of the snapshot with the state before it.
    pub fn snapshot(&self) -> &str {
        &self.snapshot
    }

    /// Its lease, for a program that may exit before the run ends.
    pub fn lease(&self) -> Lease {
        Lease(self.lease.0.clone())
    }

    /// Changes what differs by now, and lets others write again.
    pub async fn run(self, observer: &impl Observer<Step>) -> Outcome {
        let mut outcome = Outcome::default();
        outcome.run_all(self.plan.preview(), WRITE_CONCURRENCY, |step| self.run_step(step, observer)).await;
        self.lease.end().await;
        outcome
    }

    async fn run_step(&self, mut step: Step, observer: &impl Observer<Step>) -> Result<Sum, Error> {
        let lease = &self.lease.0;
        let changed = match &mut step {
            Step::Restore(restore) => {
                let copy = lease.restore(&restore.old.name, restore.old.version, restore.condition()).await;
                copy.map(|version| restore.version = Some(version))
            }
            Step::Remove(_) if known_bug::is_back(KnownBug::RollbackKeepsAddedFiles) => Ok(()),
            Step::Remove(info) => lease.remove(&info.name, info.version).await.map(drop),
        };
        let record = step.record();
        changed.map_err(|error| {
            let error = convert(error);
            let message = format!("{} was not rolled back: {}", record.name, error.message);
            blame(Error { message, ..error }, &[&record.name])
        })?;
        if !record.is_folder() {
            observer.observe(&step)?;
        }
        Ok(Sum::of(record))
    }
}

/// Keeps other writers out of a folder. Dropping it ends it in the background.
pub struct Lease(RollbackLease);

impl Lease {
    async fn acquire(&self) -> Result<(), Error> {
        let deadline = Instant::now() + LEASE_PATIENCE;
        loop {
            match self.0.acquire().await {
                Err(MountError::Leased(_)) if Instant::now() < deadline => sleep(LEASE_RETRY_PAUSE).await,
                Err(MountError::Leased(by)) => {
                    let why = format!("nothing was changed: {by}; stop the program or the mount there first");
                    return Err(Error::new(Kind::Refused, why));
                }
                acquired => return acquired.map_err(convert),
            }
        }
    }

    /// Lets others write again. If the cluster does not answer, the lease lapses when somebody wants to.
    pub async fn end(&self) {
        let _ = self.0.end().await;
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let lease = self.0.clone();
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(async move { lease.end().await });
        }
    }
}

fn read_step(entry: &history::ListedVersion) -> Result<Step, Error> {
    let record = read_entry(entry)?;
    Ok(match entry.current_version {
        0 => Step::Restore(Restore::new(record, None)),
        current if current == record.version => Step::Remove(record),
        current => Step::Restore(Restore::new(record, Some(current))),
    })
}

fn convert(error: MountError) -> Error {
    match error {
        MountError::Ended => Error::new(Kind::Refused, "the cluster has ended the lease of this rollback"),
        MountError::NotFound => Error::new(Kind::Failed, "its old version is no longer retained"),
        error => Error::new(error.kind(), &error),
    }
}

/// If a moment is no longer complete, adds the snapshots that would work to the error.
pub async fn suggest_snapshots(client: &Client, folder: &str, mut error: Error) -> Error {
    if error.is_gone
        && let Ok(snapshots) = client.snapshots().await
    {
        let covers = |snapshot: &&FolderSnapshot| folder.starts_with(&snapshot.folder);
        let newest = snapshots.iter().rev().filter(covers).take(MAX_SUGGESTED_SNAPSHOTS);
        error.message += &match &newest.map(|snapshot| snapshot.name.as_str()).collect::<Vec<_>>()[..] {
            [] => format!(
                "; no snapshot has all of {}, but `gossamer undo` restores what is left",
                shown(folder)
            ),
            names => format!("; these snapshots would work: {}", names.join(", ")),
        };
    }
    error
}
