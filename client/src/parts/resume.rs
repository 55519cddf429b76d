//! Completes an upload that a browser has begun, from a local file (ADR 158).
//!
//! # Invariants
//! - Nothing is sent unless every stored part equals that of the file. So the upload of another file stays as it is.
//! - The result has the content of the file, also if a browser sends parts meanwhile.

use std::ops::Range;

use bytes::Bytes;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::name::internal;
use gossamer_proto::v1;
use prost::Message;

use super::{JoinError, Plan, Tree, etag, join, look_up, remove};
use crate::memory::Memory;
use crate::{
    BoxFuture, Client, Condition, DeleteError, FileSource, Kind, Object, ObjectOptions, Progress, PutError,
    Source, SourceError, StatError, Stored,
};

/// Why an upload was not completed.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ResumeError {
    #[error("the local file cannot be read: {0}")]
    Source(#[from] SourceError),
    #[error("somebody else has changed, completed or discarded this upload meanwhile")]
    Changed,
    #[error(transparent)]
    Stat(#[from] StatError),
    #[error(transparent)]
    Put(#[from] PutError),
    #[error(transparent)]
    Join(#[from] JoinError),
    #[error("the file is stored, but the parts of its upload stay: {0}")]
    Remove(#[from] DeleteError),
}

impl ResumeError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            ResumeError::Source(_) | ResumeError::Changed => Kind::Failed,
            ResumeError::Stat(error) => error.kind(),
            ResumeError::Put(error) => error.kind(),
            ResumeError::Join(error) => error.kind(),
            ResumeError::Remove(error) => error.kind(),
        }
    }
}

/// An upload whose stored parts are those of a local file.
pub struct Resumption<'a> {
    client: &'a Client,
    name: &'a str,
    id: &'a str,
    file: &'a FileSource,
    plan: Plan,
    parts: Vec<Part>,
}

struct Part {
    number: u32,
    name: String,
    /// Its bytes in the file.
    range: Range<u64>,
    /// The version of its record, once that is known to have those bytes.
    version: Option<u64>,
}

impl<'a> Resumption<'a> {
    /// Compares the upload `id` of `name` with a file. `None` if it has ended, is that of another file, or no browser has begun it.
    pub async fn find(
        client: &'a Client,
        name: &'a str,
        id: &'a str,
        file: &'a FileSource,
    ) -> Result<Option<Self>, ResumeError> {
        let record = client.find_object(&internal::upload(name, id)).await?;
        let plan = record.as_ref().and_then(Plan::of_record).filter(|plan| Some(plan.size) == file.length());
        let Some(plan) = plan else { return Ok(None) };
        let mut resumption = Resumption { client, name, id, file, plan, parts: list_parts(name, id, plan) };
        let found = look_up(client, &resumption.part_names()).await?;
        for (part, stored) in resumption.parts.iter_mut().zip(found) {
            let Some(stored) = stored else { continue };
            if hash_range(file, part.range.clone()).await?.as_bytes() != stored.info.blake3.as_bytes() {
                return Ok(None);
            }
            part.version = Some(stored.info.version);
        }
        Ok(Some(resumption))
    }

    /// What the browser has announced.
    pub fn plan(&self) -> Plan {
        self.plan
    }

    /// Sends the missing parts, stores the file, and ends the upload.
    pub async fn complete(mut self, progress: &impl Progress) -> Result<Stored, ResumeError> {
        progress.total(Some(self.plan.size));
        let mut sent_bytes = 0;
        let mut resumed_bytes = 0;
        for part in &mut self.parts {
            let length = part.range.end - part.range.start;
            if part.version.is_some() {
                resumed_bytes += length;
            } else {
                let tree = Tree::of_part(part.number, self.plan.part_bytes());
                let source = PartSource { file: self.file, range: part.range.clone(), read_bytes: 0, tree };
                let put = self.client.put_object(&part.name, source, ObjectOptions::default());
                let stored = Box::pin(put).await?;
                part.version = Some(stored.version);
                sent_bytes += stored.sent_bytes;
                resumed_bytes += stored.resumed_bytes;
            }
            progress.moved(length);
        }
        let parts = self.look_up_unchanged().await?;
        let given = v1::Object { etag: etag(self.id, self.plan.count()), ..v1::Object::default() };
        let options = ObjectOptions {
            condition: (!self.plan.replace).then_some(Condition::IfAbsent),
            attributes: Some(self.file.attributes()),
            ..ObjectOptions::default()
        };
        let room = Memory::new(1, 1).room().await;
        let stored = Box::pin(join(self.client, self.name, parts, &given, options, room)).await?;
        // The upload is removed first, so that no part can be added later and left behind.
        remove(self.client.clone(), vec![internal::upload(self.name, self.id)]).await?;
        remove(self.client.clone(), self.part_names()).await?;
        Ok(Stored { sent_bytes, resumed_bytes, ..stored })
    }

    fn part_names(&self) -> Vec<String> {
        self.parts.iter().map(|part| part.name.clone()).collect()
    }

    async fn look_up_unchanged(&self) -> Result<Vec<Object>, ResumeError> {
        let found = look_up(self.client, &self.part_names()).await?;
        let mut unchanged = Vec::new();
        for (part, stored) in self.parts.iter().zip(found) {
            let stored = stored.filter(|stored| Some(stored.info.version) == part.version);
            unchanged.push(stored.ok_or(ResumeError::Changed)?);
        }
        Ok(unchanged)
    }
}

fn list_parts(name: &str, id: &str, plan: Plan) -> Vec<Part> {
    let describe = |number: u32| {
        let start = u64::from(number - 1) * plan.part_bytes();
        let range = start..start + plan.length(number)?;
        Some(Part { number, name: internal::part(name, id, number), range, version: None })
    };
    (1..).map_while(describe).collect()
}

async fn hash_range(file: &FileSource, range: Range<u64>) -> Result<blake3::Hash, SourceError> {
    let mut hasher = Box::new(blake3::Hasher::new());
    for offset in range.clone().step_by(CHUNK_BYTES) {
        let piece = file.read(offset, (range.end - offset).min(CHUNK_BYTES as u64) as usize).await?;
        hasher.update(&piece);
    }
    Ok(hasher.finalize())
}

/// A range of a file, with its hash tree. Each read fails if the file has changed.
struct PartSource<'a> {
    file: &'a FileSource,
    range: Range<u64>,
    read_bytes: u64,
    tree: Option<Tree>,
}

impl Source for PartSource<'_> {
    fn length(&self) -> Option<u64> {
        Some(self.range.end - self.range.start)
    }

    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(async move {
            let offset = self.range.start + self.read_bytes;
            let length = (self.range.end - offset).min(CHUNK_BYTES as u64);
            if length == 0 {
                return Ok(Bytes::new());
            }
            let piece = self.file.read(offset, length as usize).await?;
            self.read_bytes += length;
            if let Some(tree) = &mut self.tree {
                tree.update(&piece);
            }
            Ok(piece)
        })
    }

    fn again(&mut self, offset: u64, length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(self.file.read(self.range.start + offset, length))
    }

    fn object(&mut self) -> Bytes {
        let Some(tree) = self.tree.clone() else { return Bytes::new() };
        v1::Object { tree: tree.encode().into(), ..v1::Object::default() }.encode_to_vec().into()
    }
}
