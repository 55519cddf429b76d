//! File locks across machines. The cluster gives a [`lease`] on a file to one mount, whose [`table`] then decides between processes.
//! A [`question`] about a lock needs no lease.
//!
//! # Invariants
//! - A shared mount grants a lock only under a lease that was recently confirmed.
//! - Before the first lock on a file is granted, all open files are brought up to date.
//!
//! # What it does not guarantee
//! - Deadlocks are not detected, and waiters are served in no order.

mod lease;
mod question;
mod table;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use rustix::io::{Errno, Result};
use tokio::time::Instant;

use crate::names::find::Freshness;
use crate::node::NodeId;
use crate::state::FileSystem;
use lease::Cover;
pub(crate) use lease::{HeldLease, LEASE_POLL_INTERVAL};
pub(crate) use question::Question;
pub use table::Sharing;
pub(crate) use table::{Lock, LockOwner, Table};

/// All bytes that a lock can cover.
pub(crate) const WHOLE_FILE: Range<u64> = 0..1 << 63;
/// How long a call that must not block waits for another mount to give up a lease that it does not use.
const HANDOVER_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attempt {
    Granted,
    /// A process on this machine is in the way.
    Locked,
    /// Another mount has the lease.
    Leased,
}

impl FileSystem {
    /// Takes a lock, unless somebody else has it. May be dropped.
    pub(crate) async fn try_lock(self: &Arc<Self>, id: NodeId, lock: &Lock) -> Result<Attempt> {
        loop {
            let Some(cover) = self.cover(id).await? else { return Ok(Attempt::Leased) };
            if !self.is_exclusive() && !self.state().locks.is_locked(id) {
                Box::pin(self.catch_up(Freshness::Current)).await?;
            }
            let mut state = self.state();
            if state.fenced.contains(&lock.handle) {
                return Err(Errno::IO);
            }
            if let Cover::Lease(since) = cover {
                let Some(held) = state.leases.get_mut(&id).filter(|held| held.is(since)) else { continue };
                held.was_locked = true;
            }
            let is_free = state.locks.conflict(id, lock).is_none();
            if is_free {
                state.locks.insert(id, lock.clone());
                // It may have replaced an exclusive lock.
                self.unlocked.notify_waiters();
                return Ok(Attempt::Granted);
            }
            drop(state);
            // As in the kernel, `flock` gives up a shared lock for an exclusive one. Two such calls would wait for each other.
            if matches!(lock.owner, LockOwner::Flock(_)) {
                self.unlock_all(id, |held| held.owner == lock.owner);
            }
            return Ok(Attempt::Locked);
        }
    }

    /// Takes a lock for a call that must not block.
    pub(crate) async fn lock_now(self: &Arc<Self>, id: NodeId, lock: &Lock) -> Result<()> {
        let is_granted =
            self.wait_for_handover(id).await? && self.try_lock(id, lock).await? == Attempt::Granted;
        if is_granted { Ok(()) } else { Err(Errno::AGAIN) }
    }

    /// Waits until another attempt may succeed.
    pub(crate) async fn wait_after(&self, attempt: Attempt, id: NodeId, lock: &Lock) {
        if attempt == Attempt::Leased {
            return tokio::time::sleep(LEASE_POLL_INTERVAL).await;
        }
        loop {
            let unlocked = self.unlocked.notified();
            if self.state().locks.conflict(id, lock).is_none() {
                return;
            }
            unlocked.await;
        }
    }

    async fn wait_for_handover(self: &Arc<Self>, id: NodeId) -> Result<bool> {
        let mut refused = None;
        while self.cover(id).await?.is_none() {
            if refused.get_or_insert_with(Instant::now).elapsed() >= HANDOVER_TIME {
                return Ok(false);
            }
            tokio::time::sleep(LEASE_POLL_INTERVAL).await;
        }
        Ok(true)
    }

    pub(crate) fn unlock(&self, id: NodeId, owner: LockOwner, range: &Range<u64>) {
        self.state().locks.unlock(id, owner, range);
        self.unlocked.notify_waiters();
    }

    pub(crate) fn unlock_all(&self, id: NodeId, is_meant: impl Fn(&Lock) -> bool) {
        if !self.state().locks.remove(id, is_meant).is_empty() {
            self.unlocked.notify_waiters();
        }
    }
}
