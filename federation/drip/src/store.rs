//! The entries in memory, and the digests by which two nodes find what differs.
//!
//! A key is in one of 256 buckets. The digest of a bucket is the XOR of the hashes of its entries.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::sync::Arc;

use crate::entry::{Entry, Key, Version};
use crate::id::{Digest, NodeId};

/// Number of buckets.
pub const BUCKETS: usize = 256;
/// Maximum number of entries, deleted ones included.
pub const MAX_ENTRIES: usize = 16_384;
/// Maximum length of all keys and values, in bytes.
pub const MAX_BYTES: usize = 16 << 20;

/// How long an expired version is remembered, in milliseconds: longer than copies of it can be in transit.
const EXPIRED_RETENTION_MS: u64 = 60_000;

/// The newest entry of each key. Times are milliseconds on a clock that never goes back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Store {
    entries: BTreeMap<Key, StoredEntry>,
    /// When entries expire, earliest first.
    ends: BTreeSet<(u64, Key)>,
    /// Versions that have expired here, at most [`MAX_ENTRIES`]. While they are remembered, copies that still arrive do not count as new.
    /// Otherwise nodes would pass these copies on for ever.
    gone: BTreeSet<(Key, Version)>,
    /// When the versions in `gone` are forgotten, earliest first.
    forgotten: VecDeque<(u64, Key, Version)>,
    /// The digests that are not 0.
    buckets: BTreeMap<u8, Digest>,
    bytes: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct StoredEntry {
    /// The entry with the age that it had on arrival.
    entry: Entry,
    came_ms: u64,
}

impl Store {
    /// Drops expired entries. Call it before any other method except [`Store::get`] and [`Store::list`]: only these two leave out expired
    /// entries themselves.
    pub fn expire(&mut self, now_ms: u64) {
        while self.ends.first().is_some_and(|(end_ms, _)| *end_ms <= now_ms)
            && let Some((_, key)) = self.ends.pop_first()
        {
            if let Some(Entry { key, version, .. }) = self.remove(&key) {
                self.gone.insert((key.clone(), version));
                self.forgotten.push_back((now_ms.saturating_add(EXPIRED_RETENTION_MS), key, version));
            }
        }
        let is_over = |(end_ms, ..): &(u64, Key, Version)| *end_ms <= now_ms;
        while self.forgotten.len() > MAX_ENTRIES || self.forgotten.front().is_some_and(is_over) {
            let Some((_, key, version)) = self.forgotten.pop_front() else { return };
            self.gone.remove(&(key, version));
        }
    }

    /// The entry of a key with its current age, even if it is a deleted one.
    pub fn get(&self, now_ms: u64, key: &Key) -> Option<Entry> {
        self.entries.get(key).and_then(|stored_entry| stored_entry.at(now_ms))
    }

    /// All entries whose keys begin with `prefix`, in order, including deleted ones.
    pub fn list<'a>(&'a self, now_ms: u64, prefix: &'a str) -> impl Iterator<Item = Entry> + 'a {
        let from: Bound<Key> = Key::new(prefix).map_or(Bound::Unbounded, Bound::Included);
        let found = self.entries.range::<Key, _>((from, Bound::Unbounded));
        let found = found.take_while(move |(key, _)| key.as_str().starts_with(prefix));
        found.filter_map(move |(_, stored_entry)| stored_entry.at(now_ms))
    }

    /// The version of a key.
    pub fn version(&self, key: &Key) -> Option<Version> {
        self.entries.get(key).map(|stored_entry| stored_entry.entry.version)
    }

    /// The greatest version of a key that is stored or has expired recently.
    pub fn last_version(&self, key: &Key) -> Option<Version> {
        let all = |clock, node| (key.clone(), Version { clock, node: NodeId(node) });
        let mut gone = self.gone.range(all(0, 0)..=all(u64::MAX, u128::MAX));
        self.version(key).max(gone.next_back().map(|(_, version)| *version))
    }

    /// Whether an entry is greater than the stored one, and has not expired.
    pub fn is_new(&self, entry: &Entry) -> bool {
        let stored = self.entries.get(&entry.key);
        let is_gone = entry.left_ms() == Some(0) || self.gone.contains(&(entry.key.clone(), entry.version));
        !is_gone && stored.is_none_or(|stored_entry| stored_entry.entry.rank() < entry.rank())
    }

    /// Whether an entry fits within the limits multiplied by `times`.
    pub fn has_room(&self, entry: &Entry, times: usize) -> bool {
        let replaced = self.entries.get(&entry.key).map(|stored_entry| size(&stored_entry.entry));
        let entries = self.entries.len() + usize::from(replaced.is_none());
        let bytes = self.bytes - replaced.unwrap_or(0) + size(entry);
        entries <= MAX_ENTRIES * times && bytes <= MAX_BYTES * times
    }

    /// Stores an entry, and returns the one that it replaces.
    pub fn put(&mut self, now_ms: u64, entry: Entry) -> Option<Entry> {
        let replaced = self.remove(&entry.key);
        self.toggle_in_digest(&entry);
        self.bytes += size(&entry);
        if let Some(left_ms) = entry.left_ms() {
            self.ends.insert((now_ms.saturating_add(left_ms), entry.key.clone()));
        }
        self.entries.insert(entry.key.clone(), StoredEntry { entry, came_ms: now_ms });
        replaced
    }

    /// The digest of all entries.
    pub fn digest(&self) -> Digest {
        Digest(self.buckets.values().fold(0, |all, bucket| all ^ bucket.0))
    }

    /// The digests of all buckets; none if there is no entry.
    pub fn buckets(&self) -> Option<Arc<[Digest]>> {
        let digest = |bucket| self.buckets.get(&bucket).copied().unwrap_or_default();
        (!self.entries.is_empty()).then(|| (0..=u8::MAX).map(digest).collect())
    }

    /// All entries of the buckets whose digests differ from `buckets`. Without `buckets`, all entries.
    pub fn differing(&self, now_ms: u64, buckets: Option<&[Digest]>) -> impl Iterator<Item = Entry> {
        let differs = |bucket: u8| match buckets.and_then(|buckets| buckets.get(usize::from(bucket))) {
            Some(theirs) => self.buckets.get(&bucket).copied().unwrap_or_default() != *theirs,
            None => true,
        };
        let differing: BTreeSet<u8> = (0..=u8::MAX).filter(|bucket| differs(*bucket)).collect();
        let stored_entry = self.entries.iter().filter(move |(key, _)| differing.contains(&bucket(key)));
        stored_entry.filter_map(move |(_, stored_entry)| stored_entry.at(now_ms))
    }

    fn remove(&mut self, key: &Key) -> Option<Entry> {
        let StoredEntry { entry, came_ms } = self.entries.remove(key)?;
        self.toggle_in_digest(&entry);
        self.bytes -= size(&entry);
        if let Some(left_ms) = entry.left_ms() {
            self.ends.remove(&(came_ms.saturating_add(left_ms), entry.key.clone()));
        }
        Some(entry)
    }

    /// Adds an entry to the digest of its bucket, or takes it out again.
    fn toggle_in_digest(&mut self, entry: &Entry) {
        let bucket = bucket(&entry.key);
        let digest = self.buckets.entry(bucket).or_default();
        digest.0 ^= hash(entry);
        if digest.0 == 0 {
            self.buckets.remove(&bucket);
        }
    }
}

impl StoredEntry {
    /// The entry with its age at this time; none if it has expired.
    fn at(&self, now_ms: u64) -> Option<Entry> {
        Some(self.entry.later(now_ms.saturating_sub(self.came_ms))).filter(|entry| entry.left_ms() != Some(0))
    }
}

fn size(entry: &Entry) -> usize {
    entry.key.as_str().len() + entry.value.as_ref().map_or(0, |value| value.as_str().len())
}

fn bucket(key: &Key) -> u8 {
    blake3::hash(key.as_str().as_bytes()).as_bytes()[0]
}

/// Hashes what [`Entry::rank`] compares, so that entries with equal hashes need not be exchanged.
fn hash(entry: &Entry) -> u64 {
    let mut hasher = blake3::Hasher::new();
    // Fields of fixed length come first, and a key contains its own length: no two entries hash the same bytes.
    hasher.update(&entry.version.clock.to_le_bytes());
    hasher.update(&entry.version.node.0.to_le_bytes());
    hasher.update(&entry.ttl_ms.unwrap_or(u64::MAX).to_le_bytes());
    hasher.update(&(entry.key.as_str().len() as u64).to_le_bytes());
    hasher.update(entry.key.as_str().as_bytes());
    hasher.update(entry.value.as_ref().map_or("", |value| value.as_str()).as_bytes());
    let mut first = [0; 8];
    first.copy_from_slice(&hasher.finalize().as_bytes()[..8]);
    u64::from_le_bytes(first)
}
