//! Releases the oldest records that undo retains in a bucket, or those of a removed snapshot.

use gossamer_records::hash::Hash;
use gossamer_records::history::{SHORT_TRIM_RECORDS, bucket_of};
use gossamer_records::v1;
use prost::Message;

use super::retain::{self, Settled};
use super::{CHUNKS_PER_COMMAND, RECORDS_PER_COMMAND};
use crate::catalogue::applied::Applied;
use crate::catalogue::apply::CommandContext;
use crate::catalogue::apply::draft::Draft;
use crate::catalogue::rows::old::{self, Old, Queued};
use crate::catalogue::rows::{bucket, snapshot};
use crate::kv::backend::BackendError;

/// A retainer's records are released in short steps, unless that takes more than so many. Each step waits for the disks.
const MAX_SHORT_TRIMS: u64 = 128;

/// Returns how many records one command releases when it is asked for these.
fn step_records(wanted: u64) -> usize {
    wanted.clamp(SHORT_TRIM_RECORDS, RECORDS_PER_COMMAND as u64) as usize
}

/// The work that one command has done.
pub(super) struct Tally {
    max_records: usize,
    dropped: v1::Usage,
    retained: v1::Usage,
    chunks: usize,
}

impl Tally {
    pub(super) fn new(max_records: usize) -> Self {
        Tally { max_records, dropped: v1::Usage::default(), retained: v1::Usage::default(), chunks: 0 }
    }

    pub(super) fn add(&mut self, old: &Old, settled: Settled) {
        self.chunks += old.record.chunks.len() / Hash::BYTES + old.record.side_chunks().count();
        match settled {
            Settled::Dropped => self.dropped += old.usage(),
            Settled::Retained(_) => self.retained += old.usage(),
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.chunks >= CHUNKS_PER_COMMAND
            || self.dropped.records + self.retained.records >= self.max_records as u64
    }

    pub(super) fn finish(self, next: Option<v1::HistoryCursor>) -> Applied {
        let more = self.is_full() || next.is_some();
        Applied::Released(Box::new(v1::Released {
            dropped: Some(self.dropped),
            retained: Some(self.retained),
            more,
            next,
        }))
    }
}

pub(super) fn undo(draft: &mut Draft<'_>, trim: &v1::TrimUndo) -> Result<Applied, BackendError> {
    let wanted = trim.at_least.unwrap_or_default();
    let v1::BucketHistory { trimmed, retained, .. } = draft.bucket(&trim.bucket)?;
    let held = retained.and_then(|all| all.undo).unwrap_or_default();
    let mut tally = Tally::new(match (wanted.bytes, wanted.records) {
        (0, 0) => step_records(held.records / MAX_SHORT_TRIMS),
        (0, records) => step_records(records),
        // Writes are waiting for the room.
        (1.., _) => RECORDS_PER_COMMAND,
    });
    for queued in old::queued(&draft.txn, &old::undo_queue(&trim.bucket), trimmed, tally.max_records)? {
        let is_early = queued.ended > trim.upto;
        if tally.is_full()
            || (is_early && tally.dropped.bytes >= wanted.bytes && tally.dropped.records >= wanted.records)
        {
            break;
        }
        let shortening = match wanted.bytes {
            _ if !is_early => v1::Shortening::None,
            0 => v1::Shortening::KeepRows,
            1.. => v1::Shortening::LackOfSpace,
        };
        tally.add(&drop_oldest(draft, &queued, shortening)?, Settled::Dropped);
    }
    forget_bucket(draft, &trim.bucket)?;
    Ok(tally.finish(None))
}

/// Checks period and age again, because somebody may have chosen a period since the leader has looked.
pub(super) fn shorten(
    draft: &mut Draft<'_>,
    context: CommandContext,
    shorten: &v1::ShortenUndo,
) -> Result<Applied, BackendError> {
    let bucket = draft.bucket(&shorten.bucket)?;
    let mut tally = Tally::new(shorten.records.min(RECORDS_PER_COMMAND as u64) as usize);
    let aged_index = draft.head.find_aged_index(&draft.txn, context.agreed_ms)?;
    let Some(aged_index) = aged_index.filter(|_| bucket.keep_ms.is_none()) else {
        return Ok(tally.finish(None));
    };
    let queue = old::undo_queue(&shorten.bucket);
    for queued in old::queued(&draft.txn, &queue, bucket.trimmed, tally.max_records)? {
        if tally.is_full() || queued.ended > shorten.upto.min(aged_index) {
            break;
        }
        tally.add(&drop_oldest(draft, &queued, v1::Shortening::FillingDisks)?, Settled::Dropped);
        draft.head.globals.shortened_at = draft.index;
    }
    Ok(tally.finish(None))
}

/// Drops the first record in the queue of its bucket, and moves the horizon past it.
fn drop_oldest(draft: &mut Draft<'_>, queued: &Queued, why: v1::Shortening) -> Result<Old, BackendError> {
    let old = old::get(&draft.txn, &queued.name, queued.version)?;
    retain::discard(draft, &queued.name, &old)?;
    let bucket = draft.bucket_mut(bucket_of(&queued.name))?;
    retain::move_horizon(bucket, &old);
    bucket.trimmed = queued.ended;
    bucket.set_shortening(why);
    Ok(old)
}

/// Removes the row of a bucket once it says nothing about the times that the timeline still has.
fn forget_bucket(draft: &mut Draft<'_>, name: &str) -> Result<(), BackendError> {
    let (bucket, mut timeline) = (draft.bucket(name)?, draft.head.timeline());
    let first = timeline.moment(&draft.txn, timeline.first_ms)?;
    if bucket::has_only_horizon(&bucket) && first.is_some_and(|first| bucket.horizon <= first.index) {
        timeline.horizon = timeline.horizon.max(bucket.horizon);
        draft.head.globals.timeline = Some(timeline);
        *draft.bucket_mut(name)? = v1::BucketHistory::default();
    }
    Ok(())
}

pub(super) fn snapshot(draft: &mut Draft<'_>, number: u64) -> Result<Applied, BackendError> {
    let Some(mut row) = snapshot::find(&draft.txn, number)?.filter(|row| row.is_removed) else {
        return Ok(Tally::new(RECORDS_PER_COMMAND).finish(None));
    };
    let mut tally = Tally::new(step_records(row.retained.unwrap_or_default().records / MAX_SHORT_TRIMS));
    for queued in old::queued(&draft.txn, &old::snapshot_queue(number), row.trimmed, tally.max_records)? {
        if tally.is_full() {
            break;
        }
        let old = old::get(&draft.txn, &queued.name, queued.version)?;
        tally.add(&old, retain::pass_on(draft, &queued.name, old.clone())?);
        *row.retained.get_or_insert_default() -= old.usage();
        row.trimmed = queued.ended;
    }
    if tally.is_full() {
        draft.set(snapshot::key(number), row.encode_to_vec().into())?;
    } else {
        draft.remove(snapshot::key(number))?;
    }
    Ok(tally.finish(None))
}
