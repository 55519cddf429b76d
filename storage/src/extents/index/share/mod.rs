//! This node's share of the bulk chunks, under the placement that it has applied (ADR 71).
//!
//! # Layout
//! - `wanted`: keeps the rows of missing and surplus chunks in step with references and placement
//! - `drop`: removes surplus; `room`: how many bulk chunks the node takes
//!
//! # Invariants
//! - Every node has all references. A named chunk is *wanted* if its shard is assigned here, or if one of its references is not bulk.
//! - Only wanted chunks are missing, and only if no whole copy stands in for the wanted form. Every other form is surplus.
//!   After a start or a change of the shards, a pass makes that true
//!   again, and counts as a missing chunk until it ends.

mod drop;
mod room;
mod wanted;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use gossamer_records::hash::Hash;
use gossamer_records::placement::{Form, Shard, Shards};
use gossamer_records::v1::Placement;
use gossamer_world::known_bug::{KnownBug, is_back};

pub(crate) use self::drop::{OwnForm, PendingDrop};
pub use self::room::{BulkRefusal, BulkSpace};
pub(crate) use self::wanted::suffices;
pub(super) use self::wanted::{Cause, Need};
use super::{Index, IndexGuard};
use crate::extents::rows::{self, Surplus};
use crate::kv::backend::BackendError;

/// What the owner of a machine has decided about its bulk chunks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Provision {
    /// The node takes bulk chunks only while other nodes cannot.
    pub is_arbiter: bool,
    /// The node is a far replica: it stores everything, whatever the placement says.
    pub is_far: bool,
    /// The name of the machines that may fail together with this one, or nothing.
    pub zone: String,
    /// The most that bulk chunks may take.
    pub space_bytes: Option<u64>,
}

/// Its lock is taken last, and never held during a call to the disk. What concerns rows changes only under the index lock.
pub(super) struct Share {
    /// Until it is known, everything is wanted.
    node: Option<u64>,
    provision: Provision,
    placement: Arc<Placement>,
    shards: Shards,
    /// The last placement that has changed the shards, or their forms.
    positions: Arc<Placement>,
    pass: Pass,
    /// The sums of all S rows.
    surplus: Surplus,
    /// The chunks of the pending drop that nothing has pinned since it began.
    pending: BTreeSet<Hash>,
    /// Number of drops that were begun.
    drops: u64,
    /// Bytes that were dropped since compaction was last woken.
    dropped_bytes: u64,
    room: room::Account,
}

/// The progress of the pass over all references.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    After(Option<Hash>),
    Done,
}

impl Default for Share {
    fn default() -> Self {
        Share {
            node: None,
            provision: Provision::default(),
            placement: Arc::default(),
            shards: Shards::ALL,
            positions: Arc::default(),
            pass: Pass::Done,
            surplus: Surplus::default(),
            pending: BTreeSet::new(),
            drops: 0,
            dropped_bytes: 0,
            room: room::Account::default(),
        }
    }
}

impl Share {
    pub(super) fn follow(&mut self, placement: Arc<Placement>) {
        self.pending.clear();
        if let Some(node) = self.node {
            let shards = if self.provision.is_far { Shards::ALL } else { placement.shards_of(node) };
            if shards != self.shards || self.changes_forms(node, &placement) {
                self.shards = shards;
                self.positions = placement.clone();
                self.pass = Pass::After(None);
                self.room.renew_headroom();
            }
            let is_first = self.placement.index == 0 && placement.index > 0;
            // Chunks that were moving are endangered from now on.
            if is_first || (self.placement.is_rebalance && !placement.is_rebalance) {
                self.pass = Pass::After(None);
            }
        }
        self.placement = placement;
    }

    fn changes_forms(&self, node: u64, next: &Placement) -> bool {
        let has_shifted = |shard| self.positions.form_of(node, shard) != next.form_of(node, shard);
        self.positions.data_pieces != next.data_pieces
            || (next.has_parity() && Shard::all().any(has_shifted) && !is_back(KnownBug::ShiftedRowUnnoticed))
    }

    fn form_of(&self, hash: &Hash) -> Option<Form> {
        match self.node {
            Some(node) if self.positions.has_parity() && !self.provision.is_far => {
                self.positions.form_of(node, Shard::of(hash))
            }
            _ => self.shards.covers(hash).then_some(Form::Whole),
        }
    }

    /// Notes that all references, and with them all rows of surplus, were removed.
    pub(super) fn reset(&mut self) {
        self.pending.clear();
        self.surplus = Surplus::default();
    }
}

impl Index {
    /// Whether the shard of this chunk is assigned to this node.
    pub(crate) fn is_assigned(&self, hash: &Hash) -> bool {
        self.share.lock().shards.covers(hash)
    }

    /// The form in which this node has to store the chunk, if it is bulk.
    pub(crate) fn assigned_form(&self, hash: &Hash) -> Option<Form> {
        self.share.lock().form_of(hash)
    }

    /// Whether this node stores bulk chunks only as pieces.
    pub(crate) fn has_parity(&self) -> bool {
        let share = self.share.lock();
        share.placement.has_parity() && !share.provision.is_far
    }

    /// Whether the placement says that the chunks which it moves are safe meanwhile. Does not block.
    pub fn is_rebalance(&self) -> bool {
        self.share.lock().placement.is_rebalance
    }

    /// Whether the cluster has parity, or has ever had it.
    pub(crate) fn may_have_pieces(&self) -> bool {
        self.share.lock().placement.may_have_pieces
    }

    /// Whether the pass over the references has yet to end. Does not block.
    pub fn is_reconciling(&self) -> bool {
        self.share.lock().pass != Pass::Done
    }

    /// Whether the counts of missing and surplus chunks are complete. Does not block.
    pub fn is_settled(&self) -> bool {
        self.knows_references() && !self.is_reconciling()
    }

    /// Whether [`IndexGuard::replayed`] was called.
    pub(crate) fn has_replayed(&self) -> bool {
        self.counts.replayed.load(Ordering::Relaxed)
    }

    /// Returns the bytes of the named chunks that are held but not wanted. Does not block.
    pub fn surplus_bytes(&self) -> u64 {
        self.share.lock().surplus.bytes
    }

    /// Returns the bytes of the wanted pieces for which whole copies still stand in. Does not block.
    pub fn uncut_bytes(&self) -> u64 {
        self.share.lock().surplus.uncut_bytes
    }

    /// Whether the cluster has ever had a placement. If not, every named chunk is wanted, and there is no surplus.
    pub(super) fn is_placed(&self) -> bool {
        self.share.lock().placement.index > 0
    }
}

impl IndexGuard<'_> {
    /// Tells the store which node it belongs to.
    pub fn assume(self, node: u64, provision: Provision) -> Result<(), BackendError> {
        let mut sums = Surplus::default();
        self.for_each_row(b'S', |_, value| {
            rows::read_surplus(value).map(|surplus| {
                sums.bytes += surplus.bytes;
                sums.uncut_bytes += surplus.uncut_bytes;
            })
        })?;
        let mut share = self.share.lock();
        (share.node, share.provision, share.surplus) = (Some(node), provision, sums);
        // The last run may have ended during a pass, so the placement counts as the first.
        let placement = std::mem::take(&mut share.placement);
        share.follow(placement);
        Ok(())
    }
}
