//! A read position in one run.

use std::cmp::Ordering;
use std::collections::VecDeque;
use std::sync::Arc;

use super::block::{self, Block};
use crate::kv::backend::{Backend, BackendError, after};
use crate::kv::packed::RowRef;

/// Number of blocks that are read at once, after the first few.
const READ_AHEAD_BLOCKS: usize = 16;

/// Always at a row. The greatest cursor has the smallest key, and among equal keys the newest run.
pub(super) struct Cursor {
    run: u32,
    /// Higher for newer runs. Their numbers are not, because a merge gives old rows a new one.
    rank: usize,
    block: Arc<Block>,
    position: usize,
    following: VecDeque<Arc<Block>>,
    /// How many blocks the next read asks for. 0 once the last one was read.
    ahead: usize,
}

impl Cursor {
    /// Points to the first row of `block` from the key `from` on, if there is one.
    pub(super) fn new(run: u32, rank: usize, block: Arc<Block>, from: &[u8]) -> Option<Box<Self>> {
        let position = block.position_of(from)?;
        Some(Box::new(Cursor { run, rank, block, position, following: VecDeque::new(), ahead: 1 }))
    }

    pub(super) fn key(&self) -> &[u8] {
        self.block.key(self.position)
    }

    pub(super) fn row(&self) -> RowRef<'_> {
        self.block.row(self.position)
    }

    /// Moves to the next row. Returns false at the end of the run, and then stays where it is.
    pub(super) fn advance(&mut self, below: &dyn Backend) -> Result<bool, BackendError> {
        if self.position + 1 < self.block.rows() {
            self.position += 1;
            return Ok(true);
        }
        if self.following.is_empty() && self.ahead > 0 {
            self.following = block::read(below, self.run, &after(self.key()), self.ahead)?.into();
            let is_end = self.following.len() < self.ahead;
            self.ahead = if is_end { 0 } else { (2 * self.ahead).min(READ_AHEAD_BLOCKS) };
        }
        let Some(block) = self.following.pop_front() else { return Ok(false) };
        (self.block, self.position) = (block, 0);
        Ok(true)
    }
}

impl Ord for Cursor {
    fn cmp(&self, other: &Self) -> Ordering {
        other.key().cmp(self.key()).then(self.rank.cmp(&other.rank))
    }
}

impl PartialOrd for Cursor {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Cursor {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Cursor {}
