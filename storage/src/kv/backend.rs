//! An ordered map with atomic batches, which stores the catalogue and the chunk index: sled on disk
//! ([`super::sled_backend`]) or a `BTreeMap` in memory ([`super::memory`]).

use std::ops::Range;

use bytes::Bytes;

/// Why the catalogue's store failed. This is final: the node stops, and rebuilds the store if necessary.
#[derive(Debug, thiserror::Error)]
pub enum BackendError {
    /// The store itself reported an error.
    #[error("the catalogue's store: {0}")]
    Store(String),
    /// A row exists but is invalid.
    #[error("a row of the catalogue cannot be read: {0}")]
    Row(String),
    /// A snapshot is being installed, or was when the process died. Rows are missing until the installation is repeated.
    #[error("the catalogue is being replaced by a snapshot")]
    Replacing,
}

/// Key of the row that says up to which log entry the rows are complete. [`Backend::settled`] returns the value that this row would have
/// after a kill.
pub const PROGRESS_KEY: Bytes = Bytes::from_static(b"A");

/// A key to set (`Some`) or to remove (`None`).
pub type Row = (Bytes, Option<Bytes>);

/// Changes that are made together or not at all.
pub type Batch = Vec<Row>;

/// Keys and values in order, as they were at one moment. It is of no use after an error.
pub type FrozenRows<'a> = Box<dyn Iterator<Item = Result<(Bytes, Bytes), BackendError>> + 'a>;

/// An ordered map from byte keys to values. All methods block.
///
/// # Contract
/// - A batch is applied completely or not at all, even if the process is killed.
/// - After a kill, the store contains a prefix of the batches written.
/// - There is no guarantee after a machine crash: everything stored here can be rebuilt.
/// - A scan during writes shows each row as of some moment during the scan, but not all rows as of the same moment.
pub trait Backend: Send + Sync {
    /// Returns the value of `key`.
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError>;
    /// Applies a batch.
    fn write(&self, batch: Batch) -> Result<(), BackendError>;
    /// Returns at most `limit` rows with from <= key < to, in order. Returns none if `to` does not lie after `from`.
    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError>;
    /// Returns the rows with from <= key < to, whatever is written later. None of them may be written during the call. A store that may be
    /// large does not copy them, and neither does a layer above it.
    fn freeze(&self, from: &'static [u8], to: &'static [u8]) -> Result<FrozenRows<'_>, BackendError> {
        Ok(Box::new(self.scan(from, to, usize::MAX)?.into_iter().map(Ok)))
    }
    /// Does a part of the work that rids scans and the disk of many removed rows. Returns whether there was any.
    fn tidy(&self) -> Result<bool, BackendError> {
        Ok(false)
    }
    /// Leaves the files as they are from the next flush on, unless rows are written.
    fn stop_tidying(&self) {}
    /// Does a part of the work that makes its files fit rows of this size, with so much free space. Returns whether there was any.
    ///
    /// Rows in the sorted `obsolete` ranges may vanish. The caller has to name a range in every call until it has removed its rows.
    fn shrink(
        &self,
        _row_bytes: u64,
        _free_bytes: u64,
        _obsolete: &[Range<Bytes>],
    ) -> Result<bool, BackendError> {
        Ok(false)
    }
    /// Returns an upper bound for the size of all rows, if one is known.
    fn row_bytes(&self) -> Option<u64> {
        None
    }
    /// Passes all writes on to the operating system.
    fn flush(&self) -> Result<(), BackendError>;
    /// Returns the value of [`PROGRESS_KEY`] that would be found after a kill now.
    fn settled(&self) -> Result<Option<Bytes>, BackendError> {
        self.get(&PROGRESS_KEY)
    }
    /// Returns a number that changes while writes make progress, or `None` if there are none or this is not known. A number that does not
    /// change shows that a write hangs.
    fn write_activity(&self) -> Option<u64> {
        None
    }
}

/// Returns the first key after all keys that begin with `prefix`. No key begins with 0xff, so that is the end of all keys.
pub fn prefix_end(prefix: &[u8]) -> Bytes {
    let mut end = prefix.to_vec();
    while end.last() == Some(&0xff) {
        end.pop();
    }
    match end.last_mut() {
        Some(last) => *last += 1,
        None => end.push(0xff),
    }
    end.into()
}

/// Sorts the rows of a batch by key, and keeps the last one of each key.
pub(super) fn sorted(mut batch: Batch) -> Batch {
    if batch.is_sorted_by(|one, next| one.0 < next.0) {
        return batch;
    }
    batch.reverse();
    batch.sort_by(|one, other| one.0.cmp(&other.0));
    batch.dedup_by(|earlier, last| earlier.0 == last.0);
    batch
}

/// Returns the smallest key larger than `key`.
pub fn after(key: &[u8]) -> Bytes {
    [key, &[0]].concat().into()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::kv::before_write::BeforeWrite;
    use crate::kv::gate::Gate;
    use crate::kv::memory::Memory;
    use crate::kv::runs::Runs;
    use crate::kv::sled_backend::SledBackend;
    use crate::kv::write_behind::WriteBehind;

    fn on_each(test: impl Fn(Arc<dyn Backend>)) {
        let dir = tempfile::tempdir().unwrap();
        test(Arc::new(Memory::default()));
        test(Gate::new(Arc::new(WriteBehind::new(Arc::new(Memory::default())).unwrap())));
        test(Arc::new(Runs::open(Arc::new(Memory::default())).unwrap()));
        test(Arc::new(BeforeWrite::new(Arc::new(Memory::default()), |_| {})));
        test(Arc::new(SledBackend::open(dir.path()).unwrap()));
    }

    fn key(text: &'static str) -> Bytes {
        Bytes::from_static(text.as_bytes())
    }

    /// All backends order rows by bytes, respect limit and bounds, and apply removals. Frozen rows stay as they were. After a flush,
    /// everything is settled, and no write is in progress.
    #[test]
    fn all_are_the_same_map() {
        on_each(|backend| {
            let rows: Vec<_> = ["b", "a", "ab", "c"].map(|k| (key(k), Some(key(k)))).into();
            backend.write(rows).unwrap();
            backend.write(vec![(key("c"), None), (key("b"), Some(key("new")))]).unwrap();
            assert_eq!(backend.get(b"b").unwrap(), Some(key("new")));
            assert_eq!(backend.get(b"c").unwrap(), None);
            let keys = |from: &[u8], to: &[u8], limit| -> Vec<Bytes> {
                backend.scan(from, to, limit).unwrap().into_iter().map(|row| row.0).collect()
            };
            assert_eq!(keys(b"a", b"z", 9), [key("a"), key("ab"), key("b")]);
            assert_eq!(keys(b"a", b"b", 9), [key("a"), key("ab")]);
            assert_eq!(keys(&after(b"a"), &prefix_end(b""), 1), [key("ab")]);
            assert!(keys(b"z", b"a", 9).is_empty() && keys(b"a", b"a", 9).is_empty());
            let frozen = backend.freeze(b"ab", b"d").unwrap();
            backend.write(vec![(key("ab"), None), (key("c"), Some(key("later")))]).unwrap();
            backend.write(vec![(PROGRESS_KEY, Some(key("far")))]).unwrap();
            backend.flush().unwrap();
            let frozen: Vec<_> = frozen.map(Result::unwrap).collect();
            assert_eq!(frozen, [(key("ab"), key("ab")), (key("b"), key("new"))]);
            assert_eq!(backend.settled().unwrap(), Some(key("far")));
            assert_eq!(backend.write_activity(), None);
        });
    }

    /// A trailing 0xff cannot be incremented, so it is skipped to find the end of a prefix.
    #[test]
    fn ends_of_prefixes() {
        assert_eq!(prefix_end(b"ab"), &b"ac"[..]);
        assert_eq!(prefix_end(b"a\xff\xff"), &b"b"[..]);
        assert_eq!(prefix_end(b""), &b"\xff"[..]);
    }
}
