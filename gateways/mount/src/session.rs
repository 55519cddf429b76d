//! The mount session under which changes are made, and what follows from its end.
//!
//! # Invariants
//! - Nothing that a program did under a lease of one session is sent under the next.
//! - An exclusive mount has only one session, and so has one within an SMB session.

use gossamer_client::mount::{MountError, Session};
use rustix::io::{Errno, Result};

use crate::error::errno_of;
use crate::names::path;
use crate::node::{Node, NodeId, Place};
use crate::refusal::refuse;
use crate::state::{FileSystem, State};

impl FileSystem {
    /// The present session, or a new one if that has ended.
    pub(crate) async fn session(&self) -> Result<Session> {
        let _beginning = self.beginning.lock().await;
        let session = self.state().session.clone().ok_or(Errno::ACCESS)?;
        if !session.is_ended() {
            return Ok(session);
        }
        if self.config.access.has_one_session() {
            return Err(Errno::IO);
        }
        self.state().fence();
        self.unlocked.notify_waiters();
        self.stored.notify_waiters();
        let session = Box::pin(self.volume.begin(&self.config.machine, &self.mount_point))
            .await
            .map_err(errno_of(&self.config.folder))?;
        self.state().session = Some(session.clone());
        Ok(session)
    }

    /// Sends a change of a path that a program asked for after so many evictions. It is repeated if a session without leases has ended.
    pub(crate) async fn send<T, F>(
        &self,
        evictions: u64,
        path: &str,
        change: impl Fn(Session) -> F,
    ) -> Result<T>
    where
        F: Future<Output = std::result::Result<T, MountError>>,
    {
        loop {
            let session = self.session().await?;
            if self.state().evictions != evictions {
                return Err(Errno::IO);
            }
            match Box::pin(change(session.clone())).await {
                Err(MountError::Ended) if session.is_ended() => {}
                done => return done.map_err(errno_of(path)),
            }
        }
    }
}

impl State {
    /// Fails unless this node may be changed now. Returns the number of evictions, for [`FileSystem::send`].
    pub(crate) fn admit(&mut self, id: NodeId) -> Result<u64> {
        if self.node(id)?.place.is_read_only() {
            return Err(Errno::ROFS);
        }
        self.session.as_ref().ok_or(Errno::ACCESS)?;
        if self.node(id)?.writers > 0 {
            // The right may have been revoked since the file was opened.
            self.require_write_right(id)?;
        }
        if self.is_stopping || !self.fenced.is_empty() { Err(Errno::IO) } else { Ok(self.evictions) }
    }

    /// Whether the key may write a file, or everything in a folder, as far as the cluster has said.
    pub(crate) fn has_write_right(&self, node: &Node) -> bool {
        self.session.is_some()
            && match node.place {
                Place::Kept | Place::Removed => true,
                _ if node.place.is_read_only() => false,
                _ if node.entry.is_folder() => self.may_write(&path::folder(&node.path)),
                _ => self.may_write(&node.path),
            }
    }

    /// The cluster tells nothing to a key that may read nothing.
    pub(crate) fn may_write(&self, name: &str) -> bool {
        self.rights.is_write_only(name) || (self.rights.reads_in("") && self.writable.covers(name))
    }

    pub(crate) fn require_write_right(&self, id: NodeId) -> Result<()> {
        let node = self.nodes.get(&id).ok_or(Errno::STALE)?;
        if self.has_write_right(node) {
            return Ok(());
        }
        Err(refuse(&node.path, "the key of this mount may not write there", Errno::ACCESS))
    }

    /// Gives up all that depended on a session that has ended.
    fn fence(&mut self) {
        let leases = std::mem::take(&mut self.leases);
        let had_locks = leases.values().any(|lease| lease.was_locked);
        if had_locks {
            tracing::warn!(
                "this mount has lost its file locks; writes fail until the locked files are closed"
            );
            self.evictions += 1;
        }
        for id in leases.into_keys() {
            self.fenced.extend(self.locks.remove(id, |_| true).iter().map(|lock| lock.handle));
        }
        for id in self.dirty.keys().copied().collect::<Vec<_>>() {
            if had_locks || self.node(id).is_ok_and(|node| node.has_staged()) {
                self.lose_draft(id, Errno::IO);
            }
        }
    }
}
