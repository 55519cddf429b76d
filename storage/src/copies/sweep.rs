//! Goes once through a node's surplus, and drops it extent by extent. In the order of hashes, every extent would lose its chunks little by
//! little, and a full disk would compact it each time.
//!
//! A survey first asks the assignees about all surplus, and drops nothing. Only the extents with chunks that they have confirmed are then
//! listed, and the assignees are asked again. Surplus that fits into one round is dropped at once, unless that may
//! take cuts. So a whole copy and the piece for which it stands in are both held only for a moment.
//!
//! # Invariants
//! - Surplus that cannot be dropped causes no access to its disk.

use std::collections::BTreeSet;

use gossamer_records::hash::Hash;
use gossamer_records::limits::{CHUNK_BYTES, HAVE_HASHES};

use super::{DropRound, Stores};
use crate::extents::{ChunkError, surplus_in};

/// Number of chunks in a round that drops, with parity. This node and each assignee may have to read all of them.
const CUT_CHUNKS: usize = 64;

/// The progress of a sweep. The caller asks the assignees between [`DropSweep::begin_round`] and [`DropSweep::finish_round`]. All methods
/// block.
#[derive(Default)]
pub struct DropSweep {
    stage: Stage,
    /// The extents in which the survey has found chunks to drop, and that are not listed yet.
    extents: BTreeSet<u64>,
    /// Surplus that was listed, but did not fit into the last round.
    listed: Vec<Hash>,
    /// Whether an assignee has failed to answer in any round so far.
    has_silent_assignee: bool,
}

#[derive(Clone, Copy, Default)]
enum Stage {
    #[default]
    Beginning,
    /// The survey continues after this chunk.
    Surveying(Hash),
    Dropping,
}

impl DropSweep {
    /// Begins the next round. `None` at the end, or if this node must not drop now.
    pub fn begin_round(&mut self, stores: &Stores) -> Result<Option<DropRound>, ChunkError> {
        if let Stage::Beginning = self.stage {
            let Some(round) = stores.begin_survey(None)? else { return Ok(None) };
            let is_all = round.pending.chunks.len() < HAVE_HASHES && !round.pending.placement.has_parity();
            self.stage = if is_all { Stage::Dropping } else { Stage::Surveying(round.last) };
            return Ok(Some(round));
        }
        if let Stage::Surveying(after) = self.stage
            && let Some(round) = stores.begin_survey(Some(after))?
        {
            self.stage = Stage::Surveying(round.last);
            return Ok(Some(round));
        }
        self.stage = Stage::Dropping;
        let limit = if stores.catalogue.placement().has_parity() { CUT_CHUNKS } else { HAVE_HASHES };
        let hashes = self.list_extents(stores, limit)?;
        if hashes.is_empty() {
            stores.chunks.index.bulk_room().set_silent_assignee(self.has_silent_assignee);
        }
        stores.begin_drop_of(hashes)
    }

    /// Whether the next round may cut pieces. Does not block.
    pub fn may_cut(&self, stores: &Stores) -> bool {
        matches!(self.stage, Stage::Dropping) && stores.chunks.index.uncut_bytes() > 0
    }

    /// Whether such a round should wait until compaction has returned what earlier ones have dropped. Its cuts would use the reserve.
    pub fn waits_for_room(stores: &Stores) -> Result<bool, ChunkError> {
        Ok(stores.chunks.space.waits_for_dead_space((CUT_CHUNKS * CHUNK_BYTES / 2) as u64)?)
    }

    /// Ends the round that was begun last, and returns the chunks that it has dropped.
    pub fn finish_round(&mut self, stores: &Stores, round: &DropRound) -> Result<Vec<Hash>, ChunkError> {
        if !round.silent.is_empty() {
            self.has_silent_assignee = true;
            stores.chunks.index.bulk_room().set_silent_assignee(true);
        }
        if let Stage::Dropping = self.stage {
            if !round.checksums.is_empty() && !round.silent.is_empty() {
                // Further cuts would only take space.
                self.extents.clear();
                self.listed.clear();
            }
            return stores.finish_drop(round);
        }
        for hash in round.permitted() {
            self.extents.extend(stores.chunks.index.surplus_extents(&hash)?);
        }
        Ok(Vec::new())
    }

    /// Returns the surplus of the next extents: of as many whole ones as fit into a round.
    fn list_extents(&mut self, stores: &Stores, limit: usize) -> Result<Vec<Hash>, ChunkError> {
        let mut hashes = Vec::new();
        loop {
            if hashes.len() + self.listed.len() > limit {
                if hashes.is_empty() {
                    hashes.extend(self.listed.drain(..limit));
                }
                return Ok(hashes);
            }
            hashes.append(&mut self.listed);
            let Some(extent) = self.extents.pop_first() else { return Ok(hashes) };
            self.listed = surplus_in(&stores.chunks, extent)?;
        }
    }
}
