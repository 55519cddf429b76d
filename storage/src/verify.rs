//! Reads every chunk from disk again, and returns the catalogue's digest for comparison with other nodes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use gossamer_records::hash::Hash;
use gossamer_world::World;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::catalogue::Catalogue;
use super::extents::{ChunkError, Chunks, Pieces};

/// Number of chunks read in one blocking call: at most 16 MiB.
const STEP_CHUNKS: usize = 16;
/// Number of hashes counted in one page.
const PAGE_CHUNKS: usize = 1024;
/// How often progress is reported.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of damaged chunks in one message.
const MAX_BAD_PER_REPORT: usize = 256;
/// How long to wait until the requested entry is applied. It is checked every [`POLL_INTERVAL`].
const APPLY_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Returns for each chunk the name of a file that contains it, for messages. Leaves out chunks without one.
pub(super) type FilesOf = Arc<dyn Fn(&[Hash]) -> BTreeMap<Hash, String> + Send + Sync>;

/// What to verify.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// The entry after which the catalogue's digest is wanted.
    pub index: u64,
    /// Whether to leave out the chunks.
    pub digest_only: bool,
}

/// One progress report of a verification.
#[derive(Debug, Default)]
pub struct Progress {
    /// Number of chunks checked so far.
    pub checked_chunks: u64,
    /// Bytes of chunks checked so far.
    pub checked_bytes: u64,
    /// Number of chunks to check.
    pub total_chunks: u64,
    /// Chunks found missing or damaged since the last report.
    pub bad: Vec<BadChunk>,
    /// The catalogue's digest, in the last report.
    pub digest: Option<[u8; 32]>,
    /// Whether this is the last report.
    pub done: bool,
    /// Why not everything was verified.
    pub failure: Option<VerifyError>,
}

/// A missing or damaged chunk.
#[derive(Debug)]
pub struct BadChunk {
    /// The chunk's hash.
    pub hash: Hash,
    /// What is wrong, for people.
    pub reason: &'static str,
    /// A file that contains it. Empty if none is known.
    pub file: String,
}

/// Why something was not verified.
#[derive(Debug, thiserror::Error)]
pub enum VerifyError {
    /// The chunks cannot be read.
    #[error("reading chunks: {0}")]
    Chunks(#[from] ChunkError),
    /// There is no digest for this entry.
    #[error("log entry {0} was not applied here, or skipped by a snapshot")]
    Digest(u64),
}

/// What has been checked so far.
#[derive(Default)]
struct Tally {
    chunks: u64,
    bytes: u64,
    bad: Vec<BadChunk>,
}

/// Reads and hashes every referenced chunk, and determines the catalogue's digest at `index`. Sends progress about every second, and a last
/// message with `done`. Missing and damaged chunks are reported. A damaged one is dropped, and repair fetches it again.
pub async fn run(
    world: World,
    catalogue: Arc<Catalogue>,
    chunks: Arc<Chunks>,
    request: Request,
    progress: mpsc::Sender<Progress>,
) {
    let names = Arc::clone(&catalogue);
    let files_of: FilesOf = Arc::new(move |hashes| names.files_of(hashes).unwrap_or_default());
    let digest = digest_at(&catalogue, request.index).await;
    let walked = if request.digest_only {
        Ok(Progress::default())
    } else {
        // Chunks stored a moment ago may still be on their way to this node.
        await_forwarded(&world, &chunks).await;
        walk(&world, &chunks, &files_of, &progress).await
    };
    let failed = |error: ChunkError| Progress { failure: Some(error.into()), ..Default::default() };
    let mut last = walked.unwrap_or_else(failed);
    last.digest = digest;
    if digest.is_none() {
        last.failure.get_or_insert(VerifyError::Digest(request.index));
    }
    last.done = true;
    // If the receiver is gone, no report is needed.
    let _ = progress.send(last).await;
}

/// Waits for missing chunks that are being forwarded. If they cannot be looked up, the following walk reports the error.
async fn await_forwarded(world: &World, chunks: &Arc<Chunks>) {
    let store = Arc::clone(chunks);
    if let Ok(missing) = world.blocking.run(move || store.index.missing(None, PAGE_CHUNKS)).await {
        let _ = chunks.await_arriving(world.blocking, missing).await;
    }
}

/// Checks every referenced chunk. Returns the last message, which the caller sends. Stops early if the receiver is gone.
pub(super) async fn walk(
    world: &World,
    chunks: &Arc<Chunks>,
    files_of: &FilesOf,
    progress: &mpsc::Sender<Progress>,
) -> Result<Progress, ChunkError> {
    let counted = Arc::clone(chunks);
    let total = world.blocking.run(move || count(&counted)).await?;
    let mut tally = Tally::default();
    let mut after = None;
    let mut reported = Instant::now();
    loop {
        let store = Arc::clone(chunks);
        let last;
        (tally, last) = world.blocking.run(move || step(&store, after, tally)).await?;
        if last.is_none() {
            return Ok(report(world, files_of, &mut tally, total).await);
        }
        after = last;
        if reported.elapsed() >= REPORT_INTERVAL || tally.bad.len() >= MAX_BAD_PER_REPORT {
            let found = report(world, files_of, &mut tally, total).await;
            // Taken after the search for names, which may last longer than the time between two reports.
            reported = Instant::now();
            if progress.send(found).await.is_err() {
                return Ok(Progress::default());
            }
        }
    }
}

fn count(chunks: &Chunks) -> Result<u64, ChunkError> {
    let (mut total, mut after) = (0, None);
    loop {
        let page = chunks.index.referenced(after, PAGE_CHUNKS)?;
        for hash in &page {
            total += u64::from(is_checked_here(chunks, hash)?);
        }
        let Some(last) = page.last() else { return Ok(total) };
        after = Some(*last);
    }
}

fn is_checked_here(chunks: &Chunks, hash: &Hash) -> Result<bool, ChunkError> {
    Ok(!chunks.index.is_unassigned(hash)? || !Pieces(chunks).forms(hash)?.is_empty())
}

fn step(chunks: &Chunks, after: Option<Hash>, mut tally: Tally) -> Result<(Tally, Option<Hash>), ChunkError> {
    let page = chunks.index.referenced(after, STEP_CHUNKS)?;
    for hash in &page {
        if !is_checked_here(chunks, hash)? {
            continue;
        }
        let mut reason = None;
        for form in Pieces(chunks).forms(hash)?.iter() {
            match chunks.get_from_disk(hash, form) {
                Ok(data) => tally.bytes += data.map_or(0, |data| data.len() as u64),
                Err(ChunkError::Corrupt(_)) => reason = Some("damaged on disk"),
                Err(error) => return Err(error),
            }
        }
        // If the record was removed after the page was read, the chunk is not missing.
        if reason.is_none() && chunks.is_missing(hash)? && !chunks.index.is_moving(hash)? {
            reason = Some("missing");
        }
        tally.chunks += 1;
        if let Some(reason) = reason {
            tally.bad.push(BadChunk { hash: *hash, reason, file: String::new() });
        }
    }
    Ok((tally, page.last().copied()))
}

/// Returns what was found since the last report. The file names for all its bad chunks are found in a single search, because each search
/// reads all files' records.
async fn report(world: &World, files_of: &FilesOf, tally: &mut Tally, total: u64) -> Progress {
    let mut bad = std::mem::take(&mut tally.bad);
    if !bad.is_empty() {
        let files_of = Arc::clone(files_of);
        bad = world.blocking.run(move || with_file_names(&files_of, bad)).await;
    }
    Progress {
        checked_chunks: tally.chunks,
        checked_bytes: tally.bytes,
        total_chunks: total,
        bad,
        ..Default::default()
    }
}

fn with_file_names(files_of: &FilesOf, mut bad: Vec<BadChunk>) -> Vec<BadChunk> {
    let hashes: Vec<Hash> = bad.iter().map(|bad| bad.hash).collect();
    let mut names = files_of(&hashes);
    for bad in &mut bad {
        bad.file = names.remove(&bad.hash).unwrap_or_default();
    }
    bad
}

/// Waits until the entry is applied. Returns `None` if that takes too long or its digest was not noted.
async fn digest_at(catalogue: &Catalogue, index: u64) -> Option<[u8; 32]> {
    let deadline = Instant::now() + APPLY_TIMEOUT;
    while catalogue.applied().at.is_none_or(|at| at.index < index) {
        if Instant::now() >= deadline {
            return None;
        }
        sleep(POLL_INTERVAL).await;
    }
    catalogue.digest_at(index)
}

#[cfg(test)]
mod tests;
