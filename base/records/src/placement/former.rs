//! The tables of earlier placements, which chunks follow until they are converted (ADR 147).
//!
//! # Invariants
//! - A form is dropped only once all assignees of some placement have theirs. So each chunk is stored as the present table asks, or as
//!   one of the former ones did.
//!
//! # What it does not guarantee
//! - Of more than [`MAX_FORMER_TABLES`], only the oldest and the latest ones are kept.

use super::{SHARDS, Shard};
use crate::v1::{FormerTable, Placement};

/// Each takes up to 8 KiB of a placement.
pub(super) const MAX_FORMER_TABLES: usize = 16;

impl FormerTable {
    /// Returns the tables that chunks may still follow once `planned` has replaced `present`.
    pub(super) fn list(present: &Placement, planned: &Placement) -> Vec<FormerTable> {
        if !planned.may_have_pieces || !present.is_spread() || !planned.is_spread() {
            return Vec::new();
        }
        let mut tables = present.former_tables.clone();
        let latest = FormerTable {
            data_pieces: present.data_pieces,
            nodes: present.nodes.iter().map(|node| node.id).collect(),
            table: present.table.clone(),
        };
        let has_changed = Shard::all().any(|shard| !present.forms_of(shard).eq(planned.forms_of(shard)));
        if has_changed && !tables.contains(&latest) {
            tables.push(latest);
        }
        if tables.len() > MAX_FORMER_TABLES {
            tables.remove(1);
        }
        tables
    }

    /// Whether the assignees that survive can read a chunk which still follows this table.
    pub(super) fn is_readable(&self, shard: Shard, survives: impl Fn(u64) -> bool) -> bool {
        let width = self.table.len() / SHARDS;
        let row = &self.table[shard.number() * width..][..width];
        let assignees = row.iter().filter_map(|at| self.nodes.get(*at as usize));
        assignees.filter(|node| survives(**node)).count() >= self.data_pieces.max(1) as usize
    }
}
