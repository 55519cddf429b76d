//! The real side: a machine in this process, and what its user has at hand. All calls block, and have a deadline.
//!
//! # Layout
//! - [`command`], [`page`], [`s3`], [`mount`], [`webdav`]: its interfaces; [`disks`]: its backups; [`laptop`]: a paired folder

mod command;
mod disks;
mod laptop;
mod mount;
mod page;
mod s3;
mod webdav;

use std::collections::BTreeMap;

use anyhow::Result;
use bytes::Bytes;
use gossamer_in_process::Machine;
use gossamer_mount::stand_in::Stat;

pub(crate) use self::command::Credential;
use self::command::{Command, Since};
pub(crate) use self::disks::Disks;
use self::laptop::Laptop;
pub(crate) use self::mount::Mount;
use self::page::{Link, Page};
use self::s3::S3;
use self::webdav::WebDav;
use crate::model::{Author, Label};

/// What every interface can do. Names are full ones, and those of folders end with a slash.
pub(crate) trait Interface {
    /// The sizes of all files.
    fn list_files(&self) -> Result<BTreeMap<String, u64>>;
    fn read_file(&self, name: &str) -> Result<Bytes>;
    fn put_file(&self, name: &str, bytes: Bytes) -> Result<()>;
    /// Removes a file, or a folder with all that is in it.
    fn remove(&self, scope: &str) -> Result<()>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Via {
    Command,
    Page,
    S3,
    Mount,
    WebDav,
}

impl Via {
    pub(crate) const ALL: [Via; 5] = [Via::Command, Via::Page, Via::S3, Via::Mount, Via::WebDav];

    pub(crate) fn author(self) -> Author {
        if self == Via::Mount { Author::Mount } else { Author::Other }
    }
}

/// The machine, and what outlives it.
pub(crate) struct Site {
    pub(crate) running: Running,
    pub(crate) disks: Disks,
    pub(crate) laptop: Laptop,
    pub(crate) moments: BTreeMap<Label, Marked>,
    pub(crate) links: BTreeMap<Label, Link>,
    pub(crate) inboxes: BTreeMap<Label, Link>,
}

/// A moment that the user has noted.
pub(crate) struct Marked {
    pub(crate) since: Since,
    /// The model has neither modes nor times, so a rollback is compared with what the mount showed.
    pub(crate) stats: BTreeMap<String, Stat>,
}

/// A machine with its interfaces.
pub(crate) struct Running {
    pub(crate) command: Command,
    pub(crate) page: Page,
    pub(crate) s3: S3,
    pub(crate) mount: Mount,
    pub(crate) webdav: WebDav,
    /// It is dropped last.
    pub(crate) machine: Machine,
}

impl Site {
    /// Founds a cluster with an empty bucket.
    pub(crate) fn found() -> Result<Site> {
        let machine = Machine::start(tempfile::tempdir()?)?;
        command::add_keys(&machine)?;
        let running = Running::connect(machine)?;
        running.s3.make_bucket()?;
        Ok(Site {
            running,
            disks: Disks::new()?,
            laptop: Laptop::new()?,
            moments: BTreeMap::new(),
            links: BTreeMap::new(),
            inboxes: BTreeMap::new(),
        })
    }

    /// Gives the machine up for one that is restored from the disk.
    pub(crate) fn replace_machine(&mut self) -> Result<()> {
        self.running = Running::connect(self.disks.restore_machine()?)?;
        Ok(())
    }

    pub(crate) fn interface(&self, via: Via) -> &dyn Interface {
        match via {
            Via::Command => &self.running.command,
            Via::Page => &self.running.page,
            Via::S3 => &self.running.s3,
            Via::Mount => &self.running.mount,
            Via::WebDav => &self.running.webdav,
        }
    }
}

impl Running {
    fn connect(machine: Machine) -> Result<Running> {
        Ok(Running {
            command: Command::connect(&machine)?,
            page: Page::sign_in(&machine)?,
            s3: S3::connect(&machine)?,
            mount: Mount::start(&machine)?,
            webdav: WebDav::connect(&machine)?,
            machine,
        })
    }
}
