//! The words for changes of buckets, snapshots, old versions and locks.

use gossamer_proto::schedule::SnapshotSchedule;
use gossamer_proto::v1::{self, HistoryChange, ObjectLock, SetBucket, SetQuota, amend, history_change::Kind};

use super::Words;
use crate::text::history::{describe_schedule, versioning};
use crate::text::lock::{self, ShownLock};
use crate::text::name::shown;
use crate::text::size;

/// `None` for a change that only a later version audits.
pub(super) fn describe(change: HistoryChange) -> Option<Words> {
    Some(match change.kind? {
        Kind::SetBucket(set) => ("bucket changed", format!("{}/", set.bucket), settings(&set)),
        Kind::SetQuota(set) => ("quota changed", format!("{}/", set.bucket), limits(&set)),
        Kind::AddSnapshot(add) => {
            let lifetime =
                if add.for_ms == 0 { String::new() } else { format!(" for {}", size::retention(add.for_ms)) };
            ("snapshot added", add.name, format!("of {}{lifetime}", shown(&add.folder)))
        }
        Kind::RemoveSnapshot(remove) => {
            ("snapshot removed", remove.name, format!("of {}", shown(&remove.folder)))
        }
        Kind::KeepSnapshot(keep) => ("snapshot kept", keep.name, format!("of {}", shown(&keep.folder))),
        Kind::SetSchedule(set) => {
            let what = if set.if_revision == 0 { "schedule added" } else { "schedule changed" };
            let schedule =
                SnapshotSchedule::from(v1::SnapshotSchedule { plan: set.plan, ..Default::default() });
            (what, schedule.name.clone(), describe_schedule(&schedule))
        }
        Kind::RemoveSchedule(remove) => {
            ("schedule removed", remove.name, format!("of {}", shown(&remove.folder)))
        }
        Kind::Purge(purge) => ("purged", shown(&purge.scope).to_owned(), String::new()),
        Kind::DropLost(lost) => ("lost file dropped", lost.name, format!("version {}", lost.version)),
        Kind::RemoveVersion(remove) => {
            ("locked version deleted", remove.name, format!("S3 version {}", remove.version_id))
        }
        Kind::Amend(amend) => match amend.change? {
            amend::Change::LegalHold(false) => ("legal hold lifted", amend.name, String::new()),
            amend::Change::Retention(retention) => {
                let lock = ShownLock::of(ObjectLock { retention: Some(retention), legal_hold: None });
                ("retention changed", amend.name, lock.map_or_else(|| "none".to_owned(), |lock| lock.text()))
            }
            _ => return None,
        },
        _ => return None,
    })
}

fn settings(set: &SetBucket) -> String {
    let changed = [
        set.keep_ms.map(|ms| format!("keep {}", size::retention(ms))),
        set.resets_keep.then(|| "keep default".to_owned()),
        set.versioning.map(|_| format!("versioning {}", versioning(set.versioning()))),
        set.locking.map(|_| format!("lock {}", lock::of_bucket(set.locking))),
    ];
    changed.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn limits(set: &SetQuota) -> String {
    let changed = [
        set.bytes.map(|bytes| format!("size {}", size::typed(bytes))),
        set.lifts_bytes.then(|| "size off".to_owned()),
        set.files.map(|files| format!("files {files}")),
        set.lifts_files.then(|| "files off".to_owned()),
    ];
    changed.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
