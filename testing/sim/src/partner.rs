//! Checks the promise of two machines at every commit, by reading the disks in the state that a power loss would leave now: from a
//! committed pairing until the leader has synced its end, all commits and their chunks are on the partner's disk (ADR 133).

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use gossamer_cluster_node::storage::catalogue::{Applied, Entry, Payload};
use gossamer_cluster_node::storage::log::Log;
use gossamer_cluster_node::storage::position::Position;
use gossamer_proto::hash::Hash;
use gossamer_proto::v1::{self, Partnership, command::Kind, log_entry};
use gossamer_world::memory::Memory;
use prost::Message;

use crate::coverage::Counter;
use crate::durable::{absent, read_durable_log};
use crate::workload::NAMES;

/// Follows the committed entries.
#[derive(Default)]
pub struct PartnerTracker {
    partnership: Option<Partnership>,
    /// The large files that the clients have now.
    files: BTreeMap<String, LargeFile>,
    due: Option<PairedCommit>,
}

struct LargeFile {
    version: u64,
    chunks: Vec<Hash>,
}

/// What the partner has to hold after the entries that were committed since the last check.
pub struct PairedCommit {
    /// The pair.
    pub partnership: Partnership,
    last: Position,
    chunks: Vec<Hash>,
}

impl PartnerTracker {
    /// Notes an entry when the first node applies it.
    pub fn follow(&mut self, entry: &Entry, results: &[Applied], counter: &Counter) {
        let mut chunks = self.due.take().map(|due| due.chunks).unwrap_or_default();
        match &entry.payload {
            Payload::Batch(batch) => {
                for (command, result) in batch.commands.iter().zip(results) {
                    chunks.extend(self.follow_command(entry.at, command, result, counter));
                }
            }
            Payload::Membership(membership) => {
                if self.partnership.take_if(|it| !it.lasts_under(membership)).is_some() {
                    counter.happened("partnership ended by a change of members");
                }
            }
            Payload::Blank | Payload::Raise(_) => {}
        }
        let paired = self.partnership.filter(Partnership::is_paired);
        self.due = paired.map(|partnership| PairedCommit { partnership, last: entry.at, chunks });
    }

    /// Returns the chunks that the partner needs because of this command.
    fn follow_command(
        &mut self,
        at: Position,
        command: &v1::Command,
        result: &Applied,
        counter: &Counter,
    ) -> Vec<Hash> {
        if let Some(Kind::SetPartner(set)) = &command.kind {
            counter.happened(&format!("partner: {:?}", set.state()));
            self.partnership = set.apply_to(self.partnership, at.into());
            return self.files.values().flat_map(|file| &file.chunks).copied().collect();
        }
        match *result {
            Applied::Written { version, .. } | Applied::Transacted { version, .. } if version == at.index => {
                command.changes().iter().flat_map(|change| self.follow_write(change, version)).collect()
            }
            // This is the version of the file that was removed.
            Applied::Removed { version } => {
                let is_removed = |name: &str| command.affected_names().any(|removed| removed == name);
                self.files.retain(|name, file| file.version != version || !is_removed(name));
                Vec::new()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the chunks of the large file that this change has written.
    fn follow_write(&mut self, change: &v1::Command, version: u64) -> Vec<Hash> {
        change.affected_names().for_each(|name| drop(self.files.remove(name)));
        // With `copies N`, no node need hold the whole file.
        let Some(Kind::Commit(commit @ v1::Commit { placed_under: 0, .. })) = &change.kind else {
            return Vec::new();
        };
        let chunks = Hash::list(&commit.chunks).unwrap_or_default();
        if NAMES.contains(&commit.name.as_str()) {
            self.files.insert(commit.name.clone(), LargeFile { version, chunks: chunks.clone() });
        }
        chunks
    }

    /// Notes that the entries after this call belong to a recovered cluster.
    pub fn note_recovery(&mut self) {
        *self = PartnerTracker::default();
    }

    /// The node for which commits wait.
    pub fn paired(&self) -> Option<u64> {
        self.partnership.filter(Partnership::is_paired).map(|it| it.partner)
    }

    /// Returns what has to be checked now.
    pub fn take_due(&mut self) -> Option<PairedCommit> {
        self.due.take()
    }
}

impl PairedCommit {
    /// Checks the disks of the two machines.
    pub fn check(&self, leader: &Memory, partner: &Memory, counter: &Counter) -> Result<()> {
        let PairedCommit { partnership, last, chunks } = self;
        let has_entry = read_durable_log(partner, async |log| self.is_in(log).await)?.unwrap_or(false);
        let lacking = if chunks.is_empty() { Vec::new() } else { absent(partner, chunks)? };
        if has_entry && lacking.is_empty() {
            counter.happened(if chunks.is_empty() {
                "entry checked on the partner"
            } else {
                "chunks checked on the partner"
            });
            return Ok(());
        }
        let is_released = read_durable_log(leader, async |log| self.is_ended_in(log).await)?.unwrap_or(false);
        let partner = partnership.partner;
        ensure!(
            is_released || has_entry,
            "{last:?} is committed without a release, and partner {partner} lacks the entry"
        );
        ensure!(
            is_released,
            "{last:?} is committed without a release, and partner {partner} lacks the chunks {lacking:?}"
        );
        Ok(())
    }

    async fn is_in(&self, log: &Log) -> Result<bool> {
        let index = self.last.index;
        match log.read(index..index + 1, usize::MAX).await?.pop() {
            Some((_, encoded)) => Ok(v1::LogEntry::decode(encoded)?.id == Some(self.last.into())),
            None => Ok(index < log.indexes().start),
        }
    }

    /// Whether a later entry of this log ends the pairing.
    async fn is_ended_in(&self, log: &Log) -> Result<bool> {
        let is_release = |command: &v1::Command| matches!(command.kind, Some(Kind::SetPartner(set)) if set.state() != v1::PartnerState::Paired);
        for (_, encoded) in log.read(self.last.index + 1..u64::MAX, usize::MAX).await? {
            let ends = match v1::LogEntry::decode(encoded)?.payload.context("an entry has no payload")? {
                log_entry::Payload::Batch(batch) => batch.commands.iter().any(is_release),
                log_entry::Payload::Membership(membership) => !self.partnership.lasts_under(&membership),
                log_entry::Payload::Blank(_) | log_entry::Payload::Raise(_) => false,
            };
            if ends {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
