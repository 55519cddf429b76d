//! Copies a file to another cluster, as a client of that cluster. A copy may take any time: the client that wants it asks for
//! its progress again and again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use gossamer_client::{Client, Kind, Progress, PutError, PutOptions, Stored as Put};
use gossamer_proto::limits::RPC;
use gossamer_proto::name;
use gossamer_proto::v1::{self, Code, Failure, FileRecord, FileSending, SendFile, outcome, task};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::Neighbours;
use super::stored::StoredFile;
use crate::rights;
use crate::steal::answer::{Answer, definite};

/// How long one request waits for the copy to end.
const ANSWER_WAIT: Duration = Duration::from_millis(400);
/// A copy ends when no client has asked about it for this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// Largest number of copies at a time. Most of them wait.
const MAX_COPIES: usize = 1024;
/// Memory that one copy may use, however large its file is, in bytes. The budget has room for at least one such copy.
const MAX_BYTES_PER_COPY: u64 = 64 << 20;

type CopyOutcome = Option<Result<FileSending, Failure>>;

/// A copy in progress.
pub(super) struct RunningCopy {
    asked: Instant,
    moved: Arc<CopyProgress>,
    ended: watch::Receiver<CopyOutcome>,
    _task: AbortOnDropHandle<Option<()>>,
}

/// Returns the progress of a copy, and starts it for the requester `by` if it is not running.
pub(crate) async fn send(neighbours: &Neighbours, send: SendFile, by: u64, deadline: Instant) -> Answer {
    if send.id.len() != 16 || name::check_entry(&send.name).is_err() || name::check_entry(&send.to).is_err() {
        return definite(Code::Invalid, "a copy has an id of 16 bytes and two names");
    }
    let id = send.id.clone();
    if let Some(sent) = neighbours.sent(&id) {
        return Answer::Done(outcome::Kind::FileSending(sent));
    }
    let Some((moved, mut ended)) = neighbours.sending(send, by) else {
        let full = Failure::new(Code::Full, format!("{MAX_COPIES} files are being copied to other clusters"));
        return Answer::Refused(full.retry_after(500));
    };
    let wait_until = deadline.min(Instant::now() + ANSWER_WAIT);
    let result = tokio::time::timeout_at(wait_until, ended.wait_for(Option::is_some)).await;
    let result = match result {
        Ok(Ok(result)) => result.clone(),
        // The copy's task ended without a result.
        Ok(Err(_)) => Some(Err(Failure::new(Code::Unavailable, "the copy was interrupted"))),
        Err(_) => None,
    };
    if let Some(ended) = &result {
        // A failed copy starts again if the client repeats its request. A successful one is remembered, because the answer may get lost.
        neighbours.0.sending.lock().remove(&id);
        if let Ok(sent) = ended {
            neighbours.remember(id, sent.clone());
        }
    }
    Answer::Done(match result {
        None => outcome::Kind::FileSending(moved.so_far()),
        Some(Ok(sent)) => outcome::Kind::FileSending(sent),
        Some(Err(failure)) if failure.is_retryable() => {
            outcome::Kind::FileSending(FileSending { waiting: failure.message, ..moved.so_far() })
        }
        Some(Err(failure)) => outcome::Kind::Failure(failure),
    })
}

impl Neighbours {
    /// Returns the outcome of a copy that succeeded recently.
    fn sent(&self, id: &Bytes) -> Option<FileSending> {
        let sent = self.0.sent.lock();
        sent.iter().rev().find(|(other, _)| other == id).map(|(_, sending)| sending.clone())
    }

    fn remember(&self, id: Bytes, sending: FileSending) {
        let mut sent = self.0.sent.lock();
        if sent.len() == MAX_COPIES {
            sent.pop_front();
        }
        sent.push_back((Bytes::copy_from_slice(&id), sending));
    }

    /// Returns the copy in progress, or starts it. None if there are too many.
    fn sending(&self, send: SendFile, by: u64) -> Option<(Arc<CopyProgress>, watch::Receiver<CopyOutcome>)> {
        let mut sending = self.0.sending.lock();
        if let Some(known) = sending.get_mut(&send.id) {
            known.asked = Instant::now();
            return Some((known.moved.clone(), known.ended.clone()));
        }
        if sending.len() >= MAX_COPIES {
            return None;
        }
        let (end, ended) = watch::channel(None);
        let (id, moved) = (Bytes::copy_from_slice(&send.id), Arc::new(CopyProgress::new()));
        let (neighbours, heard) = (self.clone(), moved.clone());
        let task = AbortOnDropHandle::new(tokio::spawn(self.0.stopped.clone().run_until_cancelled_owned(
            async move {
                let (catalogue, asked) = (&neighbours.0.node.catalogue, task::Kind::SendFile(send.clone()));
                let copied = tokio::select! {
                    copied = Box::pin(copy(&neighbours, &send, &heard)) => copied,
                    why = rights::revoked(catalogue, by, |clients| rights::judge(clients, by, &asked)) => {
                        Err(Failure::new(Code::Refused, why))
                    }
                };
                end.send_replace(Some(copied));
            },
        )));
        let known =
            RunningCopy { asked: Instant::now(), moved: moved.clone(), ended: ended.clone(), _task: task };
        sending.insert(id, known);
        Some((moved, ended))
    }

    /// Ends copies that no client asks about, and all copies once this node's term is over. They outlast a moment without a quorum,
    /// which a busy cluster may have more often than a large copy could finish.
    pub(super) fn forget_idle(&self) {
        let leads = {
            let view = self.0.node.view.borrow();
            view.leader == Some(view.id)
        };
        self.0.sending.lock().retain(|_, sending| leads && sending.asked.elapsed() < IDLE_TIMEOUT);
    }
}

async fn copy(
    neighbours: &Neighbours,
    send: &SendFile,
    moved: &CopyProgress,
) -> Result<FileSending, Failure> {
    let to = neighbours.others().into_iter().find(|other| other.record.name == send.cluster);
    let to = to.ok_or_else(|| Failure::new(Code::Refused, neighbours.unknown(&send.cluster)))?;
    // The copy's id serves as the session. If a new leader repeats the copy while the old one has not noticed the change, the
    // file is still stored only once.
    let session = send.id[..].try_into().ok();
    let there = neighbours.client(&to, session).map_err(|why| Failure::new(Code::Refused, why))?;
    let record = find(neighbours, &send.name).await?;
    let put = Box::pin(store(neighbours, &there, &record, send, moved)).await?;
    Ok(FileSending {
        done: true,
        version: put.version,
        size: put.size,
        done_bytes: put.size,
        held_bytes: put.resumed_bytes,
        ..FileSending::default()
    })
}

/// Stores a file of this cluster in another one, as soon as there is room for it.
pub(super) async fn store(
    neighbours: &Neighbours,
    there: &Client,
    record: &FileRecord,
    send: &SendFile,
    moved: &CopyProgress,
) -> Result<Put, Failure> {
    moved.size.store(record.size, Ordering::Relaxed);
    // Many small files are copied concurrently, large ones one or two at a time, as each uses up to 64 MiB of memory.
    let room = mib(record.size.min(MAX_BYTES_PER_COPY)) + 1;
    let _room = neighbours.0.room.acquire_many(room).await.map_err(|_| stopping())?;
    moved.queued.store(false, Ordering::Relaxed);
    let options = PutOptions {
        condition: send.condition.and_then(condition),
        attributes: record.attributes.map(Into::into),
    };
    let failed = |error: PutError| failure(error.kind(), &format!("{}: {error}", send.cluster));

    let source = StoredFile::new(neighbours.0.node.clone(), record).await;
    let source = source.map_err(|error| Failure::new(Code::Internal, format!("{}: {error}", send.name)))?;
    let put = there.put_like(&send.to, source, options, record, moved).await.map_err(failed)?;
    if !name::is_folder(&send.name) && put.blake3.as_bytes()[..] != record.blake3[..] {
        let text = format!("{} in {} does not have the content of {}", send.to, send.cluster, send.name);
        return Err(Failure::new(Code::Corrupt, text));
    }
    Ok(put)
}

fn mib(bytes: u64) -> u32 {
    (bytes >> 20) as u32
}

fn stopping() -> Failure {
    Failure::new(Code::Unavailable, "this node stops")
}

/// Returns the file's current record, which reflects every write acknowledged before.
async fn find(neighbours: &Neighbours, name: &str) -> Result<FileRecord, Failure> {
    let unavailable = |error: &dyn std::fmt::Display| Failure::new(Code::Unavailable, error.to_string());
    neighbours.0.node.raft.barrier(RPC).await.map_err(|error| unavailable(&error))?;
    let (catalogue, asked) = (neighbours.0.node.catalogue.clone(), name.to_owned());
    let record = neighbours.0.node.world.blocking.run(move || catalogue.file(&asked)).await;
    let record = record.map_err(|error| unavailable(&error))?;
    record.ok_or_else(|| Failure::new(Code::NotFound, format!("there is no file {name:?}")))
}

fn condition(condition: v1::Condition) -> Option<gossamer_client::Condition> {
    match condition.kind? {
        v1::condition::Kind::IfAbsent(_) => Some(gossamer_client::Condition::IfAbsent),
        v1::condition::Kind::IfVersion(version) => Some(gossamer_client::Condition::IfVersion(version)),
    }
}

/// Converts a failure in the other cluster to one of this cluster.
fn failure(kind: Kind, message: &str) -> Failure {
    let code = match kind {
        Kind::Usage => Code::Invalid,
        Kind::Condition => Code::Condition,
        Kind::Unavailable | Kind::Unknown => Code::Unavailable,
        Kind::Refused => Code::Refused,
        Kind::Failed | Kind::NotFound => Code::Internal,
    };
    Failure::new(code, message)
}

/// Progress of a copy.
pub(super) struct CopyProgress {
    size: AtomicU64,
    bytes: AtomicU64,
    /// Whether the copy still waits for others.
    queued: AtomicBool,
    waiting: Mutex<String>,
}

impl CopyProgress {
    pub(super) fn new() -> Self {
        let (size, bytes, waiting) = (AtomicU64::new(0), AtomicU64::new(0), Mutex::default());
        CopyProgress { size, bytes, queued: AtomicBool::new(true), waiting }
    }

    fn so_far(&self) -> FileSending {
        let (size, done_bytes) = (self.size.load(Ordering::Relaxed), self.bytes.load(Ordering::Relaxed));
        let (waiting, queued) = (self.waiting.lock().clone(), self.queued.load(Ordering::Relaxed));
        FileSending { size, done_bytes: done_bytes.min(size), waiting, queued, ..FileSending::default() }
    }
}

impl Progress for CopyProgress {
    fn total(&self, _bytes: Option<u64>) {}

    fn moved(&self, bytes: u64) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    fn waiting(&self, why: &str) {
        why.clone_into(&mut self.waiting.lock());
    }
}
