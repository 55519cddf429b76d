//! Applies several entries in one batch of the backend, together with the applied position and the digest.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::level;
use gossamer_records::rights::MEMBER;
use gossamer_records::v1::{self, command::Kind};
use prost::Message;

use super::CommandContext;
use super::draft::Draft;
use super::quota::{Charge, count};
use super::{command, expire, folder_times, links, raise};
use crate::catalogue::applied::Applied;
use crate::catalogue::{Catalogue, Entry, Payload};
use crate::changes::piece::Piece;
use crate::extents::{ChunkError, LockedIndex};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Maximum number of entries in one batch: enough to make the cost of the batch itself negligible.
const GROUP_ENTRIES: usize = 256;
/// Maximum bytes of entries in one batch. Bounds how long the chunk index and a snapshot being built have to wait.
const GROUP_BYTES: usize = 1 << 20;
/// A batch ends after the entry that brings it to this many writes to further names of files. One entry can have a thousand.
const GROUP_REPETITIONS: usize = 256;

/// Commands whose inline files match their hashes: index of the entry, and position in it.
type VerifiedPuts = BTreeSet<(u64, u32)>;

impl Catalogue {
    /// Applies entries in order. Returns one result per entry, which contains one per command. An entry that was applied
    /// before is skipped and has an empty result.
    pub fn apply(&self, entries: Vec<Entry>) -> Result<Vec<Vec<Applied>>, BackendError> {
        let mut results = Vec::with_capacity(entries.len());
        let mut rest = &entries[..];
        let only_voter = self.head().applied.only_voter();
        while !rest.is_empty() {
            let applied = self.apply_group(&rest[..group_length(rest)])?;
            rest = &rest[applied.len()..];
            results.extend(applied);
        }
        // A node that is killed and then finds its log damaged learns from the stored rows whether other nodes have a copy.
        if self.head().applied.only_voter() != only_voter
            && let Err(error) = self.flush()
        {
            tracing::warn!(%error, "the catalogue's store does not take the change of voters");
        }
        Ok(results)
    }

    /// Returns the results of the first entries, at least one. The others are left for the next group.
    fn apply_group(&self, group: &[Entry]) -> Result<Vec<Vec<Applied>>, BackendError> {
        // Computed before any lock is taken.
        let (verified, chunks) = self.inline(group);
        let _lock = self.write_lock.lock();
        self.check_whole()?;
        // Held until the batch is written, because the index entry of a chunk must not change meanwhile.
        let index = self.chunks.lock();
        let mut txn = Transaction::new(&*self.backend);
        self.store(&*index, &mut txn, group, &chunks)?;
        let head = self.head().as_ref().clone();
        let mut draft = Draft::new(txn, &*index, head);
        let apply_next =
            |entry| (draft.repetitions < GROUP_REPETITIONS).then(|| draft.entry(entry, &verified));
        let results: Result<Vec<_>, _> = group.iter().map_while(apply_next).collect();
        count::write_rows(&mut draft)?;
        let changes = std::mem::take(&mut draft.changes).freeze();
        let (ended, collect_number) = (std::mem::take(&mut draft.ended), draft.head.globals.collect_number);
        self.recently_ended.lock().add(ended, collect_number);
        let (batch, head) = draft.finish();
        let results = results?;
        let group = &group[..results.len()];
        let first = self.unapplied(group).next().map(|first| first.at.index);
        // The feed comes first: the store must never be ahead of it.
        if let (Some(feed), Some(first), Some(last)) = (&self.changes, first, group.last()) {
            feed.add(first, &Piece { last: last.at.index, changes });
        }
        self.backend.write(batch)?;
        self.set_head(Arc::new(head));
        if let Some(feed) = &self.changes {
            feed.publish();
        }
        Ok(results)
    }

    /// Returns the commands of the group whose inline files are within the size limit and match their hashes, and the bytes of these files.
    fn inline(&self, group: &[Entry]) -> (VerifiedPuts, Vec<(Hash, Bytes)>) {
        let (mut verified, mut chunks) = (VerifiedPuts::new(), Vec::new());
        let inline_bytes = level::rules(self.level()).inline_bytes;
        for entry in self.unapplied(group) {
            let Payload::Batch(batch) = &entry.payload else { continue };
            for (ordinal, command) in (0u32..).zip(&batch.commands) {
                let mut is_verified = true;
                for change in command.changes() {
                    let Some(Kind::Put(put)) = &change.kind else {
                        let trees = change.inline_chunks().filter(|tree| tree.len() <= inline_bytes);
                        chunks.extend(trees.map(|tree| (Hash::of(tree), tree.clone())));
                        continue;
                    };
                    let hash = Hash::of(&put.data);
                    if put.data.len() > inline_bytes || hash.as_bytes()[..] != put.blake3 {
                        is_verified = false;
                    } else if !put.data.is_empty() {
                        chunks.push((hash, put.data.clone()));
                    }
                }
                if is_verified {
                    verified.insert((entry.at.index, ordinal));
                }
            }
        }
        (verified, chunks)
    }

    /// Stores the bytes of inline files in the extents. If an operation is then refused, its chunks are collected later.
    fn store(
        &self,
        index: &dyn LockedIndex,
        txn: &mut Transaction<'_>,
        group: &[Entry],
        chunks: &[(Hash, Bytes)],
    ) -> Result<(), BackendError> {
        match index.put(txn, chunks) {
            Ok(()) => Ok(()),
            // A full disk must not make apply fail: the chunks are noted as missing, and come later from the log or other nodes.
            Err(ChunkError::NoSpace { .. }) => {
                self.unapplied(group).for_each(|entry| self.chunks.refuse(entry.at.index));
                Ok(())
            }
            Err(ChunkError::Index(error)) => Err(error),
            Err(error) => Err(BackendError::Store(error.to_string())),
        }
    }

    /// Returns the entries that have not been applied yet.
    fn unapplied<'a>(&self, group: &'a [Entry]) -> impl Iterator<Item = &'a Entry> {
        let applied = self.head().applied.at;
        group.iter().filter(move |entry| Some(entry.at) > applied)
    }
}

impl Draft<'_> {
    fn entry(&mut self, entry: &Entry, verified: &VerifiedPuts) -> Result<Vec<Applied>, BackendError> {
        if Some(entry.at) <= self.head.applied.at {
            return Ok(Vec::new());
        }
        (self.index, self.remembered) = (entry.at.index, 0);
        let results = match &entry.payload {
            Payload::Blank => Vec::new(),
            Payload::Batch(batch) => {
                folder_times::begin(self, batch.now_ms);
                let results = self.batch(entry, batch, verified)?;
                folder_times::finish(self)?;
                results
            }
            Payload::Membership(membership) => {
                self.head.applied.membership_at = Some(entry.at);
                self.head.applied.membership = Some(membership.clone());
                self.head.globals.partnership.take_if(|it| !it.lasts_under(membership));
                Vec::new()
            }
            Payload::Raise(raise) => {
                raise::apply(self, raise)?;
                Vec::new()
            }
        };
        expire::sweep(self)?;
        self.write_buckets()?;
        self.write_globals()?;
        if results.iter().any(|result| matches!(result, Applied::Marked { .. })) {
            count::write_rows(self)?;
            self.note_mark(entry.at.index);
        }
        self.head.applied.at = Some(entry.at);
        Ok(results)
    }

    fn batch(
        &mut self,
        entry: &Entry,
        batch: &v1::Batch,
        verified: &VerifiedPuts,
    ) -> Result<Vec<Applied>, BackendError> {
        self.entry_ms = batch.now_ms;
        self.entry_commands = batch.commands.len();
        let commands = (0u32..).zip(&batch.commands);
        let (agreed_ms, mut names) = (Some(batch.agreed_ms).filter(|ms| *ms > 0), BTreeSet::new());
        let each = commands.map(|(ordinal, command)| {
            // No leader proposes this. Two records of one name would have the same version, and so the same row once they are old.
            if self.head.has_history() && !command.affected_names().all(|name| names.insert(name)) {
                return Ok(Applied::Invalid);
            }
            if command.needs_own_batch() && batch.commands.len() > 1 {
                return Ok(Applied::Invalid);
            }
            let (by, mount) = command.operation.as_ref().map_or((MEMBER, 0), |it| (it.by, it.mount));
            let rolls_back = command.operation.as_ref().is_some_and(|it| it.rolls_back);
            let context = CommandContext {
                at: entry.at,
                ordinal,
                now_ms: batch.now_ms,
                agreed_ms,
                by,
                mount,
                rolls_back,
                charge: Charge::default(),
            };
            let applied =
                command::apply(self, context, command, verified.contains(&(entry.at.index, ordinal)))?;
            links::check_left_folders(self)?;
            Ok(applied)
        });
        each.collect()
    }
}

/// Returns how many of the entries fit in a group, at least one. All entries of a group are applied at the same level.
fn group_length(entries: &[Entry]) -> usize {
    let (mut bytes, mut raised) = (0, false);
    let fits = entries.iter().take(GROUP_ENTRIES).take_while(|entry| {
        bytes += match &entry.payload {
            // A few bytes of the log move thousands of records.
            Payload::Batch(batch) if batch.commands.iter().any(v1::Command::needs_own_batch) => GROUP_BYTES,
            Payload::Batch(batch) if batch.commands.iter().any(count::is_step) => GROUP_BYTES,
            Payload::Batch(batch) => batch.encoded_len(),
            Payload::Blank | Payload::Membership(_) | Payload::Raise(_) => 0,
        };
        let is_after_raise = raised;
        raised = matches!(entry.payload, Payload::Raise(_));
        !is_after_raise && bytes <= GROUP_BYTES
    });
    fits.count().max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::tests::random::{at, entry, own, put};

    /// A group ends after a raise, which takes effect from the next entry on, and before it gets too long or too large. A large entry has a
    /// group of its own.
    #[test]
    fn what_is_applied_together() {
        let small = || entry(2, Vec::new());
        let large = |kib: usize| entry(2, vec![own(Kind::Put(put("files/a", &vec![0; kib << 10])))]);
        let raise = || Entry { at: at(2), payload: Payload::Raise(v1::Raise::default()) };
        assert_eq!(group_length(&vec![small(); 300]), 256);
        assert_eq!(group_length(&[small(), raise(), small()]), 2);
        assert_eq!(group_length(&[raise(), raise()]), 1);
        assert_eq!(group_length(&[large(400), small(), large(400), large(400)]), 3);
        assert_eq!(group_length(&[large(1100), small()]), 1);
        let step = v1::MountChange { kind: Some(v1::mount_change::Kind::ContinueMove(1)) };
        assert_eq!(group_length(&vec![entry(2, vec![own(Kind::Mount(step))]); 2]), 1);
    }
}
