//! What is mounted, and how.

use std::time::Duration;

use gossamer_client::Client;
use gossamer_client::mount::{MountError, SessionId, Volume};
use gossamer_proto::v1::Application;

use crate::Error;
use crate::memory::Memory;

/// The options of a mount.
#[derive(Clone, Debug)]
pub struct Config {
    /// A bucket or folder, with its slash; empty for all buckets.
    pub folder: String,
    /// Which clients may change it.
    pub access: Access,
    /// What an exclusive mount tells others about its name and addresses.
    pub application: Application,
    /// The owner of files that have none.
    pub owner: Owner,
    /// Whether files have owners of their own.
    pub ownership: Ownership,
    /// The name by which others know this machine.
    pub machine: String,
    /// Whether other users of this machine may enter.
    pub allows_others: bool,
    /// Whether files may be executed.
    pub allows_programs: bool,
    /// How long the cluster may take for its first answer.
    pub start_timeout: Duration,
    /// How long an exclusive mount waits while another has its folder; `None` is for ever.
    pub lease_timeout: Option<Duration>,
    /// How long a call waits for the cluster; `None` is for ever.
    pub call_timeout: Option<Duration>,
}

/// Which clients may change a mounted folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Only others.
    ReadOnly,
    /// This mount and others.
    Shared,
    /// Only this mount.
    Exclusive,
    /// This mount and others, until this SMB session ends.
    Within(SessionId),
}

impl Access {
    /// Whether the mount is over when its first session ends.
    pub(crate) fn has_one_session(self) -> bool {
        matches!(self, Access::Exclusive | Access::Within(_))
    }
}

/// The owner of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner {
    /// Number of the user.
    pub uid: u32,
    /// Number of the group.
    pub gid: u32,
}

/// Whether files have owners of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ownership {
    /// The numbers of user and group are stored and shown.
    Stored,
    /// All files show the owner of the mount. New files get none, and stored owners stay as they are.
    Squashed,
}

impl Config {
    /// Fails unless the cluster lets this client read the folder.
    pub async fn check(&self, client: &Client) -> Result<(), Error> {
        self.open(client).await.map(drop)
    }

    pub(crate) fn memory(&self) -> Memory {
        if matches!(self.access, Access::Within(_)) { Memory::ONE_OF_MANY } else { Memory::USUAL }
    }

    pub(crate) async fn open(&self, client: &Client) -> Result<Volume, Error> {
        let opened = tokio::time::timeout(
            self.start_timeout,
            Box::pin(Volume::open(client, &self.folder, self.memory().chunk_bytes)),
        );
        let volume = match opened.await.map_err(|_| Error::NoAnswer(self.start_timeout))? {
            // The person of a share may have nothing but drop folders.
            Err(MountError::Denied(_)) if matches!(self.access, Access::Within(_)) => {
                Volume::new(client, &self.folder, self.memory().chunk_bytes)
            }
            opened => opened?,
        };
        volume.folder_times().keep();
        Ok(volume)
    }

    /// The number of a user or group, unless this mount neither shows nor stores it.
    pub(crate) fn unless_squashed(&self, number: Option<u32>) -> Option<u32> {
        number.filter(|_| self.ownership == Ownership::Stored)
    }

    /// The path of the mounted folder.
    pub(crate) fn root(&self) -> &str {
        crate::names::path::of(&self.folder)
    }
}
