//! The gRPC service by which the web UI of any machine reaches the jobs of this one (ADR 161).
//!
//! # Layout
//! - `add`: adds a job; `new_target`: which targets it may have
//! - `browse`: keeps backups open, and lists them; `download`: sends a file
//! - `activity`: long work, which is a `check` or a `put_back`
//! - `threads`: limits the calls to targets; `error`: why a request fails
//!
//! # What it does not guarantee
//! - Any check of rights. Anyone who reaches the node's port has the token, and the web gateway decides what administrators may do.

mod activity;
mod add;
mod browse;
mod check;
mod download;
mod error;
mod new_target;
mod put_back;
mod threads;

use std::path::PathBuf;
use std::sync::Arc;

use futures_util::stream::BoxStream;
use gossamer_backup::target::Target;
use gossamer_backup::{Meter, Repository};
use gossamer_client::Client;
use gossamer_proto::identity::credentials::Credentials;
use gossamer_proto::report::backup::MAX_JOBS;
use gossamer_proto::v1::backup_jobs_server::BackupJobs;
use gossamer_proto::v1::{self, BackupJobId, BackupPath, BackupRequestDone, NewBackupJob};
use gossamer_world::World;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};

use self::activity::Activities;
use self::browse::OpenBackups;
use self::download::Downloads;
use self::error::RequestError;
use self::threads::Threads;
use super::{Job, schedule};

type Answer<T> = Result<Response<T>, Status>;

/// What the requests to one machine share.
pub(crate) struct Service {
    dir: PathBuf,
    client: Client,
    credentials: Credentials,
    threads: Threads,
    /// Is held from the check of a new job until its file is written.
    adding: Arc<Mutex<()>>,
    open_backups: OpenBackups,
    downloads: Downloads,
    checks: Activities,
    put_backs: Activities,
}

/// A job of this machine.
struct OwnJob {
    name: String,
    job: Job,
}

impl OwnJob {
    /// Does not touch the target yet.
    async fn open(&self, meter: Meter) -> Result<Repository, gossamer_backup::Error> {
        Ok(Repository::new(Target::open(&self.job.location, meter).await?, self.job.key.clone()))
    }
}

impl Service {
    /// Its long work ends at `shutdown`.
    pub(crate) fn new(
        dir: PathBuf,
        client: Client,
        credentials: Credentials,
        shutdown: &CancellationToken,
    ) -> Self {
        Service {
            dir,
            client,
            credentials,
            threads: Threads::new(),
            adding: Arc::default(),
            open_backups: OpenBackups::new(shutdown.clone()),
            downloads: Downloads::new(),
            checks: Activities::new(shutdown.clone()),
            put_backs: Activities::new(shutdown.clone()),
        }
    }

    async fn read_jobs(&self) -> Result<Vec<(String, Job)>, RequestError> {
        let dir = self.dir.clone();
        Ok(World::real().blocking.run(move || Job::read_all(&dir)).await?)
    }

    async fn find_job(&self, id: &[u8]) -> Result<OwnJob, RequestError> {
        let found = self.read_jobs().await?.into_iter().find(|(_, job)| job.id == id);
        found.map(|(name, job)| OwnJob { name, job }).ok_or(RequestError::NoJob)
    }

    fn describe_job(&self, listed: &v1::BackupJob, job: &Job) -> v1::BackupJobDetails {
        let now_ms = World::real().clock.unix_ms();
        v1::BackupJobDetails {
            id: listed.id.clone(),
            target: job.location.to_string(),
            retention: job.retention.to_string(),
            time: job.time.as_ref().map(ToString::to_string).unwrap_or_default(),
            next_ms: schedule::find_next_ms(listed, job.time.as_ref(), now_ms).unwrap_or(0),
            check: self.checks.describe(&job.id),
            put_back: self.put_backs.describe(&job.id),
        }
    }
}

#[tonic::async_trait]
impl BackupJobs for Service {
    type ReadFileStream = BoxStream<'static, Result<v1::BackupFilePiece, Status>>;

    async fn describe(&self, request: Request<v1::DescribeBackupJobs>) -> Answer<v1::DescribedBackupJobs> {
        let own = self.read_jobs().await?;
        let mut jobs = Vec::new();
        for listed in request.get_ref().jobs.iter().take(MAX_JOBS) {
            if let Some((_, job)) = own.iter().find(|(_, job)| job.id[..] == listed.id) {
                jobs.push(self.describe_job(listed, job));
            }
        }
        Ok(Response::new(v1::DescribedBackupJobs { jobs }))
    }

    async fn prepare(&self, request: Request<NewBackupJob>) -> Answer<v1::PreparedBackupJob> {
        Ok(Response::new(Box::pin(add::prepare(self, request.into_inner())).await?))
    }

    async fn add(&self, request: Request<NewBackupJob>) -> Answer<BackupRequestDone> {
        Box::pin(add::add(self, request.into_inner())).await?;
        Ok(Response::new(BackupRequestDone {}))
    }

    async fn list_backups(&self, request: Request<BackupJobId>) -> Answer<v1::ListedBackups> {
        Ok(Response::new(Box::pin(browse::list_backups(self, &request.get_ref().id)).await?))
    }

    async fn list_folder(&self, request: Request<v1::ListBackupFolder>) -> Answer<v1::BackupFolder> {
        Ok(Response::new(Box::pin(browse::list_folder(self, request.into_inner())).await?))
    }

    async fn read_file(&self, request: Request<BackupPath>) -> Answer<Self::ReadFileStream> {
        Ok(Response::new(Box::pin(download::begin(self, request.into_inner())).await?))
    }

    async fn check(&self, request: Request<BackupJobId>) -> Answer<BackupRequestDone> {
        check::begin(self, &request.get_ref().id).await?;
        Ok(Response::new(BackupRequestDone {}))
    }

    async fn put_back(&self, request: Request<v1::PutBackFromBackup>) -> Answer<BackupRequestDone> {
        Box::pin(put_back::begin(self, request.into_inner())).await?;
        Ok(Response::new(BackupRequestDone {}))
    }

    async fn stop_check(&self, request: Request<BackupJobId>) -> Answer<BackupRequestDone> {
        self.checks.stop(&request.get_ref().id);
        Ok(Response::new(BackupRequestDone {}))
    }

    async fn stop_put_back(&self, request: Request<BackupJobId>) -> Answer<BackupRequestDone> {
        self.put_backs.stop(&request.get_ref().id);
        Ok(Response::new(BackupRequestDone {}))
    }
}
