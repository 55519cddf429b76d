//! Serves names, records and chunks.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::history::VersionId;
use gossamer_proto::limits::{INLINE_BYTES, PART_CHUNKS, READ_TOGETHER, READ_TOGETHER_BYTES};
use gossamer_proto::name;
use gossamer_proto::rights::{MEMBER, Rights};
use gossamer_proto::v1::{self, Code, outcome};

use super::absent::AbsentChunks;
use crate::context::NodeContext;
use crate::data::ticket::Grant;
use crate::neighbours::Neighbours;
use crate::report::Reporter;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::extents::ChunkError;

/// An answer, and the chunks for lack of which it gives the task back.
pub(super) struct Served {
    pub(super) answer: Answer,
    pub(super) lacking: Vec<Hash>,
}

impl Served {
    fn without(lacking: Vec<Hash>) -> Served {
        Served { answer: unavailable("chunk not here yet"), lacking }
    }
}

impl From<Answer> for Served {
    fn from(answer: Answer) -> Served {
        Served { answer, lacking: Vec::new() }
    }
}

/// Answers tasks of the read queue from this node's storage. All methods block.
pub(crate) struct Server {
    pub(super) node: Arc<NodeContext>,
    pub(super) neighbours: Neighbours,
    pub(super) reporter: Reporter,
    pub(super) absent: AbsentChunks,
}

impl Server {
    pub(crate) fn new(node: Arc<NodeContext>, neighbours: Neighbours, reporter: Reporter) -> Self {
        let absent = AbsentChunks::new(node.inquiry.clone());
        Server { absent, node, neighbours, reporter }
    }

    /// Looks up a name. The caller has passed a read barrier.
    pub(super) fn read(&self, by: u64, read: &v1::Read) -> Served {
        if let Err(error) = name::check_record(&read.name) {
            return definite(Code::Invalid, error).into();
        }
        match self.node.catalogue.file(&read.name) {
            Ok(None)
                if self.node.catalogue.access().is_some_and(|access| access.clients.sees_history(by)) =>
            {
                self.node
                    .catalogue
                    .delete_marker(&read.name)
                    .map_or_else(unavailable, |marker| not_found(&read.name, marker))
                    .into()
            }
            Ok(record) => self.with_content(read, record),
            // Only this node's catalogue is being replaced or has failed, so another node can answer.
            Err(error) => unavailable(error).into(),
        }
    }

    /// Answers a read that has found this record.
    pub(super) fn with_content(&self, read: &v1::Read, record: Option<v1::FileRecord>) -> Served {
        let Some(record) = record else {
            return not_found(&read.name, None).into();
        };
        if read.record_only {
            found(record, Bytes::new(), None).into()
        } else if record.is_patched() && !read.knows_patches {
            definite(Code::Refused, "gossamer 0.2.0 and older cannot read this file; upgrade this program")
                .into()
        } else if record.size <= INLINE_BYTES as u64 {
            self.inline(record)
        } else {
            self.first_part(record).into()
        }
    }

    /// Looks up many names. A file that is not found, not on this node, patched, too large for one answer or not for this client is
    /// left out; the client reads it separately and then learns why.
    pub(super) fn read_many(
        &self,
        by: u64,
        many: &v1::ReadMany,
        read_one: impl Fn(&v1::Read) -> Served,
    ) -> Answer {
        if many.names.len() > READ_TOGETHER {
            let why = format!("{} files; at most {READ_TOGETHER} are read together", many.names.len());
            return definite(Code::Invalid, why);
        }
        let access = self.node.catalogue.access();
        let may_read = |name: &str| {
            by == MEMBER
                || access.as_ref().is_some_and(|access| access.clients.check(by, Rights::READ, name).is_ok())
        };
        let mut room = READ_TOGETHER_BYTES;
        let found = many.names.iter().map(|name| {
            if !may_read(name) {
                return v1::Found::default();
            }
            let read = v1::Read { name: name.clone(), record_only: false, knows_patches: true };
            match read_one(&read).answer {
                Answer::Done(outcome::Kind::Found(found))
                    if found.record.as_ref().is_some_and(|it| it.is_patched()) =>
                {
                    v1::Found::default()
                }
                Answer::Done(outcome::Kind::Found(found)) if found.data.len() <= room => {
                    room -= found.data.len();
                    *found
                }
                _ => v1::Found::default(),
            }
        });
        Answer::Done(outcome::Kind::FoundMany(v1::FoundMany { found: found.collect() }))
    }

    /// Returns a ticket for these chunks if this node has all of them, or may get them from others.
    pub(super) fn serve(&self, by: u64, serve: &v1::Serve) -> Served {
        let count = serve.hashes.len() / Hash::BYTES;
        if count == 0 || count > PART_CHUNKS {
            return definite(Code::Invalid, format!("{count} chunks; 1 to {PART_CHUNKS} can be asked for"))
                .into();
        }
        let hashes = match Hash::list(&serve.hashes) {
            Ok(hashes) => hashes,
            Err(error) => return definite(Code::Invalid, error).into(),
        };
        if let Some(withheld) = self.withheld(by, serve, &hashes) {
            return withheld.into();
        }
        match self.can_serve(&hashes) {
            Ok(true) => Answer::Done(outcome::Kind::Serving(self.serving(serve.hashes.clone()))).into(),
            Ok(false) => Served::without(hashes),
            Err(error) => unavailable(error).into(),
        }
    }

    /// Returns record and content. The content is checked here although the reader checks it, too: a reader of inline bytes has
    /// no ticket with which to report damage, so the chunk would never be repaired.
    fn inline(&self, record: v1::FileRecord) -> Served {
        let hashes = match Hash::list(&record.chunks) {
            Ok(hashes) => hashes,
            Err(error) => return definite(Code::Internal, error).into(),
        };
        let Some(hash) = hashes.first() else {
            return found(record, Bytes::new(), None).into();
        };
        match self.node.chunks.get_checked(hash) {
            Ok(Some(data)) => found(record, data, None).into(),
            Ok(None) => Served::without(hashes),
            Err(error) => unavailable(error).into(),
        }
    }

    /// Returns the record and a ticket for its first chunks. A node that lacks one of them returns only the record, and the
    /// client asks other nodes for the chunks.
    fn first_part(&self, record: v1::FileRecord) -> Answer {
        let part = record.chunks.slice(..record.chunks.len().min(PART_CHUNKS * Hash::BYTES));
        let hashes = match Hash::list(&part) {
            Ok(hashes) => hashes,
            Err(error) => return definite(Code::Internal, error),
        };
        match self.can_serve(&hashes) {
            Ok(true) => found(record, Bytes::new(), Some(self.serving(part))),
            Ok(false) => found(record, Bytes::new(), None),
            Err(error) => unavailable(error),
        }
    }

    fn can_serve(&self, hashes: &[Hash]) -> Result<bool, ChunkError> {
        if self.node.catalogue.placement().is_selective() {
            return Ok(true);
        }
        for hash in hashes {
            if !self.node.chunks.has(hash)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn serving(&self, hashes: Bytes) -> v1::Serving {
        let list = Hash::of(&hashes);
        let grant = if self.node.catalogue.placement().is_selective() {
            Grant::Proxy { list }
        } else {
            Grant::Read { list }
        };
        let ticket = self.node.tickets.issue(&grant);
        v1::Serving {
            ticket,
            data_addr: self.node.own_address.data(),
            node: self.node.member.node_id,
            hashes,
            holders: Vec::new(),
        }
    }
}

fn found(record: v1::FileRecord, data: Bytes, serving: Option<v1::Serving>) -> Answer {
    let found = v1::Found { record: Some(hide_former_name(record)), data, serving };
    Answer::Done(outcome::Kind::Found(Box::new(found)))
}

fn not_found(name: &str, marker: Option<VersionId>) -> Answer {
    let failure = v1::Failure::new(Code::NotFound, format!("there is no file {name:?}"));
    Answer::Done(outcome::Kind::Failure(v1::Failure { marker: marker.map(u64::from), ..failure }))
}

/// The right to read a file is no right to know where it was before.
pub(super) fn hide_former_name(record: v1::FileRecord) -> v1::FileRecord {
    v1::FileRecord { moved_from: String::new(), ..record }
}
