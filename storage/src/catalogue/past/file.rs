//! Looks up one record of a name, and describes records for listings.

use gossamer_records::history::VersionId;
use gossamer_records::rights::Rights;
use gossamer_records::v1::{self, view};

use super::{Past, PastError, moment};
use crate::catalogue::rows::file;
use crate::catalogue::rows::noncurrent::{self, Noncurrent, Version};
use crate::catalogue::rows::old::{self, Old, Retainer};
use crate::kv::backend::BackendError;

impl Past<'_> {
    /// Returns the record of a name that a view selects.
    pub fn file(&self, name: &str, view: &view::Kind) -> Result<Option<v1::FileRecord>, PastError> {
        self.check(Rights::READ, name)?;
        match view {
            view::Kind::Moment(moment) => self.file_at(name, moment),
            view::Kind::Version(version) => match old::find(&self.txn, name, *version)? {
                Some(old) => self.check(old.rights(), name).map(|()| Some(old.record)),
                None => Ok(file::find(&self.txn, name)?.filter(|record| record.version == *version)),
            },
            view::Kind::VersionId(id) => {
                Ok(match noncurrent::find_version(&self.txn, name, Some((*id).into()))? {
                    Some(Version::Current(record)) => Some(*record),
                    Some(Version::Noncurrent(Noncurrent { version: Some(version), .. })) => {
                        Some(old::get(&self.txn, name, version)?.record)
                    }
                    _ => None,
                })
            }
        }
    }

    fn file_at(&self, name: &str, moment: &v1::Moment) -> Result<Option<v1::FileRecord>, PastError> {
        self.check(moment::rights(moment), name)?;
        if !name.starts_with(self.check_moment(moment, name)?) {
            return Ok(None);
        }
        if moment.snapshot == 0 {
            self.check_horizon(moment.index, name)?;
        }
        if let Some(current) = file::find(&self.txn, name)?.filter(|record| record.version <= moment.index) {
            return Ok(Some(current));
        }
        let old = old::newest_upto(&self.txn, name, moment.index)?;
        Ok(old.filter(|old| old.was_current_at(moment.index)).map(|old| old.record))
    }

    /// Returns the S3 version or delete marker with this id, or without an id the latest one.
    pub fn version(&self, name: &str, id: Option<VersionId>) -> Result<Option<v1::ListedVersion>, PastError> {
        self.check(Rights::READ, name)?;
        Ok(match noncurrent::find_version(&self.txn, name, id)? {
            Some(Version::Current(record)) => Some(listed(name, *record)),
            Some(Version::Noncurrent(row)) => {
                let is_latest = noncurrent::is_latest(&self.txn, name, &row)?;
                Some(self.listed_noncurrent(name, row, is_latest)?)
            }
            None => None,
        })
    }

    /// Returns the position before the versions that a file has under its former name, if the requester may read that name.
    pub(super) fn find_former_name(&self, record: &v1::FileRecord) -> Option<v1::HistoryCursor> {
        let name = &record.moved_from;
        let is_readable = !name.is_empty() && self.check(Rights::READ, name).is_ok();
        is_readable.then(|| v1::HistoryCursor { name: name.clone(), version: Some(record.named_since()) })
    }

    pub(super) fn listed_old(&self, name: &str, old: Old) -> v1::ListedVersion {
        let snapshots = &self.head.snapshots;
        let place = match old.retainer {
            Retainer::Snapshot(number) => snapshots.binary_search_by_key(&number, |it| it.number).ok(),
            _ => None,
        };
        v1::ListedVersion {
            is_unfinished: old.is_unfinished(),
            ending: Some(old.ending),
            retainer: v1::Retainer::from(old.retainer).into(),
            snapshot: place.map(|place| snapshots[place].name.clone()).unwrap_or_default(),
            ..listed(name, old.record)
        }
    }

    pub(super) fn listed_noncurrent(
        &self,
        name: &str,
        row: Noncurrent,
        is_latest: bool,
    ) -> Result<v1::ListedVersion, BackendError> {
        if let Some(version) = row.version {
            return Ok(self.listed_old(name, old::get(&self.txn, name, version)?));
        }
        let file = v1::Listed {
            name: name.to_owned(),
            version: row.first_written,
            modified_ms: row.modified_ms,
            ..Default::default()
        };
        Ok(v1::ListedVersion {
            file: Some(file),
            version_id: row.id().into(),
            is_marker: true,
            ending: (!is_latest).then(v1::Ending::default),
            by: row.by,
            ..Default::default()
        })
    }
}

pub(super) fn listed(name: &str, mut record: v1::FileRecord) -> v1::ListedVersion {
    v1::ListedVersion {
        by: std::mem::take(&mut record.by),
        version_id: record.version_id().into(),
        lock: record.lock,
        is_unfinished: record.is_unfinished(),
        file: Some(file::listed(name, record)),
        ..Default::default()
    }
}
