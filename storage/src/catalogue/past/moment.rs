//! Finds the state of a time, and checks that a state is complete.

use gossamer_records::history::bucket_of;
use gossamer_records::level;
use gossamer_records::rights::Rights;
use gossamer_records::v1;

use super::{Past, PastError};
use crate::catalogue::rows::bucket;
use crate::kv::backend::prefix_end;

/// Returns the rights that are needed to read the state of a moment.
pub(super) fn rights(moment: &v1::Moment) -> Rights {
    if moment.snapshot == 0 { Rights::READ | Rights::WRITE } else { Rights::READ }
}

impl Past<'_> {
    /// Returns the state at the beginning of this second, or the last complete one before it if files were rewritten very often then.
    pub fn moment_at(&self, unix_ms: u64) -> Result<v1::Moment, PastError> {
        let timeline = self.head.timeline();
        if timeline.has_untimed_changes && (unix_ms > timeline.last_ms || timeline.behind_since_ms.is_some())
        {
            return Err(PastError::Untimed);
        }
        timeline.moment(&self.txn, unix_ms)?.ok_or(PastError::Forgotten { first_ms: timeline.first_ms })
    }

    /// Like [`Past::moment_at`], but a time before the founding of a young cluster gives its first state.
    pub fn moment_since(&self, unix_ms: u64) -> Result<v1::Moment, PastError> {
        let timeline = self.head.timeline();
        let first =
            timeline.moment(&self.txn, timeline.first_ms)?.filter(|first| first.index == timeline.begun);
        match first {
            Some(first) if unix_ms < first.unix_ms && self.head.globals.founded_at >= level::HISTORY => {
                Ok(v1::Moment { unix_ms, ..first })
            }
            _ => self.moment_at(unix_ms),
        }
    }

    /// Checks that a moment still exists, and returns the folder that it covers. That contains `prefix`, or is `prefix` with a slash.
    pub(super) fn check_moment(&self, moment: &v1::Moment, prefix: &str) -> Result<&str, PastError> {
        if moment.snapshot == 0 {
            return if self.moment_at(moment.unix_ms)?.index == moment.index {
                Ok("")
            } else {
                Err(PastError::Thinned)
            };
        }
        let found =
            self.head.snapshots.iter().find(|it| (it.number, it.index) == (moment.snapshot, moment.index));
        let folder = &found.ok_or(PastError::SnapshotRemoved)?.folder;
        if prefix.starts_with(folder) || folder.strip_suffix('/') == Some(prefix) {
            Ok(folder)
        } else {
            Err(PastError::OutsideSnapshot(folder.clone()))
        }
    }

    /// Checks that undo has released nothing that ended after the entry `index`, in any bucket that has names with this prefix.
    pub(super) fn check_horizon(&self, index: u64, prefix: &str) -> Result<(), PastError> {
        let timeline = self.head.timeline();
        if index < timeline.horizon {
            return Err(PastError::Forgotten { first_ms: timeline.first_ms });
        }
        let buckets = if prefix.contains('/') {
            vec![(bucket_of(prefix).to_owned(), bucket::get(&self.txn, bucket_of(prefix))?)]
        } else {
            let first = [&[bucket::KIND], prefix.as_bytes()].concat();
            let rows = self.txn.scan(&first, &prefix_end(&first), usize::MAX)?;
            rows.into_iter().map(bucket::decode).collect::<Result<_, _>>()?
        };
        match buckets.into_iter().max_by_key(|(_, history)| history.horizon) {
            Some((bucket, history)) if index < history.horizon => {
                let history = v1::BucketHistory { keep_ms: Some(self.head.keep_ms(&history)), ..history };
                Err(PastError::BeforeHorizon { bucket, history: Box::new(history) })
            }
            _ => Ok(()),
        }
    }
}
