//! The BLAKE3 of a file of which only some chunks change.
//!
//! BLAKE3 hashes a binary tree, in which each chunk is a subtree. A change needs the hashes of its own chunks, and those of the subtrees
//! beside the way to the root. One level of the tree is stored with the file: the lowest one that is known, and fits into a small
//! chunk. The number of its subtrees tells which one that is.

use std::collections::BTreeMap;
use std::ops::Range;

use blake3::Hasher;
use blake3::hazmat::{ChainingValue, HasherExt, Mode, merge_subtrees_non_root, merge_subtrees_root};
use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::INLINE_BYTES;

use super::CHUNK_BYTES;

/// Maximum number of stored subtrees. Up to 2 GiB, each is one chunk.
const MAX_STORED: u64 = (INLINE_BYTES / Hash::BYTES) as u64;
/// A file with at most this many chunks stores no tree: reading it takes one request, too.
const MAX_CHUNKS_WITHOUT: u64 = 8;

/// The known subtrees of a file with at least two chunks, by level and position. One of level `n` has up to 2^n chunks.
#[derive(Debug, Default)]
pub(crate) struct Tree(Vec<BTreeMap<u64, ChainingValue>>);

/// Hashes a chunk as part of its file.
pub(super) fn leaf(number: u64, content: &[u8]) -> ChainingValue {
    Hasher::new().set_input_offset(number * CHUNK_BYTES).update(content).finalize_non_root()
}

/// The lowest level that can be stored for this many chunks, and the number of its subtrees.
pub(super) fn stored(chunks: u64) -> (usize, u64) {
    let width = chunks.div_ceil(MAX_STORED).next_power_of_two();
    (width.ilog2() as usize, chunks.div_ceil(width))
}

/// The level of the root's two children.
fn find_top_level(chunks: u64) -> usize {
    chunks.max(2).next_power_of_two().ilog2() as usize - 1
}

/// The levels that can be stored, from the lowest, each with the number of its subtrees.
fn list_storable_levels(chunks: u64) -> impl Iterator<Item = (usize, u64)> {
    (stored(chunks).0..=find_top_level(chunks)).map(move |level| (level, chunks.div_ceil(1 << level)))
}

impl Tree {
    /// The caller has to check the result against the hash of the file.
    pub(super) fn decode(encoded: &[u8], chunks: u64) -> Self {
        let subtrees: &[ChainingValue] = encoded.as_chunks().0;
        let mut tree = Tree::default();
        if let Some((level, _)) =
            list_storable_levels(chunks).find(|(_, count)| *count == subtrees.len() as u64)
        {
            tree.level(level).extend((0..).zip(subtrees.iter().copied()));
        }
        tree
    }

    /// Empty if the file needs no tree, or something is [unknown](Tree::unknown).
    pub(crate) fn encode(&mut self, chunks: u64) -> Bytes {
        if chunks <= MAX_CHUNKS_WITHOUT {
            return Bytes::new();
        }
        for (level, count) in list_storable_levels(chunks) {
            let all: Option<Vec<_>> = (0..count).map(|at| self.subtree(level, at, chunks)).collect();
            if let Some(all) = all {
                return all.concat().into();
            }
        }
        Bytes::new()
    }

    /// Forgets all that depends on a chunk.
    pub(super) fn forget(&mut self, number: u64) {
        for (level, known) in self.0.iter_mut().enumerate() {
            known.remove(&(number >> level));
        }
    }

    /// Forgets all that depends on this chunk or a later one, including whether they exist.
    pub(super) fn forget_from(&mut self, number: u64) {
        for (level, known) in self.0.iter_mut().enumerate() {
            known.split_off(&(number >> level));
        }
    }

    pub(super) fn set(&mut self, number: u64, leaf: ChainingValue) {
        self.forget(number);
        self.level(0).insert(number, leaf);
    }

    /// Nothing may be known of its chunks.
    pub(crate) fn set_subtree(&mut self, level: usize, at: u64, hash: ChainingValue) {
        self.level(level).insert(at, hash);
    }

    /// Takes the subtrees of another file that lie within these chunks. Nothing may be known of those.
    pub(super) fn copy_from(&mut self, other: &Tree, chunks: Range<u64>) {
        for (level, known) in other.0.iter().enumerate() {
            let within = chunks.start.div_ceil(1 << level)..chunks.end >> level;
            if !within.is_empty() {
                self.level(level).extend(known.range(within));
            }
        }
    }

    /// The chunks that have to be [set](Tree::set) before the root is known, in order.
    pub(super) fn unknown(&self, chunks: u64) -> Vec<u64> {
        let mut unknown = Vec::new();
        (0..2).for_each(|at| self.find_unknown(find_top_level(chunks), at, chunks, &mut unknown));
        unknown
    }

    /// Adds the leaves that one subtree lacks.
    pub(super) fn find_unknown(&self, level: usize, at: u64, chunks: u64, unknown: &mut Vec<u64>) {
        if at << level >= chunks || self.0.get(level).is_some_and(|known| known.contains_key(&at)) {
            return;
        }
        match level.checked_sub(1) {
            Some(below) => {
                (2 * at..2 * at + 2).for_each(|child| self.find_unknown(below, child, chunks, unknown))
            }
            None => unknown.push(at),
        }
    }

    /// The hash of the file, unless something is unknown.
    pub(super) fn root(&mut self, chunks: u64) -> Option<Hash> {
        let below = find_top_level(chunks);
        let (left, right) = (self.subtree(below, 0, chunks)?, self.subtree(below, 1, chunks)?);
        Some(Hash::from(*merge_subtrees_root(&left, &right, Mode::Hash).as_bytes()))
    }

    /// The hash of a subtree, unless something in it is unknown.
    pub(super) fn subtree(&mut self, level: usize, at: u64, chunks: u64) -> Option<ChainingValue> {
        if let Some(known) = self.level(level).get(&at) {
            return Some(*known);
        }
        let (below, right) = (level.checked_sub(1)?, 2 * at + 1);
        let mut hash = self.subtree(below, 2 * at, chunks)?;
        if right << below < chunks {
            hash = merge_subtrees_non_root(&hash, &self.subtree(below, right, chunks)?, Mode::Hash);
        }
        self.level(level).insert(at, hash);
        Some(hash)
    }

    fn level(&mut self, level: usize) -> &mut BTreeMap<u64, ChainingValue> {
        self.0.resize_with(self.0.len().max(level + 1), BTreeMap::new);
        &mut self.0[level]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A stored tree follows changes and new sizes like a new one, also where its level changes, and a small change needs few chunks.
    /// A file that shrinks keeps its level.
    #[test]
    fn equals_a_new_tree() {
        let complete = |tree: &mut Tree, leaves: &[ChainingValue]| {
            let unknown = tree.unknown(leaves.len() as u64);
            unknown.iter().for_each(|number| tree.set(*number, leaves[*number as usize]));
            (tree.root(leaves.len() as u64).unwrap(), unknown.len())
        };
        let mut fresh = (0u64..).map(|number| *Hash::of(&number.to_le_bytes()).as_bytes());
        let (mut leaves, mut tree) = (Vec::new(), Tree::default());
        let growing = [(9, 1), (16, 1), (17, 1), (2048, 1), (2049, 2), (2050, 2), (4097, 4), (4099, 4)];
        for (chunks, width) in growing.into_iter().chain([(4096, 4), (2047, 4), (10, 4)]) {
            let former_chunks = leaves.len() as u64;
            tree.forget_from(chunks.min(former_chunks));
            leaves.resize_with(chunks as usize, || fresh.next().unwrap());
            let new_chunks = chunks.saturating_sub(former_chunks) as usize;
            let (root, hashed) = complete(&mut tree, &leaves);
            assert_eq!(root, complete(&mut Tree::default(), &leaves).0);
            assert!(hashed < new_chunks + 4, "{hashed} of {chunks}");
            let encoded = tree.encode(chunks);
            assert!((1..=INLINE_BYTES).contains(&encoded.len()));
            tree = Tree::decode(&encoded, chunks);
            leaves[5] = fresh.next().unwrap();
            tree.forget(5);
            let expected = complete(&mut Tree::default(), &leaves).0;
            assert_eq!(complete(&mut tree, &leaves), (expected, width));
        }
    }
}
