//! Lists past states and old records in pages. A page ends after a limited number of rows, even if none of them was selected.

use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use gossamer_records::history::VersionId;
use gossamer_records::limits::LIST_PAGE;
use gossamer_records::name;
use gossamer_records::rights::Rights;
use gossamer_records::v1::{self, EndingKind, HistorySelection};
use gossamer_world::known_bug::{self, KnownBug};

use super::file::listed;
use super::lineage::{Choice, Lineage};
use super::walk::{self, Walk};
use super::{Past, PastError, moment};
use crate::catalogue::client_keys::Missing;
use crate::catalogue::groups::group;
use crate::catalogue::rows::file;
use crate::catalogue::rows::noncurrent::{self, Version};
use crate::catalogue::rows::old::{self, Old};
use crate::kv::backend::{BackendError, prefix_end};

/// Number of rows after which a page ends. Apply waits meanwhile, for some milliseconds.
pub(super) const VISITS_PER_PAGE: usize = 4096;

#[derive(Clone, Copy)]
enum Selection {
    At(u64),
    All,
    Deleted,
    Changed,
    S3Versions,
}

/// A step through the rows of one name.
struct Visit {
    /// `None` if the row is not listed.
    entry: Option<v1::ListedVersion>,
    /// If the name may have further entries: they have lower numbers than this.
    number: Option<u64>,
}

/// A page that is being filled.
struct Page<'a> {
    list: &'a v1::ListHistory,
    selection: Selection,
    limit: usize,
    entries: Vec<v1::ListedVersion>,
    visits: usize,
    /// The last row that was dealt with.
    reached: v1::HistoryCursor,
}

impl Past<'_> {
    /// Lists the files of a moment. Ignores `selection` and `since`.
    pub fn list_at(&self, moment: &v1::Moment, list: &v1::ListHistory) -> Result<v1::HistoryPage, PastError> {
        let (needed, readable) = (moment::rights(moment), self.ranges(list, &list.prefix, Rights::READ)?);
        // Otherwise the state would seem to lack files that the requester can read today.
        if self.ranges(list, &list.prefix, needed)? != readable {
            return Err(PastError::Denied(Missing::Rights(needed, list.prefix.clone())));
        }
        let prefix = self.check_moment(moment, &list.prefix)?.max(&list.prefix);
        let ranges = self.ranges(list, prefix, needed)?;
        if moment.snapshot == 0 {
            ranges.iter().try_for_each(|(scope, _)| self.check_horizon(moment.index, scope))?;
        }
        Ok(self.page(list, Selection::At(moment.index), ranges)?)
    }

    /// Lists records. Those that the requester may not read are left out.
    pub fn list(&self, list: &v1::ListHistory) -> Result<v1::HistoryPage, PastError> {
        let (selection, needed) = match list.selection() {
            HistorySelection::All => (Selection::All, Rights::READ),
            HistorySelection::S3Versions => (Selection::S3Versions, Rights::READ),
            HistorySelection::Deleted => (Selection::Deleted, Rights::READ | Rights::WRITE),
            HistorySelection::Changed => (Selection::Changed, Rights::READ | Rights::WRITE),
        };
        let ranges = self.ranges(list, &list.prefix, needed)?;
        if let Some(since) = list.since {
            if self.head.applied.at.is_none_or(|at| at.index < since) {
                return Err(PastError::Future(since));
            }
            ranges.iter().try_for_each(|(scope, _)| self.check_horizon(since, scope))?;
        }
        Ok(self.page(list, selection, ranges)?)
    }

    /// Returns the ranges of names under a prefix in which the requester has the `needed` rights, each with what its names begin with.
    fn ranges<'a>(
        &'a self,
        list: &v1::ListHistory,
        prefix: &'a str,
        needed: Rights,
    ) -> Result<Vec<(&'a str, Range<Bytes>)>, PastError> {
        if list.is_exact {
            return self.check(needed, prefix).map(|()| vec![(prefix, walk::only(prefix))]);
        }
        self.check_sees_history()?;
        if self.access.clients.has_all(self.by, needed, prefix) {
            return Ok(vec![(prefix, walk::beginning_with(prefix))]);
        }
        let scopes = self.access.clients.scopes_with(self.by, needed, prefix);
        if scopes.is_empty() {
            return Err(PastError::Denied(Missing::Rights(needed, prefix.to_owned())));
        }
        let range =
            |scope| if name::is_folder(scope) { walk::beginning_with(scope) } else { walk::only(scope) };
        Ok(scopes.into_iter().map(|scope| (scope, range(scope))).collect())
    }

    fn page(
        &self,
        list: &v1::ListHistory,
        selection: Selection,
        ranges: Vec<(&str, Range<Bytes>)>,
    ) -> Result<v1::HistoryPage, BackendError> {
        let mut reached = list.after.clone().unwrap_or_default();
        if matches!(selection, Selection::S3Versions) && reached.version == Some(VersionId::Null.into()) {
            reached.version =
                Some(match noncurrent::find_version(&self.txn, &reached.name, Some(VersionId::Null))? {
                    Some(Version::Current(record)) => record.first_written(),
                    Some(Version::Noncurrent(row)) => row.first_written,
                    // It was removed, so its place is unknown. Listing versions twice is better than leaving some out.
                    None => u64::MAX,
                });
        }
        let limit = if list.limit == 0 { LIST_PAGE } else { LIST_PAGE.min(list.limit as usize) };
        let mut page = Page { list, selection, limit, entries: Vec::new(), visits: 0, reached };
        for (_, range) in ranges {
            if self.fill(&mut page, &range)?.is_break() {
                return Ok(v1::HistoryPage { entries: page.entries, next: Some(page.reached) });
            }
        }
        Ok(v1::HistoryPage { entries: page.entries, next: None })
    }

    /// Adds the entries of a range that come after `page.reached`. Breaks when the page is complete.
    fn fill(&self, page: &mut Page<'_>, range: &Range<Bytes>) -> Result<ControlFlow<()>, BackendError> {
        let v1::ListHistory { prefix, delimiter, .. } = page.list;
        let group_of =
            |name: &str| group(name, prefix, delimiter).filter(|_| !delimiter.is_empty()).map(str::to_owned);
        let kind = if matches!(page.selection, Selection::S3Versions) { noncurrent::KIND } else { old::KIND };
        let mut walk = Walk::new(&self.txn, kind, &range.end);
        let mut from = match &page.reached {
            v1::HistoryCursor { name, version: Some(_) } => Bytes::from(name.clone()),
            v1::HistoryCursor { name, .. } if group_of(name).as_ref() == Some(name) => {
                prefix_end(name.as_bytes())
            }
            v1::HistoryCursor { name, .. } => walk::after_name(name),
        }
        .max(range.start.clone());
        'names: while let Some(name) = match page.needs_old_records() {
            true => walk.next_with_versions(&from)?,
            false => walk.next(&from)?,
        } {
            let group = group_of(&name);
            let mut below = page.reached.version.filter(|_| page.reached.name == name).or(Some(u64::MAX));
            while let Some(number) = below {
                let Visit { entry, number } = self.visit(page, &mut walk, &name, number)?;
                page.visits += 1;
                if entry.is_some() && page.entries.len() == page.limit {
                    return Ok(ControlFlow::Break(()));
                }
                if let (Some(first), Some(group)) = (&entry, &group) {
                    let own = first.file.clone().filter(|file| file.name == *group).unwrap_or_default();
                    let file = v1::Listed { name: group.clone(), is_group: true, ..own };
                    page.entries.push(v1::ListedVersion { file: Some(file), ..Default::default() });
                    page.reached = v1::HistoryCursor { name: group.clone(), version: None };
                    from = prefix_end(group.as_bytes());
                    continue 'names;
                }
                page.entries.extend(entry);
                below = number;
                // A cursor with nothing but the name of a group would skip that group.
                if number.is_some() || group.as_ref() != Some(&name) {
                    page.reached = v1::HistoryCursor { name: name.clone(), version: number };
                    if page.visits >= VISITS_PER_PAGE {
                        return Ok(ControlFlow::Break(()));
                    }
                }
            }
            from = walk::after_name(&name);
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Visits the next row of a name whose number is lower than `below`.
    fn visit<'w>(
        &'w self,
        page: &mut Page<'_>,
        walk: &mut Walk<'w>,
        name: &str,
        below: u64,
    ) -> Result<Visit, BackendError> {
        let current = match page.needs_old_records() {
            // After a mass deletion, a scan would have to skip the removed rows of all following files.
            true => file::find(&self.txn, name)?,
            false => walk.current(name)?,
        };
        let current_version = current.as_ref().map_or(0, |record| record.version);
        let mut old_below = |version| walk.version_below(name, version)?.map(old::decode).transpose();
        let last =
            |old: Option<Old>| Visit { entry: old.map(|old| self.listed_old(name, old)), number: None };
        let mut visit = match (page.selection, current) {
            (Selection::At(index), current) => {
                let record = match current.filter(|record| record.version <= index) {
                    Some(record) => Some(record),
                    None => {
                        old_below(index + 1)?.filter(|old| old.was_current_at(index)).map(|old| old.record)
                    }
                };
                Visit { entry: record.map(|record| listed(name, record)), number: None }
            }
            (Selection::Deleted | Selection::Changed, current) => {
                Visit { entry: self.list_undo(page, walk, name, current)?, number: None }
            }
            (Selection::All, Some(record)) if record.version < below => {
                let number = Some(record.version);
                let moved_from = self.find_former_name(&record);
                Visit { number, entry: Some(v1::ListedVersion { moved_from, ..listed(name, record) }) }
            }
            (Selection::All, _) => {
                let old = old_below(below)?;
                let number = old.as_ref().map(|old| old.record.version);
                let is_step = |old: &Old| {
                    old.is_unfinished()
                        && old.ending.kind() == EndingKind::Replaced
                        && !known_bug::is_back(KnownBug::UnfinishedSaveIsPrevious)
                };
                let old = old.filter(|old| page.list.lists_unfinished || !is_step(old));
                let entry = old.filter(|old| self.check(old.rights(), name).is_ok()).map(|old| {
                    let moved_from = self.find_former_name(&old.record);
                    v1::ListedVersion { moved_from, ..self.listed_old(name, old) }
                });
                Visit { number, entry }
            }
            (Selection::S3Versions, Some(record)) if record.first_written() < below => {
                Visit { number: Some(record.first_written()), entry: Some(listed(name, record)) }
            }
            (Selection::S3Versions, current) => {
                match walk.version_below(name, below)?.map(noncurrent::decode).transpose()? {
                    Some(row) => {
                        // The versions of the previous page may have been removed since.
                        let is_latest = current.is_none()
                            && (below == u64::MAX
                                || (page.entries.is_empty()
                                    && noncurrent::is_latest(&self.txn, name, &row)?));
                        Visit {
                            number: Some(row.first_written),
                            entry: Some(self.listed_noncurrent(name, row, is_latest)?),
                        }
                    }
                    None => last(None),
                }
            }
        };
        if let Some(entry) = &mut visit.entry {
            entry.current_version = current_version;
        }
        Ok(visit)
    }

    /// Returns what undo would bring back for a name.
    fn list_undo<'w>(
        &'w self,
        page: &mut Page<'_>,
        walk: &mut Walk<'w>,
        name: &str,
        current: Option<v1::FileRecord>,
    ) -> Result<Option<v1::ListedVersion>, BackendError> {
        let (list, mut lineage) = (page.list, Lineage::new(&self.txn, walk, name));
        let choice = match (page.selection, &current) {
            (Selection::Deleted, None) => lineage.choose_deleted(list.since)?,
            (Selection::Deleted, Some(_)) => None,
            _ => lineage.choose_changed(list.since(), current.as_ref())?.map(|choice| match list.since {
                Some(_) => choice,
                None => Choice { is_added: false, ..choice },
            }),
        };
        let keeps_short_lived = list.lists_short_lived || list.is_exact || list.since.is_none();
        let entry = match (choice.filter(|choice| keeps_short_lived || !choice.is_short_lived), current) {
            (Some(Choice { old, is_added, is_short_lived }), _) => {
                Some(v1::ListedVersion { is_added, is_short_lived, ..self.listed_old(name, old) })
            }
            (None, Some(record)) if page.lists_added() && record.named_since() > list.since() => lineage
                .is_added(list.since())?
                .then(|| v1::ListedVersion { is_added: true, ..listed(name, record) }),
            (None, _) => None,
        };
        // The caller counts the first row.
        page.visits += lineage.visits.saturating_sub(1);
        Ok(entry)
    }
}

impl Page<'_> {
    fn lists_added(&self) -> bool {
        matches!(self.selection, Selection::Changed) && self.list.lists_added && self.list.since.is_some()
    }

    /// Whether names without old records can be skipped.
    fn needs_old_records(&self) -> bool {
        matches!(self.selection, Selection::Deleted | Selection::Changed) && !self.lists_added()
    }
}
