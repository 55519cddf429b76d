//! The session of a mount that writes, and its leases.

use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use gossamer_proto::level;
use gossamer_proto::mount::{LABEL_BYTES, TRUSTED_FOR};
use gossamer_proto::name::internal;
use gossamer_proto::v1::{self, mount_change::Kind};
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use super::renewal::{Renewal, Standing};
use super::{Inode, Marks, MountError, Volume, locks};
use crate::Modified;

/// Identifies a mount session. People see 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionId(pub u64);

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for SessionId {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        u64::from_str_radix(text, 16).map(SessionId)
    }
}

/// What only one session can have at a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lease {
    /// The mounted folder, in which nobody else can then change or lock anything.
    Folder,
    /// The locks of a file. It does not keep others from writing.
    File {
        /// Decides the bucket and the rights.
        name: String,
        /// Identifies the file.
        inode: Inode,
    },
}

/// Makes the changes of a mount. It is renewed until it ends, or until its last clone is dropped.
#[derive(Clone)]
pub struct Session {
    pub(super) volume: Volume,
    pub(super) marks: Marks,
    /// The access time that its writes store.
    pub(super) accessed: Option<Modified>,
    /// The further name that the small files which it creates ask for.
    pub(super) hard_link: Option<Arc<str>>,
    /// Whether the room for its writes is reserved.
    pub(super) is_reserved: bool,
    id: SessionId,
    renewal: Arc<Renewal>,
    temporary_files: Arc<AtomicU64>,
    _renewing: Arc<AbortOnDropHandle<()>>,
}

/// Makes the name of a machine or mount point fit into a session.
pub(crate) fn fit_label(text: &str) -> String {
    let fitting = text.char_indices().take_while(|(at, letter)| at + letter.len_utf8() <= LABEL_BYTES);
    fitting.map(|(_, letter)| if letter.is_control() { '?' } else { letter }).collect()
}

impl Volume {
    /// Begins a session, which needs the right to write somewhere in the folder. Both names are only shown to people.
    pub async fn begin(&self, machine: &str, mount_point: &str) -> Result<Session, MountError> {
        self.begin_within(None, machine, mount_point).await
    }

    /// Begins a session that ends with the SMB session `outer`, if one is given. Such a session needs no right to write.
    pub async fn begin_within(
        &self,
        outer: Option<SessionId>,
        machine: &str,
        mount_point: &str,
    ) -> Result<Session, MountError> {
        if outer == Some(SessionId(0)) {
            return Err(MountError::Ended);
        }
        let kind = v1::MountSession { within: outer.map_or(0, |outer| outer.0), ..Default::default() };
        self.begin_as(kind, machine, mount_point).await
    }

    /// Begins a session that is listed as a standby until it has the lease of its folder.
    pub async fn begin_standby(
        &self,
        application: &v1::Application,
        machine: &str,
        mount_point: &str,
    ) -> Result<Session, MountError> {
        let program = v1::ProgramState { supervision: application.supervision, failing: Vec::new() };
        let mut application =
            v1::Application { failure: fit_label(&application.failure), ..application.clone() };
        if self.client.level() < level::SUPERVISION {
            application.set_supervision(v1::Supervision::None);
            application.failure.clear();
        }
        let kind = v1::MountSession { application: Some(application), ..Default::default() };
        let session = self.begin_as(kind, machine, mount_point).await?;
        *session.renewal.program.lock() = Some(program);
        Ok(session)
    }

    /// Leaves a session behind, which says that the program of a service should run. `failure` is why it does not, or empty if nothing
    /// has failed. Below [`level::SUPERVISION`], it does nothing.
    pub async fn note_service(
        &self,
        failure: String,
        machine: &str,
        mount_point: &str,
    ) -> Result<(), MountError> {
        if self.client.level() >= level::SUPERVISION {
            let note = v1::Application {
                supervision: v1::Supervision::Service.into(),
                failure,
                ..Default::default()
            };
            self.begin_standby(&note, machine, mount_point).await?;
        }
        Ok(())
    }

    /// Begins a session that has the further fields of `kind`.
    async fn begin_as(
        &self,
        kind: v1::MountSession,
        machine: &str,
        mount_point: &str,
    ) -> Result<Session, MountError> {
        let id = SessionId(self.client.0.world.random.number().max(1));
        let renewal = Arc::new(Renewal::new(self.client.0.operations.now()));
        let begun = v1::MountSession {
            id: id.0,
            folder: self.folder().to_owned(),
            machine: fit_label(machine),
            mount_point: fit_label(mount_point),
            ..kind
        };
        self.client.change_mount(None, Kind::Begin(begun)).await?;
        let renewing = AbortOnDropHandle::new(tokio::spawn(renewal.clone().run(self.client.clone(), id)));
        Ok(Session {
            volume: self.clone(),
            marks: Marks::default(),
            accessed: None,
            hard_link: None,
            is_reserved: false,
            id,
            renewal,
            temporary_files: Arc::default(),
            _renewing: Arc::new(renewing),
        })
    }
}

impl Session {
    /// Its id.
    pub fn id(&self) -> SessionId {
        self.id
    }

    /// Asks once for a lease. If another session has it, that one is told, or ended if it is silent. The same lease must not be released
    /// meanwhile.
    pub async fn acquire(&self, lease: &Lease) -> Result<(), MountError> {
        let (lease, sent) = (self.encoded(lease), self.volume.client.0.operations.now());
        let inode = lease.inode;
        let acquired = self.change(Kind::Acquire(lease)).await.map(drop);
        if acquired.is_ok() && !self.is_confirmed() {
            // The leader counts it as a renewal.
            self.renewal.note(Standing::Confirmed(sent));
        }
        if matches!(acquired, Ok(()) | Err(MountError::Unknown(_))) {
            let mut leases = self.renewal.leases.lock();
            if leases.insert(inode) && leases.len() == 1 {
                self.renewal.due.notify_one();
            }
        }
        acquired
    }

    /// Gives a lease back, if the session has it.
    pub async fn release(&self, lease: &Lease) -> Result<(), MountError> {
        let lease = self.encoded(lease);
        let inode = lease.inode;
        self.change(Kind::Release(lease)).await?;
        self.renewal.leases.lock().remove(&inode);
        Ok(())
    }

    /// Returns a lock of another mount that is in the way of `wanted`. Changes no lease.
    pub async fn test_lock(
        &self,
        file: &Lease,
        wanted: v1::ByteLock,
    ) -> Result<Option<v1::ByteLock>, MountError> {
        let file = Some(self.encoded(file));
        let question = v1::LockQuestion { file, lock: Some(wanted), session: self.id.0, number: 0 };
        locks::ask_leader(&self.volume.client, question).await
    }

    /// Sets what answers these questions of other mounts. Until then, each lease counts as a lock on its whole file.
    pub fn answer_lock_tests(
        &self,
        find_conflict: impl Fn(Inode, v1::ByteLock) -> Option<v1::ByteLock> + Send + Sync + 'static,
    ) {
        self.renewal.find_conflict.get_or_init(|| Box::new(find_conflict));
    }

    /// Sets what the next renewals of an exclusive mount say about the services of its program.
    pub fn report_failing(&self, mut failing: Vec<v1::FailingService>) {
        failing.truncate(gossamer_proto::report::application::MAX_FAILING_SERVICES);
        for service in &mut failing {
            service.name = fit_label(&service.name);
            service.cause = fit_label(&service.cause);
        }
        self.renewal.program.lock().get_or_insert_default().failing = failing;
    }

    /// Waits until the cluster asks this session to stop its program, and to leave its folder to a standby.
    pub async fn handover_requested(&self) {
        self.renewal.handover.cancelled().await;
    }

    /// Its file leases that others have asked for between the last two renewals.
    pub fn wanted(&self) -> watch::Receiver<Vec<Lease>> {
        self.renewal.wanted.subscribe()
    }

    /// Whether no other session can have got one of its leases by now, unless a person has ended this one.
    pub fn is_confirmed(&self) -> bool {
        let clock = &*self.volume.client.0.world.clock;
        matches!(*self.renewal.standing.borrow(), Standing::Confirmed(sent) if sent.is_within(TRUSTED_FOR, clock))
    }

    /// Waits without a time limit until the session [is confirmed](Session::is_confirmed), or has ended.
    pub async fn confirmed(&self) -> Result<(), MountError> {
        let mut standing = self.renewal.standing.subscribe();
        while !self.is_confirmed() {
            self.renewal.due.notify_one();
            if self.is_ended() || standing.changed().await.is_err() {
                return Err(MountError::Ended);
            }
        }
        Ok(())
    }

    /// Whether the session is known to have ended.
    pub fn is_ended(&self) -> bool {
        self.renewal.is_ended()
    }

    /// Waits until that is so.
    pub async fn ended(&self) {
        // This cannot fail, because the session has the other end.
        let _ =
            self.renewal.standing.subscribe().wait_for(|standing| matches!(standing, Standing::Ended)).await;
    }

    /// Ends the session, with its leases and temporary files.
    pub async fn end(&self) -> Result<(), MountError> {
        self.renewal.note(Standing::Ended);
        match self.volume.client.end_mount(self.id).await {
            Err(MountError::NotFound) => Ok(()),
            ended => ended,
        }
    }

    /// A new name that has the rights of `name`, and ends with the session.
    pub(super) fn temporary_name(&self, name: &str) -> String {
        internal::temporary(name, self.id.0, self.temporary_files.fetch_add(1, Ordering::Relaxed))
    }

    pub(super) async fn change(&self, kind: Kind) -> Result<u64, MountError> {
        self.noting_end(self.volume.client.change_mount(Some(self.id), kind).await)
    }

    /// A change may learn of the end before a renewal does.
    pub(super) fn noting_end<T>(&self, result: Result<T, MountError>) -> Result<T, MountError> {
        if let Err(MountError::Ended) = result {
            self.renewal.note(Standing::Ended);
        }
        result
    }

    fn encoded(&self, lease: &Lease) -> v1::MountLease {
        match lease {
            Lease::Folder => v1::MountLease { name: self.volume.folder().to_owned(), inode: 0 },
            Lease::File { name, inode } => {
                v1::MountLease { name: internal::owner(name).to_owned(), inode: inode.0 }
            }
        }
    }
}
