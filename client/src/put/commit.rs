//! The end of an upload: one small record. Chunks that the cluster turns out to lack are sent again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::v1::{
    Code, CommitWrite, Failure, HistoryRefusal, Missing, Operation, Written, outcome, task,
};

use super::PutError;
use super::upload::Upload;
use super::window::{Chunk, Content, WINDOW_CHUNKS, Window};
use crate::ask::NodeAnswer;
use crate::retry::AskError;
use crate::source::{Source, SourceError};

/// Bytes that a cluster certainly seals in a second, even on spinning disks. Large files get more time for it.
pub(crate) const SEALED_BYTES_PER_SECOND: u64 = 32 << 20;
/// How often missing chunks are sent again before the client concludes that the cluster cannot keep them. For a put, a round does not
/// count if it has a chunk that was not missing before: a leader may ask for the chunks of a large file in many rounds.
pub(crate) const MAX_RESEND_ROUNDS: u32 = 16;
/// How often a refused commit is tried again with the current leader.
const MAX_REFUSALS: u32 = 3;

impl Upload<'_> {
    /// Commits the upload with [`Upload::commit_all`]. If an attempt is in doubt, a later error is reported as an unknown outcome: the file
    /// may have been stored.
    pub(super) async fn commit(
        &mut self,
        content: &Content,
        chunks: &[Hash],
        lists: &[Chunk],
        source: &mut dyn Source,
    ) -> Result<Written, PutError> {
        let ended = self.commit_all(content, chunks, lists, source).await;
        let in_doubt = |error: PutError| error.in_doubt(format!("put {}", self.put.display_name()));
        if self.budget.uncertain { ended.map_err(in_doubt) } else { ended }
    }

    /// Commits, sends missing chunks again, and commits again. `lists` are the chunks of the hash list, if it has any.
    async fn commit_all(
        &mut self,
        content: &Content,
        chunks: &[Hash],
        lists: &[Chunk],
        source: &mut dyn Source,
    ) -> Result<Written, PutError> {
        self.budget.note_progress();
        self.budget.extend(Duration::from_secs(content.size / SEALED_BYTES_PER_SECOND));
        let mut named_at = self.put.client.0.operations.now();
        let mut commit = CommitWrite {
            operation: Some(self.operation().await?),
            upload_id: self.id.clone(),
            name: self.put.name.clone(),
            condition: self.put.condition.map(Into::into),
            size: content.size,
            blake3: Hash::join(&[content.blake3]),
            chunks: Hash::join(chunks),
            depth: u32::from(!lists.is_empty()),
            attributes: self.put.attributes.map(Into::into),
            originals: self.originals.clone(),
            object: source.object(),
            lock: self.put.lock,
            revision: self.revision.take(),
            tree: self.tree.clone(),
        };
        let (mut resends, mut refusals) = (0, 0);
        // Only the file's own chunks are sent again, so their number bounds the rounds in which this grows.
        let mut ever_missing = BTreeSet::new();
        loop {
            let why = match self.try_commit(&commit).await {
                Ok(NodeAnswer { kind: outcome::Kind::Written(written), .. }) => return Ok(written),
                Ok(NodeAnswer { kind: outcome::Kind::Missing(missing), .. }) => {
                    let known = ever_missing.len();
                    // `send_again` reports a malformed list.
                    ever_missing.extend(Hash::list(&missing.hashes).unwrap_or_default());
                    resends += u32::from(ever_missing.len() == known);
                    if resends > MAX_RESEND_ROUNDS {
                        return Err(PutError::Ask(
                            self.budget.exhausted("the cluster keeps losing what it is sent"),
                        ));
                    }
                    self.send_again(&missing, content, lists, source).await?;
                    // The cluster forgets operations after a while, and sending may have taken longer. A new name is safe only if no
                    // copy of this commit can still be on its way.
                    if !self.budget.uncertain {
                        named_at = self.put.client.0.operations.now();
                        commit.operation = Some(self.operation().await?);
                    }
                    Failure::new(Code::Unavailable, "chunks were missing")
                }
                Ok(_) => {
                    return Err(PutError::Ask(self.budget.nonsense("it was not written and did not fail")));
                }
                Err(failure) if failure.is_retryable() => failure,
                // The operation was named before the chunks were sealed, which may take longer than the cluster remembers operations. This
                // attempt was not carried out, and no earlier attempt of this client is in doubt.
                Err(failure)
                    if failure.code() == Code::Expired
                        && !self.budget.uncertain
                        && refusals < MAX_REFUSALS =>
                {
                    refusals += 1;
                    self.budget.note_progress();
                    let operation = commit.operation.take().unwrap_or_default();
                    let renewed =
                        self.put.client.renew_operation(operation, named_at, &mut self.budget).await;
                    commit.operation = renewed.map_err(PutError::Ask)?;
                    if commit.operation.is_none() {
                        return Err(self.put.failed(self.budget.failed(failure)));
                    }
                    failure
                }
                Err(failure)
                    if failure.code() == Code::Refused
                        && failure.refusal() == HistoryRefusal::None
                        && failure.mount_refusal == 0
                        && refusals < MAX_REFUSALS =>
                {
                    // A new leader may not know this upload. It is opened there, and no chunk is sent.
                    refusals += 1;
                    self.ticket = None;
                    self.deliver(&mut Window::default()).await?;
                    failure
                }
                Err(failure) => return Err(self.put.failed(self.budget.failed(failure))),
            };
            self.budget.wait(&why).await.map_err(PutError::Ask)?;
        }
    }

    async fn operation(&mut self) -> Result<Operation, PutError> {
        self.put.operation(&mut self.budget).await.map_err(PutError::Ask)
    }

    async fn try_commit(&mut self, commit: &CommitWrite) -> Result<NodeAnswer, Failure> {
        let task = task::Kind::CommitWrite(commit.clone()).into();
        self.committing = true;
        let left = self.budget.left();
        self.budget.working = Some("the nodes are writing it to their disks");
        let answered = self.put.client.ask_once(&task, left, &mut self.budget, &[]).await;
        self.budget.working = None;
        answered
    }

    /// Reads the missing chunks from the source again and sends them, a window at a time.
    pub(super) async fn send_again(
        &mut self,
        missing: &Missing,
        content: &Content,
        lists: &[Chunk],
        source: &mut dyn Source,
    ) -> Result<(), PutError> {
        let missing = Hash::list(&missing.hashes)
            .map_err(|_| PutError::Ask(self.budget.nonsense("a malformed list of missing chunks")))?;
        let missing: BTreeSet<Hash> = missing.into_iter().collect();
        let positions: BTreeMap<Hash, usize> =
            content.hashes.iter().enumerate().map(|(at, hash)| (*hash, at)).collect();
        // The missing chunks must be offered to the current leader, which may be another one by now.
        self.ticket = None;
        let missing: Vec<Hash> = missing.into_iter().collect();
        for hashes in missing.chunks(WINDOW_CHUNKS) {
            let mut window = Window::default();
            for hash in hashes {
                let chunk = match (lists.iter().find(|list| list.hash() == *hash), positions.get(hash)) {
                    (Some(list), _) => list.clone(),
                    (None, Some(at)) => self.read_again(*hash, *at, content, source, missing.len()).await?,
                    (None, None) => {
                        let what = "missing chunks that do not belong to this file";
                        return Err(PutError::Ask(AskError::Nonsense {
                            doing: format!("put {}", self.put.display_name()),
                            what,
                        }));
                    }
                };
                window.chunks.push(chunk);
            }
            self.deliver(&mut window).await?;
        }
        source.check().await.map_err(|error| self.put.unreadable(error))
    }

    async fn read_again(
        &self,
        hash: Hash,
        at: usize,
        content: &Content,
        source: &mut dyn Source,
        missing: usize,
    ) -> Result<Chunk, PutError> {
        let offset = at as u64 * CHUNK_BYTES as u64;
        let length = (content.size - offset).min(CHUNK_BYTES as u64) as usize;
        let bytes = source.again(offset, length).await.map_err(|error| match error {
            SourceError::Stream => {
                PutError::Stream { name: self.put.display_name(), bytes: (missing * CHUNK_BYTES) as u64 }
            }
            error => self.put.unreadable(error),
        })?;
        let chunk = Chunk::of(self.put.client.0.world.blocking, bytes).await;
        if chunk.hash() != hash {
            return Err(self.put.unreadable(SourceError::Changed("its content changed")));
        }
        Ok(Chunk { counted: true, ..chunk })
    }
}
