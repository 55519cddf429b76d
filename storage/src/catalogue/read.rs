//! Look-ups in the catalogue. A caller that needs the latest state must pass a read barrier first.

use std::collections::BTreeMap;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::limits::TREE_CHILDREN;
use gossamer_records::rights::Rights;
use gossamer_records::{name, object, v1};
use parking_lot::RwLockReadGuard;

use super::Catalogue;
use super::applied::Applied;
use super::client_keys::ClientKeys;
use super::hard_links::HardLinks;
use super::rows::{capacity, change, file, member, old, operation, retired, subscription, versioned};
use crate::extents::Owner;
use crate::kv::backend::{BackendError, after as next_key, prefix_end};

/// Number of rows requested from the backend at once. A file's record may have 33 KiB.
const PAGE_ROWS: usize = 256;

impl Catalogue {
    /// Returns the record of a file.
    pub fn file(&self, name: &str) -> Result<Option<v1::FileRecord>, BackendError> {
        let _whole = self.whole()?;
        self.backend.get(&file::key(name))?.map(file::decode).transpose()
    }

    /// Returns up to `limit` files whose names begin with `prefix` and come after `after`, and whether
    /// there are more. [Internal](name::internal) names are among them only if the prefix is internal.
    pub fn list(
        &self,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<(Vec<v1::Listed>, bool), BackendError> {
        let _whole = self.whole()?;
        let mut listed = Vec::new();
        let from = file::first(prefix).max(next_key(&file::key(after)));
        for row in self.rows(from, prefix_end(&file::key(prefix))) {
            let (key, value) = row?;
            if listed.len() == limit {
                return Ok((listed, true));
            }
            listed.push(HardLinks(self).list_record(file::name(&key)?, file::decode(value)?)?);
        }
        Ok((listed, false))
    }

    /// Returns a page of files as [`Catalogue::list`] does, but only with names that the requester may read.
    pub fn list_for(
        &self,
        clients: &ClientKeys,
        by: u64,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<(Vec<v1::Listed>, bool), BackendError> {
        if clients.reads_all(by, prefix) {
            return self.list(prefix, after, limit);
        }
        self.list_within(&clients.scopes_with(by, Rights::READ, prefix), after, limit)
    }

    /// Lists what lies in these scopes, which are sorted and do not contain each other.
    fn list_within(
        &self,
        scopes: &[&str],
        after: &str,
        limit: usize,
    ) -> Result<(Vec<v1::Listed>, bool), BackendError> {
        let mut listed = Vec::new();
        for scope in scopes.iter().copied().filter(|scope| after < *scope || after.starts_with(scope)) {
            let is_file = !name::is_folder(scope);
            // A scope that is a single file comes before all longer names that begin with its name, so one name is enough.
            let room = if is_file { 1 } else { limit - listed.len() };
            let (mut files, more) = self.list(scope, after, room)?;
            files.retain(|file| !is_file || file.name == scope);
            listed.extend(files);
            if listed.len() > limit || (more && !is_file) {
                listed.truncate(limit);
                return Ok((listed, true));
            }
        }
        Ok((listed, false))
    }

    /// Looks at up to `limit` names that begin with `prefix` and come after `after`, and returns a page of the public objects and settings
    /// of buckets among them. Also returns the last name that it has looked at, if there may be more.
    pub fn published(
        &self,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<(Vec<v1::Published>, Option<String>), BackendError> {
        let _whole = self.whole()?;
        let from = file::first(prefix).max(next_key(&file::key(after)));
        let mut found = Vec::new();
        for (seen, row) in (1..).zip(self.rows(from, prefix_end(&file::key(prefix)))) {
            let (key, value) = row?;
            let name = file::name(&key)?;
            let is_object = !name::internal::is_internal(name) && object::is_record_public(&value);
            if is_object || name::internal::are_settings(name) {
                let v1::FileRecord { by, modified_ms, .. } = file::decode(value)?;
                found.push(v1::Published { name: name.to_owned(), by, modified_ms });
            }
            if seen == limit || found.len() == PAGE_ROWS {
                return Ok((found, Some(name.to_owned())));
            }
        }
        Ok((found, None))
    }

    /// Returns the result of a client's operation if it was applied and is still remembered.
    pub fn outcome(&self, operation: &v1::Operation) -> Result<Option<Applied>, BackendError> {
        let _whole = self.whole()?;
        let (generation, _) = self.operations();
        for generation in [Some(generation), generation.checked_sub(1)].into_iter().flatten() {
            if let Some(row) = self.backend.get(&operation::key(generation, operation))? {
                return Applied::decode(&row).map(Some);
            }
        }
        Ok(None)
    }

    /// Returns the last changes of keys, machines, settings, hooks, mirrors and the token, the latest one first.
    pub fn noted_changes(&self) -> Result<Vec<v1::NotedChange>, BackendError> {
        let _whole = self.whole()?;
        let prefix = Bytes::from_static(&[change::KIND]);
        let rows = self.rows(prefix.clone(), prefix_end(&prefix));
        let changes: Result<Vec<_>, _> =
            rows.map(|row| row.and_then(|(_, value)| change::decode(value))).collect();
        let mut changes = changes?;
        changes.sort_by_key(|change| std::cmp::Reverse(change.number));
        Ok(changes)
    }

    /// Returns the hooks and mirrors in the order in which they were added, each with its progress.
    pub fn subscriptions(&self) -> Result<Vec<(v1::Subscription, v1::Progress)>, BackendError> {
        let _whole = self.whole()?;
        let prefix = Bytes::from_static(&[subscription::KIND]);
        let rows = self.rows(prefix.clone(), prefix_end(&prefix));
        let with_progress = |row: Result<(Bytes, Bytes), BackendError>| -> Result<_, BackendError> {
            let (key, value) = row?;
            let (number, subscription) = subscription::decode(&key, value)?;
            let progress = self.backend.get(&subscription::progress_key(number))?.unwrap_or_default();
            Ok((subscription, subscription::decode_progress(number, progress)?))
        };
        rows.map(with_progress).collect()
    }

    /// Returns every node id ever assigned, with its storage id.
    pub fn members(&self) -> Result<Vec<(u64, Bytes)>, BackendError> {
        let _whole = self.whole()?;
        let prefix = Bytes::from_static(&[member::KIND]);
        let rows = self.rows(prefix.clone(), prefix_end(&prefix));
        rows.map(|row| row.and_then(|(key, value)| Ok((member::node(&key[1..])?, value)))).collect()
    }

    /// Returns the removed nodes, and for each whether it may leave without a successor.
    pub fn retired(&self) -> Result<BTreeMap<u64, bool>, BackendError> {
        let _whole = self.whole()?;
        let prefix = Bytes::from_static(&[retired::KIND]);
        let rows = self.rows(prefix.clone(), prefix_end(&prefix));
        rows.map(|row| row.and_then(|(key, value)| retired::decode(&key, &value))).collect()
    }

    /// Returns all nodes that were not removed, with the number of children that each takes in the tree.
    pub fn tree_members(&self) -> Result<Vec<v1::TreeMember>, BackendError> {
        let (members, retired) = (self.members()?, self.retired()?);
        let there = members.into_iter().map(|(id, _)| id).filter(|id| !retired.contains_key(id));
        there.map(|id| Ok(v1::TreeMember { id, capacity: self.capacity(id)? })).collect()
    }

    /// Returns how many children the node takes.
    pub fn capacity(&self, node: u64) -> Result<u32, BackendError> {
        let _whole = self.whole()?;
        self.backend.get(&capacity::key(node))?.map_or(Ok(TREE_CHILDREN), |row| capacity::decode(&row))
    }

    /// Returns for each of these chunks the name of a file that contains it, for messages. An old record is named, with its version, only
    /// if no current one is found. Searches all records, but only once.
    pub(crate) fn files_of(&self, hashes: &[Hash]) -> Result<BTreeMap<Hash, String>, BackendError> {
        let _whole = self.whole()?;
        let mut wanted: BTreeMap<Owner, Vec<Hash>> = BTreeMap::new();
        for hash in hashes {
            for owner in self.owners_of(hash)? {
                wanted.entry(owner).or_default().push(*hash);
            }
        }
        let mut found = BTreeMap::new();
        for row in self.rows_of_kind(file::KIND).chain(self.rows_of_kind(old::KIND)) {
            if wanted.is_empty() || found.len() == hashes.len() {
                break;
            }
            let (key, value) = row?;
            let is_current = key.starts_with(&[file::KIND]);
            let record = if is_current { file::decode(value)? } else { old::decode(value)?.record };
            let owners = [file::owner(&record), file::side_owner(&record)];
            let contained: Vec<_> =
                owners.iter().filter_map(|owner| wanted.remove(owner)).flatten().collect();
            if contained.is_empty() {
                continue;
            }
            let name = match is_current {
                true => file::name(&key)?.to_owned(),
                false => format!("{}, old version {}", versioned::parts(&key)?.0, record.version),
            };
            for hash in contained {
                found.entry(hash).or_insert_with(|| name.clone());
            }
        }
        Ok(found)
    }

    /// Returns some records that name this chunk, from the chunk index: `R` hash, version, ordinal.
    fn owners_of(&self, hash: &Hash) -> Result<Vec<Owner>, BackendError> {
        let prefix = [&b"R"[..], hash.as_bytes()].concat();
        let owner = |(key, _): (Bytes, Bytes)| {
            let wrong = || BackendError::Row("a chunk's reference".to_owned());
            let (version, ordinal) = key[prefix.len()..].split_first_chunk::<8>().ok_or_else(wrong)?;
            let ordinal = ordinal.try_into().map_err(|_| wrong())?;
            Ok(Owner { version: u64::from_be_bytes(*version), ordinal: u32::from_be_bytes(ordinal) })
        };
        self.backend.scan(&prefix, &prefix_end(&prefix), PAGE_ROWS)?.into_iter().map(owner).collect()
    }

    /// Returns all rows whose keys begin with this byte.
    pub(super) fn rows_of_kind(
        &self,
        kind: u8,
    ) -> impl Iterator<Item = Result<(Bytes, Bytes), BackendError>> + '_ {
        self.rows(vec![kind].into(), prefix_end(&[kind]))
    }

    /// Locks the rows against replacement. Fails if they are incomplete.
    pub(super) fn whole(&self) -> Result<RwLockReadGuard<'_, bool>, BackendError> {
        let whole = self.whole.read();
        if *whole { Ok(whole) } else { Err(BackendError::Replacing) }
    }

    /// Returns the rows with from <= key < to, reading them page by page.
    pub(super) fn rows(
        &self,
        from: Bytes,
        to: Bytes,
    ) -> impl Iterator<Item = Result<(Bytes, Bytes), BackendError>> + '_ {
        let mut from = Some(from);
        let pages = std::iter::from_fn(move || {
            let page = match self.backend.scan(from.as_ref()?, &to, PAGE_ROWS) {
                Ok(page) => page,
                Err(error) => {
                    from = None;
                    return Some(vec![Err(error)]);
                }
            };
            from = page.last().filter(|_| page.len() == PAGE_ROWS).map(|(key, _)| next_key(key));
            Some(page.into_iter().map(Ok).collect())
        });
        pages.flatten()
    }
}
