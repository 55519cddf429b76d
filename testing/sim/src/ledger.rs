//! Records what all nodes applied, and checks it at every step.
//!
//! # Invariants it checks
//! - Every node applies the same entries with the same results, and then has the same digest. Positions only grow.
//! - Along the log, the leaders that proposed entries are ordered by term, then by id.
//! - A commit applies only under the membership and the partner that it was sealed under, and before a second Collect.
//! - Node ids and storage ids correspond one to one, for good; the founder's storage id is in the log before any other node votes.
//! - An operation is carried out once, and not after the end of its mount session.
//! - The counts of the buckets equal a fresh count of their records.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use gossamer_cluster_node::raft::View;
use gossamer_cluster_node::storage::catalogue::quotas::Quotas;
use gossamer_cluster_node::storage::catalogue::{Applied, Catalogue, Entry, FOUNDER, Payload};
use gossamer_cluster_node::storage::copies::Terms;
use gossamer_cluster_node::storage::extents::Chunks;
use gossamer_cluster_node::storage::position::Position;
use gossamer_cluster_node::witness::Witness;
use gossamer_proto::hash::Hash;
use gossamer_proto::v1::{self, command::Kind};
use prost::Message;

use crate::coverage::Counter;
use crate::mounts::Sessions;
use crate::partner::{PairedCommit, PartnerTracker};
use crate::snapshots::{Files, Model};
use crate::spread::Copies;

/// Number of commits whose chunks are remembered: more than are acknowledged between two checks of the disks.
const REMEMBERED_COMMITS: usize = 256;

/// The record of one run. Clones share it.
#[derive(Clone)]
pub struct Ledger(Arc<Mutex<LedgerState>>);

struct LedgerState {
    counter: Counter,
    entries: BTreeMap<u64, AppliedEntry>,
    /// The digest after each entry, by index.
    digests: BTreeMap<u64, [u8; 32]>,
    last: Option<Position>,
    storage_ids: BTreeMap<u64, Bytes>,
    /// The version that each operation created when it was carried out.
    versions: BTreeMap<(Bytes, u64), u64>,
    /// The chunks that the latest commits refer to, by log index.
    chunks: BTreeMap<u64, Vec<Hash>>,
    membership_at: Option<Position>,
    membership: v1::Membership,
    collect_number: u64,
    /// All ids that each host's node has had, the latest one last. Kept while the node is down.
    ids: BTreeMap<String, Vec<u64>>,
    /// The latest report of each host's node about itself.
    views: BTreeMap<String, View>,
    model: Model,
    copies: Copies,
    sessions: Sessions,
    partner: PartnerTracker,
    /// Whether the cluster is to be recovered. A recovery applies entries unobserved, so from then on nodes are only compared.
    expects_recovery: bool,
    violations: Vec<String>,
}

/// An entry as the first node applied it.
#[derive(PartialEq, Eq)]
struct AppliedEntry {
    at: Position,
    content: blake3::Hash,
    results: Vec<Applied>,
}

impl Ledger {
    /// An empty ledger.
    pub fn new(counter: Counter) -> Self {
        Ledger(Arc::new(Mutex::new(LedgerState {
            counter,
            entries: BTreeMap::new(),
            digests: BTreeMap::new(),
            last: None,
            storage_ids: BTreeMap::new(),
            versions: BTreeMap::new(),
            chunks: BTreeMap::new(),
            membership_at: None,
            membership: v1::Membership::default(),
            collect_number: 0,
            ids: BTreeMap::new(),
            views: BTreeMap::new(),
            model: Model::default(),
            copies: Copies::default(),
            sessions: Sessions::default(),
            partner: PartnerTracker::default(),
            expects_recovery: false,
            violations: Vec::new(),
        })))
    }

    /// The witness that reports what the node on this host does.
    pub fn witness_for(&self, host: &str) -> Arc<dyn Witness> {
        Arc::new(NodeWitness { ledger: self.clone(), host: host.to_owned() })
    }

    /// Counts events for the coverage.
    pub fn counter(&self) -> Counter {
        self.state().counter.clone()
    }

    /// The violations so far.
    pub fn violations(&self) -> Vec<String> {
        self.state().violations.clone()
    }

    /// What each snapshot has to show, by its number.
    pub fn snapshots(&self) -> BTreeMap<u64, Files> {
        self.state().model.snapshots()
    }

    /// Runs a call on what is known of placements and copies.
    pub fn copies<T>(&self, call: impl FnOnce(&mut Copies) -> T) -> T {
        call(&mut self.state().copies)
    }

    /// Returns what the partner has to hold after the latest commits, with the hosts of leader and partner.
    pub fn take_paired_commit(&self) -> Option<(PairedCommit, [String; 2])> {
        let mut state = self.state();
        let due = state.partner.take_due()?;
        let host = |id: u64| Some(state.ids.iter().find(|(_, ids)| ids.last() == Some(&id))?.0.clone());
        let hosts = [host(due.partnership.leader)?, host(due.partnership.partner)?];
        Some((due, hosts))
    }

    /// The partnership at the end of the only voter's log, while that node runs.
    pub fn partnership(&self) -> Option<v1::Partnership> {
        self.state().views.values().find_map(|view| view.partner.partnership)
    }

    /// Notes that no entry will be committed until the cluster has been recovered.
    pub fn expect_recovery(&self) {
        let mut state = self.state();
        state.expects_recovery = true;
        state.partner.note_recovery();
    }

    /// Whether [`Ledger::expect_recovery`] was called.
    pub fn expects_recovery(&self) -> bool {
        self.state().expects_recovery
    }

    /// The host of the node that leads in the highest term.
    pub fn leader(&self) -> Option<String> {
        let state = self.state();
        let leading = state.views.iter().filter(|(_, view)| view.leader == Some(view.id));
        leading.max_by_key(|(_, view)| view.term).map(|(host, _)| host.clone())
    }

    /// The id of the node that runs on this host; None if it has not joined.
    pub fn id(&self, host: &str) -> Option<u64> {
        self.state().views.get(host).map(|view| view.id)
    }

    /// The ids that the node on this host has had since its disk was last empty, the latest one last.
    pub fn ids(&self, host: &str) -> Vec<u64> {
        self.state().ids.get(host).cloned().unwrap_or_default()
    }

    /// The chunks that the commit at this index refers to; empty if there was no such commit recently.
    pub fn chunks(&self, index: u64) -> Vec<Hash> {
        self.state().chunks.get(&index).cloned().unwrap_or_default()
    }

    /// The sets of voters in the latest applied membership, as hosts; None for a voter that no host runs.
    pub fn voters(&self) -> Vec<Vec<Option<String>>> {
        let state = self.state();
        let host =
            |id: &u64| state.ids.iter().find(|(_, known)| known.last() == Some(id)).map(|it| it.0.clone());
        state.membership.configs.iter().map(|config| config.ids.iter().map(host).collect()).collect()
    }

    /// Forgets the last report of this host's node, because the machine is down.
    pub fn down(&self, host: &str) {
        self.state().views.remove(host);
    }

    /// Forgets the ids of this host's node, because its disk was emptied.
    pub fn wiped(&self, host: &str) {
        self.down(host);
        self.state().ids.remove(host);
    }

    fn state(&self) -> MutexGuard<'_, LedgerState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Reports what one node does.
struct NodeWitness {
    ledger: Ledger,
    host: String,
}

impl Witness for NodeWitness {
    fn applied(&self, entries: &[Entry], results: &[Vec<Applied>], digest: [u8; 32]) {
        let mut state = self.ledger.state();
        for (entry, results) in entries.iter().zip(results) {
            state.applied(&self.host, entry, results);
        }
        if let Some(last) = entries.last() {
            let known = *state.digests.entry(last.at.index).or_insert(digest);
            if known != digest {
                state.note_violation(format!(
                    "{}: another catalogue than others after {:?}",
                    self.host, last.at
                ));
            }
        }
    }

    fn inspect(&self, catalogue: &Catalogue) {
        // The store of a process that is being killed cannot be read.
        let Ok([kept, fresh]) = Quotas(catalogue).recount() else { return };
        let mut state = self.ledger.state();
        if kept != fresh {
            state.note_violation(format!("{}: the counts are {kept:?}, not {fresh:?}", self.host));
        } else if !kept.is_empty() {
            state.counter.happened("counts of buckets compared");
        }
    }

    fn opened(&self, chunks: &Arc<Chunks>) {
        self.ledger.state().copies.opened(&self.host, chunks);
    }

    fn dropped(&self, chunks: &[Hash], terms: Terms) {
        self.ledger.state().copies.dropped(chunks, terms);
    }

    fn installed(&self, _at: Option<Position>) {
        self.ledger.state().counter.happened("snapshot installed");
    }

    fn truncated(&self, _last: Option<u64>) {
        self.ledger.state().counter.happened("log truncated");
    }

    fn view(&self, view: &View) {
        let mut state = self.ledger.state();
        if view.leader == Some(view.id) {
            let others = state.views.iter().filter(|(host, _)| **host != self.host);
            if others.into_iter().any(|(_, other)| other.leader == Some(other.id) && other.term < view.term) {
                state.counter.happened("two leaders at once, of different terms");
            }
        }
        let ids = state.ids.entry(self.host.clone()).or_default();
        if ids.last() != Some(&view.id) {
            ids.push(view.id);
        }
        state.views.insert(self.host.clone(), view.clone());
    }
}

impl LedgerState {
    fn note_violation(&mut self, what: String) {
        tracing::error!(what, "wrong");
        self.violations.push(what);
    }

    fn applied(&mut self, host: &str, entry: &Entry, results: &[Applied]) {
        let index = entry.at.index;
        let (content, commands) = match &entry.payload {
            Payload::Blank => (blake3::hash(b"blank"), 0),
            Payload::Batch(batch) => (blake3::hash(&batch.encode_to_vec()), batch.commands.len()),
            Payload::Membership(members) => (blake3::hash(&members.encode_to_vec()), 0),
            Payload::Raise(raise) => (blake3::hash(&raise.encode_to_vec()), 0),
        };
        if results.len() < commands {
            return;
        }
        let noted = AppliedEntry { at: entry.at, content, results: results.to_vec() };
        match self.entries.get(&index) {
            Some(known) if *known == noted => {}
            Some(known) => {
                let what = format!(
                    "{host} applied {:?} with {:?}, another node {:?} with {:?}",
                    noted.at, noted.results, known.at, known.results
                );
                self.note_violation(what);
            }
            None => {
                let unpacked = self.model.unpack_transaction(entry, results);
                let (entry, results) =
                    unpacked.as_ref().map_or((entry, results), |(entry, results)| (entry, results));
                self.partner.follow(entry, results, &self.counter);
                if !self.expects_recovery {
                    self.judge(entry, results);
                }
                self.entries.insert(index, noted);
            }
        }
    }

    /// Checks an entry when the first node applies it.
    fn judge(&mut self, entry: &Entry, results: &[Applied]) {
        // Positions are ordered like Raft's log ids: by the leader's term and id, then by index.
        let follows = |last: Position| entry.at.index == last.index + 1 && entry.at > last;
        if !self.last.is_none_or(follows) {
            self.note_violation(format!("{:?} was applied right after {:?}", entry.at, self.last));
        }
        self.last = Some(entry.at);
        match &entry.payload {
            Payload::Blank => {}
            Payload::Raise(_) => self.counter.happened("level raised"),
            Payload::Membership(membership) => {
                // The first membership, at the founding, does not count as a change.
                if self.membership.configs.iter().any(|config| config.ids.len() > 1) {
                    self.counter.happened("membership changed");
                }
                let others_vote = membership.configs.iter().any(|config| config.ids != [FOUNDER]);
                if others_vote && !self.storage_ids.contains_key(&FOUNDER) {
                    self.note_violation(format!(
                        "others vote as of {:?}, and whose id the founder's is was not noted",
                        entry.at
                    ));
                }
                self.membership_at = Some(entry.at);
                self.membership = membership.clone();
            }
            Payload::Batch(batch) => {
                self.model.apply(entry.at.index, batch, results);
                for (command, result) in batch.commands.iter().zip(results) {
                    self.judge_command(entry.at, command, result);
                    let voters = self.membership.configs.first().map_or(0, |config| config.ids.len());
                    self.copies.apply(entry.at.index, command, result, voters, &self.counter);
                }
            }
        }
    }

    fn judge_command(&mut self, at: Position, command: &v1::Command, result: &Applied) {
        if let Err(violation) = self.sessions.follow(at.index, command, result) {
            self.note_violation(violation);
        }
        let done_now = matches!(result, Applied::Written { version, .. } if *version == at.index);
        if let (
            Some(operation),
            Applied::Written { version, .. }
            | Applied::Removed { version }
            | Applied::Transacted { version, .. },
        ) = (&command.operation, result)
        {
            let key = (operation.session.clone(), operation.sequence);
            let first = *self.versions.entry(key).or_insert(*version);
            if first != *version {
                self.note_violation(format!(
                    "an operation was carried out twice: versions {first} and {version}"
                ));
            }
        }
        match (&command.kind, result) {
            (Some(Kind::Commit(commit)), _) if done_now => self.judge_commit(at, commit),
            (_, Applied::Transacted { version, .. }) if *version == at.index => {
                self.counter.happened("transaction applied");
                for change in command.changes() {
                    if let Some(Kind::Commit(commit)) = &change.kind {
                        self.judge_commit(at, commit);
                    }
                }
            }
            (Some(Kind::Admit(admit)), Applied::Admitted { node }) => self.judge_id(*node, &admit.storage_id),
            (Some(Kind::Collect(collect)), Applied::Collected) if collect.number > self.collect_number => {
                self.counter.happened("collect applied");
                self.collect_number = collect.number;
            }
            _ => {}
        }
    }

    fn judge_commit(&mut self, at: Position, commit: &v1::Commit) {
        // Under a placement, no node need hold the whole file.
        if commit.placed_under == 0 {
            self.chunks.entry(at.index).or_default().extend(Hash::list(&commit.chunks).unwrap_or_default());
        }
        if self.chunks.len() > REMEMBERED_COMMITS {
            self.chunks.pop_first();
        }
        let under = commit.sealed_under.map(Position::from);
        if under != self.membership_at {
            let now = self.membership_at;
            self.note_violation(format!(
                "the commit {at:?} was sealed under {under:?} and applied under {now:?}"
            ));
        }
        if self.partner.paired().is_some_and(|partner| partner != commit.partner) {
            self.note_violation(format!("the commit {at:?} was sealed without the partner"));
        }
        if self.collect_number > commit.seal_number + 1 {
            let (sealed, now) = (commit.seal_number, self.collect_number);
            self.note_violation(format!(
                "the commit {at:?} was sealed at Collect {sealed} and applied after {now}"
            ));
        }
    }

    fn judge_id(&mut self, node: u64, storage_id: &Bytes) {
        let known = self.storage_ids.entry(node).or_insert_with(|| storage_id.clone());
        if known != storage_id {
            self.note_violation(format!("two data folders have the node id {node}"));
        }
        let same = self.storage_ids.iter().find(|(other, id)| **other != node && *id == storage_id);
        if let Some((other, _)) = same {
            let what = format!("one data folder has the node ids {node} and {other}");
            self.note_violation(what);
        }
    }
}
