//! The part of a pass that checks the chunks. All disks are read at the same time, each from its oldest extent to its newest.
//!
//! A wrong data piece fails the next read. Wrong parity would show only after a loss, so it is compared with its chunk here.

use futures_util::future::try_join_all;
use gossamer_records::hash::Hash;
use gossamer_records::limits::PART_CHUNKS;
use gossamer_records::placement::PieceId;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::mark::Mark;
use super::pace::{Pace, Rest};
use super::pass::Interruption;
use super::{SAVE_INTERVAL, Scrub};
use crate::extents::{ChunkError, ExtentCheck, Pieces, Slot};
use crate::parity::Piece;

/// Checks every chunk in the extents that exist now, except those that `mark` has behind it. A disk that cannot continue does not keep the
/// others from finishing.
pub(super) async fn check_all(scrub: &Scrub, mark: &Mutex<Mark>) -> Result<(), Interruption> {
    let mut extents = scrub.chunks.disks.extents_from(0);
    let total = bytes_of(&extents);
    extents.retain(|(number, _)| !mark.lock().has_checked(*number));
    scrub.progress.set_position(total - bytes_of(&extents), total);

    let disks = extents.chunk_by(|(one, _), (next, _)| Slot::of(*one) == Slot::of(*next));
    let mut checks = Vec::new();
    for extents in disks {
        checks.push(check_disk_until_interrupted(scrub, mark, extents));
    }
    let delayed = tokio::select! {
        delayed = try_join_all(checks) => delayed?,
        () = save_regularly(scrub, mark) => Vec::new(),
    };
    delayed.into_iter().collect()
}

fn bytes_of(extents: &[(u64, u64)]) -> u64 {
    extents.iter().map(|(_, length)| length).sum()
}

/// Never ends.
async fn save_regularly(scrub: &Scrub, mark: &Mutex<Mark>) {
    loop {
        sleep(SAVE_INTERVAL).await;
        scrub.save_progress(mark).await;
    }
}

/// The outer error ends the work on all disks, the inner one only that on this disk.
async fn check_disk_until_interrupted(
    scrub: &Scrub,
    mark: &Mutex<Mark>,
    extents: &[(u64, u64)],
) -> Result<Result<(), Interruption>, Interruption> {
    match check_disk(scrub, mark, extents).await {
        Err(damaged @ Interruption::Damaged(_)) => Err(damaged),
        checked => Ok(checked),
    }
}

/// Checks these extents of one disk, which are given with their lengths.
async fn check_disk(scrub: &Scrub, mark: &Mutex<Mark>, extents: &[(u64, u64)]) -> Result<(), Interruption> {
    let Some(slot) = extents.first().map(|(number, _)| Slot::of(*number)) else { return Ok(()) };
    let mut pace = Pace::new();
    let mut rest = Rest::new(scrub.chunks.disks.uses(slot));
    for &(number, length) in extents {
        mark.lock().continue_at(number);
        let mut check = ExtentCheck::new(number);
        let mut left = length;
        loop {
            let began = Instant::now();
            let step = move |scrub: Scrub| check.step(&scrub.chunks).map(|read| (check, read));
            let (next, read) = scrub.blocking_in_parallel(step).await?;
            check = next;
            let Some(read) = read else { break };
            scrub.progress.advance(read.min(left));
            left = left.saturating_sub(read);
            rest.after_step(began.elapsed(), scrub.chunks.disks.uses(slot)).await;
            pace.spend(read, scrub.rate()).await;
        }
        for parity in check.parity.chunks(PART_CHUNKS) {
            let read = compare_parity(scrub, parity.to_vec()).await?;
            pace.spend(read, scrub.rate()).await;
        }
        scrub.progress.advance(left);
        mark.lock().continue_at(number + 1);
    }
    Ok(())
}

/// Drops those of the pieces that their chunks do not give. Chunks that cannot be read now are skipped. Returns the bytes of the others.
async fn compare_parity(scrub: &Scrub, parity: Vec<(Hash, PieceId)>) -> Result<u64, ChunkError> {
    let Some(others) = &scrub.others else { return Ok(0) };
    let fetched = others.fetch(parity.iter().map(|(hash, _)| *hash).collect()).await;
    let compare = move |scrub: Scrub| {
        for (hash, chunk) in &fetched {
            for (_, id) in parity.iter().filter(|(of, _)| of == hash) {
                Pieces(&scrub.chunks).compare(hash, *id, Piece::cut(hash, chunk, *id).head().checksum)?;
            }
        }
        Ok(fetched.iter().map(|(_, chunk)| chunk.len() as u64).sum())
    };
    scrub.blocking_in_parallel(compare).await
}
