//! Decides whether a chunk is wanted here, and corrects its `M` and `S` rows.

use gossamer_records::hash::Hash;
use gossamer_records::limits::CHUNK_BYTES;
use gossamer_records::placement::{Form, Forms, PieceId};
use gossamer_world::known_bug::{KnownBug, is_back};

use super::Pass;
use crate::extents::Owner;
use crate::extents::held::Held;
use crate::extents::index::{Index, IndexGuard};
use crate::extents::lock::yield_lock;
use crate::extents::record::Location;
use crate::extents::rows::{self, Missing, Surplus};
use crate::kv::backend::{BackendError, after};
use crate::kv::transaction::Transaction;

/// Number of rows in one step, during which the index is locked.
const STEP_ROWS: usize = 512;

/// What the references of a chunk ask of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::extents::index) enum Need {
    /// No record names it.
    Unnamed,
    /// Every node stores it.
    Common,
    /// It is bulk, of at most this length, and assigned here in this form.
    Assigned(u32, Form),
    /// It is bulk, and assigned to others.
    Elsewhere,
}

/// Why the rows of a chunk are corrected.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::extents::index) enum Cause {
    /// The placement has changed.
    Placement,
    Other,
}

/// Whether a node that holds these forms has what is wanted of it.
pub(crate) fn suffices(held: Forms, wanted: Form) -> bool {
    if is_back(KnownBug::AnyPieceCountsAsHealthy) {
        return !held.is_empty();
    }
    if is_back(KnownBug::PiecesOfTwoCodesMixed) {
        let position = |form: Form| form.piece().map(PieceId::position);
        return held.has_whole() || held.iter().any(|form| position(form) == position(wanted));
    }
    held.suffice_for(wanted)
}

impl Need {
    pub(in crate::extents::index) fn form(self) -> Option<Form> {
        match self {
            Need::Common => Some(Form::Whole),
            Need::Assigned(_, form) => Some(form),
            Need::Unnamed | Need::Elsewhere => None,
        }
    }

    pub(in crate::extents::index) fn is_wanted(self) -> bool {
        self.form().is_some()
    }

    pub(in crate::extents::index) fn is_unmet_by(self, held: Forms) -> bool {
        self.form().is_some_and(|wanted| !suffices(held, wanted))
    }

    /// Completes the description of a missing chunk.
    pub(in crate::extents::index) fn describe(self, chunk: Missing) -> Missing {
        let data_pieces = self.form().and_then(Form::piece).map_or(0, |id| id.data_pieces() as u8);
        Missing { is_bulk: matches!(self, Need::Assigned(..) | Need::Elsewhere), data_pieces, ..chunk }
    }

    /// Returns those of the records that are surplus.
    pub(in crate::extents::index) fn list_surplus(self, held: &Held) -> impl Iterator<Item = Location> {
        held.iter().filter(move |at| self != Need::Unnamed && Some(at.form) != self.form())
    }

    pub(in crate::extents::index) fn find_surplus(self, held: &Held) -> Option<Surplus> {
        let bytes = self.list_surplus(held).map(|at| at.span()).sum();
        let uncut = self.form().filter(|wanted| held.get(*wanted).is_none()).zip(held.get(Form::Whole));
        let span = |(wanted, whole): (Form, Location)| {
            Location::span_of(rows::payload_length(wanted, whole.length) as usize)
        };
        (bytes > 0).then(|| Surplus { bytes, uncut_bytes: uncut.map_or(0, span) })
    }
}

impl Index {
    /// Returns whether a record names this chunk, and this node need not store it whole: only others store it, or it has a piece.
    pub fn is_elsewhere(&self, hash: &Hash) -> Result<bool, BackendError> {
        if self.assigned_form(hash) == Some(Form::Whole) {
            return Ok(false);
        }
        Ok(matches!(self.need(hash)?, Need::Elsewhere | Need::Assigned(_, Form::Piece(_))))
    }

    /// Returns whether a record names this chunk, and this node need not store any of it.
    pub(crate) fn is_unassigned(&self, hash: &Hash) -> Result<bool, BackendError> {
        Ok(!self.is_assigned(hash) && self.need(hash)? == Need::Elsewhere)
    }

    /// Returns the piece that the references of a chunk ask of this node, if they ask for one.
    pub(crate) fn wanted_piece(&self, hash: &Hash) -> Result<Option<PieceId>, BackendError> {
        Ok(if self.has_parity() { self.need(hash)?.form().and_then(Form::piece) } else { None })
    }

    pub(in crate::extents::index) fn need(&self, hash: &Hash) -> Result<Need, BackendError> {
        self.need_in(&Transaction::new(&*self.backend), hash)
    }

    /// Reads references until one is not bulk.
    fn need_in(&self, txn: &Transaction<'_>, hash: &Hash) -> Result<Need, BackendError> {
        let (mut from, end) = (rows::of(b'R', hash), rows::beyond(b'R', Some(hash)));
        let (mut need, mut limit) = (Need::Unnamed, 2);
        loop {
            let page = txn.scan(&from, &end, limit)?;
            for (_, value) in &page {
                need = self.need_of(hash, rows::read_bulk_length(value));
                if need == Need::Common {
                    return Ok(need);
                }
            }
            let Some((last, _)) = page.get(limit - 1) else { return Ok(need) };
            (from, limit) = (after(last), STEP_ROWS);
        }
    }

    /// Returns what a single reference asks for.
    pub(in crate::extents::index) fn need_of(&self, hash: &Hash, bulk_length: Option<u32>) -> Need {
        match bulk_length.filter(|_| self.is_placed()) {
            None => Need::Common,
            Some(length) => {
                self.assigned_form(hash).map_or(Need::Elsewhere, |form| Need::Assigned(length, form))
            }
        }
    }

    /// Marks existing references of a record as bulk.
    pub(crate) fn mark_bulk(&self, owner: Owner, hashes: &[Hash]) -> Result<(), BackendError> {
        for (step, part) in hashes.chunks(STEP_ROWS).enumerate() {
            if step > 0 {
                yield_lock();
            }
            let guard = self.lock();
            let mut txn = Transaction::new(&*self.backend);
            for hash in part {
                let row = rows::reference(hash, owner);
                if txn.get(&row)?.is_some_and(|value| value.is_empty()) {
                    let length = self.locate(hash)?.map_or(CHUNK_BYTES as u32, |at| at.length);
                    txn.set(row, rows::bulk_length(Some(length)));
                    guard.reconcile(&mut txn, hash, Cause::Other)?;
                }
            }
            self.backend.write(txn.into_batch())?;
        }
        Ok(())
    }
}

impl IndexGuard<'_> {
    /// Takes one step of the pass over all references. Returns whether there are more.
    pub fn reconcile_some(self) -> Result<bool, BackendError> {
        let Pass::After(after) = self.share.lock().pass else { return Ok(false) };
        let page = self.referenced(after, STEP_ROWS)?;
        let mut txn = Transaction::new(&*self.backend);
        page.iter().try_for_each(|hash| self.reconcile(&mut txn, hash, Cause::Placement))?;
        self.backend.write(txn.into_batch())?;
        self.share.lock().pass = page.last().map_or(Pass::Done, |last| Pass::After(Some(*last)));
        if page.is_empty() {
            // Repair has waited with the large chunks.
            self.held.wake_repair();
        }
        Ok(!page.is_empty())
    }

    /// Makes the `M` and `S` rows of a chunk agree with its references.
    pub(in crate::extents::index) fn reconcile(
        &self,
        txn: &mut Transaction<'_>,
        hash: &Hash,
        cause: Cause,
    ) -> Result<(), BackendError> {
        let need = self.need_in(txn, hash)?;
        let held = Held::of_row(txn.get(&rows::key(b'L', hash))?)?;
        self.set_surplus(txn, hash, need.find_surplus(&held))?;

        let row = rows::of(b'M', hash);
        let before = txn.get(&row)?.map(|value| rows::read_missing(&value)).transpose()?;
        let length = if let Need::Assigned(length, _) = need { length as usize } else { CHUNK_BYTES };
        let new = Missing { is_moving: cause == Cause::Placement, ..Missing::new(length) };
        let absent = before.or_else(|| need.is_unmet_by(held.forms()).then_some(new));
        let now = absent.filter(|_| need.is_wanted()).map(|chunk| {
            // After a rebuild of the index, only a former piece shows that nothing was lost here.
            let is_moving = chunk.is_moving || (cause == Cause::Placement && !chunk.bad && held.has_pieces());
            need.describe(Missing { is_moving: is_moving && self.is_rebalance(), ..chunk })
        });
        if now != before {
            // In this order, the count is never too low.
            now.into_iter().for_each(|chunk| self.counts.health.lose(chunk));
            if let Some(chunk) = before {
                self.counts.health.remove_missing(chunk);
            }
            txn.write(row, now.map(rows::missing));
            self.held.wake_repair();
        }
        Ok(())
    }

    /// Notes the surplus of a chunk, or that it has none.
    pub(in crate::extents::index) fn set_surplus(
        &self,
        txn: &mut Transaction<'_>,
        hash: &Hash,
        now: Option<Surplus>,
    ) -> Result<(), BackendError> {
        let before = txn.get(&rows::key(b'S', hash))?.map(|value| rows::read_surplus(&value)).transpose()?;
        if before != now {
            txn.write(rows::of(b'S', hash), now.map(rows::surplus));
            let added = now.unwrap_or_default();
            let removed = before.unwrap_or_default();
            let sums = &mut self.share.lock().surplus;
            sums.bytes = (sums.bytes + added.bytes).saturating_sub(removed.bytes);
            sums.uncut_bytes = (sums.uncut_bytes + added.uncut_bytes).saturating_sub(removed.uncut_bytes);
        }
        Ok(())
    }
}
