//! The catalogue is the replicated state of the cluster: files, node ids, settings, remembered operations and a few counters,
//! stored as rows of one ordered map: [`crate::kv`].
//!
//! # Layout
//! - `rows`: keys and values of every kind of row
//! - `apply`: applies committed entries, one file per command
//! - [`access`]: how the members recognize each other; [`client_keys`]: keys of people and programs, and what each may do;
//!   [`makers`]: the keys that limit others; [`key_groups`]: the groups that add to them; [`reasons`]: why a key has its rights
//! - [`logins`]: the rules for their passwords and child keys; [`links`]: those for guarded links; [`administrators`]
//! - [`provider`]: people who sign in with OpenID Connect
//! - [`applied`]: results of commands
//! - `digest`: a digest of all replicated rows, updated with every change
//! - [`freeze`]: a view of the rows as of one entry, while apply continues
//! - `read`: look-ups; `groups`: listings in which names are grouped; [`nodes`]: the nodes that the log names, kept in memory
//! - [`past`]: look-ups of old records; [`mounts`]: mount sessions, and the look-ups of mounts
//! - [`moves`]: folders that move in steps, and what waits for them
//! - [`quotas`]: what each bucket holds, and may hold
//! - `replace`: replaces all rows by those of a snapshot; [`backup`]: exports them, and imports them into a restored cluster
//! - [`chunk_refs`]: what the catalogue needs from the chunk store
//! - `bulk`: completes the references that older programs have written; `content`: the chunks of all files, in order
//!
//! # Invariants
//! - The replicated rows depend only on the log entries. Rows, applied position and digest are written in one batch.
//! - Nothing is read or applied while rows are being replaced, or after a replacement was interrupted.
//!
//! # What it does not guarantee
//! - The catalogue may not survive a machine crash. It is then restored from snapshot and log.

pub mod access;
pub mod administrators;
pub mod applied;
mod apply;
pub mod backup;
mod bulk;
pub mod chunk_refs;
pub mod client_keys;
pub(crate) mod content;
pub(crate) mod digest;
pub mod freeze;
mod groups;
pub mod hard_links;
pub mod key_groups;
pub mod links;
pub mod logins;
pub mod makers;
pub mod mounts;
pub mod moves;
pub mod nodes;
pub mod past;
pub mod provider;
pub mod quotas;
mod read;
pub mod reasons;
mod replace;
mod rows;
#[cfg(test)]
pub(crate) mod tests;
pub mod user_groups;
pub mod users;

use std::sync::Arc;

use gossamer_records::level;
use gossamer_records::setting::{Setting, TextSetting};
use gossamer_records::v1;
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;

use super::changes::Changes;
use super::kv::backend::{Backend, BackendError};
use super::kv::transaction::Transaction;
use super::position::Position;
use access::Access;
pub use applied::{Applied, AppliedState};
use apply::draft::Head;
use chunk_refs::ChunkRefs;
use nodes::Nodes;
use past::recent::RecentlyEnded;
use rows::{globals, placement, setting, snapshot, state};

/// Id of the node that founded the cluster.
pub const FOUNDER: u64 = rows::member::FOUNDER;

/// One committed log entry, in the form that apply takes.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The entry's position in the log.
    pub at: Position,
    /// The entry's content.
    pub payload: Payload,
}

/// Content of a log entry.
#[derive(Clone, Debug)]
pub enum Payload {
    /// No content: the first entry of a new leader.
    Blank,
    /// A batch of commands.
    Batch(v1::Batch),
    /// The voters and replicas from this entry on.
    Membership(v1::Membership),
    /// A higher level from the next entry on.
    Raise(v1::Raise),
}

/// The catalogue, shared by apply, reads and snapshots. All methods block. Those that return no `Result` block only for a moment.
pub struct Catalogue {
    backend: Arc<dyn Backend>,
    chunks: Arc<dyn ChunkRefs>,
    /// Held while replicated rows are written or frozen, or old records are read.
    write_lock: Mutex<()>,
    /// Locked for reading by look-ups and for writing while rows are replaced. False if a replacement was interrupted.
    whole: RwLock<bool>,
    head: RwLock<Arc<Head>>,
    /// The nodes as they were last read.
    nodes: Mutex<Option<Arc<Nodes>>>,
    /// Signals that `access`, the level, the settings or the number of noted changes in the head may have changed.
    access_changed: watch::Sender<()>,
    /// The feed that gets every change of a file or folder for watchers, if there is one.
    changes: Option<Arc<Changes>>,
    recently_ended: Mutex<RecentlyEnded>,
}

/// Returns how far the log has been applied to a store that may otherwise be incomplete.
pub fn applied_to(backend: &dyn Backend) -> Result<AppliedState, BackendError> {
    let (applied, _) = rows::state::decode(backend.get(&rows::state::KEY)?)?;
    Ok(applied)
}

impl Catalogue {
    /// Opens the catalogue in `backend`. If its replacement by a snapshot was interrupted, it opens as if nothing were applied,
    /// and refuses all access until it is replaced again.
    pub fn open(backend: Arc<dyn Backend>, chunks: Arc<dyn ChunkRefs>) -> Result<Self, BackendError> {
        let whole = backend.get(&state::REPLACING_KEY)?.is_none();
        let (applied, digest) = state::decode(backend.get(&state::KEY)?)?;
        let head = Head {
            applied,
            globals: globals::decode(backend.get(&globals::KEY)?)?,
            settings: setting::read(&*backend)?,
            placement: placement::decode(backend.get(&placement::KEY)?)?,
            access: if whole { Some(Arc::new(Access::read(&*backend)?)) } else { None },
            snapshots: snapshot::existing(&Transaction::new(&*backend))?,
            mounts: mounts::Sessions::read(&Transaction::new(&*backend))?,
            moves: moves::Moves::read(&Transaction::new(&*backend))?,
            quotas: rows::quota::read_all(&Transaction::new(&*backend))?,
            digest,
            marks: state::decode_marks(backend.get(&state::MARKS_KEY)?)?,
            ..Head::default()
        };
        chunks.lock().place(&head.placement);
        chunks.follow_level(head.globals.level());
        Ok(Catalogue {
            backend,
            chunks,
            write_lock: Mutex::default(),
            whole: RwLock::new(whole),
            head: RwLock::new(Arc::new(head)),
            nodes: Mutex::default(),
            access_changed: watch::Sender::default(),
            changes: None,
            recently_ended: Mutex::default(),
        })
    }

    /// Adds all changes from now on to this feed.
    pub fn with_changes(self, changes: Arc<Changes>) -> Self {
        let catalogue = Catalogue { changes: Some(changes), ..self };
        catalogue.resume_feed(&catalogue.applied());
        catalogue
    }

    /// Makes the feed begin after the last applied entry if it lacks changes before that.
    fn resume_feed(&self, applied: &AppliedState) {
        if let (Some(feed), Some(at)) = (&self.changes, applied.at) {
            feed.resume_after(at.index);
        }
    }

    /// Returns how far the log has been applied.
    pub fn applied(&self) -> AppliedState {
        self.head().applied.clone()
    }

    /// Returns the first entry that would have to be applied again if the process were killed now, if there is one.
    pub fn unsettled(&self) -> Result<Option<u64>, BackendError> {
        let (settled, _) = state::decode(self.backend.settled()?)?;
        let next = settled.at.map_or(0, |at| at.index + 1);
        Ok((settled.at < self.head().applied.at).then_some(next))
    }

    /// Returns the cluster's [`level`](gossamer_records::level).
    pub fn level(&self) -> u32 {
        self.head().globals.level()
    }

    /// Returns the level to which the cluster was raised when it was new. That is the first level if an older program founded the cluster.
    pub fn founded_at(&self) -> u32 {
        self.head().globals.founded_at.max(level::FIRST)
    }

    /// Returns the keys and secrets with which the members recognize each other. None while the rows are being replaced.
    pub fn access(&self) -> Option<Arc<Access>> {
        self.head().access.clone()
    }

    /// Returns [`Catalogue::access`] or, while the rows are being replaced, what it was before. Connections that last go by this.
    pub fn last_known_access(&self) -> Option<Arc<Access>> {
        let head = self.head();
        head.access.as_ref().or(head.former_access.as_ref()).cloned()
    }

    /// Returns whether a node was removed, as far as the log has been applied. False while the rows are being replaced.
    pub fn has_removed(&self, node: u64) -> bool {
        self.access().is_some_and(|access| access.removed.contains(&node))
    }

    /// Returns whether a node is a far replica, as far as the log has been applied.
    pub fn is_far(&self, node: u64) -> bool {
        self.last_known_access().is_some_and(|access| access.far.contains_key(&node))
    }

    /// Returns the far replicas, as far as the log has been applied.
    pub fn far_replicas(&self) -> std::collections::BTreeMap<u64, v1::FarState> {
        self.last_known_access().map(|access| access.far.clone()).unwrap_or_default()
    }

    /// Returns a channel that signals when [`Catalogue::access`], [`Catalogue::level`], [`Catalogue::noted`], the placement or a
    /// setting may have changed, or a [move](Catalogue::moves) has begun or ended. Other entries cause no signal.
    pub fn access_changes(&self) -> watch::Receiver<()> {
        self.access_changed.subscribe()
    }

    /// Returns which nodes store the content of large files. While the rows are being replaced, that is the default.
    pub fn placement(&self) -> Arc<v1::Placement> {
        self.head().placement.clone()
    }

    /// Returns the last applied entry, and the partnership after it.
    pub fn partnership(&self) -> (Option<Position>, Option<v1::Partnership>) {
        let head = self.head();
        (head.applied.at, head.globals.partnership)
    }

    /// Returns the folders that move in steps, and those that did so last.
    pub fn moves(&self) -> Arc<moves::Moves> {
        self.head().moves.clone()
    }

    /// Returns the number of files.
    pub fn file_count(&self) -> u64 {
        self.head().globals.files
    }

    /// Returns the number of files and old records.
    pub fn record_count(&self) -> u64 {
        let v1::Retained { undo, snapshots, versions } = self.retained();
        self.file_count()
            + [undo, snapshots, versions].iter().flatten().map(|usage| usage.records).sum::<u64>()
    }

    /// Returns the number of the last applied Collect.
    pub fn collect_number(&self) -> u64 {
        self.head().globals.collect_number
    }

    /// Returns the generation that Expire opened last, and how many operations have been remembered since.
    pub fn operations(&self) -> (u64, u64) {
        let head = self.head();
        (head.globals.generation, head.globals.operations)
    }

    /// Returns whether rows of expired operations are left.
    pub fn has_expired_operations(&self) -> bool {
        let head = self.head();
        head.globals.oldest_generation + 2 <= head.globals.generation
    }

    /// Returns an upper bound for the size of all rows, if the store knows one. May wait for the disk.
    pub fn row_bytes(&self) -> Option<u64> {
        self.backend.row_bytes()
    }

    /// Returns how many changes of keys, machines, settings, hooks, mirrors and the token were noted. The number grows with each such
    /// change.
    pub fn noted(&self) -> u64 {
        self.head().globals.changes
    }

    /// Returns the value to which a setting was set, if it was.
    pub fn set_to(&self, setting: Setting) -> Option<u64> {
        self.head().settings.numbers.get(&setting).copied()
    }

    /// Returns a setting's value, or its default if it was not set.
    pub fn setting(&self, setting: Setting) -> u64 {
        self.head().setting(setting)
    }

    /// Returns whether the setting `keep` is the default that gives way on filling disks (ADR 139).
    pub fn keep_gives_way(&self) -> bool {
        self.head().keep_gives_way()
    }

    /// Returns the entry in which undo last gave way to filling disks, or 0.
    pub fn shortened_at(&self) -> u64 {
        self.head().globals.shortened_at
    }

    /// Returns a setting's text, which is empty if it was not set.
    pub fn text(&self, setting: TextSetting) -> String {
        self.head().settings.texts.get(&setting).cloned().unwrap_or_default()
    }

    /// Returns the current digest of the replicated rows.
    pub fn digest(&self) -> [u8; 32] {
        self.head().digest.to_bytes()
    }

    /// Returns the digest noted at a Mark. It is known only if this node applied that entry (a snapshot may have skipped it) and
    /// the Mark is among the last 64.
    pub fn digest_at(&self, index: u64) -> Option<[u8; 32]> {
        self.head().marks.iter().find(|mark| mark.0 == index).map(|mark| mark.1)
    }

    /// Passes all writes on to the operating system.
    pub fn flush(&self) -> Result<(), BackendError> {
        self.backend.flush()
    }

    fn head(&self) -> Arc<Head> {
        Arc::clone(&self.head.read())
    }

    fn set_head(&self, head: Arc<Head>) {
        let known =
            |head: &Head| (head.globals.level(), head.globals.changes, head.access.as_ref().map(Arc::as_ptr));
        self.chunks.follow_level(head.globals.level());
        let now = Arc::clone(&head);
        let before = std::mem::replace(&mut *self.head.write(), head);
        if known(&before) != known(&now)
            || before.settings != now.settings
            || before.placement.index != now.placement.index
            || before.moves.ids_under_way().ne(now.moves.ids_under_way())
        {
            self.access_changed.send_replace(());
        }
    }

    fn check_whole(&self) -> Result<(), BackendError> {
        let whole = *self.whole.read();
        if whole { Ok(()) } else { Err(BackendError::Replacing) }
    }
}
