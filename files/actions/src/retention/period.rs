//! What a shorter undo period drops.

use gossamer_client::history::{Bucket, Usage};

use crate::Consequences;
use crate::text::size;

/// The consequences of giving one bucket this undo period.
pub fn assess_bucket_period(bucket: &Bucket, after_ms: u64) -> Consequences {
    assess_period(bucket.keep_ms, after_ms, sum_undo([bucket]))
}

/// What undo holds in these buckets.
pub(crate) fn sum_undo<'a>(buckets: impl IntoIterator<Item = &'a Bucket>) -> Usage {
    let mut held = Usage::default();
    for bucket in buckets {
        held += bucket.history.retained.unwrap_or_default().undo.unwrap_or_default();
    }
    held
}

/// `held` is what undo holds in the buckets to which the period applies.
pub(crate) fn assess_period(before_ms: u64, after_ms: u64, held: Usage) -> Consequences {
    if after_ms >= before_ms {
        return Consequences::default();
    }
    let before = size::retention(before_ms);
    let after = size::retention(after_ms);
    let versions = size::versions(held);
    let mut lines = vec![match after_ms {
        0 => "deleted and replaced files can no longer be restored".to_owned(),
        _ => format!("deleted and replaced files can be restored for {after} instead of {before}"),
    }];
    if held.records > 0 {
        lines.push(format!("undo holds {versions}; what is too old goes within seconds, and for good"));
    }
    let question = match (after_ms, held.records) {
        (0, 0) => Some("turn undo off".to_owned()),
        (0, _) => Some(format!("turn undo off, and drop {versions}")),
        (_, 0) => None,
        (_, _) => Some(format!("let undo reach back only {after}, and drop up to {versions}")),
    };
    Consequences { lines, question }
}
