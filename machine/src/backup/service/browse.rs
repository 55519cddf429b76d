//! Lists the backups of a job, and their folders. Opening a backup reads its whole list of files, so that goes on between requests, and
//! the result stays in memory while it is used.

use std::sync::{Arc, Weak};
use std::time::Duration;

use gossamer_backup::format::BackupId;
use gossamer_backup::{Contents, Entry, Error, Meter};
use gossamer_client::Info;
use gossamer_proto::name;
use gossamer_proto::report::backup::ID_BYTES;
use gossamer_proto::v1::{
    BackupEntry, BackupFolder, BackupPath, ListBackupFolder, ListedBackup, ListedBackups,
};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::error::RequestError;
use super::threads::{TARGET_TIMEOUT, run_unless_silent};
use super::{OwnJob, Service};
use crate::backup::runner::CancelOnDrop;

/// Maximum number of open backups. Each takes about as much memory as a run.
const MAX_OPEN: usize = 2;
/// A backup is closed when it was not used for between one and two times this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);
/// How long a listing waits for its backup to open, before it answers with the progress.
const OPENING_PATIENCE: Duration = Duration::from_secs(1);
/// Maximum number of entries in an answer.
const MAX_ENTRIES: usize = 200;

/// `None` while the backup is being opened.
type Opening = Option<Result<Arc<Contents>, String>>;

/// The backups that are open, the one that was used last at the end.
pub(super) struct OpenBackups {
    slots: Arc<Mutex<Vec<Slot>>>,
    shutdown: CancellationToken,
}

/// Dropping it stops the opening. Anyone who has the contents can go on reading them.
struct Slot {
    job: [u8; ID_BYTES],
    backup: BackupId,
    meter: Meter,
    opening: watch::Receiver<Opening>,
    used: Instant,
}

enum State {
    Opening { percent: u32 },
    Open(Arc<Contents>),
}

impl Drop for Slot {
    fn drop(&mut self) {
        if self.opening.borrow().is_none() {
            self.meter.cancel();
        }
    }
}

impl OpenBackups {
    /// Must be called within a tokio runtime.
    pub(super) fn new(shutdown: CancellationToken) -> Self {
        let slots = Arc::default();
        tokio::spawn(shutdown.clone().run_until_cancelled_owned(close_idle(Arc::downgrade(&slots))));
        OpenBackups { slots, shutdown }
    }

    /// Opens a backup unless that has begun, and waits for at most `patience`.
    async fn open(&self, own: OwnJob, backup: BackupId, patience: Duration) -> Result<State, RequestError> {
        let job = own.job.id;
        let (meter, mut opening) = self.use_slot(own, backup)?;
        let _ = timeout(patience, opening.wait_for(Option::is_some)).await;
        let opened = opening.borrow().clone();
        let is_abandoned = opening.has_changed().is_err();
        let why = match opened {
            Some(Ok(contents)) => return Ok(State::Open(contents)),
            Some(Err(why)) => RequestError::Invalid(why),
            None if is_abandoned && opening.borrow().is_none() => RequestError::Crashed,
            None => {
                let (done, total) = meter.progress();
                return Ok(State::Opening { percent: (done * 100 / total.max(1)) as u32 });
            }
        };
        // The next request tries again.
        self.slots.lock().retain(|slot| (slot.job, slot.backup) != (job, backup));
        Err(why)
    }

    fn use_slot(
        &self,
        own: OwnJob,
        backup: BackupId,
    ) -> Result<(Meter, watch::Receiver<Opening>), RequestError> {
        let mut slots = self.slots.lock();
        let mut slot = match slots.iter().position(|slot| (slot.job, slot.backup) == (own.job.id, backup)) {
            Some(at) => slots.remove(at),
            None => {
                make_room(&mut slots)?;
                self.begin_opening(own, backup)
            }
        };
        slot.used = Instant::now();
        let shared = (slot.meter.clone(), slot.opening.clone());
        slots.push(slot);
        Ok(shared)
    }

    fn begin_opening(&self, own: OwnJob, backup: BackupId) -> Slot {
        let meter = Meter::default();
        let (tell, opening) = watch::channel(None);
        let slot = Slot { job: own.job.id, backup, meter: meter.clone(), opening, used: Instant::now() };
        let shutdown = self.shutdown.clone();
        tokio::spawn(async move {
            let opened = shutdown.run_until_cancelled(Box::pin(read_contents(&own, backup, &meter))).await;
            let opened = opened.unwrap_or(Err(Error::Stopped)).inspect_err(|_| meter.cancel());
            tell.send_replace(Some(opened.map(Arc::new).map_err(|error| error.to_string())));
        });
        slot
    }
}

/// Closes the backup that was used longest ago. One for which somebody is still waiting stays, or none might ever open.
fn make_room(slots: &mut Vec<Slot>) -> Result<(), RequestError> {
    if slots.len() < MAX_OPEN {
        return Ok(());
    }
    let is_awaited =
        |slot: &Slot| slot.opening.borrow().is_none() && slot.used.elapsed() < OPENING_PATIENCE * 5;
    let at = slots.iter().position(|slot| !is_awaited(slot));
    slots.remove(
        at.ok_or(RequestError::Busy("this machine is opening other backups; try again in a moment"))?,
    );
    Ok(())
}

async fn close_idle(slots: Weak<Mutex<Vec<Slot>>>) {
    loop {
        sleep(IDLE_TIMEOUT).await;
        let Some(slots) = slots.upgrade() else { return };
        slots.lock().retain(|slot| slot.used.elapsed() < IDLE_TIMEOUT);
    }
}

async fn read_contents(own: &OwnJob, backup: BackupId, meter: &Meter) -> Result<Contents, Error> {
    let repository = own.open(meter.clone()).await?;
    run_unless_silent(meter, move || {
        if !repository.list_by_date()?.contains(&backup) {
            return Err(Error::NoSuchBackup(backup));
        }
        Contents::open(repository, backup)
    })
    .await
}

async fn open_path(service: &Service, path: &BackupPath, patience: Duration) -> Result<State, RequestError> {
    name::check_prefix(&path.name).map_err(RequestError::invalid)?;
    let backup = BackupId::parse(&path.backup)
        .ok_or_else(|| RequestError::invalid("this is not the name of a backup"))?;
    let own = service.find_job(&path.job).await?;
    service.open_backups.open(own, backup, patience).await
}

/// Returns the contents of the backup that a path is in.
pub(super) async fn await_contents(
    service: &Service,
    path: &BackupPath,
) -> Result<Arc<Contents>, RequestError> {
    match open_path(service, path, TARGET_TIMEOUT).await? {
        State::Open(contents) => Ok(contents),
        State::Opening { .. } => {
            Err(RequestError::Busy("the backup is still being opened; try again in a moment"))
        }
    }
}

pub(super) async fn list_backups(service: &Service, job: &[u8]) -> Result<ListedBackups, RequestError> {
    let meter = CancelOnDrop(Meter::default());
    let repository = service.find_job(job).await?.open(meter.0.clone()).await?;
    let all = service.threads.run(move || Ok(repository.list_by_date()?)).await?;
    let backups = all.iter().rev().map(|id| ListedBackup { name: id.to_string(), unix_ms: id.unix_ms() });
    Ok(ListedBackups { backups: backups.collect() })
}

pub(super) async fn list_folder(
    service: &Service,
    request: ListBackupFolder,
) -> Result<BackupFolder, RequestError> {
    let path = request.path.unwrap_or_default();
    let after = request.after;
    if !path.name.is_empty() && !name::is_folder(&path.name) {
        return Err(RequestError::invalid("the name of a folder ends with a slash"));
    }
    let contents = match open_path(service, &path, OPENING_PATIENCE).await? {
        State::Open(contents) => contents,
        State::Opening { percent } => {
            return Ok(BackupFolder { is_opening: true, opened_percent: percent, ..BackupFolder::default() });
        }
    };
    let list = move || -> Result<_, RequestError> {
        let listing = contents.list(&path.name, &after, MAX_ENTRIES)?;
        Ok(BackupFolder {
            entries: listing.entries.into_iter().map(describe_entry).collect(),
            has_more: listing.has_more,
            is_incomplete: contents.is_incomplete,
            files: contents.manifest.files,
            bytes: contents.manifest.bytes,
            ..BackupFolder::default()
        })
    };
    service.threads.run(list).await
}

fn describe_entry(Entry { name, record }: Entry) -> BackupEntry {
    match record.and_then(|record| Info::of_record(&name, &record)) {
        Some(info) => BackupEntry { name, size: info.size, modified_seconds: info.modified().seconds },
        None => BackupEntry { name, ..BackupEntry::default() },
    }
}
