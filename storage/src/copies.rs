//! The rules by which a node confirms and drops bulk chunks (ADR 72). The node carries the messages.
//!
//! A node notes a pending drop, asks all assignees to confirm, and drops what is still pending. A seal pins a chunk, and a new placement
//! ends all pending drops. Of all completed drops of a chunk, take the one that began last: its assignees confirmed after every other one
//! had begun, so they still have their copies. With parity, each has its own piece, or a whole copy that only this piece replaces (ADR 144).
//!
//! # Layout
//! - `sweep`: goes through all surplus; `cut`: replaces whole copies by pieces; `stripe`: when a write with parity is safe
//!
//! # Invariants
//! - A form of a named chunk leaves a node only if it is unwanted there, and all assignees have confirmed theirs since the node last pinned
//!   it. A node that has to store another form is one of them.
//! - With parity, a whole copy leaves only if the pieces of the assignees have the checksums that it gives.
//! - A machine counts once under a placement, whatever ids it has had.

mod cut;
mod stripe;
mod sweep;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gossamer_records::hash::Hash;
use gossamer_records::placement::{Form, Quorum, Shard};
use gossamer_records::v1::{Duty, Placement};
use gossamer_world::known_bug::{KnownBug, is_back};
use tokio::time::Instant;

use self::cut::{Checksums, cut_all};
pub use self::stripe::Stripe;
pub use self::sweep::DropSweep;
use crate::catalogue::Catalogue;
use crate::extents::{ChunkError, Chunks, OwnForm, PendingDrop, PendingDrops, Pieces, suffices};

/// How long a drop may take. Older answers say too little about the disks that gave them.
pub const DROP_TIMEOUT: Duration = Duration::from_secs(10);
/// How many extents an assignee opens for one confirmation. After a start, each chunk may be in another one that it has to check, and a
/// hard disk would not answer in time.
pub(crate) const DROP_CHECKS: usize = 64;

/// The state in which a node has to be for its confirmation to count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Terms {
    /// It has exactly the placement with this index.
    pub placed_under: u64,
    /// It has applied this entry.
    pub applied: u64,
}

/// Why a node does not confirm.
#[derive(Debug, thiserror::Error)]
pub enum Declined {
    /// It has not applied enough of the log.
    #[error("it has yet to catch up with the log")]
    Behind,
    /// It has an older or a newer placement.
    #[error("it has another placement")]
    OtherPlacement,
    /// Its copies do not count.
    #[error("it is draining, or not in the placement yet")]
    NoDuty,
    /// Its storage has failed.
    #[error(transparent)]
    Chunks(#[from] ChunkError),
}

/// The stores of one node. Cheap to clone.
#[derive(Clone)]
pub struct Stores {
    /// The node's id.
    pub node: u64,
    /// Its catalogue.
    pub catalogue: Arc<Catalogue>,
    /// Its chunks.
    pub chunks: Arc<Chunks>,
}

/// A drop that waits for the assignees.
#[derive(Debug)]
pub struct DropRound {
    /// What they have to agree with.
    pub terms: Terms,
    /// The next round continues after this chunk.
    pub last: Hash,
    pending: PendingDrop,
    began: Instant,
    /// For each chunk, the assignees that have yet to confirm it.
    awaited: BTreeMap<Hash, Vec<u64>>,
    checksums: Checksums,
    /// The nodes that are asked, and have not answered.
    silent: BTreeSet<u64>,
}

impl DropRound {
    /// The chunks that each node has yet to confirm.
    pub fn questions(&self) -> BTreeMap<u64, Vec<Hash>> {
        let mut questions = BTreeMap::<u64, Vec<Hash>>::new();
        for (hash, nodes) in &self.awaited {
            nodes.iter().for_each(|node| questions.entry(*node).or_default().push(*hash));
        }
        questions
    }

    /// For each of these chunks, the checksum that the node's piece must have, or 0. Empty if no whole copy was cut.
    pub fn checksums_for(&self, node: u64, hashes: &[Hash]) -> Vec<u64> {
        let find = |hash: &Hash| {
            let id = self.pending.placement.form_of(node, Shard::of(hash))?.piece()?;
            self.checksums.get(&(*hash, id)).copied()
        };
        if self.checksums.is_empty() {
            Vec::new()
        } else {
            hashes.iter().map(|hash| find(hash).unwrap_or(0)).collect()
        }
    }

    /// Whether a whole copy of this chunk would go for pieces that were not compared with it.
    fn lacks_checksums(&self, hash: &Hash) -> bool {
        let mut pieces =
            self.pending.placement.forms_of(Shard::of(hash)).filter_map(|(_, form)| form.piece());
        self.pending.chunks[hash].0.has_whole() && pieces.any(|id| !self.checksums.contains_key(&(*hash, id)))
    }

    /// The chunks that all their assignees have confirmed.
    fn permitted(&self) -> Vec<Hash> {
        self.awaited.iter().filter(|(_, nodes)| nodes.is_empty()).map(|(hash, _)| *hash).collect()
    }

    /// Notes that a node has confirmed all that it was asked for, except `missing`.
    pub fn confirmed(&mut self, node: u64, missing: &[Hash]) {
        self.silent.remove(&node);
        let missing: BTreeSet<&Hash> = missing.iter().collect();
        for (_, nodes) in self.awaited.iter_mut().filter(|(hash, _)| !missing.contains(hash)) {
            nodes.retain(|awaited| *awaited != node);
        }
    }
}

impl Stores {
    /// Checks that this node's confirmation of bulk chunks would count. Does not block.
    pub fn agrees(&self, terms: Terms) -> Result<(), Declined> {
        let applied = self.catalogue.applied().at.map_or(0, |at| at.index);
        if applied < terms.applied && !is_back(KnownBug::ConfirmedBeforeApplied) {
            return Err(Declined::Behind);
        }
        let placement = self.catalogue.placement();
        if placement.index > terms.placed_under && is_back(KnownBug::ConfirmedUnderAnotherPlacement) {
            return Ok(());
        }
        match placement.duty_of(self.node) {
            _ if placement.index != terms.placed_under => Err(Declined::OtherPlacement),
            None if is_back(KnownBug::FolderCountedTwice) => Ok(()),
            None | Some(Duty::Draining) => Err(Declined::NoDuty),
            Some(Duty::Data | Duty::Arbiter | Duty::Absent) => Ok(()),
        }
    }

    /// Begins to drop the next surplus chunks after `after`. `None` if there are none, or this node must not drop now. Blocks.
    pub fn begin_drop(&self, after: Option<Hash>) -> Result<Option<DropRound>, ChunkError> {
        self.begin_drop_of(self.chunks.index.surplus(after)?)
    }

    /// Begins to drop those of the chunks that are surplus. Any pieces that this node cuts for that are stored in this order.
    fn begin_drop_of(&self, hashes: Vec<Hash>) -> Result<Option<DropRound>, ChunkError> {
        let checksums = if self.has_replayed() { cut_all(self, &hashes)? } else { Checksums::new() };
        self.begin_round(hashes, checksums)
    }

    /// Begins a round that only finds out which of the next surplus chunks could be dropped.
    fn begin_survey(&self, after: Option<Hash>) -> Result<Option<DropRound>, ChunkError> {
        self.begin_round(self.chunks.index.surplus(after)?, Checksums::new())
    }

    fn begin_round(&self, hashes: Vec<Hash>, checksums: Checksums) -> Result<Option<DropRound>, ChunkError> {
        if !self.has_replayed() {
            return Ok(None);
        }
        let pending = self.chunks.index.lock().begin_drop(hashes.into_iter().collect())?;
        // Read afterwards, so that it includes the entries that have named the chunks.
        let applied = self.catalogue.applied();
        let (placement, configs) = (&pending.placement, applied.membership.unwrap_or_default().configs);
        let (Some(&last), Some(at), [voters]) = (pending.chunks.keys().next_back(), applied.at, &configs[..])
        else {
            return Ok(None);
        };
        // Such a node is about to get shards, and may need its chunks for them.
        if matches!(placement.duty_of(self.node), None | Some(Duty::Absent)) {
            return Ok(None);
        }
        let quorum = Quorum::new(placement, &voters.ids);
        let mut awaited = BTreeMap::new();
        for (hash, (_, own)) in pending.chunks.iter().filter(|(_, (_, own))| *own != OwnForm::Missing) {
            let mut nodes = quorum.assignees(Shard::of(hash));
            if are_enough(placement, &quorum, &nodes, hash) || is_back(KnownBug::DroppedBelowCopies) {
                if *own != OwnForm::NotNeeded && !nodes.contains(&self.node) {
                    nodes.push(self.node);
                }
                awaited.insert(*hash, nodes);
            }
        }
        let silent = awaited.values().flatten().copied().collect();
        let terms = Terms { placed_under: placement.index, applied: at.index };
        Ok(Some(DropRound { terms, last, pending, began: Instant::now(), awaited, checksums, silent }))
    }

    /// Drops those of this node's pieces that do not have the checksums of [`DropRound::checksums_for`]. It precedes
    /// [`Stores::permit_drop`]. Blocks.
    pub fn compare_pieces(&self, terms: Terms, hashes: &[Hash], checksums: &[u64]) -> Result<(), Declined> {
        let placement = self.catalogue.placement();
        self.agrees(terms)?;
        if placement.index != terms.placed_under || is_back(KnownBug::WrongParityTrusted) {
            return Ok(());
        }
        for (hash, checksum) in hashes.iter().zip(checksums).filter(|(_, checksum)| **checksum != 0) {
            if let Some(Form::Piece(id)) = placement.form_of(self.node, Shard::of(hash)) {
                Pieces(&self.chunks).compare(hash, id, *checksum)?;
            }
        }
        Ok(())
    }

    /// Protects chunks for a seal. Returns those of which this node has neither a whole copy nor the form that `placement` asks of it.
    /// Blocks.
    pub fn pin_assigned(&self, placement: &Placement, hashes: &[Hash]) -> Result<Vec<Hash>, ChunkError> {
        self.find_insufficient(placement, hashes, usize::MAX, PendingDrops::Cancel)
    }

    fn find_insufficient(
        &self,
        placement: &Placement,
        hashes: &[Hash],
        max_checks: usize,
        drops: PendingDrops,
    ) -> Result<Vec<Hash>, ChunkError> {
        let wanted = |hash: &Hash| match is_back(KnownBug::ShiftedRowUnnoticed) {
            true => self.chunks.index.assigned_form(hash),
            false => placement.form_of(self.node, Shard::of(hash)),
        };
        let held = hashes.iter().zip(self.chunks.pin_forms(hashes, max_checks, drops)?);
        let lacking = held.filter(|(hash, forms)| !suffices(*forms, wanted(hash).unwrap_or(Form::Whole)));
        Ok(lacking.map(|(hash, _)| *hash).collect())
    }

    /// Confirms chunks to a node that wants to drop them. Returns those that are not known to be on this node's disk. Blocks.
    pub fn permit_drop(&self, terms: Terms, hashes: &[Hash]) -> Result<Vec<Hash>, Declined> {
        if !self.has_replayed() {
            return Err(Declined::Behind);
        }
        self.agrees(terms)?;
        let disks = self.chunks.disks.disk_mark();
        let missing =
            self.find_insufficient(&self.catalogue.placement(), hashes, DROP_CHECKS, PendingDrops::Keep)?;
        if missing.len() < hashes.len() && !is_back(KnownBug::DroppedBeforeSync) {
            self.chunks.disks.sync_since(disks)?;
        }
        // The node may have been drained before the look-up.
        self.agrees(terms)?;
        Ok(missing)
    }

    /// Drops the chunks that all their assignees have confirmed, and returns them. Blocks.
    pub fn finish_drop(&self, round: &DropRound) -> Result<Vec<Hash>, ChunkError> {
        if round.began.elapsed() > DROP_TIMEOUT {
            return Ok(Vec::new());
        }
        let mut permitted = round.permitted();
        permitted.retain(|hash| !round.lacks_checksums(hash));
        self.chunks.index.lock().finish_drop(&round.pending, permitted)
    }

    /// Whether no file counts on this node's bulk chunks, nor will under its placement. Does not block.
    pub fn is_drained(&self) -> bool {
        let placement = self.catalogue.placement();
        let is_draining = match placement.duty_of(self.node) {
            None => is_back(KnownBug::DrainedWithoutPlacement),
            Some(duty) => duty == Duty::Draining,
        };
        let is_empty = !self.chunks.undo.has_unused_disk()
            && self.chunks.index.is_settled()
            && self.chunks.index.surplus_bytes() == 0;
        // A Raft snapshot may just have removed all references.
        is_draining && is_empty && Arc::ptr_eq(&placement, &self.catalogue.placement())
    }

    fn has_replayed(&self) -> bool {
        self.chunks.index.has_replayed() || is_back(KnownBug::DroppedDuringReplay)
    }
}

/// Whether these assignees of a chunk are as many, and in as many zones, as the setting asks.
fn are_enough(placement: &Placement, quorum: &Quorum<'_>, nodes: &[u64], hash: &Hash) -> bool {
    if nodes.len() < placement.scheme().machines().unwrap_or(2) {
        return false;
    }
    if !placement.has_parity() {
        return quorum.lacking(nodes) == 0;
    }
    let mut stripe = Stripe::new(placement, quorum);
    placement.forms_of(Shard::of(hash)).for_each(|(node, form)| stripe.add(node, form));
    stripe.survives_loss()
}

/// Whether a node that misses nothing holds all that a majority of the voters has to hold.
pub fn counts_as_whole(placement: &Placement, node: u64) -> bool {
    placement.is_spread() || !placement.is_arbiter(node) || is_back(KnownBug::ArbiterCountedAsWhole)
}
