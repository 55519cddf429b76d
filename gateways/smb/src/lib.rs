//! The service that serves the cluster's shares: a private Samba, on a mount for each connected person (ADR 97). It runs as root on each
//! machine that may serve, and stands by until the leader gives it the SMB session (ADR 96).
//!
//! # Layout
//! - [`namespace`]: the files that only the service and its children see; [`smbd`]: Samba's process; [`config`]: its settings
//! - [`user_mounts`]: follows the passwords; [`accounts`]: what Samba knows of them
//! - [`connect_listener`]: Samba asks before each connection to a share; [`mount_supervisor`]: answers for one person; [`mount`]: that person's files
//! - [`rights`]: what a person may do, which their mount has to be told
//! - [`change_notifier`]: what open windows have to hear; [`notifyd`]: how they hear it
//! - [`liveness`]: notices a Samba or a mount that hangs
//! - [`settings`], [`parameters`]: write and read Samba's settings, also for a share of one machine
//!
//! # Invariants
//! - Samba runs only while this machine has the SMB session, and reaches the store only through mounts within that session.
//! - All processes are started on the main thread, and die with it.
//! - Passwords and keys are only in memory, where only root can read them.

mod accounts;
mod change_notifier;
pub mod config;
pub mod connect_listener;
mod liveness;
mod mount;
mod mount_supervisor;
pub mod namespace;
mod notifyd;
pub mod parameters;
mod rights;
pub mod settings;
pub mod smbd;
mod user_mounts;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use gossamer_client::mount::SessionId;
use gossamer_client::share::{Incident, Obstacle, SmbService, SmbSession};
use gossamer_client::{Client, ConnectError};
use gossamer_mount::MountPoint;
use gossamer_proto::identity::credentials::Credentials;
use gossamer_proto::identity::token::Token;
use gossamer_proto::identity::trust::Trust;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::namespace::RuntimeDir;
use self::smbd::{Smbd, Stop};
use self::user_mounts::UserMounts;

/// How often a machine that stands by checks whether it could serve.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a machine whose Samba has failed leaves the shares to the others.
const FAILURE_PAUSE: Duration = Duration::from_secs(5);

/// Why this machine cannot go on serving. Everybody can read it on the page, so it names no person and no file of the store.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("{0}: {1}")]
    File(PathBuf, io::Error),
    #[error("smbd cannot be started: {0}")]
    NotStarted(io::Error),
    #[error("smbd has ended with {0}")]
    Exited(String),
    #[error("smbd has stopped answering")]
    Hung,
    #[error("smbd has not taken the new settings: {0}")]
    NotReloaded(String),
}

impl Error {
    fn of_file(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Error {
        move |error| Error::File(path.into(), error)
    }
}

/// What the service requires of the machine on which it runs.
pub trait Host {
    /// The addresses of the queue servers, for the mounts.
    fn queues(&self) -> &[String];
    /// Where the mounts keep their copies of dropped files. It should be as well protected as the store.
    fn spool_dir(&self) -> &Path;
    /// Creates a client for these queue servers.
    fn connect(&self, trust: Trust) -> Result<Client, ConnectError>;
    /// Reads the token that the machine stores at present.
    fn read_token(&self) -> Option<Token>;
}

/// The service of one machine.
pub struct Service {
    /// The machine.
    pub host: Box<dyn Host>,
    /// The token and the key of the machine.
    pub credentials: Credentials,
    /// A client with these credentials.
    pub client: Client,
    /// The connection to the leader.
    pub reports: SmbService,
    /// Writes a line to the log, whatever its level. The line is not safe for a terminal.
    pub log: fn(&str),
}

/// What all parts need while this machine serves.
#[derive(Clone, Copy)]
struct ServingContext<'a> {
    service: &'a Service,
    session: SessionId,
}

impl Service {
    /// Stands by and serves until `shutdown`. `lasting` is a reason for which this process can never serve.
    pub async fn run(&self, lasting: Option<&str>, shutdown: &CancellationToken) {
        loop {
            let session = tokio::select! {
                () = shutdown.cancelled() => return,
                never = self.stand_by(lasting) => never,
                session = self.reports.take_over() => session,
            };
            (self.log)("SMB: this machine serves the cluster's shares");
            let served = Box::pin(self.serve(&session, shutdown)).await;
            match &served {
                Ok(()) => (self.log)("SMB: this machine no longer serves the cluster's shares"),
                Err(error) => {
                    tracing::error!("SMB: {error}");
                    self.reports.note_failure(error.to_string());
                }
            }
            session.end().await;
            if served.is_err() {
                shutdown.run_until_cancelled(sleep(FAILURE_PAUSE)).await;
            }
        }
    }

    /// Tells the leader whether this machine could serve.
    async fn stand_by(&self, lasting: Option<&str>) -> ! {
        let (mut installation, mut told) = (Err(Obstacle::NoSamba), Ok(()));
        loop {
            self.follow_token();
            if installation.is_err() {
                installation = smbd::check_installation().await;
            }
            let readiness = match lasting {
                Some(cause) => Err(Obstacle::Failed(cause.to_owned())),
                None => installation.clone().and_then(|()| check_device()).and_then(|()| smbd::check_port()),
            };
            if let Err(obstacle) = &readiness
                && readiness != told
            {
                tracing::warn!("SMB: this machine cannot serve the cluster's shares: {obstacle}");
            }
            self.reports.set_readiness(readiness.clone());
            told = readiness;
            sleep(CHECK_INTERVAL).await;
        }
    }

    async fn serve(&self, session: &SmbSession, shutdown: &CancellationToken) -> Result<(), Error> {
        let term = ServingContext { service: self, session: session.id() };
        let _runtime_dir = RuntimeDir::create()?;
        let mut people = tokio::select! {
            () = session.ended() => return Ok(()),
            () = shutdown.cancelled() => return Ok(()),
            people = UserMounts::fetch(term) => people?,
        };
        let mut smbd = Smbd::start(self)?;
        let (stop, served) = tokio::select! {
            () = session.ended() => (Stop::Kill, Ok(())),
            () = shutdown.cancelled() => (Stop::Ask, Ok(())),
            error = smbd.run() => (Stop::Kill, Err(error)),
            () = liveness::until_samba_hangs() => (Stop::Kill, Err(Error::Hung)),
            error = people.run() => (Stop::Ask, Err(error)),
        };
        smbd.signal(stop).await;
        // A process that waits for a mount ends only when that does.
        people.dismiss().await;
        smbd.wait().await;
        served
    }

    /// The cluster may replace its token, which the machine then stores.
    fn follow_token(&self) {
        if let Some(token) = self.host.read_token()
            && token != self.credentials.token()
        {
            self.credentials.replace_token(token);
        }
    }

    /// Says in the log and in `status` why a person does not get a share.
    fn report_refusal(&self, person: &str, cause: String) {
        tracing::warn!("SMB: {person} cannot connect: {cause}");
        self.reports.note(Incident::MountFailed { person: person.to_owned(), cause });
    }
}

fn check_device() -> Result<(), Obstacle> {
    MountPoint::check_device().map_err(|error| Obstacle::Failed(error.to_string()))
}
