//! Serves past states, old records, snapshots and the settings of buckets. The caller has passed a read barrier. All methods block.

use gossamer_proto::input::date;
use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::name;
use gossamer_proto::setting::Setting;
use gossamer_proto::v1::{self, Code, outcome::Kind, read_history, read_past};

use super::list::fit_xattrs;
use super::serve::{Served, Server};
use super::usage;
use crate::rights;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::past::{Differences, PastError};
use crate::storage::kv::backend::BackendError;

impl Server {
    pub(super) fn read_past(&self, by: u64, task: &v1::ReadPast) -> Served {
        let (Some(view), Some(kind)) = (task.view.and_then(|view| view.kind), &task.kind) else {
            return incomplete().into();
        };
        let find = |name: &str| {
            name::check_entry(name).map_err(|error| Box::new(definite(Code::Invalid, error)))?;
            let found =
                self.node.catalogue.past(by).map_err(PastError::from).and_then(|past| past.file(name, &view));
            found.map_err(|error| Box::new(self.failed(by, error)))
        };
        let read = |read: &v1::Read| {
            find(&read.name).map_or_else(|answer| (*answer).into(), |record| self.with_content(read, record))
        };
        match (kind, view) {
            (read_past::Kind::Read(one), _) => read(one),
            (read_past::Kind::ReadMany(many), _) => self.read_many(by, many, read).into(),
            (read_past::Kind::List(list), v1::view::Kind::Moment(moment)) => {
                self.list_at(by, &moment, list.clone()).unwrap_or_else(|error| self.failed(by, error)).into()
            }
            (read_past::Kind::List(_), _) => {
                definite(Code::Invalid, "a version belongs to one file, and cannot be listed").into()
            }
        }
    }

    fn list_at(&self, by: u64, moment: &v1::Moment, list: v1::List) -> Result<Answer, PastError> {
        let v1::List { prefix, after, limit, delimiter, with_xattrs, .. } = list;
        let after = Some(v1::HistoryCursor { name: after, version: None });
        let list = v1::ListHistory { prefix, delimiter, after, limit, ..Default::default() };
        if let Some(refusal) = invalid(&list) {
            return Ok(refusal);
        }
        let past = self.node.catalogue.past(by)?;
        let mut page = past.list_at(moment, &list)?;
        if with_xattrs {
            let view = v1::view::Kind::Moment(*moment);
            let mut files: Vec<_> = page.entries.iter_mut().filter_map(|entry| entry.file.as_mut()).collect();
            // Only a record with a mode can have any.
            for file in files.iter_mut().filter(|file| file.posix.is_some()) {
                file.xattrs = past.file(&file.name, &view)?.map(|record| record.xattrs);
            }
            let fitting = fit_xattrs(files);
            if fitting < page.entries.len() {
                page.entries.truncate(fitting);
                let last = page.entries.last().and_then(|entry| entry.file.as_ref());
                page.next = last.map(|file| v1::HistoryCursor { name: file.name.clone(), version: None });
            }
        }
        Ok(Answer::Done(Kind::HistoryPage(page)))
    }

    pub(super) fn read_history(&self, by: u64, task: &v1::ReadHistory) -> Answer {
        match &task.kind {
            Some(kind) => self.history(by, kind).unwrap_or_else(|error| self.failed(by, error)),
            None => incomplete(),
        }
    }

    fn history(&self, by: u64, kind: &read_history::Kind) -> Result<Answer, PastError> {
        let past = || self.node.catalogue.past(by);
        Ok(Answer::Done(match kind {
            read_history::Kind::List(list) => match invalid(list) {
                Some(refusal) => return Ok(refusal),
                None => Kind::HistoryPage(past()?.list(list)?),
            },
            read_history::Kind::Version(find) => {
                if let Err(error) = name::check_entry(&find.name) {
                    return Ok(definite(Code::Invalid, error));
                }
                let found = past()?.version(&find.name, find.version_id.map(Into::into))?;
                Kind::HistoryPage(v1::HistoryPage { entries: found.into_iter().collect(), next: None })
            }
            read_history::Kind::AtMs(unix_ms) => Kind::Moment(past()?.moment_at(*unix_ms)?),
            read_history::Kind::SinceMs(unix_ms) => Kind::Moment(past()?.moment_since(*unix_ms)?),
            read_history::Kind::Snapshots(_) => Kind::Snapshots(self.snapshots(by)?),
            read_history::Kind::Differences(v1::ListDifferences { folder, moment, after }) => {
                let is_folder =
                    folder.is_empty() || name::is_folder(folder) && name::check_scope(folder).is_ok();
                let Some(moment) = moment.filter(|_| is_folder && name::check_prefix(after).is_ok()) else {
                    return Ok(incomplete());
                };
                Kind::HistoryPage(Differences::check(&past()?, folder, &moment)?.list(after)?)
            }
            read_history::Kind::Buckets(read) => Kind::Buckets(self.buckets(by, read)?),
            read_history::Kind::Usage(read) => return Ok(usage::read(&self.node.catalogue, by, read)?),
        }))
    }

    fn snapshots(&self, by: u64) -> Result<v1::FolderSnapshots, BackendError> {
        let access = self.node.catalogue.access().ok_or(BackendError::Replacing)?;
        let may_read =
            |folder: &str| access.clients.sees_history(by) && access.clients.check_prefix(by, folder).is_ok();
        let mut snapshots = self.node.catalogue.snapshots()?;
        snapshots.retain(|snapshot| {
            !snapshot.is_removed && !snapshot.name.is_empty() && may_read(&snapshot.folder)
        });
        let mut schedules = self.node.catalogue.schedules()?;
        schedules.retain(|schedule| schedule.plan.as_ref().is_some_and(|plan| may_read(&plan.folder)));
        Ok(v1::FolderSnapshots { snapshots, schedules })
    }

    fn buckets(&self, by: u64, read: &v1::ReadBuckets) -> Result<v1::BucketHistories, BackendError> {
        let access = self.node.catalogue.access().ok_or(BackendError::Replacing)?;
        let all = match &*read.bucket {
            "" => self.node.catalogue.buckets(&read.after, usize::MAX)?,
            bucket => vec![(bucket.to_owned(), self.node.catalogue.bucket(bucket)?)],
        };
        let mut visible = all.into_iter().filter(|(name, _)| {
            access.clients.sees_history(by) && access.clients.has_any(by, &format!("{name}/"))
        });
        let page = visible.by_ref().take(LIST_PAGE);
        Ok(v1::BucketHistories {
            buckets: page.map(|(name, history)| v1::NamedBucket { name, history: Some(history) }).collect(),
            more: visible.next().is_some(),
            keep_ms: self.node.catalogue.setting(Setting::Keep),
            keep_gives_way: self.node.catalogue.keep_gives_way(),
            index: self.node.catalogue.applied().at.map_or(0, |at| at.index),
            last_purge: self.node.catalogue.last_purge(),
        })
    }

    fn failed(&self, by: u64, error: PastError) -> Answer {
        match &error {
            PastError::Forgotten { first_ms } => definite(
                Code::Gone,
                format!("the history of this cluster reaches back only to {}", shown(*first_ms)),
            ),
            PastError::BeforeHorizon { bucket, history } => {
                definite(Code::Gone, format!("{error}: {}", reach(bucket, history)))
            }
            PastError::Thinned | PastError::Gap(_) | PastError::Purged | PastError::SnapshotRemoved => {
                definite(Code::Gone, error)
            }
            PastError::Future(_) | PastError::HalfMoved(_) | PastError::OutsideSnapshot(_) => {
                definite(Code::Invalid, error)
            }
            PastError::Denied(missing) => match self.node.catalogue.access() {
                Some(access) => rights::refused(&access.clients, by, missing),
                None => unavailable(BackendError::Replacing),
            },
            PastError::Untimed => definite(Code::Unavailable, error),
            PastError::Backend(_) => unavailable(error),
        }
    }
}

/// Says how far undo reaches back in a bucket.
fn reach(bucket: &str, history: &v1::BucketHistory) -> String {
    if history.keep_ms() == 0 {
        return format!("undo is off there; `gossamer bucket {bucket}/ --keep 3d` turns it on");
    }
    let why = history.shortening().clause();
    // The beginning of the next second is the first moment after the horizon.
    format!(
        "undo reaches back only to {} (log index {}){why}",
        shown(history.horizon_ms + 1000),
        history.horizon
    )
}

fn shown(unix_ms: u64) -> String {
    format!("{:.0}Z", date::of_ms(unix_ms))
}

fn invalid(list: &v1::ListHistory) -> Option<Answer> {
    if !v1::HistorySelection::is_valid(list.selection) {
        return Some(incomplete());
    }
    let after = list.after.as_ref().map_or("", |cursor| &cursor.name);
    let error = name::check_prefix(&list.prefix).and_then(|()| name::check_prefix(after)).err()?;
    Some(definite(Code::Invalid, error))
}

fn incomplete() -> Answer {
    definite(Code::Invalid, "this node does not understand the request; is it older than the client?")
}
