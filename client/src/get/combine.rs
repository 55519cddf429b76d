//! Combines concurrent reads of small files into one request (ADR 40).
//!
//! A client cannot know the size of a file before it has asked. So it combines reads only while its recent ones have all found small files:
//! large files should come from different nodes, and a missing file would have to be asked for twice.
//!
//! # Invariants
//! - A request is sent after all of its reads have begun. So each of them sees every write that was acknowledged before it.
//! - A read waits only for tasks that are ready to run, never for a timer or for another read.
//! - A combined request is sent once. Each read that it does not answer continues alone, with its own retries and errors.
//!
//! # What it does not guarantee
//! - A combined request is not cancelled when its reads are dropped. It ends with its answer or its deadline.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use gossamer_proto::limits::{INLINE_BYTES, READ_TOGETHER, READ_TOGETHER_BYTES};
use gossamer_proto::v1::{Found, Queue, ReadMany, Task, outcome, task};
use prost::Message;
use tokio::sync::{mpsc, oneshot};

use crate::Client;
use crate::ask::NodeAnswer;
use crate::queue_servers::QueueServers;
use crate::retry::{AskError, RetryBudget};

/// Maximum number of reads in one request. More would save little, and leave other nodes without work.
const READS_PER_REQUEST: usize = 16;
/// Largest file that counts as small: a full request of such files fits into one answer.
const SMALL_BYTES: usize = READ_TOGETHER_BYTES / READS_PER_REQUEST;
/// Number of reads in a row that have to find a small file before reads are combined.
const MIN_SMALL_READS: usize = 16;

const _: () = assert!(READS_PER_REQUEST <= READ_TOGETHER && SMALL_BYTES <= INLINE_BYTES);

/// What the reads of one client know of each other.
#[derive(Default)]
pub(crate) struct Combiner {
    /// Number of reads that wait for an answer.
    in_flight: AtomicUsize,
    /// Number of the latest reads that have all found a small file.
    small_reads: AtomicUsize,
    /// The way into the next request. It is closed once that request has been put together.
    next_request: Mutex<Option<mpsc::Sender<WaitingRead>>>,
}

struct WaitingRead {
    name: String,
    /// Dropped if the read has to continue alone.
    answer: oneshot::Sender<Found>,
}

/// Counts a read as in flight until it is dropped.
struct InFlight<'a>(&'a Combiner);

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.0.in_flight.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Combiner {
    /// Begins a read. Also returns whether it should be combined with others.
    fn begin(&self) -> (InFlight<'_>, bool) {
        let others = self.in_flight.fetch_add(1, Ordering::Relaxed);
        (InFlight(self), others > 0 && self.small_reads.load(Ordering::Relaxed) >= MIN_SMALL_READS)
    }

    /// Notes what a read has found.
    fn note(&self, found: Option<&Found>) {
        let record = found.and_then(|found| found.record.as_ref());
        if record.is_none_or(|record| record.size > SMALL_BYTES as u64) {
            self.small_reads.store(0, Ordering::Relaxed);
        } else if self.small_reads.load(Ordering::Relaxed) < MIN_SMALL_READS {
            self.small_reads.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn next_request(&self) -> MutexGuard<'_, Option<mpsc::Sender<WaitingRead>>> {
        self.next_request.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Client {
    /// The record of a file, with its bytes or a ticket for them.
    pub(crate) async fn find_content(
        &self,
        name: &str,
        budget: &mut RetryBudget<'_>,
    ) -> Result<Found, AskError> {
        let (_in_flight, is_combined) = self.0.combiner.begin();
        let combined = if is_combined { budget.explaining(self.join_request(name)).await.ok() } else { None };
        let found = match combined {
            Some(found) => Ok(found),
            None => self.find(name, false, budget).await,
        };
        self.0.combiner.note(found.as_ref().ok());
        found
    }

    /// Adds a read to the next request, or begins a new one if that is full or has left.
    fn join_request(&self, name: &str) -> oneshot::Receiver<Found> {
        let (answer, answered) = oneshot::channel();
        let read = WaitingRead { name: name.to_owned(), answer };
        let mut next_request = self.0.combiner.next_request();
        let left_out = match &*next_request {
            Some(request) => request.try_send(read).err().map(|error| error.into_inner()),
            None => Some(read),
        };
        if let Some(first) = left_out {
            let (request, others) = mpsc::channel(READS_PER_REQUEST - 1);
            *next_request = Some(request);
            tokio::spawn(self.clone().send_request(first, others));
        }
        answered
    }

    async fn send_request(self, first: WaitingRead, mut others: mpsc::Receiver<WaitingRead>) {
        // Reads whose answers arrived together are ready to run now, and each may begin the next one.
        tokio::task::yield_now().await;
        others.close();
        let mut reads = vec![first];
        while let Some(read) = others.recv().await {
            reads.push(read);
        }
        if reads.len() == 1 {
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
