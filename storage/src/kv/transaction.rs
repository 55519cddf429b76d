//! A transaction that sees its own writes before they reach the backend.

use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;

use super::backend::{Backend, BackendError, Batch};
use super::overlay;

/// Collects a batch of writes, which its reads already include.
#[derive(Clone)]
pub struct Transaction<'a> {
    backend: &'a dyn Backend,
    writes: BTreeMap<Bytes, Option<Bytes>>,
}

impl<'a> Transaction<'a> {
    /// Creates an empty transaction on top of `backend`.
    pub fn new(backend: &'a dyn Backend) -> Self {
        Transaction { backend, writes: BTreeMap::new() }
    }

    /// Returns the value of `key`.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, BackendError> {
        match self.writes.get(key) {
            Some(written) => Ok(written.clone()),
            None => self.backend.get(key),
        }
    }

    /// Sets `key` to `value`.
    pub fn set(&mut self, key: Bytes, value: Bytes) {
        self.writes.insert(key, Some(value));
    }

    /// Removes `key`, whether or not it exists.
    pub fn remove(&mut self, key: Bytes) {
        self.writes.insert(key, None);
    }

    /// Sets or removes `key`.
    pub fn write(&mut self, key: Bytes, value: Option<Bytes>) {
        self.writes.insert(key, value);
    }

    /// Returns whether this transaction sets `key`.
    pub fn sets(&self, key: &[u8]) -> bool {
        self.writes.get(key).is_some_and(Option::is_some)
    }

    /// Drops any write of this transaction to `key`, so that the backend's value stays.
    pub fn discard_write(&mut self, key: &[u8]) {
        self.writes.remove(key);
    }

    /// Returns whether there is any row with from <= key < to.
    pub fn any(&self, from: &[u8], to: &[u8]) -> Result<bool, BackendError> {
        Ok(!self.scan(from, to, 1)?.is_empty())
    }

    /// Returns at most `limit` rows with from <= key < to, in order.
    pub fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, BackendError> {
        overlay::scan(from, to, limit, |from, asked| {
            let page = self.backend.scan(from, to, asked)?;
            let end = overlay::page_end(&page, asked, to);
            let written = self.writes.range::<[u8], _>((Bound::Included(from), Bound::Excluded(&end[..])));
            let written = written.map(|(key, value)| (key.clone(), value.clone()));
            Ok((overlay::merged(page, asked, written), end))
        })
    }

    /// Returns the writes, ordered by key.
    pub fn into_batch(self) -> Batch {
        self.writes.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::memory::Memory;

    fn numbered(number: usize) -> Bytes {
        format!("k{number:03}").into()
    }

    /// Get, any and scan include the transaction's writes and removals, even if those hide whole pages. A write can be discarded.
    #[test]
    fn reads_its_own_writes() {
        let backend = Memory::default();
        backend.write((0..100).map(|n| (numbered(n), Some(Bytes::new()))).collect()).unwrap();
        let mut txn = Transaction::new(&backend);
        (0..99).for_each(|n| txn.remove(numbered(n)));
        assert!(txn.any(b"k", b"l").unwrap());
        assert_eq!(txn.scan(b"k", b"l", 5).unwrap(), [(numbered(99), Bytes::new())]);
        txn.remove(numbered(99));
        assert!(!txn.any(b"k", b"l").unwrap());
        txn.set(numbered(50), Bytes::from_static(b"back"));
        txn.set(numbered(500), Bytes::from_static(b"new"));
        assert_eq!(txn.get(&numbered(50)).unwrap(), Some(Bytes::from_static(b"back")));
        assert_eq!(txn.get(&numbered(51)).unwrap(), None);
        assert!(txn.sets(&numbered(50)) && !txn.sets(&numbered(51)));
        txn.discard_write(&numbered(51));
        assert_eq!(txn.get(&numbered(51)).unwrap(), Some(Bytes::new()));
        txn.write(numbered(51), None);
        let keys: Vec<_> = txn.scan(b"k", b"l", 5).unwrap().into_iter().map(|row| row.0).collect();
        assert_eq!(keys, [numbered(50), numbered(500)]);
        backend.write(txn.into_batch()).unwrap();
        assert_eq!(backend.scan(b"k", b"l", 9).unwrap().len(), 2);
    }
}
