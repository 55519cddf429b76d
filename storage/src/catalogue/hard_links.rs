//! Reads which names belong to one file. A caller that needs the latest state must pass a read barrier first.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use gossamer_records::hard_link::LinkId;
use gossamer_records::rights::{self, Rights};
use gossamer_records::v1;

use super::Catalogue;
use super::client_keys::ClientKeys;
use super::rows::{file, hard_link};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// Number of names that one search looks at. Each may lead to a thousand others.
const SEARCHED_NAMES: usize = 256;

/// The hard links in a catalogue. All methods block.
pub struct HardLinks<'a>(pub &'a Catalogue);

/// A page of the files that a key reads only under another of their names.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct IndirectPage {
    /// The names that it may not read.
    pub names: Vec<String>,
    /// The last name that was looked at, if there may be more.
    pub next: Option<String>,
}

/// A page of the files in a scope that also have names outside it.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct OutsidePage {
    /// Each name in the scope, with those outside.
    pub files: Vec<(String, Vec<String>)>,
    /// The last name that was looked at, if there may be more.
    pub next: Option<String>,
}

impl HardLinks<'_> {
    /// Returns the number of names of the file with this current record, if it has a link id.
    pub fn describe(&self, record: &v1::FileRecord) -> Result<Option<v1::LinkedFile>, BackendError> {
        self.read(|txn| hard_link::of_record(txn, record))
    }

    /// Returns all names of a file, in order.
    pub fn list_names(&self, id: LinkId) -> Result<Vec<String>, BackendError> {
        self.read(|txn| hard_link::names(txn, id))
    }

    /// Returns the other names of the file that has this one.
    pub fn list_other_names(&self, name: &str) -> Result<Vec<String>, BackendError> {
        self.read(|txn| hard_link::other_names(txn, name))
    }

    /// Looks among the names of a scope that follow `after` for files that `key` reads only under another name.
    pub fn find_indirect(
        &self,
        clients: &ClientKeys,
        key: u64,
        scope: &str,
        after: &str,
    ) -> Result<IndirectPage, BackendError> {
        let may_read = |name: &str| clients.rights(key, name).has(Rights::READ);
        let searched = self.read(|txn| hard_link::list(txn, scope, after, SEARCHED_NAMES))?;
        let next = searched.get(SEARCHED_NAMES - 1).map(|(name, _)| name.clone());
        let mut readable = BTreeMap::new();
        let mut names = Vec::new();
        for (name, id) in searched {
            if may_read(&name) || !rights::scopes_of(&name).any(|outer| outer == scope) {
                continue;
            }
            let is_readable = match readable.entry(id) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(unknown) => *unknown.insert(self.list_names(id)?.iter().any(|it| may_read(it))),
            };
            names.extend(is_readable.then_some(name));
        }
        Ok(IndirectPage { names, next })
    }

    /// Looks among the names of a scope that follow `after` for files that also have names outside it.
    pub fn find_outside(&self, scope: &str, after: &str) -> Result<OutsidePage, BackendError> {
        let searched = self.read(|txn| hard_link::list(txn, scope, after, SEARCHED_NAMES))?;
        let next = searched.get(SEARCHED_NAMES - 1).map(|(name, _)| name.clone());
        let mut files = Vec::new();
        for (name, id) in searched.into_iter().filter(|(name, _)| rights::contains(scope, name)) {
            let mut outside = self.list_names(id)?;
            outside.retain(|other| !rights::contains(scope, other));
            if !outside.is_empty() {
                files.push((name, outside));
            }
        }
        Ok(OutsidePage { files, next })
    }

    /// Returns what a listing shows of a current record. The caller has locked the rows against replacement.
    pub(super) fn list_record(&self, name: &str, record: v1::FileRecord) -> Result<v1::Listed, BackendError> {
        let linked = hard_link::of_record(&Transaction::new(&*self.0.backend), &record)?;
        Ok(v1::Listed { linked, ..file::listed_with_xattrs(name, record) })
    }

    fn read<T>(
        &self,
        read: impl FnOnce(&Transaction<'_>) -> Result<T, BackendError>,
    ) -> Result<T, BackendError> {
        let _whole = self.0.whole()?;
        read(&Transaction::new(&*self.0.backend))
    }
}
