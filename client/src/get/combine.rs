//! Combines concurrent reads into one request (ADR 40).
//!
//! A client cannot know the size of a file before it has asked. So it combines reads only while its recent ones have all found files of one
//! [`Size`]: large files should come from different nodes, and a missing file would have to be asked for twice.
//!
//! # Invariants
//! - A request is sent after all of its reads have begun. So each of them sees every write that was acknowledged before it.
//! - A read of a small file waits only for tasks that are ready to run. A read of a medium file also waits for the request before its own,
//!   and while [`BUSY_CHUNKS`] chunks of such files are arriving, but no longer than [`MAX_TURN_WAIT`].
//! - A combined request is sent once. Each read that it does not answer continues alone, with its own retries and errors.
//!
//! # What it does not guarantee
//! - A combined request is not cancelled when its reads are dropped. It ends with its answer or its deadline.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gossamer_proto::limits::{CHUNK_BYTES, INLINE_BYTES, READ_TOGETHER, READ_TOGETHER_BYTES};
use gossamer_proto::v1::{Found, Queue, ReadMany, Task, outcome, task};
use prost::Message;
use tokio::sync::{Notify, Semaphore, SemaphorePermit, oneshot};
use tokio::time::timeout;

use crate::Client;
use crate::ask::NodeAnswer;
use crate::next_request::{InFlight, NextRequest, OpenRequest, Room};
use crate::queue_servers::QueueServers;
use crate::retry::{AskError, RetryBudget};

/// Maximum number of reads of small files in one request. More would save little, and leave other nodes without work.
const SMALL_READS_PER_REQUEST: usize = 16;
/// Maximum number of reads of medium files in one request. One node sends the chunks of all of them.
const MEDIUM_READS_PER_REQUEST: usize = 8;
/// Largest file that counts as small: a full request of such files fits into one answer.
const SMALL_BYTES: usize = READ_TOGETHER_BYTES / SMALL_READS_PER_REQUEST;
/// Largest file that counts as medium. For a larger one, the request is a small part of the work.
const MEDIUM_BYTES: usize = 2 * CHUNK_BYTES;
/// Number of reads in a row that have to find files of the same [`Size`] before reads are combined.
const MIN_SIMILAR_READS: usize = 16;
/// Number of arriving chunks from which on the next request waits for further reads. Two chunks last about as long as a request.
const BUSY_CHUNKS: usize = 3;
/// Longest time that reads of medium files wait for others, which may be stuck at a slow node.
const MAX_TURN_WAIT: Duration = Duration::from_millis(5);

const _: () = assert!(SMALL_READS_PER_REQUEST <= READ_TOGETHER && SMALL_BYTES <= INLINE_BYTES);

/// The files whose reads are combined.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Size {
    /// The content comes with the answer. So the reads of one request end together, and the next ones begin together.
    Small,
    /// The content is fetched from the data port. So the reads end one by one, and the next ones have to wait for each other.
    Medium,
}

/// What the reads of one client know of each other.
pub(crate) struct Combiner {
    in_flight: InFlight,
    /// The size that the latest reads have all found, and their number.
    similar: Mutex<(Option<Size>, usize)>,
    next_request: NextRequest<WaitingRead>,
    /// Held while a request for medium files waits for further reads or is in flight.
    turn: Semaphore,
    /// Number of chunks of medium files that the client has asked for, and has not checked yet.
    arriving_chunks: AtomicUsize,
    /// Signals that a chunk has arrived, or that a read has joined a request.
    changed: Notify,
}

/// Counts a chunk as arriving until it is dropped.
pub(super) struct ArrivingChunk<'a>(&'a Combiner);

impl Drop for ArrivingChunk<'_> {
    fn drop(&mut self) {
        self.0.arriving_chunks.fetch_sub(1, Ordering::Relaxed);
        self.0.changed.notify_waiters();
    }
}

struct WaitingRead {
    name: String,
    /// Dropped if the read has to continue alone.
    answer: oneshot::Sender<Found>,
}

impl Default for Combiner {
    fn default() -> Self {
        let (in_flight, similar, next_request, arriving_chunks, changed) = Default::default();
        Combiner { in_flight, similar, next_request, turn: Semaphore::new(1), arriving_chunks, changed }
    }
}

impl Combiner {
    /// Notes that a chunk of a file with this size is about to arrive. Larger files do not count, because no further read follows soon.
    pub(super) fn expect_chunk(&self, file_bytes: u64) -> Option<ArrivingChunk<'_>> {
        (file_bytes <= MEDIUM_BYTES as u64).then(|| {
            self.arriving_chunks.fetch_add(1, Ordering::Relaxed);
            ArrivingChunk(self)
        })
    }

    /// Whether so many chunks are arriving that a further one would only wait behind them.
    fn is_busy(&self) -> bool {
        self.arriving_chunks.load(Ordering::Relaxed) >= BUSY_CHUNKS
    }

    /// Adds a read to the next request. Returns that request if it is new.
    fn join(&self, read: WaitingRead, size: Size) -> Option<OpenRequest<WaitingRead>> {
        let operations = if size == Size::Small { SMALL_READS_PER_REQUEST } else { MEDIUM_READS_PER_REQUEST };
        let new = self.next_request.join(read, 0, Room { operations, bytes: 0 });
        self.changed.notify_waiters();
        new
    }

    /// Waits until a request for medium files should leave.
    async fn take_turn(&self, request: &OpenRequest<WaitingRead>) -> Option<SemaphorePermit<'_>> {
        let turn = self.turn.acquire().await.ok();
        // The reads of the request before are about to ask for their chunks.
        tokio::task::yield_now().await;
        loop {
            let changed = self.changed.notified();
            if request.is_full() || !self.is_busy() {
                return turn;
            }
            changed.await;
        }
    }

    /// The size that the next read will probably find, if reads of that size are combined.
    fn expected(&self) -> Option<Size> {
        let (size, reads) = *self.similar();
        size.filter(|_| reads >= MIN_SIMILAR_READS)
    }

    /// Notes what a read has found.
    fn note(&self, found: Option<&Found>) {
        let size = match found.and_then(|found| found.record.as_ref()).map(|record| record.size) {
            Some(bytes) if bytes <= SMALL_BYTES as u64 => Some(Size::Small),
            Some(bytes) if bytes > INLINE_BYTES as u64 && bytes <= MEDIUM_BYTES as u64 => Some(Size::Medium),
            _ => None,
        };
        let mut similar = self.similar();
        *similar = (size, if similar.0 == size { similar.1.saturating_add(1) } else { 1 });
    }

    fn similar(&self) -> MutexGuard<'_, (Option<Size>, usize)> {
        self.similar.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Client {
    /// The record of a file, with its bytes or a ticket for them.
    pub(crate) async fn find_content(
        &self,
        name: &str,
        budget: &mut RetryBudget<'_>,
    ) -> Result<Found, AskError> {
        let combiner = &self.0.combiner;
        let flight = combiner.in_flight.begin();
        let (combined, _turn) = match combiner.expected() {
            Some(size) if !flight.is_alone || size == Size::Medium && combiner.is_busy() => {
                (budget.explaining(self.join_request(name, size)).await.ok(), None)
            }
            Some(Size::Medium) => (None, combiner.turn.try_acquire().ok()),
            _ => (None, None),
        };
        let found = match combined {
            Some(found) => Ok(found),
            None => self.find(name, false, budget).await,
        };
        combiner.note(found.as_ref().ok());
        found
    }

    /// Adds a read to the next request, or begins a new one if that is full or has left.
    fn join_request(&self, name: &str, size: Size) -> oneshot::Receiver<Found> {
        let (answer, answered) = oneshot::channel();
        let read = WaitingRead { name: name.to_owned(), answer };
        if let Some(request) = self.0.combiner.join(read, size) {
            tokio::spawn(self.clone().send_reads(request, size));
        }
        answered
    }

    async fn send_reads(self, request: OpenRequest<WaitingRead>, size: Size) {
        let _turn = match size {
            Size::Small => None,
            Size::Medium => timeout(MAX_TURN_WAIT, self.0.combiner.take_turn(&request)).await.ok(),
        };
        let reads = request.close().await;
        if reads.len() == 1 && size == Size::Small {
            return;
        }
        let (names, answers): (Vec<_>, Vec<_>) =
            reads.into_iter().map(|read| (read.name, read.answer)).unzip();
        let task = Task { kind: Some(task::Kind::ReadMany(ReadMany { names })) }.encode_to_vec().into();
        let time_left = QueueServers::attempt_timeout(self.0.patience);
        match self.attempt(Queue::ReadQueue, &task, time_left, &mut false, &[]).await {
            Ok(NodeAnswer { kind: outcome::Kind::FoundMany(many), .. })
                if many.found.len() == answers.len() =>
            {
                for (found, answer) in many.found.into_iter().zip(answers) {
                    if found.record.is_some() {
                        // The read may have been dropped meanwhile.
                        let _ = answer.send(found);
                    }
                }
            }
            _ => self.0.combiner.note(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    /// A request for medium files leaves when few of their chunks are arriving, or when it is full. Chunks of large files do not hold it up.
    #[tokio::test(start_paused = true)]
    async fn waits_while_chunks_arrive() {
        for fills_up in [false, true] {
            let combiner = Combiner::default();
            let join = || {
                combiner.join(WaitingRead { name: String::new(), answer: oneshot::channel().0 }, Size::Medium)
            };
            let _large = [MEDIUM_BYTES as u64 + 1; BUSY_CHUNKS].map(|size| combiner.expect_chunk(size));
            let mut arriving = [MEDIUM_BYTES as u64; BUSY_CHUNKS].map(|size| combiner.expect_chunk(size));
            let request = join().unwrap();
            let mut turn = pin!(combiner.take_turn(&request));
            assert!(timeout(MAX_TURN_WAIT, &mut turn).await.is_err());
            if fills_up {
                assert!((1..MEDIUM_READS_PER_REQUEST).all(|_| join().is_none()));
            } else {
                drop(arriving[0].take());
            }
            assert!(timeout(MAX_TURN_WAIT, turn).await.unwrap().is_some());
        }
    }
}
