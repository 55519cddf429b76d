//! Fetches one part of a file from any node that offers it, and from another if that one fails or is slow.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, RPC};
use gossamer_proto::name::internal;
use gossamer_proto::transport::read::ReadError;
use gossamer_proto::v1::{Code, Failure, Serve, Serving, outcome, task};
use gossamer_world::network::BoxFuture;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::assemble::{Interruption, Piece};
use super::fetch::{Fetch, FetchError};
use super::nodes::Nodes;
use crate::progress::Progress;
use crate::queue_servers::QueueServers;
use crate::retry::RetryBudget;
use crate::{Client, Info};

/// A part of a file, with up to [`PART_CHUNKS`](gossamer_proto::limits::PART_CHUNKS) chunks.
pub(super) struct Part<'a> {
    client: &'a Client,
    info: &'a Info,
    hashes: Vec<Hash>,
    offset: u64,
    /// The length of each chunk.
    lengths: Vec<usize>,
    budget: RetryBudget<'a>,
    /// Nodes that failed to deliver this part, or were slow recently.
    exclude: Vec<u64>,
    /// Number of chunks that were passed on.
    done: usize,
    nodes: Nodes,
    /// Whether nodes that are busy with other parts are left out.
    is_fair: bool,
    /// Whether the current chunk has failed before.
    has_chunk_failed: bool,
    /// Whether the file was found replaced while no node offered the current chunk.
    is_last_attempt: bool,
}

impl<'a> Part<'a> {
    /// A part of `length` bytes at `offset` of the file, in chunks of 1 MiB.
    pub(super) fn new(
        client: &'a Client,
        info: &'a Info,
        hashes: Vec<Hash>,
        offset: u64,
        length: usize,
        progress: &'a dyn Progress,
        nodes: &Nodes,
    ) -> Self {
        let budget = client.budget(progress, format!("get {}", internal::owner(&info.name)));
        let (exclude, nodes) = (client.0.pace.slow(), nodes.clone());
        let (done, is_fair, has_chunk_failed) = (0, true, false);
        let lengths =
            (0..hashes.len()).map(|at| length.saturating_sub(at * CHUNK_BYTES).min(CHUNK_BYTES)).collect();
        Part {
            client,
            info,
            hashes,
            offset,
            lengths,
            budget,
            exclude,
            done,
            nodes,
            is_fair,
            has_chunk_failed,
            is_last_attempt: false,
        }
    }

    /// For chunks of other lengths, such as patches.
    pub(super) fn with_lengths(self, lengths: Vec<usize>) -> Self {
        Part { lengths, ..self }
    }

    /// Sends the chunks to `out` in order. `serving` is a ticket that came with an earlier answer; it is used if it fits.
    pub(super) fn run(
        mut self,
        serving: Option<Serving>,
        out: mpsc::Sender<Piece>,
    ) -> BoxFuture<'a, Result<(), Interruption>> {
        Box::pin(async move {
            let limit = &self.client.0.bandwidth.down;
            // Under a limit, the ticket may have expired by the time that this part has its turn.
            let serving = serving.filter(|_| !limit.is_set());
            limit.wait_turn(self.lengths.iter().sum()).await;
            self.budget.note_progress();
            let list = Hash::join(&self.hashes);
            let mut serving =
                serving.filter(|serving| serving.hashes == list && !self.exclude.contains(&serving.node));
            loop {
                let current = match serving.take() {
                    Some(serving) => Ok(serving),
                    None => self.serve(&list, None).await?,
                };
                let (why, pause) = match current {
                    Ok(serving) => match self.fetch(serving, &list, &out).await {
                        Ok(()) => return Ok(()),
                        Err((node, error)) => {
                            // On a slow link, a chunk may take any time.
                            self.budget.note_long_step();
                            if matches!(error, FetchError::Read(ReadError::Gone(_))) {
                                self.check_version().await?;
                            }
                            if !self.has_chunk_failed {
                                // The chunk may have been slow and not stuck, so the next attempt gets the full retry budget.
                                self.budget.note_progress();
                                self.has_chunk_failed = true;
                            }
                            // Another node may answer at once. The client pauses only if this node has failed before.
                            let pause = self.exclude.contains(&node);
                            self.exclude.push(node);
                            let failure = Failure::new(Code::Unavailable, error.to_string());
                            self.budget.log_attempt(&failure);
                            (failure, pause)
                        }
                    },
                    Err(failure) => {
                        // A fair read excludes the nodes that are busy with its other parts, so it often finds none.
                        if !self.is_fair {
                            self.budget.log_attempt(&failure);
                        }
                        if !self.is_fair && self.exclude.is_empty() {
                            self.check_after_asking_all().await?;
                        }
                        // No other node is available, and those that failed may have recovered.
                        self.exclude.clear();
                        self.is_fair = false;
                        (failure, true)
                    }
                };
                if pause {
                    self.budget.pause(&why).await.map_err(Interruption::Ask)?;
                } else {
                    self.budget.progress().waiting(&why.message);
                }
            }
        })
    }

    /// Asks for a node other than `not` that will serve this part. The inner error is retryable.
    async fn serve(
        &mut self,
        list: &Bytes,
        not: Option<u64>,
    ) -> Result<Result<Serving, Failure>, Interruption> {
        // A node that is late may also be replaced by a busy one, because usually all are busy.
        let busy = if self.is_fair && not.is_none() { self.nodes.busy() } else { Vec::new() };
        let exclude: Vec<u64> = self.exclude.iter().copied().chain(not).chain(busy).collect();
        let (name, first) = (self.info.name.clone(), self.offset / CHUNK_BYTES as u64);
        let serve = Serve { hashes: list.clone(), name, first, version: self.info.version };
        let task = task::Kind::Serve(serve).into();
        // With excluded nodes the timeout is short: there may be no other node to take the task, and the excluded ones may have recovered.
        let left = self.budget.left();
        let left = if exclude.is_empty() { QueueServers::attempt_timeout(left) } else { left.min(RPC) };
        match self.client.ask_once(&task, left, &mut self.budget, &exclude).await {
            Ok(answered) => match answered.kind {
                outcome::Kind::Serving(serving) if serving.hashes == *list => Ok(Ok(serving)),
                _ => Err(Interruption::Ask(self.budget.nonsense("no ticket for the chunks asked for"))),
            },
            Err(failure) if failure.code() == Code::NotFound => {
                self.check_version().await?;
                Ok(Err(failure))
            }
            Err(failure) if failure.is_retryable() => Ok(Err(failure)),
            Err(failure) => Err(Interruption::Ask(self.budget.failed(failure))),
        }
    }

    /// Fetches all remaining chunks, from the node of `serving` until another one overtakes it. An error names the node that failed.
    async fn fetch(
        &mut self,
        mut serving: Serving,
        list: &Bytes,
        out: &mpsc::Sender<Piece>,
    ) -> Result<(), (u64, FetchError)> {
        let (mut fetch, mut guard) = (None, self.nodes.begin(serving.node));
        while self.done < self.hashes.len() {
            let at = self.done * CHUNK_BYTES;
            let length = self.lengths[self.done];
            let (number, hash, arrived_bytes) = (self.done, self.hashes[self.done], Arc::default());
            let next = NextChunk { client: self.client, list, number, hash, length, arrived_bytes };
            let (bytes, overtaker) = {
                let first = pin!(next.from(fetch.take(), &serving));
                let (chunk, overtaker) = tokio::select! {
                    chunk = first => (chunk, None),
                    Some((serving, chunk)) = self.ask_second_node(&next, serving.node) => (Ok(chunk), Some(serving)),
                };
                let (rest, bytes) = chunk.map_err(|error| (serving.node, error))?;
                fetch = Some(rest);
                (bytes, overtaker)
            };
            if let Some(other) = overtaker {
                self.client.0.pace.note_overtaken(serving.node);
                self.exclude.push(serving.node);
                serving = other;
                guard = self.nodes.begin(serving.node);
            }
            self.budget.note_progress();
            (self.done, self.has_chunk_failed, self.is_last_attempt) = (self.done + 1, false, false);
            // If the receiver is gone, the read has failed and is being dropped.
            let _ = out.send((self.offset + at as u64, bytes)).await;
        }
        drop(guard);
        Ok(())
    }

    /// Asks another node for a chunk as soon as it is late. `None` if that did not help: there is no other node, or it is late as well.
    async fn ask_second_node(
        &mut self,
        next: &NextChunk<'a, '_>,
        slow: u64,
    ) -> Option<(Serving, (Fetch, Bytes))> {
        // Under a limit, no chunk is fetched twice to save time.
        let half =
            self.client.0.pace.half(self.hashes.len()).filter(|_| !self.client.0.bandwidth.down.is_set())?;
        sleep(half).await;
        if next.arrived_bytes.load(Ordering::Relaxed) >= next.length / 2 {
            sleep(half).await;
        }
        if let Ok(Ok(serving)) = self.serve(next.list, Some(slow)).await
            && let Ok(Ok(chunk)) = timeout(half * 2, next.from(None, &serving)).await
        {
            return Some((serving, chunk));
        }
        self.client.0.pace.note_no_gain();
        None
    }

    /// No node has offered the chunks: they are gone, or the cluster was down. The check outlasts an outage, so a replaced version gets
    /// one more attempt after it.
    async fn check_after_asking_all(&mut self) -> Result<(), Interruption> {
        if self.is_last_attempt {
            return Err(Interruption::Replaced { written: false });
        }
        match self.check_version().await {
            Err(Interruption::Replaced { .. }) => {
                self.is_last_attempt = true;
                self.budget.note_progress();
                Ok(())
            }
            checked => checked,
        }
    }

    /// Checks that the file still has this version. If not, its chunks may be gone, and there is nothing to wait for.
    async fn check_version(&mut self) -> Result<(), Interruption> {
        match self.client.find(&self.info.name, true, &mut self.budget).await {
            Ok(found) => {
                let same = found.record.is_some_and(|record| record.version == self.info.version);
                if same { Ok(()) } else { Err(Interruption::Replaced { written: false }) }
            }
            Err(error) if error.code() == Some(Code::NotFound) => {
                Err(Interruption::Replaced { written: false })
            }
            Err(error) => Err(Interruption::Ask(error)),
        }
    }
}

/// The chunk that is wanted now. `number` is its position in `list`.
struct NextChunk<'a, 'b> {
    client: &'a Client,
    list: &'b Bytes,
    number: usize,
    hash: Hash,
    length: usize,
    /// Bytes of the chunk that have arrived.
    arrived_bytes: Arc<AtomicUsize>,
}

impl NextChunk<'_, '_> {
    /// Takes the chunk from an open answer that has reached it, or asks the node for this chunk and the following ones.
    async fn from(&self, fetch: Option<Fetch>, serving: &Serving) -> Result<(Fetch, Bytes), FetchError> {
        let began = Instant::now();
        let fetch = fetch.unwrap_or_else(|| Fetch::new(self.client, serving, self.list, self.number));
        let (fetch, bytes) = fetch.chunk(self.hash, self.length, self.arrived_bytes.clone()).await?;
        self.client.0.pace.note(began.elapsed());
        Ok((fetch, bytes))
    }
}
