//! Reads a file of the user's. It uses `std::fs`, not the world's files: the file is not ours, and its identity matters.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::limits::{CHUNK_BYTES, INLINE_BYTES};
use gossamer_world::disk::read_new;
use gossamer_world::network::BoxFuture;
use gossamer_world::user_file::{self, Stamp, Stat};
use gossamer_world::{Blocking, World};

use super::{Source, SourceError};
use crate::{Attributes, Modified};

/// A regular file that must not change while it is read. A small one is read completely when it is opened, so later changes do
/// not matter.
pub struct FileSource {
    opened: Arc<OpenFile>,
    /// The whole content of a small file.
    content: Option<Bytes>,
    blocking: Blocking,
    offset: u64,
}

struct OpenFile {
    file: File,
    path: PathBuf,
    identity: Stamp,
    attributes: Attributes,
}

impl FileSource {
    /// Opens `path`, which must be a regular file.
    pub async fn open(world: &World, path: &Path) -> io::Result<Self> {
        let path = path.to_owned();
        let open = move || {
            let metadata = fs::metadata(&path)?;
            // Opening a pipe would wait for its other end. A pipe has to be given as a stream.
            if !metadata.is_file() {
                let why = "not a regular file; use `-` and redirect it to store its output";
                return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
            }
            let file = File::open(&path)?;
            let Stat { stamp: identity, executable, .. } = Stat::of_file(&file)?;
            if identity.size == 0
                && user_file::read_at(&file, &mut [0], 0)? > 0
                && file.metadata()?.len() == 0
            {
                let why = "it has content but no length, like files in /proc; use `-` and redirect it";
                return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
            }
            let modified = Modified { seconds: identity.modified.seconds, nanos: identity.modified.nanos };
            let attributes = Attributes { modified, executable: executable == Some(true) };
            let opened = OpenFile { file, path, identity, attributes };
            let is_small = identity.size <= INLINE_BYTES as u64;
            // If this fails, the read is repeated when the content is requested, and the error is returned then.
            let content = is_small.then(|| opened.read(0, identity.size as usize).ok()).flatten();
            Ok((Arc::new(opened), content))
        };
        let (opened, content) = world.blocking.run(open).await?;
        Ok(FileSource { opened, content, blocking: world.blocking, offset: 0 })
    }

    /// The attributes of the file when it was opened.
    pub fn attributes(&self) -> Attributes {
        self.opened.attributes
    }

    /// Reads any range. Fails if the file has changed since it was opened.
    pub(crate) async fn read(&self, offset: u64, length: usize) -> Result<Bytes, SourceError> {
        let opened = self.opened.clone();
        self.blocking.run(move || opened.read(offset, length)).await
    }
}

impl OpenFile {
    fn read(&self, offset: u64, length: usize) -> Result<Bytes, SourceError> {
        let read = read_new(&self.file, length, offset);
        // The metadata is read after the content, so that a change during the read shows.
        self.unchanged(Stat::of_file(&self.file)?)?;
        match read {
            Ok(piece) => Ok(piece.into()),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Err(SourceError::Changed("it was truncated"))
            }
            Err(error) => Err(error.into()),
        }
    }

    fn unchanged(&self, now: Stat) -> Result<(), SourceError> {
        let now = now.stamp;
        match () {
            () if now.size != self.identity.size => Err(SourceError::Changed("its size changed")),
            () if now.id != self.identity.id => Err(SourceError::Changed("it was replaced")),
            () if now.modified != self.identity.modified => Err(SourceError::Changed("it was written to")),
            () => Ok(()),
        }
    }

    /// Checks that the file is unchanged, and that the path still leads to it.
    fn check(&self) -> Result<(), SourceError> {
        self.unchanged(Stat::of_file(&self.file)?)?;
        match Stat::of_target(&self.path) {
            Ok(now) => self.unchanged(now),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Err(SourceError::Changed("it was removed"))
            }
            Err(error) => Err(error.into()),
        }
    }
}

impl Source for FileSource {
    fn length(&self) -> Option<u64> {
        Some(self.opened.identity.size)
    }

    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        let length = (self.opened.identity.size - self.offset).min(CHUNK_BYTES as u64);
        let offset = self.offset;
        self.offset += length;
        if let Some(content) = &self.content {
            return Box::pin(std::future::ready(Ok(content.slice(offset as usize..))));
        }
        Box::pin(self.read(offset, length as usize))
    }

    fn again(&mut self, offset: u64, length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(self.read(offset, length))
    }

    fn check(&mut self) -> BoxFuture<'_, Result<(), SourceError>> {
        if self.content.is_some() {
            return Box::pin(std::future::ready(Ok(())));
        }
        let opened = self.opened.clone();
        Box::pin(self.blocking.run(move || opened.check()))
    }
}
