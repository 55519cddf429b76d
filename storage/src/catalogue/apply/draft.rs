//! The changes of a group of entries before they are written.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use gossamer_records::level::{self, Rules};
use gossamer_records::rights::{MEMBER, Rights};
use gossamer_records::setting::Setting;
use gossamer_records::v1::{self, command::Kind};

use super::folder_times::Stamping;
use super::quota::count::Counts;
use crate::catalogue::access::Access;
use crate::catalogue::applied::AppliedState;
use crate::catalogue::digest::Digest;
use crate::catalogue::mounts::Sessions;
use crate::catalogue::moves::Moves;
use crate::catalogue::past::recent::Ended;
use crate::catalogue::rows::bucket;
use crate::catalogue::rows::globals::{self, Globals};
use crate::catalogue::rows::quota::Quotas;
use crate::catalogue::rows::setting::Settings;
use crate::catalogue::rows::snapshot::Snapshot;
use crate::catalogue::rows::state::{self, Mark};
use crate::catalogue::rows::timeline::Timeline;
use crate::changes::piece;
use crate::extents::LockedIndex;
use crate::kv::backend::{BackendError, Batch};
use crate::kv::transaction::Transaction;
use prost::Message;

/// Number of marks that are kept.
const MAX_MARKS: usize = 64;

/// State that is kept in memory as well as in rows. Both are written in the same batch.
#[derive(Clone, Debug, Default)]
pub(in super::super) struct Head {
    pub(in super::super) applied: AppliedState,
    pub(in super::super) globals: Globals,
    pub(in super::super) settings: Settings,
    pub(in super::super) placement: Arc<v1::Placement>,
    /// None while the rows are incomplete.
    pub(in super::super) access: Option<Arc<Access>>,
    /// What `access` was before the rows became incomplete.
    pub(in super::super) former_access: Option<Arc<Access>>,
    /// Those that were not removed, the oldest first.
    pub(in super::super) snapshots: Arc<Vec<Snapshot>>,
    pub(in super::super) mounts: Arc<Sessions>,
    pub(in super::super) moves: Arc<Moves>,
    pub(in super::super) quotas: Arc<Quotas>,
    pub(in super::super) digest: Digest,
    pub(in super::super) marks: VecDeque<Mark>,
    /// The last row that a sweep removed. Empty after a start, until the next sweep.
    pub(in super::super) swept: Bytes,
}

impl Head {
    /// Whether the cluster's level has old records.
    pub(in super::super) fn has_history(&self) -> bool {
        self.globals.level() >= level::HISTORY
    }

    /// Whether the cluster's level has mounts.
    pub(super) fn has_mounts(&self) -> bool {
        self.globals.level() >= level::MOUNTS
    }

    /// Whether the cluster's level has times of folders, and tops.
    pub(super) fn has_folder_times(&self) -> bool {
        self.globals.level() >= level::FOLDER_TIMES
    }

    pub(super) fn has_conditional_renames(&self) -> bool {
        self.globals.level() >= level::CONDITIONAL_RENAMES
    }

    pub(in super::super) fn timeline(&self) -> Timeline {
        self.globals.timeline.unwrap_or_default()
    }

    /// Returns a setting's value, or its default if it was not set.
    pub(in super::super) fn setting(&self, setting: Setting) -> u64 {
        match self.settings.numbers.get(&setting) {
            Some(value) => *value,
            // An upgrade must not make deleted files stay.
            None if setting == Setting::Keep && self.globals.founded_at < level::HISTORY => 0,
            None => setting.default_value(),
        }
    }

    /// Returns how long undo retains the records of a bucket.
    pub(in super::super) fn keep_ms(&self, bucket: &v1::BucketHistory) -> u64 {
        bucket.keep_ms.unwrap_or_else(|| self.setting(Setting::Keep))
    }
}

/// The row of a bucket as it was read, and as it will be written.
#[derive(Clone)]
struct BucketDraft {
    written: v1::BucketHistory,
    changed: v1::BucketHistory,
}

/// A transaction that updates digest and head along with its rows.
#[derive(Clone)]
pub(super) struct Draft<'a> {
    pub(super) txn: Transaction<'a>,
    pub(super) chunks: &'a dyn LockedIndex,
    pub(super) head: Head,
    written_globals: Globals,
    /// Index of the entry being applied.
    pub(super) index: u64,
    /// The leader's time in that entry.
    pub(super) entry_ms: u64,
    /// Number of commands in that entry.
    pub(super) entry_commands: usize,
    /// Number of operations remembered by the entry being applied.
    pub(super) remembered: usize,
    /// Number of commands that the entries have repeated for further names of a file.
    pub(super) repetitions: usize,
    /// The changes of files that the entries have made, for the change feed.
    pub(super) changes: BytesMut,
    /// The large records that the entries have ended.
    pub(super) ended: Vec<Ended>,
    /// The folders with links from which the command being applied has removed a name.
    pub(super) left_folders: BTreeSet<String>,
    pub(super) stamping: Stamping,
    pub(super) counts: Counts,
    /// The buckets that the entry being applied has read.
    buckets: BTreeMap<String, BucketDraft>,
    marked: bool,
}

impl<'a> Draft<'a> {
    pub(super) fn new(txn: Transaction<'a>, chunks: &'a dyn LockedIndex, head: Head) -> Self {
        let written_globals = head.globals.clone();
        let (index, remembered, changes) = (0, 0, BytesMut::new());
        let (ended, buckets) = (Vec::new(), BTreeMap::new());
        Draft {
            txn,
            chunks,
            head,
            written_globals,
            index,
            entry_ms: 0,
            entry_commands: 0,
            remembered,
            repetitions: 0,
            changes,
            ended,
            left_folders: BTreeSet::new(),
            stamping: Stamping::default(),
            counts: Counts::default(),
            buckets,
            marked: false,
        }
    }

    /// Returns the rules by which entries are applied.
    pub(super) fn rules(&self) -> &'static Rules {
        level::rules(self.head.globals.level())
    }

    /// Returns the keys and secrets of members and clients, to be changed. The caller also writes the rows.
    pub(super) fn access(&mut self) -> &mut Access {
        Arc::make_mut(self.head.access.get_or_insert_default())
    }

    /// Returns the name of a requester. Empty for the token and machines.
    pub(super) fn name_of(&self, by: u64) -> String {
        // The move of a folder outlives the key that has begun it.
        let author = self.head.moves.find_author(by);
        let name = author.or_else(|| self.head.access.as_ref().map(|access| access.clients.name(by)));
        name.unwrap_or_default().to_owned()
    }

    /// Returns whether a requester may have this command applied.
    pub(super) fn allows(&self, by: u64, kind: &Kind) -> bool {
        by == MEMBER || self.head.access.as_ref().is_some_and(|access| access.clients.judge(by, kind).is_ok())
    }

    /// Returns whether a requester has these rights for a file, or everywhere in a scope.
    pub(super) fn has_rights(&self, by: u64, needed: Rights, name: &str) -> bool {
        by == MEMBER
            || self.head.access.as_ref().is_some_and(|access| access.clients.rights(by, name).has(needed))
    }

    /// Returns what a bucket retains.
    pub(super) fn bucket(&mut self, name: &str) -> Result<v1::BucketHistory, BackendError> {
        self.bucket_mut(name).copied()
    }

    /// Returns what a bucket retains, to be changed. The row is written at the end of the entry.
    pub(super) fn bucket_mut(&mut self, name: &str) -> Result<&mut v1::BucketHistory, BackendError> {
        Ok(match self.buckets.entry(name.to_owned()) {
            Entry::Occupied(known) => &mut known.into_mut().changed,
            Entry::Vacant(unknown) => {
                let written = bucket::get(&self.txn, name)?;
                &mut unknown.insert(BucketDraft { written, changed: written }).changed
            }
        })
    }

    /// Writes the rows of the buckets that have changed.
    pub(super) fn write_buckets(&mut self) -> Result<(), BackendError> {
        for (name, BucketDraft { written, changed }) in std::mem::take(&mut self.buckets) {
            if changed == written {
                continue;
            }
            match changed.encode_to_vec() {
                row if row.is_empty() => self.remove(bucket::key(&name))?,
                row => self.set(bucket::key(&name), row.into())?,
            }
        }
        Ok(())
    }

    /// Sets a replicated row.
    pub(super) fn set(&mut self, key: Bytes, value: Bytes) -> Result<(), BackendError> {
        if let Some(old) = self.txn.get(&key)? {
            self.head.digest.subtract(&key, &old);
        }
        self.insert(key, value);
        Ok(())
    }

    /// Sets a replicated row that is known not to exist.
    pub(super) fn insert(&mut self, key: Bytes, value: Bytes) {
        self.head.digest.add(&key, &value);
        self.txn.set(key, value);
    }

    /// Removes a replicated row.
    pub(super) fn remove(&mut self, key: Bytes) -> Result<(), BackendError> {
        if let Some(old) = self.txn.get(&key)? {
            self.remove_known(key, &old);
        }
        Ok(())
    }

    /// Removes a replicated row that is known to have this value.
    pub(super) fn remove_known(&mut self, key: Bytes, value: &[u8]) {
        self.head.digest.subtract(&key, value);
        self.txn.remove(key);
    }

    /// Notes a change of a file or folder.
    pub(super) fn changed(&mut self, change: &v1::Change) {
        piece::put(&mut self.changes, change);
    }

    /// Notes that the current record of a file has become the end of a save.
    pub(super) fn finished(&mut self, change: &v1::Change) {
        piece::put_finished(&mut self.changes, change);
    }

    /// Writes the globals if they changed. Called at the end of every entry, so that the digest there does not
    /// depend on how entries are grouped.
    pub(super) fn write_globals(&mut self) -> Result<(), BackendError> {
        if self.head.globals != self.written_globals {
            self.written_globals = self.head.globals.clone();
            self.set(globals::KEY, self.written_globals.encode_to_vec().into())?;
        }
        Ok(())
    }

    /// Notes the current digest as that of the entry with this index.
    pub(super) fn note_mark(&mut self, index: u64) {
        if self.head.marks.len() == MAX_MARKS {
            self.head.marks.pop_front();
        }
        self.head.marks.push_back((index, self.head.digest.to_bytes()));
        self.marked = true;
    }

    /// Returns all changes to write, and the head that is valid once they are written.
    pub(super) fn finish(mut self) -> (Batch, Head) {
        self.txn.set(state::KEY, state::encode(&self.head.applied, self.head.digest));
        if self.marked {
            self.txn.set(state::MARKS_KEY, state::encode_marks(&self.head.marks));
        }
        (self.txn.into_batch(), self.head)
    }
}
