//! Reads what buckets hold, and reads and changes their quotas. For the crates of this project.

use gossamer_proto::quota::{self, find_bucket};
use gossamer_proto::v1::{
    self, BucketUsage, BucketUsages, Code, history_change, read_history, read_usage::Buckets,
};

use crate::folders::Sum;
use crate::mount::Space;
use crate::{AskError, Client, PutError};

/// The quotas and counts of a cluster, as one client may see them.
#[derive(Clone, Copy)]
pub struct Quotas<'a>(pub &'a Client);

impl Quotas<'_> {
    /// Changes the quota of a bucket. Needs the token, or the right to own everything.
    pub async fn set(self, set: v1::SetQuota) -> Result<(), AskError> {
        let doing = format!("change the quota of {}/", set.bucket);
        self.0.change_history(doing, history_change::Kind::SetQuota(set), None).await.map(drop)
    }

    /// Lists the buckets that have a quota, and in which this client has any right.
    pub async fn list(self) -> Result<BucketUsages, AskError> {
        self.read(Buckets::WithQuota(true)).await
    }

    /// Lists the buckets that have current records, and in which this client has any right.
    pub async fn list_filled(self) -> Result<BucketUsages, AskError> {
        let mut all = self.read(Buckets::After(String::new())).await?;
        while all.more {
            let Some(last) = all.buckets.last() else { break };
            let page = self.read(Buckets::After(last.name.clone())).await?;
            all.more = page.more;
            all.buckets.extend(page.buckets);
        }
        Ok(all)
    }

    /// Lists one bucket, whether or not it has a quota.
    pub async fn list_one(self, bucket: &str) -> Result<BucketUsages, AskError> {
        self.read(Buckets::Named(bucket.to_owned())).await
    }

    /// Returns the figures of the bucket in which a name lies, if it has a quota that this client may see.
    pub async fn find(self, name: &str) -> Result<Option<BucketUsage>, AskError> {
        let bucket = find_bucket(name);
        if bucket.is_empty() {
            return Ok(None);
        }
        let found = self.try_read(Buckets::Named(bucket.to_owned())).await?;
        Ok(found.and_then(|mut found| found.buckets.pop()).filter(|usage| usage.quota.is_some()))
    }

    /// Fails as a put would, if the bucket of `name` has no room now for an upload of this size. Apply makes the final decision.
    pub async fn check_upload(self, name: &str, size: u64) -> Result<(), PutError> {
        let Some(usage) = self.find(name).await.map_err(PutError::Ask)? else { return Ok(()) };
        let growth = v1::Usage { records: 1, bytes: size }.into();
        let exceeded = usage.quota.unwrap_or_default().find_exceeded(usage.used(), growth);
        exceeded.map_or(Ok(()), |limit| {
            Err(PutError::NoSpace { name: name.to_owned(), why: limit.explain(name) })
        })
    }

    /// Returns what a listing of `prefix` would sum up for each bucket that it has, by the bucket's folder. `None` if it takes that listing:
    /// the prefix is not everything or a bucket, the client reads the past or only parts of a bucket, or the cluster has not counted yet.
    pub async fn sum_buckets(self, prefix: &str) -> Result<Option<Vec<(String, Sum)>>, AskError> {
        let mut next = match prefix.split_once('/') {
            _ if self.0.reads_past() => return Ok(None),
            None if prefix.is_empty() => Some(Buckets::After(String::new())),
            Some((bucket, "")) => Some(Buckets::Named(bucket.to_owned())),
            _ => return Ok(None),
        };
        let mut sums = Vec::new();
        while let Some(buckets) = next {
            let Some(page) = self.try_read(buckets).await? else { return Ok(None) };
            if !page.is_counted || page.buckets.iter().any(|usage| !usage.is_readable) {
                return Ok(None);
            }
            next = page.buckets.last().filter(|_| page.more).map(|last| Buckets::After(last.name.clone()));
            for usage in page.buckets {
                let v1::BucketCount { files, bytes, folders, .. } = usage.count.unwrap_or_default();
                sums.extend((files + folders > 0).then(|| (usage.name + "/", Sum { files, bytes })));
            }
        }
        // Only a listing tells a missing right from an empty bucket, and it is quick then.
        Ok(Some(sums).filter(|sums| !sums.is_empty()))
    }

    /// `None` if this client may not see the counts, or no bucket can have that name.
    async fn try_read(self, buckets: Buckets) -> Result<Option<BucketUsages>, AskError> {
        match self.read(buckets).await {
            Err(error) if matches!(error.code(), Some(Code::Refused | Code::Invalid)) => Ok(None),
            read => read.map(Some),
        }
    }

    async fn read(self, buckets: Buckets) -> Result<BucketUsages, AskError> {
        let read = read_history::Kind::Usage(v1::ReadUsage { buckets: Some(buckets) });
        Box::pin(self.0.read_history("read what the buckets hold", read)).await
    }
}

/// Returns the room of a bucket in a cluster with this space. Its size is its quota, unless the disks are full before that.
pub fn limit_space(space: Space, usage: &BucketUsage) -> Space {
    let (used, limit_bytes) = (usage.used(), usage.quota.and_then(|quota| quota.bytes));
    let Some((limit_bytes, free_bytes)) = limit_bytes.zip(usage.free().bytes) else {
        return Space { files: used.records, ..space };
    };
    Space {
        total_bytes: limit_bytes.min(used.bytes.saturating_add(space.free_bytes)),
        free_bytes: free_bytes.min(space.free_bytes),
        files: used.records,
    }
}

/// Whether a put was refused by a quota, and not by full disks.
pub fn has_refused(error: &PutError) -> bool {
    matches!(error, PutError::NoSpace { why, .. } if quota::is_refusal(why))
}
