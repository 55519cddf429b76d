//! The gRPC service `Disks`, through which the web UI of any machine changes the chunk disks of this one (ADR 160). Like `gossamer disk`,
//! it edits the list in the data folder, and the node follows.
//!
//! # Layout
//! - `addition`: checks the path of a new disk; `unused`: the disks that could be added
//!
//! # Invariants
//! - It has only the rights of the running process, and never changes the systemd unit.
//! - Disks that hang block at most [`MAX_CALLS`] threads.
//!
//! # What it does not guarantee
//! - That a change is not made after its caller has given up.

mod addition;
mod unused;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use gossamer_actions::Consequences;
use gossamer_actions::machines::disks::{describe_loss, describe_retirement};
use gossamer_client::Kind;
use gossamer_cluster_node::storage::disks::read_state;
use gossamer_proto::v1::disks_server::{Disks, DisksServer};
use gossamer_proto::v1::{
    ChangeDisk, Code, DiskChange, DiskConsequences, DiskReport, DiskReports, DiskUse, Failure, UnusedDisks,
    UnusedDisksRequest,
};
use gossamer_world::World;
use tokio::sync::Semaphore;
use tonic::{Request, Response, Status};

use crate::Error;
use crate::folders::disks;

/// Maximum number of calls at a time.
const MAX_CALLS: usize = 4;

/// The disks of one data folder.
#[derive(Clone)]
pub(crate) struct DiskService {
    dir: PathBuf,
    /// The disks that the options of this start name.
    named_at_start: Vec<PathBuf>,
    calls: Arc<Semaphore>,
}

#[tonic::async_trait]
impl Disks for DiskService {
    async fn list_unused(&self, _: Request<UnusedDisksRequest>) -> Result<Response<UnusedDisks>, Status> {
        self.run(|service| Ok(UnusedDisks { disks: unused::list(&service.dir)? })).await
    }

    async fn change(&self, request: Request<ChangeDisk>) -> Result<Response<DiskConsequences>, Status> {
        let request = request.into_inner();
        self.run(move |service| service.change_disk(&request)).await
    }
}

impl DiskService {
    pub(crate) fn server(dir: &Path, named_at_start: &[PathBuf]) -> DisksServer<Self> {
        let calls = Arc::new(Semaphore::new(MAX_CALLS));
        DisksServer::new(DiskService { dir: dir.to_owned(), named_at_start: named_at_start.to_vec(), calls })
    }

    /// Runs blocking work. Its permit lasts until it has ended, even if the caller is gone.
    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&DiskService) -> Result<T, Error> + Send + 'static,
    ) -> Result<Response<T>, Status> {
        let Ok(permit) = self.calls.clone().try_acquire_owned() else {
            return Err(
                Failure::new(Code::Full, "this machine still waits for its disks; try again later").into()
            );
        };
        let service = self.clone();
        let work = move || {
            let _permit = permit;
            work(&service)
        };
        let blocking = World::real().blocking;
        blocking.run(work).await.map(Response::new).map_err(|error| to_status(&error))
    }

    fn change_disk(&self, request: &ChangeDisk) -> Result<DiskConsequences, Error> {
        let path: PathBuf = Path::new(&request.path).components().collect();
        let Consequences { lines, question } = self.plan(request.change(), &path)?;
        if !request.dry_run {
            self.apply(request.change(), &path)?;
            tracing::info!(disk = %path.display(), change = ?request.change(), "the web UI has changed a disk");
        }
        Ok(DiskConsequences { lines, question })
    }

    fn plan(&self, change: DiskChange, path: &Path) -> Result<Consequences, Error> {
        let state = read_state(&World::real(), &self.dir);
        let mut consequences = match change {
            DiskChange::Unspecified => return Err(unknown_change(path)),
            DiskChange::Add => return addition::plan(&self.dir, path),
            DiskChange::Retire => {
                disks::check_retirable(&self.dir, path)?;
                let disk = self.find_report(&state, path).filter(|disk| disk.state() != DiskUse::Opening);
                let disk = disk.ok_or_else(|| still_opening(path))?;
                describe_retirement(&state, disk).map_err(|error| Error::DiskRefused(error.message))?
            }
            DiskChange::GiveUp => {
                disks::check_forgettable(&self.dir, path)?;
                describe_loss(self.find_report(&state, path).ok_or_else(|| still_opening(path))?)
            }
        };
        if self.named_at_start.iter().any(|named| named == path) {
            consequences.lines.push(format!(
                "this machine is started with `--disk {}`. Remove that option, or its next start adds the disk again, or fails without it",
                path.display()
            ));
        }
        Ok(consequences)
    }

    fn apply(&self, change: DiskChange, path: &Path) -> Result<(), Error> {
        match change {
            DiskChange::Unspecified => Err(unknown_change(path)),
            DiskChange::Add => addition::add(&self.dir, path),
            DiskChange::Retire => disks::retire(&self.dir, path).map(drop),
            DiskChange::GiveUp => disks::forget(&self.dir, path).map(drop),
        }
    }

    fn find_report<'a>(&self, state: &'a DiskReports, path: &Path) -> Option<&'a DiskReport> {
        disks::find_report(&self.dir, state, path)
    }
}

fn unknown_change(path: &Path) -> Error {
    Error::NoDisk(path.to_owned(), "was not changed: this machine needs a newer release for that")
}

fn still_opening(path: &Path) -> Error {
    Error::DiskRefused(format!("{} is still being opened; try again in a moment", path.display()))
}

fn to_status(error: &Error) -> Status {
    let code = match error.kind() {
        Kind::Usage => Code::Invalid,
        Kind::NotFound => Code::NotFound,
        Kind::Refused => Code::Refused,
        _ => Code::Internal,
    };
    Failure::new(code, error.to_string()).into()
}
