//! Which nodes store the content of files over 64 KiB, the *bulk chunks* (ADR 71). Every node stores all other chunks, the *common* ones.
//!
//! The *assignees* of a [`Shard`] have to store it. A copy on another node is *surplus*. With `copies K+M`, the assignee at
//! each position of a shard's row stores the piece with that position (ADR 143).
//!
//! # Layout
//! - `copies`: the setting; `form`: whole chunks and pieces; `shard`: ranges of hashes
//! - `plan`: assigns the shards; `quorum`: which nodes a write needs; `former`: the tables that a conversion leaves
//!
//! # Invariants
//! - With `copies all`, only arbiters are spared. With `copies N`, a node that is not listed has no shards.
//! - Silence changes neither the number of copies nor the number of zones that a write needs.

mod copies;
mod form;
mod former;
mod plan;
mod quorum;
mod shard;

use std::collections::BTreeMap;

pub use copies::{Copies, NotCopies};
pub use form::{Form, Forms, MAX_DATA_PIECES, MAX_PARITY_PIECES, PieceId};
pub use plan::{Unplaceable, are_zones_too_uneven, capacity_bytes, check_machines, plan};
pub use quorum::Quorum;
pub use shard::{SHARDS, Shard, Shards};

use crate::limits::INLINE_BYTES;
use crate::v1::{Duty, PlacedNode, Placement};

/// Stands in the table for a position that no node has.
pub const VACANT: u32 = u32::MAX;

/// Whether the content of a file of this size is bulk.
pub fn is_bulk(size: u64) -> bool {
    size > INLINE_BYTES as u64
}

/// The part of a node's space that uploads may fill. The last 3 % are left to repair.
pub fn for_uploads(space_bytes: u64) -> u64 {
    space_bytes - space_bytes / 100 * 3
}

/// Machines that may fail together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Zone<'a> {
    /// All that were given this name.
    Named(&'a str),
    /// A node without one.
    Alone(u64),
}

impl PlacedNode {
    /// Its zone.
    pub fn failure_zone(&self) -> Zone<'_> {
        if self.zone.is_empty() { Zone::Alone(self.id) } else { Zone::Named(&self.zone) }
    }

    /// Whether it can be given shards.
    pub fn takes_shards(&self) -> bool {
        self.duty() == Duty::Data && self.space_bytes > 0
    }
}

impl Placement {
    /// How it stores large files. On the way back to `all`, these are the whole copies of the table.
    pub fn scheme(&self) -> Copies {
        Copies::from_fields(self.copies, self.data_pieces)
    }

    /// Whether the cluster has `copies K+M`.
    pub fn has_parity(&self) -> bool {
        self.data_pieces > 0
    }

    /// Whether the cluster has `copies N` or `copies K+M`.
    pub fn is_spread(&self) -> bool {
        self.copies > 0
    }

    /// Whether some nodes are meant to lack bulk chunks.
    pub fn is_selective(&self) -> bool {
        self.is_spread() || self.nodes.iter().any(|node| node.duty() == Duty::Arbiter)
    }

    /// A listed node.
    pub fn node(&self, id: u64) -> Option<&PlacedNode> {
        self.nodes.binary_search_by_key(&id, |node| node.id).ok().map(|at| &self.nodes[at])
    }

    /// The duty of a node. `None` if it has yet to get one.
    pub fn duty_of(&self, id: u64) -> Option<Duty> {
        self.node(id).map(PlacedNode::duty).or_else(|| (!self.is_spread()).then_some(Duty::Data))
    }

    /// Whether the node is listed as an arbiter.
    pub fn is_arbiter(&self, id: u64) -> bool {
        self.duty_of(id) == Some(Duty::Arbiter)
    }

    /// The zone of a node.
    pub fn zone_of(&self, id: u64) -> Zone<'_> {
        self.node(id).map_or(Zone::Alone(id), PlacedNode::failure_zone)
    }

    /// The nodes that the table names for a shard: none with `all`, and fewer than `copies` if the cluster has too few.
    pub fn assignees_of(&self, shard: Shard) -> impl Iterator<Item = u64> {
        self.row(shard).iter().filter_map(|at| self.nodes.get(*at as usize)).map(|node| node.id)
    }

    /// The assignees of a shard, each with the form that it has to store.
    pub fn forms_of(&self, shard: Shard) -> impl Iterator<Item = (u64, Form)> {
        self.row(shard).iter().enumerate().filter_map(|(position, at)| {
            let form = PieceId::new(self.data_pieces as usize, position).map_or(Form::Whole, Form::Piece);
            Some((self.nodes.get(*at as usize)?.id, form))
        })
    }

    /// The form in which the table has a node store a shard.
    pub fn form_of(&self, id: u64, shard: Shard) -> Option<Form> {
        self.forms_of(shard).find(|(node, _)| *node == id).map(|(_, form)| form)
    }

    /// The shards that a node has to store.
    pub fn shards_of(&self, id: u64) -> Shards {
        match self.duty_of(id) {
            Some(Duty::Data) if self.wants_all() => Shards::ALL,
            _ => Shard::all().filter(|shard| self.assignees_of(*shard).any(|node| node == id)).collect(),
        }
    }

    /// How many shards each listed node has to store, if it has any.
    pub fn shard_counts(&self) -> BTreeMap<u64, usize> {
        if self.wants_all() {
            return self
                .nodes
                .iter()
                .filter(|node| node.duty() == Duty::Data)
                .map(|node| (node.id, SHARDS))
                .collect();
        }
        let mut counts = BTreeMap::new();
        for node in Shard::all().flat_map(|shard| self.assignees_of(shard)) {
            *counts.entry(node).or_default() += 1;
        }
        counts
    }

    /// The number of shards that the surviving assignees cannot read, even if they miss nothing. 0 with `all`.
    pub fn shards_without(&self, survives: impl Fn(u64) -> bool) -> usize {
        Shard::all().filter(|shard| !self.is_readable(*shard, &survives)).count()
    }

    /// The same, together with the shards whose unconverted chunks the surviving nodes may be unable to read.
    pub fn count_shards_at_risk(&self, survives: impl Fn(u64) -> bool) -> usize {
        let is_safe = |shard: &Shard| {
            self.is_readable(*shard, &survives)
                && self.former_tables.iter().all(|table| table.is_readable(*shard, &survives))
        };
        SHARDS - Shard::all().filter(is_safe).count()
    }

    /// The bytes of bulk chunks, each counted once, with which the first node is full.
    pub fn capacity_bytes(&self) -> u64 {
        let limit = |(id, shards)| plan::content_bytes(self.scheme(), self.node(id)?, shards);
        self.shard_counts().into_iter().filter_map(limit).min().unwrap_or(0)
    }

    /// Whether the nodes are in order, and each shard has different data nodes: at most `copies`, or one for each piece that is
    /// not vacant.
    pub fn is_valid(&self) -> bool {
        let is_data = |at: &u32| self.nodes.get(*at as usize).is_some_and(|node| node.duty() == Duty::Data);
        let is_vacant = |at: &u32| *at == VACANT && self.has_parity();
        let is_distinct =
            |row: &[u32]| (0..row.len()).all(|at| is_vacant(&row[at]) || !row[..at].contains(&row[at]));
        let full_length = SHARDS * self.scheme().machines().unwrap_or(0);
        let is_code_valid =
            self.is_spread() && self.may_have_pieces && !self.is_gathering && self.table.len() == full_length;
        self.scheme().is_valid()
            && (!self.has_parity() || is_code_valid)
            && self.nodes.is_sorted_by(|first, second| first.id < second.id)
            && self.nodes.iter().all(|node| Duty::try_from(node.duty).is_ok())
            && self.table.len().is_multiple_of(SHARDS)
            && self.table.len() <= full_length
            && self.former_tables.len() <= former::MAX_FORMER_TABLES
            && self.table.iter().all(|at| is_data(at) || is_vacant(at))
            && Shard::all().all(|shard| is_distinct(self.row(shard)))
    }

    fn is_readable(&self, shard: Shard, survives: impl Fn(u64) -> bool) -> bool {
        !self.is_spread()
            || self.assignees_of(shard).filter(|node| survives(*node)).count() >= self.scheme().data_pieces()
    }

    fn wants_all(&self) -> bool {
        !self.is_spread() || self.is_gathering
    }

    fn row(&self, shard: Shard) -> &[u32] {
        let width = self.table.len() / SHARDS;
        &self.table[shard.number() * width..][..width]
    }
}
