//! Fetches all parts of one version, several at a time, and writes them to the sink. Chunks that are on this machine
//! already are not fetched.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::chunk_list;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, PART_CHUNKS};
use gossamer_proto::name::internal;
use gossamer_proto::v1::{FileRecord, Serving};
use tokio::sync::mpsc;

use super::GetError;
use super::local::{LocalChunks, Place};
use super::nodes::Nodes;
use super::part::Part;
use crate::progress::Progress;
use crate::retry::AskError;
use crate::sink::Sink;
use crate::{Client, Info};

/// Parts in memory at a time, 8 MiB each: enough to keep eight nodes busy within 64 MiB.
const MAX_ORDERED_PARTS: usize = 8;
/// Parts in progress at a time for a positioned sink. It writes each chunk as it arrives, so only some of these parts are in memory.
const MAX_POSITIONED_PARTS: usize = 16;

/// Why a version cannot be read to its end.
pub(super) enum Interruption {
    /// Its chunks are gone, because the file was replaced or deleted. `written` says whether the sink has
    /// received some of them.
    Replaced { written: bool },
    /// The sink does not accept the content.
    Sink(io::Error),
    /// The cluster does not deliver the content.
    Ask(AskError),
}

impl Interruption {
    pub(super) fn into_error(self, name: &str) -> GetError {
        let name = internal::owner(name).to_owned();
        match self {
            Interruption::Replaced { .. } => GetError::Replaced(name),
            Interruption::Sink(error) => GetError::Sink { name, error },
            Interruption::Ask(error) => error.into(),
        }
    }
}

/// A piece on its way to the sink: offset and bytes.
pub(super) type Piece = (u64, Bytes);

/// The read of one version of one file.
pub(super) struct Read<'a> {
    pub(super) client: &'a Client,
    pub(super) info: &'a Info,
    pub(super) progress: &'a dyn Progress,
    /// Hashes of the content's chunks, or with depth 1 of the chunks that hold the hash list.
    hashes: Vec<Hash>,
    depth: u32,
    serving: Option<Serving>,
    local: LocalChunks,
    resumed_bytes: u64,
    nodes: Nodes,
}

impl<'a> Read<'a> {
    pub(super) fn new(
        client: &'a Client,
        info: &'a Info,
        record: &FileRecord,
        serving: Option<Serving>,
        progress: &'a dyn Progress,
    ) -> Result<Self, AskError> {
        let nonsense = |what| AskError::Nonsense { doing: format!("get {}", info.name), what };
        let hashes = Hash::list(&record.chunks).map_err(|_| nonsense("a malformed hash list"))?;
        let expected = chunk_list::count(info.size, record.depth)
            .ok_or_else(|| nonsense("a hash list of unknown depth"))?;
        if hashes.len() as u64 != expected {
            return Err(nonsense("a file with too few or too many chunks"));
        }
        Ok(Read {
            client,
            info,
            progress,
            hashes,
            depth: record.depth,
            serving,
            local: LocalChunks::default(),
            resumed_bytes: 0,
            nodes: Nodes::default(),
        })
    }

    /// Fetches and writes at the same time, until both are done. Returns how many bytes did not have to be fetched.
    pub(super) async fn run(mut self, sink: &mut dyn Sink) -> Result<u64, Interruption> {
        self.local = LocalChunks::of(sink);
        let progress = self.progress;
        let written = AtomicBool::new(false);
        let positioned = sink.is_positioned();
        // A part that has begun is in this channel or being written, which limits the parts in memory.
        let (parts, begun) = mpsc::channel(MAX_ORDERED_PARTS - 1);
        let fetch = Box::pin(async {
            let result = self.fetch(parts, positioned).await;
            result.map(|()| self.resumed_bytes).map_err(|ended| match ended {
                Interruption::Replaced { .. } => {
                    Interruption::Replaced { written: written.load(Ordering::Relaxed) }
                }
                other => other,
            })
        });
        let (resumed_bytes, ()) = tokio::try_join!(fetch, write(begun, sink, progress, &written))?;
        Ok(resumed_bytes)
    }

    async fn fetch(
        &mut self,
        parts: mpsc::Sender<mpsc::Receiver<Piece>>,
        positioned: bool,
    ) -> Result<(), Interruption> {
        let most = if positioned { MAX_POSITIONED_PARTS } else { MAX_ORDERED_PARTS };
        let mut running = FuturesUnordered::new();
        // All pieces for a positioned sink share one channel.
        let shared = if positioned { Some(open_channel(&parts).await) } else { None };
        let part_chunks = self.client.0.bandwidth.down.step_chunks().min(PART_CHUNKS);
        let mut offset = 0;
        let top = std::mem::take(&mut self.hashes);
        let mut lists = top.iter();
        loop {
            // With depth 0 the record holds the only list; with depth 1 one list chunk is in memory at a time.
            let list = match self.depth {
                0 if offset == 0 => top.clone(),
                0 => break,
                _ => match lists.next() {
                    Some(list) => alongside_parts(Box::pin(self.list(*list, offset)), &mut running).await??,
                    None => break,
                },
            };
            for (at, group) in list.chunks(part_chunks).enumerate() {
                let start = offset + (at * part_chunks * CHUNK_BYTES) as u64;
                for run in alongside_parts(self.missing(group, start, shared.as_ref()), &mut running).await? {
                    while running.len() >= self.nodes.room().min(most) {
                        tokio::select! {
                            Some(ended) = running.next() => ended?,
                            () = self.nodes.more() => {}
                        }
                    }
                    let out = match &shared {
                        Some(shared) => shared.clone(),
                        None => alongside_parts(open_channel(&parts), &mut running).await?,
                    };
                    let part = self.part(&group[run.clone()], start + (run.start * CHUNK_BYTES) as u64);
                    running.push(part.run(self.serving.take(), out));
                }
            }
            offset += (list.len() * CHUNK_BYTES) as u64;
        }
        drop((shared, parts));
        while let Some(ended) = running.next().await {
            ended?;
        }
        Ok(())
    }

    fn part(&self, hashes: &[Hash], start: u64) -> Part<'a> {
        let length = (hashes.len() * CHUNK_BYTES).min((self.info.size - start) as usize);
        Part::new(self.client, self.info, hashes.to_vec(), start, length, self.progress, &self.nodes)
    }

    /// Returns the chunks that have to be fetched, as ranges of positions in `hashes`. The first chunk is at `start` in the file. Those of
    /// an older copy go to `out`, which only a positioned sink has.
    async fn missing(
        &mut self,
        hashes: &[Hash],
        start: u64,
        out: Option<&mpsc::Sender<Piece>>,
    ) -> Vec<Range<usize>> {
        let mut runs: Vec<Range<usize>> = Vec::new();
        for (at, hash) in hashes.iter().enumerate() {
            let offset = start + (at * CHUNK_BYTES) as u64;
            let length = (self.info.size - offset).min(CHUNK_BYTES as u64);
            let place = self.local.find(self.client.0.world.blocking, *hash, offset, length as usize).await;
            match (place, out) {
                (Place::Sink, _) => {
                    self.resumed_bytes += length;
                    self.progress.moved(length);
                }
                (Place::OlderCopy(bytes), Some(out)) => {
                    self.resumed_bytes += length;
                    // If the receiver is gone, the read has failed and is being dropped.
                    let _ = out.send((offset, bytes)).await;
                }
                _ => match runs.last_mut() {
                    Some(run) if run.end == at => run.end += 1,
                    _ => runs.push(at..at + 1),
                },
            }
        }
        runs
    }

    /// Fetches a list chunk and returns its hashes, which cover the content from `offset` on.
    async fn list(&mut self, hash: Hash, offset: u64) -> Result<Vec<Hash>, Interruption> {
        let chunks = chunk_list::content_chunks(self.info.size - offset) as usize;
        let length = (chunks * Hash::BYTES).min(CHUNK_BYTES);
        let (sender, mut receiver) = mpsc::channel(1);
        let part = Part::new(self.client, self.info, vec![hash], 0, length, self.progress, &self.nodes);
        part.run(self.serving.take(), sender).await?;
        let (_, list) = receiver.recv().await.unwrap_or_default();
        // The chunk has the expected hash and length, so it holds a whole number of hashes.
        Hash::list(&list).map_err(|_| {
            let what = "a malformed hash list";
            Interruption::Ask(AskError::Nonsense { doing: format!("get {}", self.info.name), what })
        })
    }
}

/// Opens a channel whose pieces are written after those of all earlier channels.
async fn open_channel(parts: &mpsc::Sender<mpsc::Receiver<Piece>>) -> mpsc::Sender<Piece> {
    let (sender, receiver) = mpsc::channel(PART_CHUNKS);
    // If the receiver is gone, the read has failed and is being dropped.
    let _ = parts.send(receiver).await;
    sender
}

/// Runs `work` while the parts in progress continue.
async fn alongside_parts<T>(
    work: impl Future<Output = T>,
    running: &mut FuturesUnordered<impl Future<Output = Result<(), Interruption>>>,
) -> Result<T, Interruption> {
    let mut work = std::pin::pin!(work);
    loop {
        tokio::select! {
            done = &mut work => return Ok(done),
            Some(ended) = running.next(), if !running.is_empty() => ended?,
        }
    }
}

/// Writes what arrives: one part after the other, or in order of arrival if all parts share one channel.
async fn write(
    mut begun: mpsc::Receiver<mpsc::Receiver<Piece>>,
    sink: &mut dyn Sink,
    progress: &dyn Progress,
    written: &AtomicBool,
) -> Result<(), Interruption> {
    while let Some(mut part) = begun.recv().await {
        while let Some((offset, bytes)) = part.recv().await {
            let length = bytes.len() as u64;
            written.store(true, Ordering::Relaxed);
            sink.write(offset, bytes).await.map_err(Interruption::Sink)?;
            progress.moved(length);
        }
    }
    Ok(())
}
