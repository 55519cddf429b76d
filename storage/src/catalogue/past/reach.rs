//! Sums up how far undo reaches back, for the node's report.

use gossamer_records::v1::Shortening;

use crate::catalogue::Catalogue;
use crate::catalogue::rows::bucket;
use crate::kv::backend::BackendError;

/// What the rows of the buckets say about the reach of undo.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reach {
    /// The latest horizon of the buckets that follow the cluster's setting and were not shortened one by one.
    pub horizon_ms: u64,
    /// Whether they reach less far back than that setting says, because the disks were filling.
    pub has_given_way: bool,
    /// Number of buckets that have turned undo on for themselves.
    pub undo_buckets: u64,
    /// Number of buckets in which undo reaches less far back than it should.
    pub shortened_buckets: u64,
    /// The latest of their horizons.
    pub shortened_to_ms: u64,
}

impl Catalogue {
    /// Reads the rows of all buckets.
    pub fn reach(&self, now_ms: u64) -> Result<Reach, BackendError> {
        let (_whole, head, mut reach) = (self.whole()?, self.head(), Reach::default());
        for row in self.rows_of_kind(bucket::KIND) {
            let (_, bucket) = bucket::decode(row?)?;
            reach.undo_buckets += u64::from(bucket.keep_ms() > 0);
            let is_short =
                bucket.is_shortened() && bucket.horizon_ms > now_ms.saturating_sub(head.keep_ms(&bucket));
            // Filling disks shorten all of these buckets alike.
            let is_common = bucket.shortening() == Shortening::FillingDisks && bucket.keep_ms.is_none();
            if is_short && !is_common {
                reach.shortened_buckets += 1;
                reach.shortened_to_ms = reach.shortened_to_ms.max(bucket.horizon_ms);
            } else if bucket.keep_ms.is_none() {
                reach.horizon_ms = reach.horizon_ms.max(bucket.horizon_ms);
                reach.has_given_way |= is_short;
            }
        }
        Ok(reach)
    }

    /// Returns the number of snapshots that belong to schedules.
    pub fn scheduled_count(&self) -> u64 {
        self.head().snapshots.iter().filter(|snapshot| !snapshot.schedule.is_empty()).count() as u64
    }

    /// Returns the number of named snapshots.
    pub fn snapshot_count(&self) -> u64 {
        self.head().snapshots.iter().filter(|snapshot| !snapshot.name.is_empty()).count() as u64
    }
}
