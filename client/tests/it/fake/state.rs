//! The content of the cluster in memory, how it performs tasks, and its configurable faults.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::{Bytes, BytesMut};
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, INLINE_BYTES, PART_CHUNKS, PUT_TOGETHER, PUT_TOGETHER_BYTES};
use gossamer_proto::name;
use gossamer_proto::transport::read::{Refusal, heading};
use gossamer_proto::v1::{self, Code, Failure, Request, Task, condition, outcome, put_outcome, task};
use prost::Message;

/// What happens to the next commit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommitFault {
    /// It is applied, but answered as unknown.
    AppliedUnknown,
    /// The node is no longer the leader, and has lost all its chunks.
    LostChunks,
    /// The node is no longer the leader and has lost all its chunks, and the queue server had delivered the
    /// commit to another node before.
    LostInDoubt,
    /// It is refused, because its name is too old.
    TooOld,
}

/// The content of the cluster, and its faults.
#[derive(Default)]
pub(crate) struct ClusterState {
    pub(crate) files: BTreeMap<String, v1::FileRecord>,
    pub(crate) inline: BTreeMap<String, Bytes>,
    pub(crate) chunks: BTreeMap<Hash, Bytes>,
    pub(crate) outcomes: BTreeMap<(Bytes, u64), outcome::Kind>,
    pub(crate) version: u64,
    /// The puts of the next combined request are performed, but the request is answered with this failure.
    pub(crate) combined_failure: Option<Failure>,
    /// Failures with which to answer the next tasks of the leader queue, in place of performing them.
    pub(crate) failures: VecDeque<Failure>,
    pub(crate) commit_faults: VecDeque<CommitFault>,
    /// A commit names at most this many missing chunks.
    pub(crate) max_missing: Option<usize>,
    /// The next answer says that an earlier delivery was lost.
    pub(crate) in_doubt: bool,
    /// The next upload breaks off after this many chunks.
    pub(crate) break_after: Option<usize>,
    /// Uploads are answered with 403 until an upload has been opened this many times.
    pub(crate) forbidden_until: usize,
    /// This node sends this chunk with one byte flipped.
    pub(crate) flipped: Option<(u64, Hash)>,
    /// Reads from node 1 break off in the middle of the body.
    pub(crate) cut_reads: bool,
    /// This node never answers a read of chunks.
    pub(crate) stands_still: Option<u64>,
    /// No node offers chunks until a name has been looked up.
    pub(crate) is_down: bool,
    /// At the next read of chunks, the file has been replaced by this content, and its chunks have been
    /// collected.
    pub(crate) replace: Option<(String, Bytes)>,
    /// What the queue server knows of the nodes.
    pub(crate) heard: Vec<v1::NodeState>,
    /// This node issues no ticket for a part with any of these chunks.
    pub(crate) lacks: (u64, Vec<Hash>),
    // The following fields record what clients did.
    pub(crate) operations: Vec<v1::Operation>,
    pub(crate) uploaded: Vec<Hash>,
    /// Chunks that a client asked about.
    pub(crate) offered: BTreeSet<Hash>,
    pub(crate) opened: Vec<Bytes>,
    pub(crate) suspects: Vec<(u64, Hash)>,
    /// The node that served each read of chunks.
    pub(crate) asked: Vec<u64>,
    /// The number of requests by queue server and queue.
    pub(crate) requests: BTreeMap<(String, v1::Queue), usize>,
    pub(crate) largest_read: usize,
    /// Bytes of the chunks that the nodes have sent.
    pub(crate) sent_bytes: usize,
    /// The number of requests that looked up one name or several.
    pub(crate) look_ups: usize,
    pub(crate) listings: usize,
    /// How often each queue server was asked for the state of the cluster.
    pub(crate) described: BTreeMap<String, usize>,
    pub(super) nodes: Vec<String>,
    turn: usize,
}

impl ClusterState {
    pub(super) fn is_forbidden(&self) -> bool {
        self.opened.len() < self.forbidden_until
    }

    pub(super) fn held(&mut self, hashes: &[Hash]) -> Bytes {
        self.offered.extend(hashes);
        hashes.iter().map(|hash| u8::from(self.chunks.contains_key(hash))).collect()
    }

    /// What a node sends, and whether the connection then stays open.
    pub(super) fn read(&mut self, node: u64, hashes: &[Hash]) -> (Bytes, bool) {
        if let Some((name, content)) = self.replace.take() {
            self.chunks.clear();
            self.version += 1;
            let record = v1::FileRecord {
                version: self.version,
                size: content.len() as u64,
                blake3: Hash::join(&[Hash::of(&content)]),
                ..v1::FileRecord::default()
            };
            self.files.insert(name.clone(), record);
            self.inline.insert(name, content);
        }
        self.largest_read = self.largest_read.max(hashes.len());
        let held = hashes.iter().map(|hash| self.chunks.get(hash).cloned()).collect::<Option<Vec<Bytes>>>();
        let Some(held) = held else {
            return (Refusal { is_gone: true, text: "gone".to_owned() }.encode(), true);
        };
        let lengths: Vec<u32> = held.iter().map(|chunk| chunk.len() as u32).collect();
        let mut answer = BytesMut::from(heading(&lengths));
        for (hash, chunk) in hashes.iter().zip(&held) {
            answer.extend_from_slice(chunk);
            self.sent_bytes += chunk.len();
            if self.flipped == Some((node, *hash)) {
                *answer.last_mut().unwrap() ^= 1;
            }
        }
        let is_cut = self.cut_reads && node == 1;
        answer.truncate(if is_cut { answer.len() / 2 } else { answer.len() });
        (answer.freeze(), !is_cut)
    }

    pub(super) fn work(&mut self, request: &Request) -> Result<(outcome::Kind, u64), Failure> {
        if request.queue() == v1::Queue::Unspecified {
            return Err(Failure::new(Code::Invalid, "a task for no queue"));
        }
        let task = Task::decode(request.task.clone()).unwrap().kind.unwrap();
        if let task::Kind::PutMany(many) = task {
            return self.put_many(request, many);
        }
        self.look_ups += usize::from(matches!(task, task::Kind::Read(_) | task::Kind::ReadMany(_)));
        let operation = match &task {
            task::Kind::Put(put) => put.operation.clone(),
            task::Kind::CommitWrite(commit) => commit.operation.clone(),
            task::Kind::Transact(transact) => transact.operation.clone(),
            task::Kind::Delete(delete) => delete.operation.clone(),
            _ => None,
        };
        if let Some(operation) = &operation {
            self.operations.push(operation.clone());
            if let Some(outcome) = self.outcomes.get(&(operation.session.clone(), operation.sequence)) {
                return Ok((outcome.clone(), 1));
            }
        }
        if request.queue == v1::Queue::LeaderQueue as i32
            && let Some(failure) = self.failures.pop_front()
        {
            return Err(failure);
        }
        let done = match task {
            task::Kind::OpenWrite(open) => self.open(open)?,
            task::Kind::Put(put) => self.put(put)?,
            task::Kind::CommitWrite(_) | task::Kind::Transact(_) => {
                let fault = self.commit_faults.pop_front();
                if fault == Some(CommitFault::TooOld) {
                    return Err(Failure::new(Code::Expired, "too old"));
                }
                if matches!(fault, Some(CommitFault::LostChunks | CommitFault::LostInDoubt)) {
                    self.chunks.clear();
                }
                self.in_doubt = fault == Some(CommitFault::LostInDoubt);
                let written = match task {
                    task::Kind::CommitWrite(commit) => self.commit(commit)?,
                    task::Kind::Transact(transact) => self.transact(transact),
                    _ => unreachable!("it is one of the two"),
                };
                if fault == Some(CommitFault::AppliedUnknown) {
                    self.remember(operation, &written);
                    return Err(Failure::new(Code::Unknown, "the leader died"));
                }
                written
            }
            task::Kind::Delete(delete) => {
                self.judge(&delete.name, delete.condition.as_ref())?;
                let record = self.files.remove(&delete.name).ok_or_else(not_found)?;
                outcome::Kind::Deleted(v1::Deleted { version: record.version, ..Default::default() })
            }
            task::Kind::ReadSettings(_) => {
                let copies = v1::SettingValue { key: "copies".to_owned(), ..Default::default() };
                outcome::Kind::Settings(v1::SettingValues { settings: vec![copies] })
            }
            task::Kind::Mark(_) => outcome::Kind::Marked(v1::Marked { index: self.version }),
            task::Kind::Read(read) => {
                self.is_down = false;
                return self.find(&read);
            }
            task::Kind::List(list) => return Ok((self.list(&list), 1)),
            task::Kind::ReadMany(many) => {
                let read = |name| v1::Read { name, ..Default::default() };
                let found = many.names.into_iter().map(|name| self.find(&read(name)));
                let found = found.map(|found| match found {
                    Ok((outcome::Kind::Found(found), _)) => *found,
                    _ => v1::Found::default(),
                });
                return Ok((outcome::Kind::FoundMany(v1::FoundMany { found: found.collect() }), 1));
            }
            task::Kind::Serve(_) if self.is_down => return Err(Failure::new(Code::Unavailable, "no node")),
            task::Kind::Serve(serve) => {
                let node = self.node(&request.exclude)?;
                let hashes = Hash::list(&serve.hashes).unwrap();
                if node == self.lacks.0 && hashes.iter().any(|hash| self.lacks.1.contains(hash)) {
                    return Err(Failure::new(Code::Unavailable, "chunk not here yet"));
                }
                return Ok((outcome::Kind::Serving(self.serving(node, serve.hashes)), node));
            }
            task::Kind::Watch(_) => {
                let node = self.node(&request.exclude)?;
                // Node 1 has no earlier changes.
                let ticket = if node == 1 { Bytes::new() } else { Bytes::from_static(b"ticket") };
                let data_addr = self.nodes[node as usize - 1].clone();
                return Ok((outcome::Kind::Watching(v1::Watching { ticket, data_addr, applied: 9 }), node));
            }
            other => panic!("not for this fake: {other:?}"),
        };
        self.remember(operation, &done);
        Ok((done, 1))
    }

    fn put_many(&mut self, request: &Request, many: v1::PutMany) -> Result<(outcome::Kind, u64), Failure> {
        assert!(many.puts.len() <= PUT_TOGETHER_BYTES);
        let many = v1::Puts::decode(many.puts).unwrap();
        assert!(many.puts.len() <= PUT_TOGETHER);
        let mut outcomes = Vec::new();
        for put in many.puts {
            let task = Task { kind: Some(task::Kind::Put(put)) }.encode_to_vec().into();
            let kind = match self.work(&Request { task, ..request.clone() }) {
                Ok((outcome::Kind::Written(written), _)) => put_outcome::Kind::Written(written),
                other => put_outcome::Kind::Failure(other.unwrap_err()),
            };
            outcomes.push(v1::PutOutcome { kind: Some(kind) });
        }
        self.combined_failure
            .take()
            .map_or(Ok((outcome::Kind::PutOutcomes(v1::PutOutcomes { outcomes }), 1)), Err)
    }

    /// Only checks that all chunks are there.
    fn transact(&mut self, transact: v1::Transact) -> outcome::Kind {
        let mut missing = Vec::new();
        for change in v1::Transaction::decode_within_limits(transact.transaction).unwrap().changes {
            if let Some(v1::command::Kind::Commit(commit)) = change.kind {
                missing.extend(Hash::list(&commit.chunks).unwrap());
            }
        }
        missing.retain(|hash| !self.chunks.contains_key(hash));
        if !missing.is_empty() {
            return outcome::Kind::Missing(v1::Missing { hashes: Hash::join(&missing) });
        }
        self.version += 1;
        outcome::Kind::Written(v1::Written { version: self.version, ..Default::default() })
    }

    fn remember(&mut self, operation: Option<v1::Operation>, done: &outcome::Kind) {
        if let (Some(operation), false) = (operation, matches!(done, outcome::Kind::Missing(_))) {
            self.outcomes.insert((operation.session, operation.sequence), done.clone());
        }
    }

    fn judge(&self, name: &str, condition: Option<&v1::Condition>) -> Result<(), Failure> {
        let there = self.files.get(name).map(|record| record.version);
        let holds = match condition.and_then(|condition| condition.kind) {
            None => true,
            Some(condition::Kind::IfAbsent(_)) => there.is_none(),
            Some(condition::Kind::IfVersion(version)) => there == Some(version),
        };
        if holds { Ok(()) } else { Err(Failure::new(Code::Condition, format!("the version is {there:?}"))) }
    }

    fn open(&mut self, open: v1::OpenWrite) -> Result<outcome::Kind, Failure> {
        self.judge(&open.name, open.condition.as_ref())?;
        self.opened.push(open.upload_id);
        let held = self.held(&Hash::list(&open.known).unwrap());
        let (ticket, data_addr) = (Bytes::from_static(b"ticket"), self.nodes[0].clone());
        let chunk_bytes = CHUNK_BYTES as u32;
        Ok(outcome::Kind::Opened(v1::Opened { ticket, data_addr, chunk_bytes, held, has_quota: false }))
    }

    fn put(&mut self, put: v1::Put) -> Result<outcome::Kind, Failure> {
        self.judge(&put.name, put.condition.as_ref())?;
        assert!(put.data.len() <= INLINE_BYTES);
        assert_eq!(Hash::join(&[Hash::of(&put.data)]), put.blake3);
        self.inline.insert(put.name.clone(), put.data.clone());
        let size = put.data.len() as u64;
        Ok(self.write(put.name, v1::FileRecord { size, blake3: put.blake3, ..v1::FileRecord::default() }))
    }

    fn commit(&mut self, commit: v1::CommitWrite) -> Result<outcome::Kind, Failure> {
        self.judge(&commit.name, commit.condition.as_ref())?;
        let mut needed = Hash::list(&commit.chunks).unwrap();
        let lists = if commit.depth == 1 { needed.clone() } else { Vec::new() };
        for list in &lists {
            needed.extend(self.chunks.get(list).map(|list| Hash::list(list).unwrap()).unwrap_or_default());
        }
        let missing: BTreeSet<Hash> =
            needed.into_iter().filter(|hash| !self.chunks.contains_key(hash)).collect();
        if !missing.is_empty() {
            let named = missing.into_iter().take(self.max_missing.unwrap_or(usize::MAX));
            let hashes = Hash::join(&named.collect::<Vec<_>>());
            return Ok(outcome::Kind::Missing(v1::Missing { hashes }));
        }
        self.inline.remove(&commit.name);
        let record = v1::FileRecord {
            size: commit.size,
            blake3: commit.blake3,
            chunks: commit.chunks,
            depth: commit.depth,
            ..v1::FileRecord::default()
        };
        Ok(self.write(commit.name, record))
    }

    fn write(&mut self, name: String, record: v1::FileRecord) -> outcome::Kind {
        self.version += 1;
        let version = self.version;
        self.files.insert(name, v1::FileRecord { version, modified_ms: 7, ..record });
        outcome::Kind::Written(v1::Written { version, modified_ms: 7, ..Default::default() })
    }

    fn find(&mut self, read: &v1::Read) -> Result<(outcome::Kind, u64), Failure> {
        let record = self.files.get(&read.name).cloned().ok_or_else(not_found)?;
        let node = self.node(&[])?;
        let data = self.inline.get(&read.name).cloned().unwrap_or_default();
        let serving = (!read.record_only && !record.chunks.is_empty()).then(|| {
            let end = record.chunks.len().min(PART_CHUNKS * 32);
            self.serving(node, record.chunks.slice(..end))
        });
        let found = v1::Found { record: Some(record), data, serving };
        Ok((outcome::Kind::Found(Box::new(found)), node))
    }

    fn list(&mut self, list: &v1::List) -> outcome::Kind {
        self.listings += 1;
        let has_groups = !list.delimiter.is_empty();
        let entry = |(name, record): (&String, &v1::FileRecord)| {
            let end = name.strip_prefix(&list.prefix)?.find('/').filter(|_| has_groups);
            let entry = end.map_or(&**name, |end| &name[..=list.prefix.len() + end]);
            let has_record = end.is_none() || entry == name;
            let v1::FileRecord { size, version, blake3, .. } =
                if has_record { record.clone() } else { v1::FileRecord::default() };
            let listed = v1::Listed { size, version, blake3, is_group: end.is_some(), ..Default::default() };
            (*entry > *list.after).then(|| v1::Listed { name: entry.to_owned(), ..listed })
        };
        let mut found: Vec<_> = self.files.iter().filter_map(entry).collect();
        found.dedup_by(|next, first| next.name == first.name);
        let more = found.len() > list.limit as usize;
        found.truncate(list.limit as usize);
        outcome::Kind::Listing(v1::Listing { files: name::shared::shorten(found), more })
    }

    /// The next node in turn.
    fn node(&mut self, exclude: &[u64]) -> Result<u64, Failure> {
        self.turn += 1;
        let mut nodes = [1, 2].into_iter().cycle().skip(self.turn % 2).take(2);
        let node = nodes.find(|node| !exclude.contains(node));
        node.ok_or_else(|| Failure::new(Code::Unavailable, "nobody else"))
    }

    fn serving(&self, node: u64, hashes: Bytes) -> v1::Serving {
        let data_addr = self.nodes[node as usize - 1].clone();
        v1::Serving { ticket: Bytes::from_static(b"ticket"), data_addr, node, hashes, holders: Vec::new() }
    }
}

fn not_found() -> Failure {
    Failure::new(Code::NotFound, "no such file")
}
