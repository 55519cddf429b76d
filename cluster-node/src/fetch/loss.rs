//! Decides whether chunks are lost (ADR 128). Reads, mirrors, backups and `verify` all get their answer here.
//!
//! # Invariants
//! - A chunk is lost only if every member has just said twice that it lacks it, and their pieces are too few.
//!   A silent member may have the last copy, and so may a
//!   listed chunk disk that is not in use. Only a listing may skip those, to tell what cannot be read at present.
//! - Far replicas are asked last, and only for what would otherwise be lost. So an absent one delays no other answer.
//! - No verdict is remembered, because the content may be stored again at any time.
//!
//! # What it does not guarantee
//! - Damage counts only once a read, the scrub or `verify` has found it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{HAVE_HASHES, RPC};
use gossamer_proto::placement::Forms;
use gossamer_proto::report::disk::{is_out, use_name};
use gossamer_proto::v1::{Absence, Code, DiskReport, DiskUse, Failure, StateRequest};
use gossamer_world::Blocking;
use gossamer_world::alerts::one_line;

use super::holder::{Keeping, offer};
use crate::net::peers::Peers;
use crate::raft;
use crate::storage::catalogue::Catalogue;
use crate::storage::catalogue::nodes::Nodes;
use crate::storage::disks::Disks;
use crate::storage::extents::{Chunks, Pieces};
use crate::storage::kv::backend::BackendError;

/// How silent members, and disks that are out of use, are treated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unheard {
    MayHaveAll,
    HaveNothing,
}

/// Where the last copy of a chunk may be, while it cannot be read.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Awaited {
    /// A member that is silent.
    #[error(
        "{machine} does not answer, and may have what the others lack; start it or, if it is permanently lost, run `gossamer node \
        remove {node}`"
    )]
    Machine {
        /// Its id.
        node: u64,
        /// Its id and address, in words.
        machine: String,
    },
    /// A chunk disk that is not in use.
    #[error(
        "the disk {path} of {machine} is {state}, and may have what is missing; bring it back or, if it is permanently lost, run \
        `gossamer disk remove --lost {path}` there"
    )]
    Disk {
        /// Its node, in words.
        machine: String,
        /// Where it is mounted.
        path: String,
        /// As `gossamer disk list` shows it.
        state: &'static str,
    },
}

/// Why content cannot be read from any machine.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Unreadable {
    /// No copy remains.
    #[error(
        "content is lost: no machine has an intact copy. `gossamer verify` names the files, and the ways to get them back"
    )]
    Lost,
    /// A copy may remain.
    #[error("no machine that answers has the content: {0}")]
    Awaited(Awaited),
}

impl From<Unreadable> for Failure {
    fn from(unreadable: Unreadable) -> Failure {
        let (code, absence) = match unreadable {
            Unreadable::Lost => (Code::Corrupt, Absence::Lost),
            Unreadable::Awaited(_) => (Code::Unavailable, Absence::Awaited),
        };
        Failure { absence: absence.into(), ..Failure::new(code, unreadable.to_string()) }
    }
}

/// Why it is not known which chunks are lost.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Undecided {
    #[error(transparent)]
    Awaited(#[from] Awaited),
    #[error("the chunks are being moved to other machines")]
    Moving,
    #[error(transparent)]
    Catalogue(#[from] BackendError),
}

/// Returns those of the chunks that a record names and this node lacks, each with the pieces that it has. Blocks.
pub(crate) fn list_lacking(chunks: &Chunks, hashes: &[Hash]) -> Result<Vec<(Hash, Forms)>, BackendError> {
    let with_pieces = |hash| Ok((hash, Pieces(chunks).indexed_forms(&hash)?));
    chunks.lacking(hashes)?.into_iter().map(with_pieces).collect()
}

/// Asks all members, this node included, for chunks.
pub struct Inquiry {
    pub(crate) raft: raft::Handle,
    pub(crate) peers: Peers,
    pub(crate) catalogue: Arc<Catalogue>,
    pub(crate) chunks: Arc<Chunks>,
    pub(crate) disks: Arc<Disks>,
    pub(crate) blocking: Blocking,
}

impl Inquiry {
    /// Says why one of these chunks cannot be read. `None` if some machine has each of them, or if that cannot be told now.
    pub async fn explain(&self, hashes: &[Hash]) -> Option<Unreadable> {
        // A node that lags behind may not know all members.
        self.raft.barrier(RPC).await.ok()?;
        if self.catalogue.access()?.backups.is_filling {
            return None;
        }
        match self.find_lost(hashes, Unheard::MayHaveAll).await {
            Ok(lost) => (!lost.is_empty()).then_some(Unreadable::Lost),
            Err(Undecided::Awaited(awaited)) => Some(Unreadable::Awaited(awaited)),
            Err(Undecided::Moving | Undecided::Catalogue(_)) => None,
        }
    }

    /// Returns those of the chunks that records name, and that all members lack. The caller has passed a read barrier.
    pub(crate) async fn find_lost(
        &self,
        hashes: &[Hash],
        unheard: Unheard,
    ) -> Result<BTreeSet<Hash>, Undecided> {
        let placed_at = self.catalogue.placement().index;
        let mut lost = BTreeSet::new();
        for some in hashes.chunks(HAVE_HASHES) {
            let nowhere = self.ask_all(some.to_vec(), unheard).await?;
            // A chunk may have moved from a node that had yet to answer to one that had answered. Under one placement, it then stays there.
            let nowhere = self.ask_all(nowhere, unheard).await?;
            lost.extend(if unheard == Unheard::MayHaveAll { self.ask_far(nowhere).await? } else { nowhere });
        }
        let has_moved = placed_at != self.catalogue.placement().index;
        if has_moved && !lost.is_empty() { Err(Undecided::Moving) } else { Ok(lost) }
    }

    /// One round of questions. It ends as soon as each chunk has a holder.
    async fn ask_all(&self, hashes: Vec<Hash>, unheard: Unheard) -> Result<Vec<Hash>, Undecided> {
        if hashes.is_empty() {
            return Ok(hashes);
        }
        let mut doubt = self.find_unused_disk(self.raft.id(), &self.disks.reports());
        let chunks = self.chunks.clone();
        let own = self.blocking.run(move || list_lacking(&chunks, &hashes)).await?;
        let asked: &Vec<Hash> =
            &own.iter().filter(|(_, forms)| !forms.are_readable()).map(|(hash, _)| *hash).collect();
        let mut pieces: BTreeMap<Hash, Forms> = own.into_iter().collect();
        let mut nowhere = asked.clone();
        let mut silent = self.list_others().await?;
        let skipped =
            if unheard == Unheard::HaveNothing { self.raft.silent(RPC) } else { Default::default() };
        let ask = |node: u64| async move { (node, self.peers.lacking(node, asked).await) };
        let mut answers: FuturesUnordered<_> =
            silent.iter().copied().filter(|node| !skipped.contains(node)).map(ask).collect();
        while !nowhere.is_empty()
            && let Some((node, answer)) = answers.next().await
        {
            let Some((lacking, report)) = answer else { continue };
            lacking.iter().for_each(|(hash, forms)| *pieces.entry(*hash).or_default() |= *forms);
            nowhere.retain(|hash| lacking.contains_key(hash) && !pieces[hash].are_readable());
            doubt = doubt.or_else(|| self.find_unused_disk(node, &report.chunk_disks));
            silent.remove(&node);
            // A folder that has come back under a new id answers for its former ones.
            for former in &report.replaces {
                silent.remove(&former.node_id);
            }
        }
        let machine = silent.into_iter().find(|node| !self.catalogue.has_removed(*node));
        let doubt = machine.map(|node| Awaited::Machine { node, machine: self.describe(node) }).or(doubt);
        match doubt {
            Some(awaited) if !nowhere.is_empty() && unheard == Unheard::MayHaveAll => Err(awaited.into()),
            _ => Ok(nowhere),
        }
    }

    /// Returns those of the chunks that no far replica has either. One that lags may not know that a record names a chunk, so they are
    /// asked what they hold, and not what they lack.
    async fn ask_far(&self, mut nowhere: Vec<Hash>) -> Result<Vec<Hash>, Awaited> {
        let mut doubt = None;
        for node in self.catalogue.far_replicas().into_keys().filter(|node| *node != self.raft.id()) {
            if nowhere.is_empty() {
                break;
            }
            let offered = offer(&self.peers, node, &nowhere, Keeping::AsBefore);
            match tokio::join!(offered, self.peers.report(node, StateRequest::default())) {
                (Ok(offered), Some(report)) => {
                    nowhere.retain(|hash| !offered.held.contains(hash));
                    doubt = doubt.or_else(|| self.find_unused_disk(node, &report.chunk_disks));
                }
                _ => doubt = Some(Awaited::Machine { node, machine: self.describe(node) }),
            }
        }
        doubt.filter(|_| !nowhere.is_empty()).map_or(Ok(nowhere), Err)
    }

    /// Voters that are being removed are no members any more, but still have their chunks.
    async fn list_others(&self) -> Result<BTreeSet<u64>, BackendError> {
        let nodes = Nodes::of(&self.catalogue, self.blocking).await?;
        let view = self.raft.view().borrow().clone();
        let all = nodes.home.iter().map(|member| member.id).chain(view.voters).chain(view.replicas);
        Ok(all.filter(|node| *node != view.id).collect())
    }

    /// Finds a chunk disk whose content its node does not know at present.
    fn find_unused_disk(&self, node: u64, disks: &[DiskReport]) -> Option<Awaited> {
        let disk = disks.iter().find(|disk| is_out(disk) || disk.state() == DiskUse::Opening)?;
        Some(Awaited::Disk {
            machine: self.describe(node),
            path: one_line(&disk.path),
            state: use_name(disk),
        })
    }

    fn describe(&self, node: u64) -> String {
        match self.peers.of(node) {
            Some(address) => format!("node {node} ({})", address.control),
            None => format!("node {node}"),
        }
    }
}
