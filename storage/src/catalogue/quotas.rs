//! Reads what each bucket holds, and may hold. A caller that needs the latest state must pass a read barrier first.
//!
//! # What it does not guarantee
//! - Apply does not wait for these reads, so the figures of one answer may come from neighbouring entries.

use std::collections::BTreeMap;

use gossamer_records::level;
use gossamer_records::name::internal;
use gossamer_records::quota::{Fill, Growth, Limit, find_bucket};
use gossamer_records::v1::{self, BucketCount, Usage, Versioning};

use super::Catalogue;
use super::rows::{bucket, file, quota};
use crate::kv::backend::{BackendError, after, prefix_end};
use crate::kv::transaction::Transaction;

/// What a bucket holds, and may hold.
#[derive(Clone, Copy, Debug)]
pub struct Holding {
    /// `None` if it has none.
    pub quota: Option<v1::Quota>,
    /// Its current records.
    pub count: BucketCount,
    /// Its other S3 versions.
    pub versions: Usage,
}

impl Holding {
    /// Returns how close it is to its quota.
    pub fn fill(self) -> Fill {
        self.quota.unwrap_or_default().judge(self.count.sum_with(self.versions))
    }
}

/// The quotas and counts of a catalogue. All methods that return a `Result` block.
#[derive(Clone, Copy)]
pub struct Quotas<'a>(pub &'a Catalogue);

impl Quotas<'_> {
    /// Whether the counts include all records.
    pub fn is_counted(self) -> bool {
        self.0.head().globals.is_counted
    }

    /// Whether the leader has to propose `CountFiles`.
    pub fn is_counting(self) -> bool {
        self.0.level() >= level::QUOTAS && !self.is_counted()
    }

    /// Whether the bucket of a name has a quota.
    pub fn applies_to(self, name: &str) -> bool {
        self.0.head().quotas.contains_key(find_bucket(name))
    }

    /// Returns the buckets that have a quota, in the order of their folders.
    pub fn list_limited(self) -> Vec<String> {
        let mut buckets: Vec<String> = self.0.head().quotas.keys().cloned().collect();
        buckets.sort_by_cached_key(|bucket| quota::key(bucket));
        buckets
    }

    /// Returns up to `limit` of the wanted buckets that have records, beginning after the one named `last`.
    pub fn list_filled(
        self,
        last: &str,
        limit: usize,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<String>, BackendError> {
        let _whole = self.0.whole()?;
        let rows = self.0.rows(after(&quota::count_key(last)), prefix_end(quota::COUNT_KIND));
        let buckets = rows.map(|row| Ok(quota::decode_count(row?)?.0));
        let is_kept = |bucket: &Result<String, BackendError>| bucket.as_deref().map_or(true, &is_wanted);
        buckets.filter(is_kept).take(limit).collect()
    }

    /// Returns the figures of a bucket, whether or not it has files.
    pub fn read(self, name: &str) -> Result<Holding, BackendError> {
        let _whole = self.0.whole()?;
        let txn = Transaction::new(&*self.0.backend);
        Ok(Holding {
            quota: self.0.head().quotas.get(name).copied(),
            count: quota::get_count(&txn, name)?,
            versions: bucket::get(&txn, name)?.retained.and_then(|it| it.versions).unwrap_or_default(),
        })
    }

    /// Returns the limit by which apply would refuse a file of at least this size now. It errs only in favour of the file.
    pub fn foresee_refusal(self, name: &str, size: u64) -> Result<Option<Limit>, BackendError> {
        let Holding { quota, count, versions } = self.read(find_bucket(name))?;
        let weigh = |size| Growth::from(BucketCount::of_record(name, size).sum_with(Usage::default()));
        let mut growth = weigh(size) - self.0.file(name)?.map_or_default(|record| weigh(record.size));
        // A file may take the place of a null version.
        if self.0.bucket(find_bucket(name))?.versioning() == Versioning::Suspended {
            growth = growth - versions.into();
        }
        // A file may take the place of any upload, and so may the part into which S3 merges the others.
        let is_new_part = internal::upload_parts(name)
            .and_then(|(owner, rest)| Some(internal::part(owner, rest.split_once(internal::MARK)?.0, 0)))
            .is_some_and(|merged| merged != name);
        let used = if is_new_part { count } else { BucketCount { uploads: 0, upload_bytes: 0, ..count } };
        Ok(quota.and_then(|quota| quota.find_exceeded(used.sum_with(versions), growth)))
    }

    /// Returns the limit by which apply would refuse a transaction that stores so many bytes, even if it deleted all that the bucket of
    /// this name holds.
    pub fn foresee_refusal_of_transaction(
        self,
        name: &str,
        bytes: u64,
    ) -> Result<Option<Limit>, BackendError> {
        let Holding { quota, count, versions } = self.read(find_bucket(name))?;
        let used = count.sum_with(versions);
        let growth = Growth::from(Usage { records: 0, bytes }) - used.into();
        Ok(quota.and_then(|quota| quota.find_exceeded(used, growth)))
    }

    /// For tests: counts all records anew. Returns the counts that apply has kept, and those that it should have.
    pub fn recount(self) -> Result<[BTreeMap<String, BucketCount>; 2], BackendError> {
        let _apply_waits = self.0.write_lock.lock();
        self.0.check_whole()?;
        let (head, mut fresh) = (self.0.head(), BTreeMap::<String, BucketCount>::new());
        for row in self.0.rows_of_kind(file::KIND) {
            let (key, value) = row?;
            let name = file::name(&key)?;
            let one = BucketCount::of_record(name, file::decode(value)?.size);
            if head.globals.counts(name) && one != BucketCount::default() {
                let sum = fresh.entry(find_bucket(name).to_owned()).or_default();
                *sum = *sum + one;
            }
        }
        let rows = self.0.rows(quota::COUNT_KIND.into(), prefix_end(quota::COUNT_KIND));
        let kept = rows.map(|row| quota::decode_count(row?)).collect::<Result<_, _>>()?;
        Ok([kept, fresh])
    }
}
