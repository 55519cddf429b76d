//! Finds what has expired, and returns the commands that release it.

use gossamer_records::history::MINUTE_MS;
use gossamer_records::setting::Setting;
use gossamer_records::v1::{self, history_change::Kind};

use crate::catalogue::Catalogue;
use crate::catalogue::rows::{bucket, old, timeline};
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// How much further the timeline reaches back than undo does in any bucket. It is shortened in steps of this length.
const TIMELINE_MARGIN_MS: u64 = 60 * MINUTE_MS;

impl Catalogue {
    /// Returns the commands that the leader has to propose now. Without an agreed time, nothing expires. Each command does a limited amount
    /// of work, and may be repeated.
    pub fn due_trims(&self, agreed_ms: Option<u64>) -> Result<Vec<Kind>, BackendError> {
        let head = self.head();
        if !head.has_history() {
            return Ok(Vec::new());
        }
        let is_paused = head.access.as_ref().is_some_and(|access| access.backups.is_expiry_paused());
        let may_go = |row: &v1::FolderSnapshot| !is_paused || row.is_removed || row.name.is_empty();
        let mut due: Vec<Kind> = self
            .snapshots()?
            .into_iter()
            .filter(may_go)
            .filter_map(|row| of_snapshot(row, agreed_ms))
            .collect();
        let buckets = self.buckets("", usize::MAX)?;
        let _whole = self.whole()?;
        let (txn, timeline) = (Transaction::new(&*self.backend), head.timeline());
        let first = timeline.moment(&txn, timeline.first_ms)?;
        let mut longest_keep_ms = head.setting(Setting::Keep);
        for (name, bucket) in buckets {
            let keep_ms = head.keep_ms(&bucket);
            longest_keep_ms = longest_keep_ms.max(keep_ms);
            let has_records = bucket.retained.and_then(|all| all.undo).is_some_and(|undo| undo.records > 0);
            let upto = match agreed_ms {
                _ if !has_records => None,
                _ if keep_ms == 0 => head.applied.at.map(|at| at.index),
                Some(agreed_ms) => {
                    timeline.moment(&txn, agreed_ms.saturating_sub(keep_ms))?.map(|moment| moment.index)
                }
                None => None,
            };
            let is_due = match upto {
                Some(upto) => old::queued(&txn, &old::undo_queue(&name), bucket.trimmed, 1)?
                    .iter()
                    .any(|oldest| oldest.ended <= upto),
                None => {
                    bucket::has_only_horizon(&bucket)
                        && first.is_some_and(|first| bucket.horizon <= first.index)
                }
            };
            if is_due {
                due.push(Kind::TrimUndo(v1::TrimUndo {
                    bucket: name,
                    upto: upto.unwrap_or(0),
                    at_least: None,
                }));
            }
        }
        if let Some(agreed_ms) = agreed_ms {
            let before_ms = agreed_ms.saturating_sub(longest_keep_ms + TIMELINE_MARGIN_MS);
            let stale_ms = before_ms.saturating_sub(TIMELINE_MARGIN_MS).min(timeline.last_ms);
            let needs_time =
                timeline.has_untimed_changes && agreed_ms.saturating_add(MINUTE_MS) >= timeline.last_ms;
            if needs_time || txn.any(&timeline::key(0), &timeline::key(stale_ms))? {
                due.push(Kind::TrimTimeline(before_ms));
            }
        }
        Ok(due)
    }
}

fn of_snapshot(row: v1::FolderSnapshot, agreed_ms: Option<u64>) -> Option<Kind> {
    let v1::FolderSnapshot { number, name, folder, until_ms, is_removed, .. } = row;
    if is_removed {
        return Some(Kind::TrimSnapshot(number));
    }
    (1..=agreed_ms?).contains(&until_ms).then_some(Kind::RemoveSnapshot(v1::RemoveSnapshot {
        number,
        name,
        folder,
    }))
}
