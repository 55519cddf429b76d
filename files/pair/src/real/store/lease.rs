//! Keeps programs in mounts from locking a SQLite database while it is replaced.
//!
//! A mount stores a journal only when its program flushes it, so the store does not show every transaction that has begun. That journal
//! would later be applied to the new database. But SQLite holds a lock throughout, and a mount needs the file's lease for any lock.
//!
//! # Invariants
//! - The lease is held from before the upload until the store has answered it.
//! - An upload is committed only if its session is confirmed once the content is stored.
//!
//! # What it does not guarantee
//! - That the session still exists when the commit arrives. The put does not name it.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use gossamer_client::mount::{Lease, MountError, Session, Volume};
use gossamer_client::sqlite::{self, Header};
use gossamer_client::{BoxFuture, Bytes, Source, SourceError};
use tokio::sync::SemaphorePermit;
use tokio::time::{Instant, sleep, timeout};

use super::Link;
use crate::{Name, StoreError};

/// How many leases are held at a time. Each has a session, of which a key may have only so many.
pub(super) const MAX_LEASES: usize = 4;
/// A mount gives up a lease that it does not use within this time.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a finished upload waits for a renewal of its session.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(10);

/// The lease of a stored database.
pub(super) struct DatabaseLease<'a> {
    session: Session,
    _permit: Option<SemaphorePermit<'a>>,
}

impl<'a> DatabaseLease<'a> {
    /// Acquires the lease of the stored file `name`, if `local`, which is to replace it, is a database.
    pub(super) async fn acquire(
        link: &'a Link,
        name: &Name,
        local: &Path,
        size: u64,
    ) -> Result<Option<Self>, StoreError> {
        let path = local.to_owned();
        if !sqlite::can_be_database(size) || !link.world.blocking.run(move || has_header(&path)).await {
            return Ok(None);
        }
        let permit = link.leases.acquire().await.ok();
        match begin_session(link, link.complete(name)).await {
            Ok(session) => Ok(Some(DatabaseLease { session, _permit: permit })),
            Err(MountError::Leased(_)) => Err(StoreError::Locked(name.clone())),
            Err(error @ (MountError::Ended | MountError::TooMany(_))) => {
                Err(StoreError::Failed(error.to_string()))
            }
            Err(error) => Err(link.judge(error.kind(), error).await),
        }
    }

    pub(super) async fn release(self) {
        end_session(&self.session).await;
    }
}

/// Content that counts as changed when its lease is lost, as after the laptop has slept.
pub(super) struct Leased<S> {
    source: S,
    session: Option<Session>,
}

impl<S> Leased<S> {
    pub(super) fn new(source: S, lease: Option<&DatabaseLease<'_>>) -> Self {
        Leased { source, session: lease.map(|lease| lease.session.clone()) }
    }
}

impl<S: Source> Source for Leased<S> {
    fn length(&self) -> Option<u64> {
        self.source.length()
    }

    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        self.source.next()
    }

    fn again(&mut self, offset: u64, length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        self.source.again(offset, length)
    }

    fn check(&mut self) -> BoxFuture<'_, Result<(), SourceError>> {
        let session = self.session.clone();
        let unchanged = self.source.check();
        Box::pin(async move {
            unchanged.await?;
            let Some(session) = session else { return Ok(()) };
            match timeout(CONFIRM_TIMEOUT, session.confirmed()).await {
                Ok(Ok(())) => Ok(()),
                Ok(Err(_)) | Err(_) => Err(SourceError::Changed("its lease was lost")),
            }
        })
    }
}

/// The upload reports a file that cannot be read.
fn has_header(path: &Path) -> bool {
    let mut start = [0; sqlite::HEADER_BYTES];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut start));
    read.is_ok() && Header::read(&start) == Header::Database
}

/// Returns a session that has the lease of the file.
async fn begin_session(link: &Link, name: String) -> Result<Session, MountError> {
    let volume = Volume::open(&link.client, &link.there, 0).await?;
    let file = volume.record(&name).await?.ok_or(MountError::NotFound)?;
    let lease = Lease::File { name, inode: file.entry().metadata.inode };
    let session = volume.begin(&link.world.host_name(), "gossamer pair").await?;
    let deadline = Instant::now() + ACQUIRE_TIMEOUT;
    loop {
        match session.acquire(&lease).await {
            Ok(()) => return Ok(session),
            Err(MountError::Leased(_)) if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
            Err(error) => {
                end_session(&session).await;
                return Err(error);
            }
        }
    }
}

/// A session that cannot be ended is no longer renewed, so the cluster ends it.
async fn end_session(session: &Session) {
    if let Err(error) = session.end().await {
        tracing::debug!(%error, "the lease of a database is left to expire");
    }
}
