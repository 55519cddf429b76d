//! The BLAKE3 of a file that comes in parts, which is computed without reading the parts again.
//!
//! BLAKE3 hashes a tree, and each whole MiB of a content is a subtree. Its hash depends on where the MiB lies in the content. While a part
//! arrives, that is not known for certain, but nearly all clients send parts of the same length. So it is assumed that all parts before
//! this one are as long as this one. Where that turns out wrong, which is usual only for the last part, that part is read again.

use blake3::Hasher;
use blake3::hazmat::{ChainingValue, HasherExt, Mode, merge_subtrees_non_root, merge_subtrees_root};
use bytes::Bytes;
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;

use crate::mount;

/// Bytes of an encoded subtree: number of MiB, and hash.
const ENCODED_BYTES: usize = 8 + 32;

/// The subtrees of a part, from left to right, as large as they can be.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tree {
    /// Where the part begins, in MiB.
    first: u64,
    subtrees: Vec<Subtree>,
}

/// The hash of a whole subtree. The last one of a file may end within a MiB.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Subtree {
    /// Length in MiB, rounded up: a power of two.
    length: u64,
    hash: ChainingValue,
}

impl Tree {
    /// The tree of part `number`, assuming that it and all earlier parts have `length` bytes each. `None` if the part would not begin at a
    /// multiple of 1 MiB.
    pub fn of_part(number: u32, length: u64) -> Option<Tree> {
        let before = u64::from(number.checked_sub(1)?).checked_mul(length)?;
        before.is_multiple_of(CHUNK_BYTES as u64).then(|| Tree::at(before))
    }

    /// An empty tree that begins at this offset, a whole number of MiB.
    pub(crate) fn at(offset: u64) -> Tree {
        Tree { first: offset / CHUNK_BYTES as u64, subtrees: Vec::new() }
    }

    /// Adds a piece of 1 MiB, or the last one, which must not be empty.
    pub fn update(&mut self, piece: &[u8]) {
        let offset = self.end() * CHUNK_BYTES as u64;
        let hash = Hasher::new().set_input_offset(offset).update(piece).finalize_non_root();
        self.add(Subtree { length: 1, hash });
    }

    fn end(&self) -> u64 {
        self.first + self.subtrees.iter().map(|subtree| subtree.length).sum::<u64>()
    }

    /// Joins subtrees that lie in the same larger one.
    fn add(&mut self, mut next: Subtree) {
        while let Some(last) = self.subtrees.last().copied() {
            let begin = self.end() - last.length;
            if last.length != next.length || !begin.is_multiple_of(2 * last.length) {
                break;
            }
            self.subtrees.pop();
            let hash = merge_subtrees_non_root(&last.hash, &next.hash, Mode::Hash);
            next = Subtree { length: 2 * last.length, hash };
        }
        self.subtrees.push(next);
    }

    /// Whether this is the tree of a part that begins at `offset`.
    pub(super) fn is_at(&self, offset: u64) -> bool {
        !self.subtrees.is_empty() && self.first * CHUNK_BYTES as u64 == offset
    }

    /// Encodes the tree, to be stored with its part.
    pub fn encode(self) -> Vec<u8> {
        let mut encoded = self.first.to_le_bytes().to_vec();
        for subtree in self.subtrees {
            encoded.extend(subtree.length.to_le_bytes());
            encoded.extend(subtree.hash);
        }
        encoded
    }

    /// An invalid tree is read as an empty one.
    pub(super) fn decode(encoded: &[u8]) -> Tree {
        let Some((first, rest)) = encoded.split_first_chunk() else { return Tree::default() };
        let one = |bytes: &[u8]| {
            let (length, hash) = bytes.split_first_chunk()?;
            Some(Subtree { length: u64::from_le_bytes(*length), hash: hash.try_into().ok()? })
        };
        let subtrees = rest.chunks(ENCODED_BYTES).map(one).collect::<Option<Vec<_>>>();
        Tree { first: u64::from_le_bytes(*first), subtrees: subtrees.unwrap_or_default() }
    }
}

/// Joins the trees of consecutive parts to the BLAKE3 of their content.
#[derive(Default)]
pub(crate) struct WholeHash {
    before: Tree,
    /// Kept apart, because joining it could give the root, which is hashed in another way.
    last: Option<Subtree>,
    /// All subtrees, as they came.
    unjoined: mount::Tree,
}

impl WholeHash {
    pub(crate) fn append(&mut self, part: Tree) {
        for subtree in part.subtrees {
            if let Some(previous) = self.last.replace(subtree) {
                self.before.add(previous);
            }
            if let Some(level) = subtree.length.checked_ilog2() {
                self.unjoined.set_subtree(level as usize, self.before.end() >> level, subtree.hash);
            }
        }
    }

    /// Returns the subtrees to store with a content of this size, so that a mount can change it without reading it all.
    pub(crate) fn encode_tree(&mut self, size: u64) -> Bytes {
        std::mem::take(&mut self.unjoined).encode(content_chunks(size))
    }

    /// `None` unless there were at least two parts.
    pub(crate) fn finish(self) -> Option<Hash> {
        let (first, between) = self.before.subtrees.split_first()?;
        let right = between
            .iter()
            .rev()
            .fold(self.last?.hash, |right, left| merge_subtrees_non_root(&left.hash, &right, Mode::Hash));
        Some(Hash::from(*merge_subtrees_root(&first.hash, &right, Mode::Hash).as_bytes()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// However many MiB the parts have, and wherever the last one ends, the result is the BLAKE3 of the whole.
    #[test]
    fn equals_the_hash_of_the_whole() {
        const MIB: usize = CHUNK_BYTES;
        let content: Vec<u8> = (0..19 * MIB + 7).map(|at| (at / 1000 + at) as u8).collect();
        let tree = |offset: usize, part: &[u8]| {
            let mut tree = Tree::at(offset as u64);
            part.chunks(MIB).for_each(|piece| tree.update(piece));
            Tree::decode(&tree.encode())
        };
        for part in [1, 2, 3, 5, 8, 16] {
            for length in [part * MIB + 1, 2 * part * MIB, 16 * MIB, 17 * MIB, 19 * MIB + 7] {
                let content = &content[..length.min(content.len())];
                if content.len() <= part * MIB {
                    continue;
                }
                let parts = content.chunks(part * MIB).enumerate();
                let mut whole = WholeHash::default();
                parts.for_each(|(at, bytes)| whole.append(tree(at * part * MIB, bytes)));
                assert_eq!(whole.finish(), Some(Hash::of(content)), "{part} MiB, {length} bytes");
            }
        }
        assert_eq!(Tree::of_part(3, 5 << 20), Some(Tree::at(10 << 20)));
        assert!(Tree::of_part(3, 100).is_none() && Tree::of_part(1, 100).is_some());
        assert!(Tree::of_part(3, 1 << 63).is_none(), "a client may announce any length");
    }
}
