//! Reads and changes what each bucket retains.

use gossamer_proto::history::SHORT_KEEP_MS;
use gossamer_proto::v1::{self, Code, Failure, history_change, read_history};

use super::SetBucket;
use crate::{AskError, Client};

/// What a bucket retains.
#[derive(Clone, Debug)]
pub struct Bucket {
    /// Its name, without a slash.
    pub name: String,
    /// Its settings and counters.
    pub history: v1::BucketHistory,
    /// How long undo retains a record, by the setting of the bucket or else of the cluster.
    pub keep_ms: u64,
    /// The part of `keep_ms` that stays when the disks near 80 %. It is less only under the default of a new cluster.
    pub min_keep_ms: u64,
    /// The setting of the cluster.
    pub default_keep_ms: u64,
    /// The last log entry when this was read. Changes that are made afterwards are undone `since` this index.
    pub index: u64,
}

impl Bucket {
    /// Whether undo or S3 versioning retains what is deleted or replaced.
    pub fn can_undo(&self) -> bool {
        self.keep_ms > 0 || self.history.versioning() == v1::Versioning::Enabled
    }
}

impl Client {
    /// Returns what a bucket retains, whether or not it has files.
    pub async fn bucket_history(&self, bucket: &str) -> Result<Bucket, AskError> {
        let read = v1::ReadBuckets { bucket: bucket.to_owned(), after: String::new() };
        let found = buckets(self.read_buckets(read).await?).find(|found| found.name == bucket);
        let failure = Failure::new(Code::Refused, "this key has no right there");
        found.ok_or_else(|| AskError::Failure { doing: format!("read the settings of {bucket}/"), failure })
    }

    /// Returns the buckets that have settings or history, and in which this client has any right.
    pub async fn bucket_histories(&self) -> Result<Vec<Bucket>, AskError> {
        let mut all: Vec<Bucket> = Vec::new();
        loop {
            let after = all.last().map(|last| last.name.clone()).unwrap_or_default();
            let page = self.read_buckets(v1::ReadBuckets { bucket: String::new(), after }).await?;
            let more = page.more;
            all.extend(buckets(page));
            if !more {
                return Ok(all);
            }
        }
    }

    /// Returns the index of the last log entry. Changes that are made afterwards are undone `since` this index.
    pub async fn last_index(&self) -> Result<u64, AskError> {
        let after_all = v1::ReadBuckets { bucket: String::new(), after: char::MAX.to_string() };
        Ok(self.read_buckets(after_all).await?.index)
    }

    /// For the cache of thumbnails: a log index that changes with every purge.
    pub async fn last_possible_purge(&self) -> Result<u64, AskError> {
        let after_all = v1::ReadBuckets { bucket: String::new(), after: char::MAX.to_string() };
        let read = self.read_buckets(after_all).await?;
        Ok(read.last_purge.unwrap_or(read.index))
    }

    /// Changes the settings of a bucket. Needs the right to own it.
    pub async fn set_bucket(&self, set: SetBucket) -> Result<(), AskError> {
        let doing = format!("change the bucket {}/", set.bucket);
        self.change_history(doing, history_change::Kind::SetBucket(set), None).await.map(drop)
    }

    async fn read_buckets(&self, read: v1::ReadBuckets) -> Result<v1::BucketHistories, AskError> {
        self.read_history("read what the buckets retain", read_history::Kind::Buckets(read)).await
    }
}

fn buckets(page: v1::BucketHistories) -> impl Iterator<Item = Bucket> {
    page.buckets.into_iter().map(move |v1::NamedBucket { name, history }| {
        let history = history.unwrap_or_default();
        let keep_ms = history.keep_ms.unwrap_or(page.keep_ms);
        let gives_way = page.keep_gives_way && history.keep_ms.is_none();
        let min_keep_ms = if gives_way { SHORT_KEEP_MS } else { keep_ms };
        Bucket { name, history, keep_ms, min_keep_ms, default_keep_ms: page.keep_ms, index: page.index }
    })
}
