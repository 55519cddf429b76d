//! Reads one answer of a node's data port: chunk after chunk, each checked against its hash.
//!
//! The receiving thread writes the chunks itself if the sink allows that, and wakes the caller once for a whole [`Batch`] (ADR 46).
//!
//! # Invariants
//! - No byte reaches the sink before its chunk has been checked.
//! - Only the first chunk of a batch is awaited for longer than [`BATCH_TIME`]. So the caller knows which chunk is late.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::channel::full;
use gossamer_proto::hash::Hash;
use gossamer_proto::hex;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::read::{ChunkStream, Question, ReadError};
use gossamer_proto::v1::Serving;
use gossamer_world::Blocking;
use tokio::time::{Instant, timeout_at};

use super::assemble::Piece;
use super::threads::Thread;
use crate::{Client, DirectWriter, http};

/// How long a batch goes on to further chunks: the shortest time after which a chunk can count as late.
const BATCH_TIME: Duration = super::pace::MIN_LATE_TIME;

/// Why a node did not give a chunk.
#[derive(Debug, thiserror::Error)]
pub(super) enum FetchError {
    /// The node did not send the chunk.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The bytes do not match the chunk's hash.
    #[error("{addr} sent bytes that do not match {hash}; this was reported, and another node is asked")]
    Corrupt { addr: String, hash: Hash },
}

/// The chunks of one part, and where they belong in their file.
pub(super) struct Wanted {
    pub(super) hashes: Vec<Hash>,
    pub(super) offset: u64,
    pub(super) length: usize,
}

impl Wanted {
    /// Where chunk `number` begins in the file; after the last chunk, where the part ends.
    pub(super) fn offset_of(&self, number: usize) -> u64 {
        self.offset + self.length.min(number * CHUNK_BYTES) as u64
    }

    pub(super) fn length_of(&self, number: usize) -> usize {
        (self.offset_of(number + 1) - self.offset_of(number)) as usize
    }
}

/// Consecutive chunks that were checked: at least one.
pub(super) struct Batch {
    /// Number of chunks that the sink's [`DirectWriter`] has taken.
    pub(super) written: usize,
    /// The chunk after those, which the caller has to pass on.
    pub(super) unwritten: Option<Bytes>,
}

impl Batch {
    pub(super) fn chunks(&self) -> usize {
        self.written + usize::from(self.unwritten.is_some())
    }
}

/// A request for chunks to one node, and the thread that receives its answer.
pub(super) struct Fetch {
    thread: Thread,
    request: Box<Request>,
}

/// What is asked for, and from where.
struct Request {
    client: Client,
    addr: String,
    question: Question,
    wanted: Arc<Wanted>,
    /// Position of the next chunk.
    number: usize,
    /// None until the first chunk is read, so that the connection belongs to the thread that reads from it.
    answer: Option<ChunkStream>,
    /// Why the last batch ended early. The chunks before an error count, so the next batch returns it.
    failed: Option<FetchError>,
}

impl Fetch {
    /// Prepares to ask for the chunks from position `from` on. `serving` is a ticket for all that are `wanted`.
    pub(super) fn new(client: &Client, serving: &Serving, wanted: Arc<Wanted>, from: usize) -> Self {
        let (addr, ticket) = (serving.data_addr.clone(), serving.ticket.clone());
        let question = Question { ticket, list: serving.hashes.clone(), wanted: from..wanted.hashes.len() };
        let (thread, client) = (client.0.threads.choose(), client.clone());
        let request = Request { client, addr, question, wanted, number: from, answer: None, failed: None };
        Fetch { thread, request: Box::new(request) }
    }

    /// Reads the next chunk, and further ones while `writer` takes them, until [`BATCH_TIME`] is over. `arrived_bytes` is set to the number
    /// of bytes of the first chunk that have arrived.
    pub(super) async fn batch(
        self,
        writer: Option<Arc<dyn DirectWriter>>,
        arrived_bytes: Arc<AtomicUsize>,
    ) -> Result<(Self, Batch), FetchError> {
        let Fetch { thread, mut request } = self;
        let arrived = arrived_bytes.clone();
        let receive = |thread: Thread| async move {
            let batch = request.batch(&thread, writer.as_deref(), &arrived).await;
            (Fetch { thread, request }, batch)
        };
        let (fetch, batch) = thread.run(receive).await;
        if let Err(FetchError::Corrupt { addr, hash }) = &batch {
            // The chunk is still missing, so another node is asked if the report takes long.
            arrived_bytes.store(0, Ordering::Relaxed);
            Box::pin(suspect(&fetch.request.client, addr, &fetch.request.question.ticket, *hash)).await;
        }
        Ok((fetch, batch?))
    }
}

impl Request {
    async fn batch(
        &mut self,
        thread: &Thread,
        writer: Option<&dyn DirectWriter>,
        arrived_bytes: &AtomicUsize,
    ) -> Result<Batch, FetchError> {
        self.failed.take().map_or(Ok(()), Err)?;
        let end = Instant::now() + BATCH_TIME;
        // Later chunks of an answer are on their way already.
        let asked_bytes = if self.answer.is_none() { self.wanted.length_of(self.number) } else { 0 };
        let first = async {
            let chunk = self.receive(|bytes| arrived_bytes.store(bytes, Ordering::Relaxed)).await?;
            self.check(chunk, thread.hashing()).await
        };
        let (mut next, mut written) = (Some(thread.in_turn(asked_bytes, first).await?), 0);
        while let Some((offset, chunk)) = next {
            if !writer.is_some_and(|writer| thread.try_write(|| writer.try_write(offset, &chunk))) {
                return Ok(Batch { written, unwritten: Some(chunk) });
            }
            // The next chunk of this thread can use the same memory, which is in the processor's cache.
            drop(chunk);
            written += 1;
            next = self.next_before(end, thread.hashing()).await.unwrap_or_else(|error| {
                self.failed = Some(error);
                None
            });
        }
        Ok(Batch { written, unwritten: None })
    }

    /// The next chunk of an open answer, if there is one and it arrives before `end`.
    async fn next_before(&mut self, end: Instant, hashing: Blocking) -> Result<Option<Piece>, FetchError> {
        if self.number == self.wanted.hashes.len() || Instant::now() >= end {
            return Ok(None);
        }
        let Ok(received) = timeout_at(end, self.receive(drop)).await else { return Ok(None) };
        self.check(received?, hashing).await.map(Some)
    }

    /// Receives the next chunk. Cancel safe once the answer is open.
    async fn receive(&mut self, on_progress: impl Fn(usize)) -> Result<Bytes, ReadError> {
        let answer = match &mut self.answer {
            Some(answer) => answer,
            none => none.insert(self.client.0.channels.read(&self.addr, &self.question).await?),
        };
        answer.next(on_progress).await
    }

    /// Checks the chunk that was just received, and moves on to the next position.
    async fn check(&mut self, chunk: Bytes, hashing: Blocking) -> Result<Piece, FetchError> {
        let (number, content) = (self.number, chunk.clone());
        let (hash, length) = (self.wanted.hashes[number], self.wanted.length_of(number));
        if hashing.run(move || content.len() == length && Hash::of(&content) == hash).await {
            self.number += 1;
            return Ok((self.wanted.offset_of(number), chunk));
        }
        Err(FetchError::Corrupt { addr: self.addr.clone(), hash })
    }
}

/// Reports a corrupt chunk to the node, which then checks its disk and repairs the chunk. The read does not
/// depend on it.
async fn suspect(client: &Client, addr: &str, ticket: &[u8], hash: Hash) {
    let request = http::post(addr, "/suspect", &hex(ticket)).body(full(Hash::join(&[hash])));
    let Ok(request) = request else { return };
    if let Err(error) = http::whole(&client.0.channels, addr, request, 4096).await {
        tracing::debug!(addr, %error, "a bad chunk could not be reported");
    }
}
