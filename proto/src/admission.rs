//! Tracks the open encrypted connections by machine, so that a machine that is no longer known loses them at once. Connections that have
//! proven only a token end some time after that token was replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::task::Context;

use futures_util::task::AtomicWaker;
use tokio::time::Instant;

use crate::machine_key::PublicKey;

/// The open connections of a process. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Admissions(Arc<Mutex<OpenConnections>>);

#[derive(Default)]
struct OpenConnections {
    /// Number of the next connection.
    next: u64,
    /// By the machine's key, if it has shown one, and the connection's number.
    connections: BTreeMap<(Option<PublicKey>, u64), Arc<Revocation>>,
}

/// The kind of credential with which a connection was admitted.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum AdmittedAs {
    /// The cluster's token, or the key of a machine.
    #[default]
    Member,
    /// The key of a person or program, or the token of guests.
    Other,
}

/// Tells the tasks that read and write on a connection that it has ended.
#[derive(Default)]
struct Revocation {
    admitted_as: AdmittedAs,
    is_revoked: AtomicBool,
    /// Set once the token that was proven has been replaced. No timer is needed: the connection fails when it is next used.
    expires: OnceLock<Instant>,
    reader: AtomicWaker,
    writer: AtomicWaker,
}

impl Admissions {
    /// Admits a connection to the machine with this key.
    pub(crate) fn admit(&self, key: Option<PublicKey>, admitted_as: AdmittedAs) -> Admission {
        let revocation = Arc::new(Revocation { admitted_as, ..Revocation::default() });
        let mut open = self.open();
        let id = (key, open.next);
        open.next += 1;
        open.connections.insert(id, revocation.clone());
        Admission { all: self.clone(), id, revocation }
    }

    /// Ends all connections to this machine.
    pub(crate) fn revoke(&self, key: PublicKey) {
        let of_machine = (Some(key), 0)..=(Some(key), u64::MAX);
        let revoked: Vec<_> = self.open().connections.range(of_machine).map(|(_, one)| one.clone()).collect();
        for revocation in revoked {
            revocation.is_revoked.store(true, Ordering::Release);
            revocation.reader.wake();
            revocation.writer.wake();
        }
    }

    /// Makes the connections of members expire at this time, unless they end sooner or lead to one of these `machines`.
    pub(crate) fn expire(&self, at: Instant, machines: &BTreeSet<PublicKey>) {
        for ((key, _), revocation) in &self.open().connections {
            if revocation.admitted_as == AdmittedAs::Member && key.is_none_or(|key| !machines.contains(&key))
            {
                revocation.expires.get_or_init(|| at);
            }
        }
    }

    fn open(&self) -> MutexGuard<'_, OpenConnections> {
        self.0.lock().expect("nothing panics while holding it")
    }
}

/// The permission for one connection, which belongs to it.
pub(crate) struct Admission {
    all: Admissions,
    id: (Option<PublicKey>, u64),
    revocation: Arc<Revocation>,
}

impl Admission {
    /// Fails if the connection has to end. Otherwise registers the reading task, to be woken if the connection is revoked.
    pub(crate) fn check_reader(&self, cx: &Context<'_>) -> io::Result<()> {
        self.check(&self.revocation.reader, cx)
    }

    /// Fails if the connection has to end. Otherwise registers the writing task, to be woken if the connection is revoked.
    pub(crate) fn check_writer(&self, cx: &Context<'_>) -> io::Result<()> {
        self.check(&self.revocation.writer, cx)
    }

    fn check(&self, task: &AtomicWaker, cx: &Context<'_>) -> io::Result<()> {
        // This comes first, so that a revocation in between is not missed.
        task.register(cx.waker());
        if self.revocation.is_revoked.load(Ordering::Acquire) {
            let why = "the key at the other end is no longer known in the cluster";
            return Err(io::Error::new(io::ErrorKind::ConnectionAborted, why));
        }
        if self.revocation.expires.get().is_some_and(|at| Instant::now() >= *at) {
            let why = "the token of this connection was replaced";
            return Err(io::Error::new(io::ErrorKind::ConnectionAborted, why));
        }
        Ok(())
    }
}

impl Drop for Admission {
    fn drop(&mut self) {
        self.all.open().connections.remove(&self.id);
    }
}
