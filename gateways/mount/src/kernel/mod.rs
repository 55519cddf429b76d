//! The connection to the kernel: it is attached at a mount [`point`], and [`requests`] answers it in the types of [`convert`]. [`wait`] decides
//! how long a call waits, [`entries`] how long the kernel keeps a name, and [`pages`] clears the kernel's caches.
//! [`capabilities`], [`handles`], [`listing`] and [`xattrs`] have the longer answers.
//! [`direct`] answers what needs no task, and [`busy_wait`] stays awake for the next request. In tests, [`stand_in`] takes the kernel's place.

mod busy_wait;
mod capabilities;
mod convert;
mod direct;
mod entries;
mod handles;
mod listing;
pub(crate) mod pages;
pub(crate) mod point;
mod requests;
pub mod stand_in;
mod wait;
mod xattrs;

use std::io;
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::sync::Arc;

use fuser::{MountOption, Session, SessionACL, SessionUnmounter};
use tokio::sync::watch;

use crate::state::FileSystem;
use crate::{Access, Config, Error, MountPoint};

/// Dropping it unmounts nothing.
pub(crate) struct Connection {
    at: PathBuf,
    unmounter: SessionUnmounter,
    /// Its receiver lives as long as requests are served.
    serving: watch::Sender<()>,
}

impl Connection {
    pub(crate) async fn open(fs: &Arc<FileSystem>, point: MountPoint) -> Result<Connection, Error> {
        let (fs, at) = (fs.clone(), point.path().to_owned());
        blocking(at.clone(), move || {
            let busy_wait = busy_wait::BusyWait::default();
            let requests = direct::Direct::new(&fs, busy_wait.clone());
            point.detach_dead()?;
            let mut session = Session::new(requests, &at, &options(&fs.config))?;
            busy_wait.watch_device(session.as_fd())?;
            fs.pages.connect(session.notifier());
            let (unmounter, (serving, served)) = (session.unmount_callable(), watch::channel(()));
            std::thread::Builder::new().name("fuse".to_owned()).spawn(move || {
                if let Err(error) = session.run() {
                    tracing::error!(%error, "the connection to the kernel has failed");
                }
                drop(served);
            })?;
            Ok(Connection { at, unmounter, serving })
        })
        .await
    }

    /// Waits until the kernel ends the connection, as it does when the mount is detached and has no open file.
    pub(crate) fn closed(&self) -> impl Future<Output = ()> + use<> {
        let serving = self.serving.clone();
        async move { serving.closed().await }
    }

    /// Frees the mount point, even if files are open.
    pub(crate) async fn unmount(mut self) -> Result<(), Error> {
        blocking(self.at, move || self.unmounter.unmount()).await
    }
}

async fn blocking<T: Send + 'static>(
    at: PathBuf,
    call: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, Error> {
    let called = tokio::task::spawn_blocking(call).await;
    called.map_err(io::Error::other).flatten().map_err(|error| Error::System(at, error))
}

fn options(config: &Config) -> fuser::Config {
    let mut options = fuser::Config::default();
    options.acl = if config.allows_others { SessionACL::All } else { SessionACL::Owner };
    options.mount_options = vec![
        MountOption::FSName(if config.folder.is_empty() { "/" } else { &config.folder }.to_owned()),
        MountOption::Subtype("gossamer".to_owned()),
        MountOption::DefaultPermissions,
        MountOption::NoSuid,
        MountOption::NoDev,
        MountOption::NoAtime,
        if config.allows_programs { MountOption::Exec } else { MountOption::NoExec },
        if config.access == Access::ReadOnly { MountOption::RO } else { MountOption::RW },
    ];
    options
}
