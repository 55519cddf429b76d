//! Sends an edit in the cheapest way: a small file whole, a small change as patches, and otherwise the chunks that have changed.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::patch::SizedChunk;
use gossamer_proto::v1::{FileRecord, Posix, Revision, RevisionKind};
use gossamer_world::network::BoxFuture;

use super::file::encode_access_time;
use super::patch::Patch;
use super::revise::Edited;
use super::{Edit, File, Marks, MountError, Session, SessionId, Volume};
use crate::folders::is_bucket;
use crate::put::Put;
use crate::{Condition, Modified, PutOptions};

/// How often a write starts over because somebody else has merged the patches of its file.
const MAX_REBASES: usize = 8;

impl Session {
    /// Changes the content or metadata of a file or folder, if it still is as `base` has it. When this returns, the change is on the disks
    /// of a majority. The result is the cheapest base for the next write.
    pub async fn write(&self, base: &File, edit: &Edit) -> Result<File, MountError> {
        if is_bucket(base.name()) && self.volume.folder_times.are_stored() {
            return self.note_written(Box::pin(self.write_top(base, edit)).await);
        }
        if base.name().is_empty() || is_bucket(base.name()) {
            return Err(MountError::Unsupported);
        }
        let mut base = base.clone();
        for _ in 0..MAX_REBASES {
            match self.writer().write(&mut base, edit).await {
                Err(MountError::Conflict | MountError::Stale) => base = self.rebased(&base).await?,
                written => return self.note_written(written),
            }
        }
        Err(MountError::Conflict)
    }

    /// Merges the patches of a file into its chunks, which makes it quicker to read.
    pub async fn merge(&self, file: &File) -> Result<File, MountError> {
        match self.writer().merge(file).await {
            Err(MountError::Conflict | MountError::Stale) => self.rebased(file).await,
            merged => self.note_written(merged),
        }
    }

    pub(super) fn note_written(&self, written: Result<File, MountError>) -> Result<File, MountError> {
        self.noting_end(written).inspect(|file| self.volume.extras().note_file(file))
    }

    /// Returns the current version if it differs only in how it is stored.
    async fn rebased(&self, base: &File) -> Result<File, MountError> {
        self.volume
            .record(base.name())
            .await?
            .filter(|current| current.is_like(base))
            .ok_or(MountError::Conflict)
    }

    pub(super) fn writer(&self) -> Writer<'_> {
        Writer {
            volume: &self.volume,
            session: Some(self.id()),
            marks: self.marks,
            accessed: self.accessed,
            hard_link: self.hard_link.as_deref(),
            is_reserved: self.is_reserved,
        }
    }
}

/// Writes for a session, or without one for a gateway.
#[derive(Clone, Copy)]
pub(super) struct Writer<'a> {
    pub(super) volume: &'a Volume,
    pub(super) session: Option<SessionId>,
    pub(super) marks: Marks,
    pub(super) accessed: Option<Modified>,
    pub(super) hard_link: Option<&'a str>,
    pub(super) is_reserved: bool,
}

impl<'a> Writer<'a> {
    /// Advances `base` with each patch.
    pub(super) async fn write(self, base: &mut File, edit: &Edit) -> Result<File, MountError> {
        edit.check()?;
        let only_metadata = base.entry().version != 0 && edit.keeps_content(base);
        let Some(patches) = only_metadata.then(|| vec![edit.clone()]).or_else(|| edit.as_patches(base))
        else {
            return self.replace(base, edit, RevisionKind::Rewrite).await;
        };
        for (place, patch) in patches.iter().enumerate() {
            let writer = Writer { marks: self.marks.of_patch(place, patches.len()), ..self };
            *base = Box::pin(writer.patch(base, patch)).await?;
        }
        Ok(base.clone())
    }

    pub(super) async fn merge(self, file: &File) -> Result<File, MountError> {
        if file.is_patched() {
            Writer { accessed: file.access_time(), ..self }
                .replace(file, &Edit::of(file), RevisionKind::Merge)
                .await
        } else {
            Ok(file.clone())
        }
    }

    /// Writes a version without patches.
    pub(super) fn replace(
        self,
        base: &'a File,
        edit: &'a Edit,
        kind: RevisionKind,
    ) -> BoxFuture<'a, Result<File, MountError>> {
        Box::pin(async move {
            edit.check()?;
            let (put, edited) = (self.put(base, edit, kind), Edited { volume: self.volume, base, edit });
            if edit.size > INLINE_BYTES as u64 {
                let (record, tree) = Box::pin(edited.revise(&put)).await?;
                return Ok(with_metadata(&put, record)?.with_tree(tree));
            }
            let content = edited.chunk(0).await?;
            let stored = put.inline(content.clone(), Bytes::new()).await?;
            self.volume.cache.insert(stored.blake3, &content);
            let blake3 = Hash::join(&[stored.blake3]);
            let chunks = if content.is_empty() { Bytes::new() } else { blake3.clone() };
            with_metadata(
                &put,
                FileRecord {
                    version: stored.version,
                    modified_ms: stored.modified_ms,
                    size: edit.size,
                    blake3,
                    chunks,
                    ..Default::default()
                },
            )
        })
    }

    async fn patch(self, base: &File, edit: &Edit) -> Result<File, MountError> {
        let Patch { content, blake3, tree, pieces } =
            Patch::make(Edited { volume: self.volume, base, edit }).await?;
        let (mut put, mut record) = (self.put(base, edit, RevisionKind::Patch), base.record().clone());
        if !content.is_empty() {
            let (chunk, revision) = (SizedChunk::of(&content), put.revision.get_or_insert_default());
            (revision.size, revision.blake3) = (edit.size, Hash::join(&[blake3]));
            record.add_patch(chunk, edit.size, revision.blake3.clone());
            self.volume.cache.insert(chunk.hash, &content);
        }
        let stored = put.inline(content, Bytes::new()).await?;
        Ok(with_metadata(
            &put,
            FileRecord { version: stored.version, modified_ms: stored.modified_ms, ..record },
        )?
        .with_tree(tree)
        .with_pieces(pieces))
    }

    fn put(self, base: &File, edit: &Edit, kind: RevisionKind) -> Put<'a> {
        let condition = match base.entry().version {
            0 => Condition::IfAbsent,
            version => Condition::IfVersion(version),
        };
        let revision = Revision {
            kind: kind.into(),
            posix: Some(Posix {
                accessed_ns: self.accessed.map(encode_access_time),
                device: base.record().device(),
                ..edit.metadata.posix()
            }),
            xattrs: edit.encoded_xattrs(),
            if_fingerprint: base.if_fingerprint(),
            save: self.marks.written.into(),
            replaced_save: self.marks.replaced.into(),
            timing: self.marks.timing.into(),
            hard_link: self.hard_link.unwrap_or_default().to_owned(),
            ..Default::default()
        };
        Put {
            attributes: Some(edit.metadata.attributes()),
            revision: Some(Box::new(revision)),
            ..self.plain_put(base.name().to_owned(), condition)
        }
    }

    /// A fenced put without metadata.
    pub(super) fn plain_put(self, name: String, condition: Condition) -> Put<'a> {
        let (client, options) =
            (&self.volume.client, PutOptions { condition: Some(condition), attributes: None });
        Put {
            mount: self.session.map_or(0, |id| id.0),
            is_reserved: self.is_reserved,
            ..client.new_put(name, options, &*client.0.progress)
        }
    }
}

/// Completes the record that a put has written, which saves reading it back.
fn with_metadata(put: &Put<'_>, record: FileRecord) -> Result<File, MountError> {
    let Revision { posix, xattrs, .. } = put.revision.as_deref().cloned().unwrap_or_default();
    File::new(&put.name, FileRecord { attributes: put.attributes.map(Into::into), posix, xattrs, ..record })
}
