//! Finds files by what a rename keeps: size, modification time and content.
//!
//! # What it does not guarantee
//! - That a match has the same content: it keeps only the beginning of each hash.

use std::collections::BTreeSet;

use super::row::Synced;
use crate::{Hash, Modified, Name};

/// What a renamed file has in common with its former self, on every disk and in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fingerprint {
    size: u64,
    modified_ms: i64,
    hash: [u8; 8],
}

impl Fingerprint {
    pub(super) fn new(size: u64, modified: Modified, hash: Hash) -> Fingerprint {
        let modified_ms =
            modified.seconds.wrapping_mul(1000).wrapping_add(i64::from(modified.nanos / 1_000_000));
        Fingerprint { size, modified_ms, hash: hash.as_bytes().first_chunk().copied().unwrap_or_default() }
    }

    pub(super) fn of(synced: Synced) -> Fingerprint {
        Fingerprint::new(synced.file.stamp.size, synced.file.stamp.modified, synced.content.hash)
    }
}

/// An index of files. Empty ones are left out: nothing is saved by moving them, and they are alike by chance.
#[derive(Default)]
pub(super) struct Contents(BTreeSet<(Fingerprint, Name)>);

impl Contents {
    pub(super) fn of(files: Vec<(Fingerprint, Name)>) -> Contents {
        Contents(files.into_iter().filter(|(fingerprint, _)| fingerprint.size > 0).collect())
    }

    pub(super) fn insert(&mut self, fingerprint: Fingerprint, name: &Name) {
        if fingerprint.size > 0 {
            self.0.insert((fingerprint, name.clone()));
        }
    }

    pub(super) fn remove(&mut self, fingerprint: Fingerprint, name: &Name) {
        self.0.remove(&(fingerprint, name.clone()));
    }

    pub(super) fn find(&self, wanted: Fingerprint) -> impl Iterator<Item = &Name> {
        self.0
            .range((wanted, Name::top())..)
            .take_while(move |(fingerprint, _)| *fingerprint == wanted)
            .map(|(_, name)| name)
    }

    /// The files of this size and time, whatever their content.
    pub(super) fn find_alike(&self, size: u64, modified: Modified) -> impl Iterator<Item = &Name> {
        let first = Fingerprint::new(size, modified, Hash::from([0; Hash::BYTES]));
        self.0
            .range((first, Name::top())..)
            .take_while(move |(other, _)| (other.size, other.modified_ms) == (size, first.modified_ms))
            .map(|(_, name)| name)
    }

    /// Whether a file of this size and time could match, so that it is worth reading.
    pub(super) fn may_have(&self, size: u64, modified: Modified) -> bool {
        self.find_alike(size, modified).next().is_some()
    }
}
