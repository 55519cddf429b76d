//! What all calls share.
//!
//! # Invariants
//! - Locks are taken in this order: `leasing`, the `asking` of an account, the turns of nodes by their ids, `paths`, `beginning`, `state`.
//! - A node stays while the kernel knows it, or there is work to do for it.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use gossamer_client::Modified;
use gossamer_client::mount::{MountError, Reserving, Session, Volume, Writable};
use gossamer_proto::trace::{self, RequestId, Stage, Trace};
use parking_lot::{Mutex, MutexGuard};
use rustix::io::{Errno, Result};
use tokio::sync::{self, Notify, OwnedMutexGuard, RwLock, Semaphore};
use tokio::time::Instant;

use crate::content::account::Account;
use crate::content::open::{Handle, HandleId, Reopening};
use crate::content::read::MAX_PREFETCHES;
use crate::content::room::Readings;
use crate::content::saves::Saves;
use crate::drops::DropTable;
use crate::error::errno_of;
use crate::kernel::pages::Pages;
use crate::locks::{HeldLease, Table};
use crate::names::budget::NameBudget;
use crate::names::cache::Cache;
use crate::names::key_watch::KeyWatch;
use crate::names::list::Listing;
use crate::names::times::Times;
use crate::names::top::Tops;
use crate::names::versions::KnownSnapshots;
use crate::node::{Node, NodeId, Place, now, plain_folder};
use crate::{Access, Config, KeyRights};

pub(crate) struct FileSystem {
    pub(crate) config: Config,
    pub(crate) mount_point: String,
    pub(crate) volume: Volume,
    pub(crate) started: Modified,
    pub(crate) pages: Pages,
    /// All that uses a path reads this, and never twice. The rename of a folder writes it.
    pub(crate) paths: Arc<RwLock<()>>,
    /// Held while a mount lease is acquired or released.
    pub(crate) leasing: sync::Mutex<()>,
    /// Held while a mount session is replaced.
    pub(crate) beginning: sync::Mutex<()>,
    pub(crate) prefetches: Arc<Semaphore>,
    /// Signals that written data has left memory.
    pub(crate) stored: Notify,
    /// Signals that a file lock was released.
    pub(crate) unlocked: Notify,
    state: Mutex<State>,
}

#[derive(Default)]
pub(crate) struct State {
    /// None if this mount may not write.
    pub(crate) session: Option<Session>,
    /// How often a session has ended while it had leases.
    pub(crate) evictions: u64,
    /// Open files whose locks were lost. Nothing is changed until they are closed.
    pub(crate) fenced: BTreeSet<HandleId>,
    pub(crate) is_stopping: bool,
    pub(crate) writable: Writable,
    pub(crate) rights: KeyRights,
    pub(crate) key_watch: Option<KeyWatch>,
    pub(crate) drops: DropTable,
    pub(crate) snapshots: Option<KnownSnapshots>,

    pub(crate) cache: Cache,
    pub(crate) budget: NameBudget,
    pub(crate) times: Times,
    pub(crate) tops: Tops,
    /// When the newest request was sent whose changes the cache has.
    pub(crate) validated: Option<Instant>,
    pub(crate) exclusive_folders: Vec<String>,
    pub(crate) room: Readings,
    /// By bucket.
    pub(crate) accounts: HashMap<String, Arc<Account>>,
    pub(crate) nodes: HashMap<NodeId, Box<Node>>,
    pub(crate) by_path: BTreeMap<String, NodeId>,

    pub(crate) last_handle: u64,
    pub(crate) handles: HashMap<HandleId, Handle>,
    pub(crate) listings: HashMap<HandleId, Listing>,
    /// When a listing was last read.
    pub(crate) listed: Option<Instant>,
    /// Whether a program has ever asked for extended attributes.
    pub(crate) are_xattrs_read: bool,
    /// By thread id.
    pub(crate) reopening: HashMap<u32, Reopening>,
    /// Open files of which the kernel may have old pages.
    pub(crate) outdated: BTreeSet<NodeId>,

    /// Nodes with a draft, and since when.
    pub(crate) dirty: HashMap<NodeId, Instant>,
    /// Memory of all drafts.
    pub(crate) dirty_bytes: u64,
    /// The nodes at [`Place::Delayed`].
    pub(crate) delayed: BTreeSet<NodeId>,
    /// Those of them that were lost, until a call has reported that.
    pub(crate) unreported: BTreeMap<NodeId, Errno>,
    /// Such a loss that only a call for another file has reported. The exit reports it again.
    pub(crate) lost_after_close: Option<Errno>,
    /// When a draft was last lost.
    pub(crate) lost_at: Option<Instant>,
    /// Files that this mount has patched, and when they were last used.
    pub(crate) patched: HashMap<NodeId, Instant>,
    pub(crate) saves: Saves,

    pub(crate) locks: Table,
    pub(crate) leases: HashMap<NodeId, HeldLease>,
}

/// While this is held, this mount renames no folder.
pub(crate) type StablePaths<'a> = sync::RwLockReadGuard<'a, ()>;

/// The right to change one node.
pub(crate) type Turn = OwnedMutexGuard<()>;

impl FileSystem {
    pub(crate) fn new(config: Config, mount_point: String, volume: Volume, session: Option<Session>) -> Self {
        let times =
            Times { stamps: volume.folder_times().clone(), is_exclusive: config.access == Access::Exclusive };
        let mut state = State { session, times, writable: volume.writable().clone(), ..State::default() };
        state.enter(NodeId::ROOT, &plain_folder(&config.folder), Place::Stored);
        FileSystem {
            config,
            mount_point,
            volume,
            started: now(),
            pages: Pages::default(),
            paths: Arc::default(),
            leasing: sync::Mutex::default(),
            beginning: sync::Mutex::default(),
            prefetches: Arc::new(Semaphore::new(MAX_PREFETCHES)),
            stored: Notify::new(),
            unlocked: Notify::new(),
            state: Mutex::new(state),
        }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    pub(crate) fn is_exclusive(&self) -> bool {
        self.config.access == Access::Exclusive
    }

    pub(crate) fn has_reservations(&self) -> bool {
        Reserving::is_served(self.volume.client())
    }

    pub(crate) fn with_node<T>(&self, id: NodeId, look: impl FnOnce(&mut Node) -> T) -> Result<T> {
        self.state().node(id).map(look)
    }

    pub(crate) fn is_dropped(&self, id: NodeId) -> bool {
        self.with_node(id, |node| matches!(node.place, Place::Dropped)) == Ok(true)
    }

    /// The path of a node, for the log.
    pub(crate) fn path_of(&self, id: NodeId) -> String {
        self.with_node(id, |node| node.path.clone()).unwrap_or_default()
    }

    /// As [`errno_of`], with the path of a node.
    pub(crate) fn errno_at(&self, id: NodeId) -> impl Fn(MountError) -> Errno {
        move |error| errno_of(&self.path_of(id))(error)
    }

    pub(crate) async fn turn(&self, id: NodeId) -> Result<Turn> {
        Ok(self.with_node(id, |node| node.turn.clone())?.lock_owned().await)
    }

    /// Starts work that goes on if its result is dropped. Unless a call has started it, it is a request of its own.
    pub(crate) fn detach<T, F>(self: &Arc<Self>, work: impl FnOnce(Arc<Self>) -> F) -> Detached<T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        let id = RequestId::of_scope().unwrap_or_else(RequestId::generate);
        Detached(tokio::spawn(Trace::begin(Some(id)).scope(Box::pin(work(self.clone())))))
    }
}

pub(crate) struct Detached<T>(tokio::task::JoinHandle<Result<T>>);

impl<T> Detached<T> {
    pub(crate) async fn result(self) -> Result<T> {
        let _stage = trace::enter(Stage::Cluster);
        self.0.await.unwrap_or(Err(Errno::IO))
    }
}

impl State {
    pub(crate) fn node(&mut self, id: NodeId) -> Result<&mut Node> {
        self.nodes.get_mut(&id).map(Box::as_mut).ok_or(Errno::STALE)
    }

    /// Frees what is no longer needed of a node.
    pub(crate) fn tidy(&mut self, id: NodeId) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        if node.handles > 0 || node.draft.is_some() {
            return;
        }
        self.saves.forget(id);
        if self.patched.contains_key(&id) {
            return;
        }
        node.file = None;
        if node.lookups == 0 && id != NodeId::ROOT {
            self.unname(id);
            self.nodes.remove(&id);
        }
    }
}
