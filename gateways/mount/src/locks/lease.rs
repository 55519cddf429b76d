//! Acquires and releases the mount leases on files. A lease outlasts its locks, because databases lock several times for each transaction.
//!
//! # Invariants
//! - All that was written is stored before a lease is released under which there were locks.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use gossamer_client::mount::{Inode, Lease, MountError, Session};
use rustix::io::Result;
use tokio::time::Instant;

use crate::node::NodeId;
use crate::state::FileSystem;

pub(crate) const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a lease is kept that nobody uses or wants.
const IDLE_TIME: Duration = Duration::from_secs(10);
/// How long other mounts have to take a lease that was released for them.
const YIELD_TIME: Duration = Duration::from_millis(150);
const CONCURRENT_RELEASES: usize = 32;

pub(crate) struct HeldLease {
    lease: Lease,
    since: Instant,
    used: Instant,
    phase: Phase,
    pub(crate) was_locked: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Held,
    /// Another mount gets it as soon as there is no lock.
    Wanted,
    Releasing,
}

impl HeldLease {
    /// Whether it has been held without a break since then.
    pub(super) fn is(&self, since: Instant) -> bool {
        self.since == since && self.phase != Phase::Releasing
    }
}

/// What allows this mount to decide about the locks of a file.
#[derive(Clone, Copy)]
pub(super) enum Cover {
    /// It has the whole folder, or cannot write to the file.
    Local,
    /// The lease that was acquired at this time.
    Lease(Instant),
}

impl FileSystem {
    /// `None` if another mount has the lease.
    pub(super) async fn cover(self: &Arc<Self>, id: NodeId) -> Result<Option<Cover>> {
        if self.state().session.is_none() || self.with_node(id, |node| node.place.is_private())? {
            return Ok(Some(Cover::Local));
        }
        loop {
            let session = self.session().await?;
            let held = {
                let mut state = self.state();
                let is_locked = state.locks.is_locked(id);
                state.leases.get_mut(&id).map(|held| {
                    held.used = Instant::now();
                    (is_locked || held.phase == Phase::Held).then_some(held.since)
                })
            };
            let cover = match held {
                _ if self.is_exclusive() => Cover::Local,
                Some(Some(since)) => Cover::Lease(since),
                Some(None) => {
                    tokio::time::sleep(YIELD_TIME).await;
                    continue;
                }
                None => match self.detach(async move |fs| fs.acquire(id).await).result().await? {
                    Ok(()) | Err(MountError::Ended) => continue,
                    Err(MountError::Leased(_)) => return Ok(None),
                    Err(MountError::Denied(_)) => return Ok(Some(Cover::Local)),
                    Err(error) => return Err(self.errno_at(id)(error)),
                },
            };
            match session.confirmed().await {
                Err(MountError::Ended) => {}
                confirmed => return confirmed.map(|()| Some(cover)).map_err(self.errno_at(id)),
            }
        }
    }

    async fn acquire(&self, id: NodeId) -> Result<std::result::Result<(), MountError>> {
        let _leasing = self.leasing.lock().await;
        if self.state().leases.contains_key(&id) {
            return Ok(Ok(()));
        }
        let lease = self.with_node(id, |node| Lease::File {
            name: node.path.clone(),
            inode: node.entry.metadata.inode,
        })?;
        let session = self.session().await?;
        let acquired = Box::pin(session.acquire(&lease)).await;
        let (mut state, since) = (self.state(), Instant::now());
        if acquired.is_ok() && !session.is_ended() {
            state
                .leases
                .insert(id, HeldLease { lease, since, used: since, phase: Phase::Held, was_locked: false });
        }
        Ok(acquired)
    }

    /// Releases idle and wanted leases until the session ends.
    pub(crate) async fn tend_leases(self: &Arc<Self>) {
        let Ok(session) = self.session().await else { return };
        super::question::answer_others(self, &session);
        let mut wishes = session.wanted();
        while !session.is_ended() {
            let is_any_wanted = self.state().leases.values().any(|held| held.phase != Phase::Held);
            let pause = if is_any_wanted { LEASE_POLL_INTERVAL / 2 } else { IDLE_TIME / 10 };
            let wanted = match tokio::time::timeout(pause, wishes.changed()).await {
                Ok(Ok(())) => wishes.borrow_and_update().clone(),
                Ok(Err(_)) => return,
                Err(_) => Vec::new(),
            };
            self.release_leases(&session, wanted, IDLE_TIME).await;
        }
    }

    pub(crate) async fn release_leases(
        self: &Arc<Self>,
        session: &Session,
        mut wanted: Vec<Lease>,
        idle_for: Duration,
    ) {
        let _leasing = self.leasing.lock().await;
        let (mut due, mut had_locks) = (Vec::new(), false);
        {
            let state = &mut *self.state();
            for (id, held) in state.leases.iter_mut().filter(|_| !session.is_ended()) {
                if wanted.extract_if(.., |lease| inode(lease) == inode(&held.lease)).count() > 0 {
                    held.phase = Phase::Wanted;
                }
                if !state.locks.is_locked(*id)
                    && (held.phase != Phase::Held || held.used.elapsed() >= idle_for)
                {
                    held.phase = Phase::Releasing;
                    had_locks |= held.was_locked;
                    due.push(held.lease.clone());
                }
            }
        }
        if had_locks {
            // The handles report what fails. Calls that were interrupted may still be changing names.
            let _ = self.commit_all().await;
            drop(self.paths.write().await);
        }
        // The rest are leases that this mount does not know of: an answer was lost, or a release has failed.
        due.extend(wanted.into_iter().filter(|lease| *lease != Lease::Folder));
        let releases =
            futures_util::stream::iter(due).for_each_concurrent(CONCURRENT_RELEASES, |lease| async move {
                if let Err(error) = Box::pin(session.release(&lease)).await {
                    tracing::debug!(%error, "a mount lease was not released");
                }
            });
        releases.await;
        self.state().leases.retain(|_, held| held.phase != Phase::Releasing);
    }
}

fn inode(lease: &Lease) -> Option<Inode> {
    if let Lease::File { inode, .. } = lease { Some(*inode) } else { None }
}
