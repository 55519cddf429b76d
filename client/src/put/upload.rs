//! An upload: opened at the leader and sent in windows. After a failure it is opened again at the current leader.

use std::collections::BTreeSet;
use std::pin::pin;

use bytes::Bytes;
use futures_util::future::{Either, select};
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, HASHES_INLINE};
use gossamer_proto::trace;
use gossamer_proto::v1::{Code, Failure, OpenWrite, Opened, Revision, task};

use super::keep::ArrivedChunks;
use super::send::UploadTicket;
use super::window::{Chunk, Reader, WINDOW_CHUNKS, Window};
use super::{Put, PutError, Stored};
use crate::http::HttpError;
use crate::retry::{AskError, RetryBudget};

/// The state of an upload.
pub(super) struct Upload<'a> {
    pub(super) put: &'a Put<'a>,
    pub(super) id: Bytes,
    /// Bytes of the source that are not delivered yet. An upload that is opened again needs room only for these.
    undelivered: Option<u64>,
    /// The length of the source, or as much of it as has been read.
    least_size: u64,
    /// Set in a transaction: the bytes that its other puts are known to have.
    pub(super) others_size: Option<u64>,
    quota: QuotaCheck,
    pub(super) budget: RetryBudget<'a>,
    /// As in the commit.
    pub(super) originals: Vec<String>,
    pub(super) ticket: Option<UploadTicket>,
    pub(super) revision: Option<Box<Revision>>,
    /// The hash tree for the commit, unless `revision` has it.
    pub(super) tree: Bytes,
    openings: u64,
    /// A commit was sent and may have been carried out. From then on the condition is not checked early, because our own commit
    /// may be what broke it.
    pub(super) committing: bool,
    /// The limit on bandwidth has allowed the next chunks. They keep that turn if their ticket has expired while they waited for it.
    has_turn: bool,
    pub(super) sent_bytes: u64,
    pub(super) resumed_bytes: u64,
}

/// Whether the leader has compared the size of an upload with the quota. It has to before it gets the bytes, because undo gives way to them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum QuotaCheck {
    NoQuota,
    Passed,
    Due,
}

impl<'a> Put<'a> {
    pub(super) async fn upload(
        &'a self,
        source: &'a mut dyn crate::Source,
        first: Bytes,
    ) -> Result<Stored, PutError> {
        let mut upload = Upload::new(self, source.length());
        let mut arrived = ArrivedChunks::new();
        let mut reader = upload.deliver_all(source, first, &mut arrived).await?;
        upload.tree = reader.encode_tree();
        let (content, source) = reader.finish(arrived.hashes).await?;
        let (chunks, lists) = upload.deliver_lists(&content.hashes).await?;
        let written = upload.commit(&content, &chunks, &lists, source).await?;
        let (sent_bytes, resumed_bytes) = (upload.sent_bytes, upload.resumed_bytes);
        Ok(Stored { sent_bytes, resumed_bytes, ..self.stored(&written, content.size, content.blake3) })
    }
}

/// Saves [`Upload::deliver`] a round trip. If it fails, `deliver` asks again and handles the error.
async fn offer_early(ticket: &UploadTicket, window: &mut Window) {
    if !window.chunks.is_empty()
        && let Ok(held) = ticket.offer(&window.hashes()).await
    {
        window.held = Some((ticket.number, held));
    }
}

impl<'a> Upload<'a> {
    pub(super) fn new(put: &'a Put<'a>, length: Option<u64>) -> Self {
        let id = Bytes::copy_from_slice(&put.client.0.world.random.id());
        let budget = put.client.budget(put.progress, format!("put {}", put.display_name()));
        Upload {
            put,
            id,
            undelivered: length,
            least_size: length.unwrap_or(0),
            others_size: None,
            quota: QuotaCheck::NoQuota,
            budget,
            originals: Vec::new(),
            ticket: None,
            revision: put.revision.clone(),
            tree: Bytes::new(),
            openings: 0,
            // Another client of this session may have sent a commit already.
            committing: put.is_shared(),
            has_turn: false,
            sent_bytes: 0,
            resumed_bytes: 0,
        }
    }

    /// Reads the source after its `first` piece to the end, sends it, and adds its chunks to `arrived`.
    pub(super) async fn deliver_all(
        &mut self,
        source: &'a mut dyn crate::Source,
        first: Bytes,
        arrived: &mut ArrivedChunks,
    ) -> Result<Reader<'a>, PutError> {
        let mut reader = Reader::new(self.put, source, first);
        let mut window = reader.fill().await?;
        let mut read_bytes = 0;
        while !window.chunks.is_empty() {
            let window_bytes: u64 = window.chunks.iter().map(|chunk| chunk.bytes().len() as u64).sum();
            read_bytes += window_bytes;
            self.note_size(read_bytes);
            // The next window is read, hashed and offered while this one is sent.
            let ticket = self.ticket.clone();
            let mut next = pin!(async {
                let mut next = reader.fill().await?;
                if let Some(ticket) = &ticket {
                    offer_early(ticket, &mut next).await;
                }
                Ok::<_, PutError>(next)
            });
            let read = self.deliver_while_reading(&mut window, next.as_mut(), arrived).await?;
            arrived.hashes.extend(window.hashes());
            self.undelivered = self.undelivered.map(|bytes| bytes.saturating_sub(window_bytes));
            // The source may wait for this memory.
            window.chunks.clear();
            window = match read {
                Some(read) => read?,
                None => {
                    let read = self.keep_while_reading(next, arrived).await;
                    // Nothing was committed yet, so an interrupted attempt leaves no doubt.
                    self.budget.uncertain = false;
                    read??
                }
            };
        }
        Ok(reader)
    }

    fn note_size(&mut self, read_bytes: u64) {
        if read_bytes > self.least_size {
            self.least_size = read_bytes;
            if self.quota == QuotaCheck::Passed {
                self.quota = QuotaCheck::Due;
            }
        }
    }

    /// Runs [`Upload::deliver`] and polls `next` at the same time, while it keeps the `arrived` chunks from being freed. Returns the result
    /// of `next` if it has ended.
    async fn deliver_while_reading<T>(
        &mut self,
        window: &mut Window,
        next: impl Future<Output = T> + Unpin,
        arrived: &mut ArrivedChunks,
    ) -> Result<Option<T>, PutError> {
        let ticket = self.ticket.clone();
        let keep = async {
            if let Some(ticket) = ticket {
                arrived.keep(&ticket).await;
            }
            std::future::pending().await
        };
        let both = async {
            match select(pin!(self.deliver(window)), next).await {
                Either::Left((sent, _)) => sent.map(|()| None),
                Either::Right((read, deliver)) => deliver.await.map(|()| Some(read)),
            }
        };
        tokio::select! {
            done = both => done,
            done = keep => done,
        }
    }

    /// Waits for `next`, however long the source takes, and keeps the `arrived` chunks from being freed.
    async fn keep_while_reading<T>(
        &mut self,
        mut next: impl Future<Output = T> + Unpin,
        arrived: &mut ArrivedChunks,
    ) -> Result<T, PutError> {
        loop {
            if let Some(ticket) = self.ticket.clone() {
                tokio::select! {
                    read = &mut next => return Ok(read),
                    () = arrived.keep(&ticket) => self.ticket = None,
                }
            }
            // There is no valid ticket, so the upload is opened again at the current leader.
            let mut nothing = Window::default();
            let open = pin!(self.deliver(&mut nothing));
            match select(&mut next, open).await {
                Either::Left((read, _)) => return Ok(read),
                // No leader can be reached, but there is still time.
                Either::Right((Ok(()), _)) => {}
                Either::Right((
                    Err(PutError::Ask(AskError::Unavailable { .. } | AskError::Unknown { .. })),
                    _,
                )) => {}
                Either::Right((Err(error), _)) => return Err(error),
            }
        }
    }

    /// Sends the chunks of a window that the leader lacks, however often the leader changes meanwhile.
    pub(super) async fn deliver(&mut self, window: &mut Window) -> Result<(), PutError> {
        // The source may have been slow, which is not the cluster's fault. Opening the upload does not count as progress, or an
        // unreachable data port would be tried for ever.
        self.budget.note_progress();
        let _sending = self.put.client.0.sending_uploads.begin();
        loop {
            let why = match self.ticket.clone().filter(|_| self.quota != QuotaCheck::Due) {
                None => {
                    self.open(window).await?;
                    continue;
                }
                Some(ticket) => match self.send(&ticket, window).await {
                    Ok(()) => return Ok(()),
                    Err(HttpError::NoSpace(why)) => return Err(self.no_space(why)),
                    Err(error) => {
                        self.ticket = None;
                        Failure::new(Code::Unavailable, error.to_string())
                    }
                },
            };
            self.budget.wait(&why).await.map_err(PutError::Ask)?;
        }
    }

    /// Asks the leader for a ticket, and which chunks of the window it holds.
    async fn open(&mut self, window: &mut Window) -> Result<(), PutError> {
        let condition = self.put.condition.filter(|_| !self.committing);
        let open = OpenWrite {
            upload_id: self.id.clone(),
            name: self.put.name.clone(),
            length: self.undelivered,
            condition: condition.map(Into::into),
            known: Hash::join(&window.hashes()),
            least_size: if self.committing { 0 } else { self.least_size },
            is_reserved: self.put.is_reserved,
            others_size: self.others_size.map(|size| if self.committing { 0 } else { size }),
        };
        // Opening changes nothing, so a lost answer leaves no doubt.
        let uncertain = self.budget.uncertain;
        let answer = self.put.client.ask_for(task::Kind::OpenWrite(open), &mut self.budget).await;
        self.budget.uncertain = uncertain;
        let opened: Opened = answer.map_err(|error| self.put.failed(error))?;
        if opened.chunk_bytes as usize != CHUNK_BYTES {
            return Err(PutError::Ask(self.budget.nonsense("chunks of the wrong size")));
        }
        self.openings += 1;
        self.quota = if opened.has_quota { QuotaCheck::Passed } else { QuotaCheck::NoQuota };
        let ticket = UploadTicket::new(&self.put.client.0.channels, &opened, self.openings);
        if opened.held.len() == window.chunks.len() {
            window.held = Some((ticket.number, opened.held.iter().map(|flag| *flag == 1).collect()));
        }
        self.ticket = Some(ticket);
        Ok(())
    }

    async fn send(&mut self, ticket: &UploadTicket, window: &mut Window) -> Result<(), HttpError> {
        let held = match window.held.take() {
            Some((number, held)) if number == ticket.number => held,
            _ => ticket.offer(&window.hashes()).await?,
        };
        self.budget.note_running();
        // Sending bytes again is no progress, because they may be refused again. Chunks that have arrived are progress.
        let arrived = held.iter().filter(|held| **held).count();
        if arrived > window.arrived {
            window.arrived = arrived;
            self.budget.note_progress();
        }
        let mut missing = Vec::new();
        let mut seen = BTreeSet::new();
        for (chunk, held) in window.chunks.iter_mut().zip(held) {
            let bytes = chunk.bytes().len() as u64;
            // A chunk that occurs twice in a window is sent once; the second one is then held.
            if !held && seen.insert(chunk.hash()) {
                missing.push(chunk.clone());
            } else if !chunk.counted {
                self.resumed_bytes += bytes;
                self.put.progress.moved(bytes);
            }
            chunk.counted = true;
        }
        if missing.is_empty() {
            self.budget.note_progress();
            return Ok(());
        }
        let limit = &self.put.client.0.bandwidth.up;
        while !missing.is_empty() {
            let step: Vec<Chunk> = missing.drain(..limit.step_chunks().min(missing.len())).collect();
            if limit.is_set() && !self.has_turn {
                limit.wait_turn(step.iter().map(|chunk| chunk.bytes().len()).sum()).await;
                self.has_turn = true;
                self.budget.note_progress();
            }
            self.send_chunks(ticket, step).await?;
            self.has_turn = false;
        }
        Ok(())
    }

    async fn send_chunks(&mut self, ticket: &UploadTicket, missing: Vec<Chunk>) -> Result<(), HttpError> {
        // Bytes that are sent again are not shown to the user as progress.
        let mut fresh: u64 =
            missing.iter().filter(|chunk| !chunk.counted).map(|chunk| chunk.bytes().len() as u64).sum();
        let (sent_bytes, budget, progress) = (&mut self.sent_bytes, &mut self.budget, self.put.progress);
        let result = ticket
            .upload(missing, |bytes| {
                budget.note_running();
                *sent_bytes += bytes;
                let shown = bytes.min(fresh);
                fresh -= shown;
                if shown > 0 {
                    budget.note_progress();
                    progress.moved(shown);
                }
            })
            .await;
        if result.is_ok() {
            self.budget.note_progress();
        }
        result
    }

    /// Stores the hash list itself as chunks, and returns their hashes and bytes. A list that fits into the record is returned as it is.
    pub(super) async fn deliver_lists(
        &mut self,
        hashes: &[Hash],
    ) -> Result<(Vec<Hash>, Vec<Chunk>), PutError> {
        if hashes.len() <= HASHES_INLINE {
            return Ok((hashes.to_vec(), Vec::new()));
        }
        let blocking = self.put.client.0.world.blocking;
        let joined = Hash::join(hashes);
        let mut lists = Vec::new();
        for start in (0..joined.len()).step_by(CHUNK_BYTES) {
            let end = (start + CHUNK_BYTES).min(joined.len());
            let list = Chunk::of(blocking, joined.slice(start..end)).await;
            // The list is not part of the content, so progress does not count it.
            lists.push(Chunk { counted: true, ..list });
        }
        for chunks in lists.chunks(WINDOW_CHUNKS) {
            self.deliver(&mut Window { chunks: chunks.to_vec(), ..Window::default() }).await?;
        }
        Ok((lists.iter().map(|list| list.hash()).collect(), lists))
    }

    fn no_space(&self, why: String) -> PutError {
        trace::command::note_failure();
        PutError::NoSpace { name: self.put.display_name(), why }
    }
}
