//! The state of the catalogue that is rescued: the last one, or a past one.

use std::sync::Arc;

use gossamer_proto::level;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::v1::{self, view};

use crate::storage::catalogue::Catalogue;
use crate::storage::catalogue::past::{Past, PastError};
use crate::storage::kv::backend::BackendError;

/// Which files are rescued.
#[derive(Clone, Debug)]
pub enum Selection {
    /// The latest ones.
    Latest,
    /// The latest ones, and every old record as `NAME.~VERSION`.
    Versions,
    /// Those of the snapshot with this name.
    Snapshot(String),
    /// Those of this Unix time in milliseconds.
    Time(u64),
}

/// Why the selected files are not known.
#[derive(Debug, thiserror::Error)]
pub enum SelectionError {
    /// The cluster has never reached the level.
    #[error("this cluster has kept no history: that needs level {}", level::HISTORY)]
    NoHistory,
    /// No snapshot has the name.
    #[error("there is no snapshot {name:?}; the folders have {known:?}")]
    NoSnapshot {
        /// The name that was given.
        name: String,
        /// The names of all snapshots.
        known: Vec<String>,
    },
    /// The moment is gone, or the catalogue cannot be read.
    #[error(transparent)]
    Past(#[from] PastError),
}

impl From<BackendError> for SelectionError {
    fn from(error: BackendError) -> Self {
        SelectionError::Past(error.into())
    }
}

/// The files of one moment. All methods block.
pub(super) struct State {
    pub(super) catalogue: Arc<Catalogue>,
    /// `None` for the last state.
    pub(super) moment: Option<v1::Moment>,
    /// The folders whose files of that moment are all known, in order.
    folders: Vec<String>,
    /// The buckets of which that is not true.
    pub(super) incomplete: Vec<String>,
}

impl State {
    pub(super) fn latest(catalogue: Arc<Catalogue>) -> State {
        State { catalogue, moment: None, folders: Vec::new(), incomplete: Vec::new() }
    }

    pub(super) fn of_snapshot(catalogue: Arc<Catalogue>, name: String) -> Result<State, SelectionError> {
        let mut snapshots = catalogue.snapshots()?;
        snapshots.retain(|snapshot| !snapshot.is_removed && !snapshot.name.is_empty());
        let Some(found) = snapshots.iter().find(|snapshot| snapshot.name == name) else {
            return Err(SelectionError::NoSnapshot {
                name,
                known: snapshots.into_iter().map(|it| it.name).collect(),
            });
        };
        Ok(State {
            moment: Some(found.moment()),
            folders: vec![found.folder.clone()],
            ..State::latest(catalogue)
        })
    }

    /// Leaves out the buckets in which undo does not reach that far, unless these are all.
    pub(super) fn at_time(catalogue: Arc<Catalogue>, unix_ms: u64) -> Result<State, SelectionError> {
        if catalogue.level() < level::HISTORY {
            return Err(SelectionError::NoHistory);
        }
        let moment = catalogue.past(MEMBER)?.moment_at(unix_ms)?;
        let buckets = catalogue.buckets("", usize::MAX)?.into_iter();
        let late = buckets.filter(|(_, bucket)| bucket.horizon > moment.index);
        let incomplete = late.map(|(name, _)| name + "/").collect();
        let mut state = State { moment: Some(moment), incomplete, ..State::latest(catalogue) };
        let top = v1::ListHistory { delimiter: "/".to_owned(), ..Default::default() };
        let listed = state.entries(top, usize::MAX, |past, list| past.list(list))?.into_iter();
        state.folders =
            listed.filter_map(|it| Some(it.file?.name)).filter(|it| !state.incomplete.contains(it)).collect();
        let prefix = state.folders.first().cloned().unwrap_or_default();
        state
            .catalogue
            .past(MEMBER)?
            .list_at(&moment, &v1::ListHistory { prefix, limit: 1, ..Default::default() })?;
        Ok(state)
    }

    pub(super) fn file(&self, name: &str) -> Result<Option<v1::FileRecord>, PastError> {
        match self.moment {
            None => Ok(self.catalogue.file(name)?),
            Some(_) if !self.folders.iter().any(|folder| name.starts_with(folder)) => Ok(None),
            Some(moment) => self.catalogue.past(MEMBER)?.file(name, &view::Kind::Moment(moment)),
        }
    }

    /// Returns about `limit` files under `prefix` that come after `after`. Returns none only at the end.
    pub(super) fn list(&self, prefix: &str, after: &str, limit: usize) -> Result<Vec<v1::Listed>, PastError> {
        let Some(moment) = self.moment else { return Ok(self.catalogue.list(prefix, after, limit)?.0) };
        let overlaps = |folder: &&str| folder.starts_with(prefix) || prefix.starts_with(folder);
        let is_left = |folder: &&str| *folder > after || after.starts_with(folder);
        for folder in self.folders.iter().map(String::as_str).filter(overlaps).filter(is_left) {
            let after = Some(v1::HistoryCursor { name: after.to_owned(), version: None });
            let list = v1::ListHistory { prefix: folder.max(prefix).to_owned(), after, ..Default::default() };
            let entries = self.entries(list, limit, |past, list| past.list_at(&moment, list))?;
            if !entries.is_empty() {
                return Ok(entries.into_iter().filter_map(|entry| entry.file).collect());
            }
        }
        Ok(Vec::new())
    }

    /// Returns all old records, with their names.
    pub(super) fn old_records(&self) -> Result<Vec<(String, v1::FileRecord)>, PastError> {
        let old_ones = |past: &Past<'_>, list: &v1::ListHistory| {
            let mut page = past.list(list)?;
            page.entries.retain(|entry| entry.ending.is_some());
            Ok(page)
        };
        let entries = self.entries(v1::ListHistory::default(), usize::MAX, old_ones)?;
        let (past, mut records) = (self.catalogue.past(MEMBER)?, Vec::new());
        for v1::Listed { name, version, .. } in entries.into_iter().filter_map(|entry| entry.file) {
            records.extend(past.file(&name, &view::Kind::Version(version))?.map(|record| (name, record)));
        }
        Ok(records)
    }

    /// Reads pages until there are `wanted` entries, or no more.
    fn entries(
        &self,
        mut list: v1::ListHistory,
        wanted: usize,
        page: impl Fn(&Past<'_>, &v1::ListHistory) -> Result<v1::HistoryPage, PastError>,
    ) -> Result<Vec<v1::ListedVersion>, PastError> {
        let (past, mut all) = (self.catalogue.past(MEMBER)?, Vec::new());
        loop {
            let v1::HistoryPage { entries, next } = page(&past, &list)?;
            all.extend(entries);
            if next.is_none() || all.len() >= wanted {
                return Ok(all);
            }
            list.after = next;
        }
    }
}
