//! Visits names in order, each with its current record and its rows of one other kind. Skipping a name costs the same however many rows it
//! has.

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Bytes;
use gossamer_records::v1;

use crate::catalogue::rows::{file, versioned};
use crate::kv::backend::{BackendError, prefix_end};
use crate::kv::transaction::Transaction;

/// Number of rows that are read at once.
const READ_AHEAD_ROWS: usize = 64;

/// Returns the lowest possible name after this one. Only internal names have control characters.
pub(super) fn after_name(name: &str) -> Bytes {
    [name.as_bytes(), &[1]].concat().into()
}

/// Returns the range of the names that begin with `prefix`, without internal ones.
pub(super) fn beginning_with(prefix: &str) -> Range<Bytes> {
    file::first(prefix).slice(1..)..prefix_end(prefix.as_bytes())
}

/// Returns the range that has only this name.
pub(super) fn only(name: &str) -> Range<Bytes> {
    Bytes::copy_from_slice(name.as_bytes())..after_name(name)
}

/// Reads rows of one kind, and only moves forward.
struct Cursor<'a> {
    txn: &'a Transaction<'a>,
    kind: u8,
    end: Vec<u8>,
    ahead: VecDeque<(Bytes, Bytes)>,
    is_at_end: bool,
}

impl<'a> Cursor<'a> {
    fn new(txn: &'a Transaction<'a>, kind: u8, end: &[u8]) -> Self {
        Cursor { txn, kind, end: [&[kind], end].concat(), ahead: VecDeque::new(), is_at_end: false }
    }

    /// Returns the first row whose key, without the kind, is at least `from`.
    fn seek(&mut self, from: &[u8]) -> Result<Option<&(Bytes, Bytes)>, BackendError> {
        while self.ahead.front().is_some_and(|(key, _)| key[1..] < *from) {
            self.ahead.pop_front();
        }
        if self.ahead.is_empty() && !self.is_at_end {
            self.ahead = self.txn.scan(&[&[self.kind], from].concat(), &self.end, READ_AHEAD_ROWS)?.into();
            self.is_at_end = self.ahead.len() < READ_AHEAD_ROWS;
        }
        Ok(self.ahead.front())
    }
}

pub(super) struct Walk<'a> {
    files: Cursor<'a>,
    versions: Cursor<'a>,
}

impl<'a> Walk<'a> {
    /// Walks up to the name `end`. `kind` is that of rows with [versioned] keys.
    pub(super) fn new(txn: &'a Transaction<'a>, kind: u8, end: &[u8]) -> Self {
        Walk { files: Cursor::new(txn, file::KIND, end), versions: Cursor::new(txn, kind, end) }
    }

    /// Returns the first name from `from` on that has versions.
    pub(super) fn next_with_versions(&mut self, from: &[u8]) -> Result<Option<String>, BackendError> {
        self.versions.seek(from)?.map(|(key, _)| Ok(versioned::parts(key)?.0.to_owned())).transpose()
    }

    /// Returns the first name from `from` on that has a current record or versions.
    pub(super) fn next(&mut self, from: &[u8]) -> Result<Option<String>, BackendError> {
        let file = self.files.seek(from)?.map(|(key, _)| file::name(key).map(str::to_owned)).transpose()?;
        Ok(file.into_iter().chain(self.next_with_versions(from)?).min())
    }

    pub(super) fn current(&mut self, name: &str) -> Result<Option<v1::FileRecord>, BackendError> {
        let row = self.files.seek(name.as_bytes())?.filter(|(key, _)| key[1..] == *name.as_bytes());
        row.map(|(_, value)| file::decode(value.clone())).transpose()
    }

    /// Returns the newest version of a name whose number is lower than `number`.
    pub(super) fn version_below(&mut self, name: &str, number: u64) -> Result<Option<Bytes>, BackendError> {
        let Some(upto) = number.checked_sub(1) else { return Ok(None) };
        match self.versions.seek(&versioned::key(self.versions.kind, name, upto)[1..])? {
            Some((key, value)) if versioned::parts(key)?.0 == name => Ok(Some(value.clone())),
            _ => Ok(None),
        }
    }
}
