//! `F_GETLK`: whether a lock would be granted. Samba asks this before each read, unless it is told not to.
//!
//! # Invariant
//! A question takes no lease, so it costs no other mount its locks or its unstored writes.

use std::sync::Arc;

use gossamer_client::mount::{Inode, Lease, Session};
use gossamer_proto::v1::ByteLock;
use rustix::io::Result;

use super::{Lock, LockOwner, Sharing};
use crate::node::NodeId;
use crate::state::{FileSystem, State};

/// A process asks about a lock on a file.
pub(crate) struct Question {
    pub(crate) id: NodeId,
    pub(crate) wanted: Lock,
}

impl Question {
    /// Returns a lock that is in the way. One of another machine has no process id.
    pub(crate) async fn find_conflict(self, fs: &FileSystem) -> Result<Option<Lock>> {
        let (session, file) = {
            let mut state = fs.state();
            if let Some(held) = state.locks.conflict(self.id, &self.wanted) {
                return Ok(Some(held.clone()));
            }
            let has_lease = fs.is_exclusive() || state.leases.contains_key(&self.id);
            let session = state.session.clone().filter(|session| !(has_lease && session.is_confirmed()));
            let node = state.node(self.id)?;
            let Some(session) = session.filter(|_| !node.place.is_private()) else {
                return Ok(None);
            };
            (session, Lease::File { name: node.path.clone(), inode: node.entry.metadata.inode })
        };
        let conflict = Box::pin(session.test_lock(&file, encode_lock(&self.wanted)))
            .await
            .map_err(fs.errno_at(self.id))?;
        let held = conflict.filter(|held| held.start < held.end);
        Ok(held.map(|held| Lock {
            range: held.start..held.end,
            sharing: decode_sharing(held),
            pid: 0,
            ..self.wanted
        }))
    }
}

/// Lets the session answer the questions of other mounts.
pub(super) fn answer_others(fs: &Arc<FileSystem>, session: &Session) {
    let fs = Arc::downgrade(fs);
    session.answer_lock_tests(move |inode, wanted| find_own_conflict(&fs.upgrade()?.state(), inode, wanted));
}

fn find_own_conflict(state: &State, inode: Inode, wanted: ByteLock) -> Option<ByteLock> {
    let is_meant = |id: &NodeId| state.nodes.get(id).is_some_and(|node| node.entry.metadata.inode == inode);
    let (range, sharing) = (wanted.start..wanted.end, decode_sharing(wanted));
    let mut held = state.locks.files().filter(|(id, _)| is_meant(id)).flat_map(|(_, locks)| locks);
    held.find(|held| matches!(held.owner, LockOwner::Fcntl(_)) && held.excludes(&range, sharing))
        .map(encode_lock)
}

fn encode_lock(lock: &Lock) -> ByteLock {
    ByteLock {
        start: lock.range.start,
        end: lock.range.end,
        is_exclusive: lock.sharing == Sharing::Exclusive,
    }
}

fn decode_sharing(lock: ByteLock) -> Sharing {
    if lock.is_exclusive { Sharing::Exclusive } else { Sharing::Shared }
}
