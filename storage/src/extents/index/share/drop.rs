//! Removes surplus from the index. [`crate::copies`] decides when that is safe.
//!
//! # Invariants
//! - A chunk is dropped only if it is still surplus under the same placement, and nothing has pinned it since the drop began.
//! - A node that has to store a form drops its others only if it has held that one since the drop began.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gossamer_records::hash::Hash;
use gossamer_records::limits::HAVE_HASHES;
use gossamer_records::placement::Forms;
use gossamer_records::v1::Placement;
use gossamer_world::known_bug::{self, KnownBug};

use super::{Cause, Need};
use crate::extents::held::Held;
use crate::extents::index::{Index, IndexGuard};
use crate::extents::{ChunkError, rows};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Surplus that a node intends to drop. The next such intention cancels it.
#[derive(Debug)]
pub(crate) struct PendingDrop {
    number: u64,
    pub(crate) placement: Arc<Placement>,
    /// The forms that are to go, and what the node keeps.
    pub(crate) chunks: BTreeMap<Hash, (Forms, OwnForm)>,
}

/// The state of the form that a node has to store of a chunk with surplus.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwnForm {
    NotNeeded,
    Held,
    /// A whole copy stands in for it.
    Uncut,
    Missing,
}

impl OwnForm {
    fn of(need: Need, held: &Held) -> OwnForm {
        match need.form() {
            None => OwnForm::NotNeeded,
            Some(wanted) if held.get(wanted).is_some() => OwnForm::Held,
            Some(_) if need.is_unmet_by(held.forms()) => OwnForm::Missing,
            Some(_) => OwnForm::Uncut,
        }
    }

    fn allows_drop(self) -> bool {
        matches!(self, OwnForm::NotNeeded | OwnForm::Held)
            || known_bug::is_back(KnownBug::DroppedBeforeOwnPiece)
    }
}

impl Index {
    /// Returns the surplus chunks after `after`, as many as one drop takes.
    pub(crate) fn surplus(&self, after: Option<Hash>) -> Result<Vec<Hash>, BackendError> {
        Ok(self.page(b'S', after.as_ref(), HAVE_HASHES)?.into_iter().map(|(hash, _)| hash).collect())
    }

    pub(in crate::extents) fn is_surplus(&self, hash: &Hash) -> Result<bool, BackendError> {
        Ok(self.backend.get(&rows::key(b'S', hash))?.is_some())
    }

    /// Returns the extents that have the surplus of a chunk.
    pub(crate) fn surplus_extents(&self, hash: &Hash) -> Result<Vec<u64>, BackendError> {
        Ok(self.need(hash)?.list_surplus(&self.held(hash)?).map(|at| at.extent).collect())
    }
}

impl IndexGuard<'_> {
    /// Notes a pending drop for those of the `candidates` that are surplus.
    pub(crate) fn begin_drop(self, candidates: BTreeSet<Hash>) -> Result<PendingDrop, ChunkError> {
        let mut chunks = BTreeMap::new();
        for hash in candidates {
            if self.is_surplus(&hash)? {
                let need = self.need(&hash)?;
                let held = self.held(&hash)?;
                let forms = need.list_surplus(&held).map(|at| at.form).collect();
                chunks.insert(hash, (forms, OwnForm::of(need, &held)));
            }
        }
        let mut share = self.share.lock();
        share.pending = chunks.keys().copied().collect();
        share.drops += 1;
        Ok(PendingDrop { number: share.drops, placement: share.placement.clone(), chunks })
    }

    /// Takes a chunk out of the pending drop, because somebody is about to count on this copy.
    pub(in crate::extents::index) fn cancel_drop(&self, hash: &Hash) {
        if !known_bug::is_back(KnownBug::PinKeepsPendingDrop) {
            self.share.lock().pending.remove(hash);
        }
    }

    /// Drops those of the `permitted` chunks that are still pending, and returns them.
    pub(crate) fn finish_drop(
        self,
        begun: &PendingDrop,
        mut permitted: Vec<Hash>,
    ) -> Result<Vec<Hash>, ChunkError> {
        let mut share = self.share.lock();
        permitted.retain(|hash| share.drops == begun.number && share.pending.remove(hash));
        drop(share);

        let mut txn = Transaction::new(&*self.backend);
        let mut dropped = Vec::new();
        let mut records = Vec::new();
        for hash in permitted {
            let Some((forms, own)) = begun.chunks.get(&hash) else { continue };
            let need = self.need(&hash)?;
            let held = self.held(&hash)?;
            let leaving: Vec<_> = need.list_surplus(&held).filter(|at| forms.contains(at.form)).collect();
            if own.allows_drop() && OwnForm::of(need, &held) == *own && !leaving.is_empty() {
                let mut staying = self.held_row(&hash)?;
                staying.retain(|at| !leaving.contains(at));
                txn.write(rows::of(b'L', &hash), staying.encode());
                records.extend(leaving);
                dropped.push(hash);
            }
            self.reconcile(&mut txn, &hash, Cause::Other)?;
        }
        self.backend.write(txn.into_batch())?;
        records.iter().for_each(|at| self.disks.lose(at));

        let mut share = self.share.lock();
        share.dropped_bytes += records.iter().map(|at| at.span()).sum::<u64>();
        if share.dropped_bytes >= self.disks.folder().extent_bytes {
            share.dropped_bytes = 0;
            self.held.wake_collect();
        }
        Ok(dropped)
    }
}
