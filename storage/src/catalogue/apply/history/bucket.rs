//! `SetBucket`: changes how long undo reaches back in a bucket, its S3 versioning, and its object lock.

use gossamer_records::history::MAX_KEEP_MS;
use gossamer_records::v1::{self, HistoryRefusal, LockMode, Versioning};

use super::lock;
use crate::catalogue::applied::Applied;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::rows::{file, noncurrent};
use crate::kv::backend::{BackendError, prefix_end};

pub(super) fn set(draft: &mut Draft<'_>, set: &v1::SetBucket) -> Result<Applied, BackendError> {
    let folder = format!("{}/", set.bucket);
    if draft.rules().names.check_scope(&folder).is_err() || !is_valid(set) {
        return Ok(Applied::Invalid);
    }
    let mut bucket = draft.bucket(&set.bucket)?;
    if set.versioning == Some(Versioning::Off.into()) && bucket.versioning() != Versioning::Off {
        for kind in [file::KIND, noncurrent::KIND] {
            let prefix = [&[kind], folder.as_bytes()].concat();
            if draft.txn.any(&prefix, &prefix_end(&prefix))? {
                return Ok(Applied::Refused(HistoryRefusal::BucketNotEmpty));
            }
        }
        bucket.locking = None;
    }
    bucket.keep_ms = set.keep_ms.or(if set.resets_keep { None } else { bucket.keep_ms });
    bucket.versioning = set.versioning.unwrap_or(bucket.versioning);
    bucket.locking = set.locking.or(bucket.locking);
    if bucket.locking.is_some() && bucket.versioning() != Versioning::Enabled {
        return Ok(Applied::Refused(HistoryRefusal::LockingNeedsVersioning));
    }
    if set.locking.is_some_and(|default| lock::is_too_long(draft, default.mode(), default.duration_ms())) {
        return Ok(Applied::Refused(HistoryRefusal::RetentionTooLong));
    }
    *draft.bucket_mut(&set.bucket)? = bucket;
    Ok(Applied::Configured)
}

fn is_valid(set: &v1::SetBucket) -> bool {
    let is_retention = |default: v1::DefaultRetention| match LockMode::try_from(default.mode) {
        Ok(LockMode::None) => default.duration_ms() == 0,
        Ok(_) => matches!((default.days, default.years), (1..=36_525, 0) | (0, 1..=100)),
        Err(_) => false,
    };
    !set.bucket.contains('/')
        && set.keep_ms() <= MAX_KEEP_MS
        && set.versioning.is_none_or(Versioning::is_valid)
        && set.locking.is_none_or(is_retention)
}
