//! Versioning and object lock of buckets. They are in the catalogue and not among the stored settings, because they bind every interface.
//!
//! A cluster below level 3 has neither, and is not asked for them. Each of its answers names the level, so callers read something else first.

use gossamer_client::AskError;
use gossamer_proto::v1::{BucketHistory, SetBucket, Versioning, history_change};
use hyper::StatusCode;

use super::Buckets;
use crate::call::Call;
use crate::error::S3Error;

impl Buckets {
    /// What a bucket retains now.
    pub(crate) async fn history(&self, bucket: &str) -> Result<BucketHistory, S3Error> {
        if !self.member.has_history() {
            return Ok(BucketHistory::default());
        }
        Ok(self.member.bucket_history(bucket).await?.history)
    }

    /// The names of the buckets with versioning, enabled or suspended.
    pub(super) async fn versioned(&self) -> Result<impl Iterator<Item = String>, S3Error> {
        let all = if self.member.has_history() { self.member.bucket_histories().await? } else { Vec::new() };
        let versioned = all.into_iter().filter(|bucket| bucket.history.versioning() != Versioning::Off);
        Ok(versioned.map(|bucket| bucket.name))
    }

    /// Changes the bucket of a request once, however many attempts that takes. Ignores `set.bucket`.
    pub(crate) async fn set_history(&self, call: &Call, set: SetBucket) -> Result<(), S3Error> {
        self.check_level().await?;
        let bucket = &call.bucket;
        let change = history_change::Kind::SetBucket(SetBucket { bucket: bucket.clone(), ..set });
        let changed = call
            .client()
            .change_history(format!("change the bucket {bucket}"), change, call.operation_id(bucket))
            .await;
        self.forget(bucket);
        Ok(changed.map(drop)?)
    }

    /// Fails if the level of the cluster has no versions and locks yet.
    pub(crate) async fn check_level(&self) -> Result<(), S3Error> {
        match self.member.check_history().await {
            Err(AskError::Failure { failure, .. }) if !self.member.has_history() => {
                Err(S3Error::new(StatusCode::NOT_IMPLEMENTED, "NotImplemented", failure.message))
            }
            checked => Ok(checked?),
        }
    }
}
