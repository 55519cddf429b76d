//! Starts and stops a mount.

use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use gossamer_client::mount::{Edit, Lease, Metadata, MountError, Session, Volume};
use gossamer_client::{Client, Condition, Progress, PutOptions};
use gossamer_proto::v1::Versioning;
use rustix::io::Errno;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::content::saves::Finisher;
use crate::kernel::Connection;
use crate::locks::LEASE_POLL_INTERVAL;
use crate::names::key_watch::KeyWatch;
use crate::names::path;
use crate::node::{now, plain_folder};
use crate::rights::Reach;
use crate::state::FileSystem;
use crate::{Access, Config, Error, MountPoint, rights, upkeep};

/// How long a mount that stops merges patches. It leaves the rest to the cluster.
const MERGE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it tries to end its session, which otherwise expires.
const END_TIMEOUT: Duration = Duration::from_secs(3);

/// A mounted folder.
pub struct Mount {
    fs: Arc<FileSystem>,
    connection: Connection,
    path: PathBuf,
    reach: Reach,
    _upkeep: JoinSet<()>,
}

/// Why a mount cannot go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Somebody has unmounted it. [`Mount::stop`] stores the rest.
    Unmounted,
    /// An exclusive mount has lost its folder, or one within an SMB session has been ended.
    Evicted,
}

impl Mount {
    /// Mounts a folder, and makes it if it is missing. An exclusive mount first waits until no other has it. The client should never give
    /// up. At `stop`, this fails with [`Error::Stopped`], and leaves no session behind.
    pub async fn start(
        client: Client,
        config: Config,
        point: MountPoint,
        progress: &dyn Progress,
        stop: impl Future<Output = ()>,
    ) -> Result<Mount, Error> {
        let mut session = None;
        let connected = tokio::select! {
            connected = Box::pin(Mount::connect(client, config, point, progress, &mut session)) => connected,
            () = stop => Err(Error::Stopped),
        };
        if let (Err(_), Some(session)) = (&connected, session) {
            end(&session).await;
        }
        connected
    }

    /// Keeps the latest session in `session`.
    async fn connect(
        client: Client,
        config: Config,
        point: MountPoint,
        progress: &dyn Progress,
        session: &mut Option<Session>,
    ) -> Result<Mount, Error> {
        let volume = config.open(&client).await?;
        let path = point.path().to_owned();
        let at = path.display().to_string();
        let mut reach = Reach::Everything;
        *session = match config.access {
            Access::ReadOnly => None,
            Access::Exclusive => Some(volume.begin_standby(&config.application, &config.machine, &at).await?),
            Access::Within(outer) => match volume.begin_within(Some(outer), &config.machine, &at).await {
                // Such a session requires the right to read something.
                Err(MountError::Denied(_)) => {
                    reach = Reach::OnlyDropFolders;
                    Some(volume.begin(&config.machine, &at).await?)
                }
                begun => Some(begun?),
            },
            Access::Shared => match volume.begin(&config.machine, &at).await {
                Err(MountError::Denied(why)) => {
                    tracing::warn!("files can only be read: {why}");
                    None
                }
                begun => Some(begun?),
            },
        };
        Box::pin(prepare_folder(&volume, &config, session.as_ref())).await?;
        let deadline = config.lease_timeout.and_then(|time| Instant::now().checked_add(time));
        while let (Access::Exclusive, Some(waiting)) = (config.access, &*session) {
            match waiting.acquire(&Lease::Folder).await {
                Ok(()) => break,
                Err(MountError::Leased(by)) if deadline.is_none_or(|it| Instant::now() < it) => {
                    progress.waiting(&by);
                }
                Err(MountError::Unknown(_) | MountError::Unavailable(_)) => {}
                Err(MountError::Ended) => {
                    *session = Some(volume.begin_standby(&config.application, &config.machine, &at).await?);
                }
                Err(error) => return Err(error.into()),
            }
            tokio::time::sleep(2 * LEASE_POLL_INTERVAL).await;
        }
        let fs = Arc::new(FileSystem::new(config, at, volume, session.clone()));
        let connection = Connection::open(&fs, point).await?;
        Ok(Mount { _upkeep: upkeep::start(&fs), fs, connection, path, reach })
    }

    /// The absolute path of the mount point.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns a function that tells whether an exclusive mount is sure to have its folder at that moment.
    pub fn lease_check(&self) -> impl Fn() -> bool + Send + Sync + use<> {
        let session = self.fs.state().session.clone().filter(|_| self.fs.config.access == Access::Exclusive);
        move || session.as_ref().is_some_and(Session::is_confirmed)
    }

    /// Tells the cluster from now on that these services of the mount's program fail.
    pub fn report_failing(&self, failing: Vec<gossamer_proto::v1::FailingService>) {
        if let Some(session) = &self.fs.state().session {
            session.report_failing(failing);
        }
    }

    /// Waits until the cluster asks an exclusive mount to stop its program, and to leave its folder to a standby.
    pub async fn handover_requested(&self) {
        let session = self.fs.state().session.clone();
        match session {
            Some(session) => session.handover_requested().await,
            None => std::future::pending().await,
        }
    }

    /// Lets changes of the rights of this key, which is that of the client, also apply to cached names.
    pub fn watch_key(&self, name: String) {
        self.fs.state().key_watch = Some(KeyWatch::new(name));
    }

    /// Goes by the rights that a [`RightsSender`](crate::RightsSender) sends to this socket. If that fails, the last ones stay.
    pub async fn follow_rights(&self, socket: impl AsFd) -> ! {
        if let Err(error) = Box::pin(rights::follow(&self.fs, self.reach, socket.as_fd())).await {
            tracing::debug!("the mount is told no further rights: {error}");
        }
        std::future::pending().await
    }

    /// Waits until the mount cannot go on.
    pub async fn ended(&self) -> Ending {
        let session = self.fs.state().session.clone().filter(|_| self.fs.config.access.has_one_session());
        let evicted = async {
            session?.ended().await;
            Some(Ending::Evicted)
        };
        tokio::select! {
            Some(ending) = evicted => ending,
            () = self.connection.closed() => Ending::Unmounted,
        }
    }

    /// Unmounts, stores all that was written, and gives up the leases. Programs that still have files open get errors.
    pub async fn stop(self) -> Result<(), Error> {
        let Mount { fs, connection, _upkeep, .. } = self;
        let closed = connection.closed();
        let unmounted = connection.unmount().await;
        fs.state().is_stopping = true;
        let storing = async { fs.commit_all().await.and(fs.settle().await) };
        let stored = timeout(fs.config.call_timeout.unwrap_or(Duration::MAX), storing).await;
        let stored = stored
            .unwrap_or(Err(Errno::TIMEDOUT))
            .and_then(|()| fs.state().lost_after_close.map_or(Ok(()), Err));
        // The kernel drops the releases that it has not delivered when it ends the connection.
        let awaits_release = fs.state().saves.has_writers();
        if awaits_release && timeout(END_TIMEOUT, closed).await.is_ok() {
            fs.state().saves.end_all();
        }
        let _ = timeout(END_TIMEOUT, Finisher(&fs).send_due()).await;
        let _ = timeout(MERGE_TIMEOUT, fs.merge_patches(Duration::ZERO)).await;
        drop(_upkeep);
        let session = fs.state().session.take();
        if let Some(session) = session {
            end(&session).await;
        }
        stored.map_err(|errno| Error::NotStored(errno.into())).and(unmounted)
    }

    /// Leaves the mount point attached, so that nothing is written to the disk beneath it. The process should exit.
    pub fn abandon(self) {
        self.fs.state().is_stopping = true;
    }
}

pub(crate) async fn end(session: &Session) {
    if !matches!(timeout(END_TIMEOUT, session.end()).await, Ok(Ok(()))) {
        tracing::debug!("the mount session is left to expire");
    }
}

async fn prepare_folder(volume: &Volume, config: &Config, session: Option<&Session>) -> Result<(), Error> {
    let Some((bucket, _)) = config.folder.split_once('/') else { return Ok(()) };
    let (client, folder) = (volume.client(), &config.folder);
    if session.is_some()
        && client.bucket_history(bucket).await.is_ok_and(|it| it.history.versioning() == Versioning::Enabled)
    {
        tracing::warn!("{bucket}/ has S3 versioning, so it keeps a version for every fsync and close");
    }
    let session = match (volume.lookup(config.root(), None).await?.0, session) {
        (Some(found), _) if found.entry().is_folder() => return Ok(()),
        (None, Some(session)) => session,
        (Some(_), _) => return Err(Error::IsFile(config.root().to_owned())),
        (None, None) => return Err(Error::NoFolder(folder.clone())),
    };
    let made = if path::is_top(config.root()) {
        let metadata = Metadata { modified: now(), changed: now(), ..plain_folder(folder).metadata };
        session.create(folder, &Edit::new(metadata)).await.map(drop)
    } else {
        // Unlike a mount's own changes, a put needs no parent.
        let options = PutOptions { condition: Some(Condition::IfAbsent), ..PutOptions::default() };
        client.put_folder(folder, options).await.map(drop).map_err(MountError::from)
    };
    match made {
        // A key that may not make the folder itself still makes it with its first file.
        Ok(()) | Err(MountError::Denied(_)) => tracing::warn!("{folder} did not exist, and starts empty"),
        // Another mount was quicker.
        Err(MountError::Exists | MountError::Conflict | MountError::Leased(_)) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}
