//! The process that mounts all buckets with the key of one person.
//!
//! # Invariants
//! - Only that person's account can reach the mount point, and it cannot enter the folder beneath.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, chown};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use gossamer_client::ConnectError;
use gossamer_client::mount::MountError;
use gossamer_mount::{KeyRights, Reception, RightsSender};
use gossamer_supervisor as supervisor;
use rustix::mount::{UnmountFlags, unmount};
use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{Child, ChildStderr, Command};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use super::accounts::Account;
use super::namespace::WORK_DIR;
use super::{ServingContext, config};

/// How long a mount may take to store the rest. A successor may be waiting.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a mount may take to accept new rights. Its liveness is judged with the same patience.
const RIGHTS_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a person has no mount.
#[derive(Debug, thiserror::Error)]
pub(super) enum MountFailure {
    #[error("{0}: {1}")]
    NotStarted(PathBuf, io::Error),
    /// With the last message of the process, or else its exit status.
    #[error("{0}")]
    Ended(String),
    #[error("the mount has stopped answering")]
    Hung,
    #[error("the rights have changed while the mount was starting")]
    RightsChanged,
    #[error(transparent)]
    Connect(#[from] ConnectError),
    #[error(transparent)]
    Cluster(#[from] MountError),
}

pub(super) struct PersonalMount {
    process: Child,
    at: PathBuf,
    rights: RightsSender,
    /// Passes on the log, and returns its last line.
    log: AbortOnDropHandle<String>,
}

impl PersonalMount {
    pub(super) fn spawn(term: ServingContext<'_>, account: &Account) -> Result<PersonalMount, MountFailure> {
        let at = PathBuf::from(config::mount_point(&account.name));
        make_mount_point(&at, account.uid).map_err(|error| MountFailure::NotStarted(at.clone(), error))?;
        let mut command = Command::from(supervisor::own_command("gossamer", Signal::KILL));
        command.args(["mount", "/"]).arg(&at).arg(format!("--within={}", term.session));
        command.args(["--allow-other", "--squash", "--json"]);
        command.arg(format!("--owner={0}:{0}", account.uid));
        command.args(term.service.host.queues().iter().map(|queue| format!("--queue={queue}")));
        command.env("GOSSAMER_TOKEN", account.password.key.to_string()).env("XDG_CACHE_HOME", WORK_DIR);
        command.env("TMPDIR", term.service.host.spool_dir());
        let (rights, socket) =
            RightsSender::open().map_err(|error| MountFailure::NotStarted(at.clone(), error))?;
        command.stdin(socket).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let mut process = command.spawn().map_err(|error| MountFailure::NotStarted(at.clone(), error))?;
        let log = pass_on_log(process.stderr.take(), account.password.name.clone(), term.service.log);
        Ok(PersonalMount { process, at, rights, log: AbortOnDropHandle::new(tokio::spawn(log)) })
    }

    /// The mount prints its JSON when it is ready, and gives up by itself if the cluster does not answer.
    pub(super) async fn wait_until_ready(&mut self) -> Result<(), MountFailure> {
        if let Some(output) = &mut self.process.stdout
            && output.read_u8().await.is_ok()
        {
            return Ok(());
        }
        Err(self.ended().await)
    }

    /// Waits for the answer of the mount.
    pub(super) async fn send_rights(&mut self, rights: &KeyRights) -> Result<Reception, MountFailure> {
        let sending = async {
            match self.rights.send(rights).await {
                Ok(reception) => Ok(reception),
                Err(_) => Err(self.ended().await),
            }
        };
        timeout(RIGHTS_TIMEOUT, sending).await.unwrap_or(Err(MountFailure::Hung))
    }

    /// Waits for the end of the process. This may be dropped, but not called again once it has returned.
    pub(super) async fn ended(&mut self) -> MountFailure {
        let status = self.process.wait().await;
        let last_words = (&mut self.log).await.unwrap_or_default();
        match (last_words.strip_prefix("gossamer: "), status) {
            (Some(cause), _) => MountFailure::Ended(cause.to_owned()),
            (None, Ok(status)) => MountFailure::Ended(format!("the mount has ended with {status}")),
            (None, Err(error)) => MountFailure::Ended(error.to_string()),
        }
    }

    pub(super) async fn stop(mut self) {
        supervisor::signal_child(&self.process, Signal::TERM);
        if timeout(STOP_TIMEOUT, self.process.wait()).await.is_err() {
            let _ = timeout(STOP_TIMEOUT, self.process.kill()).await;
        }
        // This fails after a clean end.
        let _ = unmount(&self.at, UnmountFlags::DETACH);
    }
}

fn make_mount_point(at: &Path, uid: u32) -> io::Result<()> {
    let own = at.parent().unwrap_or(at);
    if !own.exists() {
        fs::create_dir_all(own.parent().unwrap_or(own))?;
        DirBuilder::new().mode(0o100).create(own)?;
        chown(own, Some(uid), Some(uid))?;
        DirBuilder::new().mode(0o000).create(at)?;
    }
    Ok(())
}

async fn pass_on_log(log: Option<ChildStderr>, person: String, write: fn(&str)) -> String {
    let mut last = String::new();
    let Some(mut lines) = log.map(|log| BufReader::new(log).lines()) else { return last };
    while let Ok(Some(line)) = lines.next_line().await {
        write(&format!("mount of {person}: {line}"));
        last = line;
    }
    last
}
