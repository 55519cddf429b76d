//! Reads the content of a file from any folder that has it undamaged, or from the pieces in several.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use gossamer_client::{Got, Info, Progress, Sink};
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::patch::Overlay;
use gossamer_proto::placement::Forms;
use gossamer_proto::v1;

use super::Rescue;
use crate::storage::catalogue::past::PastError;
use crate::storage::extents::{ChunkError, Chunks, Pieces};
use crate::storage::parity::rebuild;

/// Number of chunks of one file that are read and hashed ahead while earlier ones are written.
const READ_AHEAD_CHUNKS: usize = 4;
/// Hash of a chunk of zeros, which takes no space in a sparse file.
static ZERO_CHUNK_HASH: LazyLock<Hash> = LazyLock::new(|| Hash::of(&vec![0; CHUNK_BYTES]));

/// Why a file cannot be recovered.
#[derive(Debug, thiserror::Error)]
pub enum ContentError {
    /// No folder knows the file.
    #[error("there is no such file")]
    NotFound,
    /// Some chunks of the file are in none of the folders.
    #[error("{missing} of {all} chunks are missing or damaged in every folder")]
    Missing {
        /// Number of missing chunks.
        missing: usize,
        /// Number of all chunks.
        all: usize,
    },
    /// A disk that holds the file reports errors.
    #[error("{0}: {1}")]
    Disk(PathBuf, String),
    /// The scratch space failed.
    #[error(transparent)]
    Store(#[from] PastError),
    /// The file cannot be written.
    #[error("{0}")]
    Sink(io::Error),
}

impl ContentError {
    /// Returns whether the folders lack the content, so that writing to another disk would not help.
    pub fn is_missing(&self) -> bool {
        matches!(self, ContentError::Missing { .. } | ContentError::Disk(..))
    }
}

/// A file whose chunks all seem to be present.
pub struct CompleteFile {
    /// The file's name, size and attributes.
    pub info: Info,
    /// Approximate disk space in bytes on a file system with sparse files.
    pub bytes: u64,
    hashes: Vec<Hash>,
    patches: Vec<Hash>,
}

impl Rescue {
    /// Looks up a file and checks that all of its chunks are present.
    pub async fn find(&self, name: &str) -> Result<CompleteFile, ContentError> {
        let (known, asked) = (self.names.clone(), name.to_owned());
        let record = self.world.blocking.run(move || known.record(&asked)).await?;
        let record = record.ok_or(ContentError::NotFound)?;
        let info = Info::of_record(name, &record).ok_or(ContentError::NotFound)?;
        let hashes = self.hashes(&record).await?;
        let patches: Vec<_> = record.patch_chunks().map(|patch| patch.hash).collect();
        let (missing, all) =
            (self.missing(&[&hashes[..], &patches].concat()).await?, hashes.len() + patches.len());
        if missing > 0 {
            return Err(ContentError::Missing { missing, all });
        }
        let zeros = hashes.iter().filter(|hash| **hash == *ZERO_CHUNK_HASH).count() * CHUNK_BYTES;
        Ok(CompleteFile { bytes: info.size.saturating_sub(zeros as u64), info, hashes, patches })
    }

    /// Writes a file into `sink`, and checks each chunk against its hash. Writes nothing if a chunk is known to be missing.
    pub async fn get(
        &self,
        name: &str,
        sink: &mut dyn Sink,
        progress: &dyn Progress,
    ) -> Result<Got, ContentError> {
        let CompleteFile { info, hashes, patches, .. } = self.find(name).await?;
        let all = hashes.len();
        progress.total(Some(info.size));
        if !patches.is_empty() {
            Box::pin(self.get_patched(&info, &hashes, &patches, sink, progress)).await?;
            return Ok(Got { info, resumed_bytes: 0 });
        }
        if let [] | [_] = hashes[..] {
            let content = match hashes.first() {
                Some(hash) => self.chunk(hash).await?.ok_or(ContentError::Missing { missing: 1, all })?,
                None => Bytes::new(),
            };
            sink.whole(&info, content).await.map_err(ContentError::Sink)?;
            progress.moved(info.size);
            return Ok(Got { info, resumed_bytes: 0 });
        }
        sink.begin(info.size).await.map_err(ContentError::Sink)?;
        let (held, mut resumed_bytes) = (sink.held(), 0);
        let read = |(hash, offset): (&Hash, u64)| {
            let (held, hash, length) = (held.clone(), *hash, (info.size - offset).min(CHUNK_BYTES as u64));
            async move {
                if let Some(held) = held {
                    let is_right = move || {
                        held.read(offset, length as usize).is_ok_and(|bytes| Hash::of(&bytes) == hash)
                    };
                    if self.world.blocking.run(is_right).await {
                        return Ok((offset, length, None));
                    }
                }
                let content = self.chunk(&hash).await?;
                content
                    .map(|content| (offset, length, Some(content)))
                    .ok_or(ContentError::Missing { missing: 1, all })
            }
        };
        let mut pieces =
            stream::iter(hashes.iter().zip((0..).step_by(CHUNK_BYTES)).map(read)).buffered(READ_AHEAD_CHUNKS);
        while let Some(piece) = pieces.next().await {
            let (offset, length, content) = piece?;
            match content {
                Some(content) => sink.write(offset, content).await.map_err(ContentError::Sink)?,
                None => resumed_bytes += length,
            }
            progress.moved(length);
        }
        drop(pieces);
        sink.finish(&info).await.map_err(ContentError::Sink)?;
        Ok(Got { info, resumed_bytes })
    }

    async fn get_patched(
        &self,
        info: &Info,
        hashes: &[Hash],
        patches: &[Hash],
        sink: &mut dyn Sink,
        progress: &dyn Progress,
    ) -> Result<(), ContentError> {
        let missing = || ContentError::Missing { missing: 1, all: hashes.len() + patches.len() };
        let mut contents = Vec::new();
        for patch in patches {
            contents.push(self.chunk(patch).await?.ok_or_else(missing)?);
        }
        let overlay = Overlay::new(info.size, contents).map_err(|_| missing())?;
        sink.begin(info.size).await.map_err(ContentError::Sink)?;
        for number in 0..content_chunks(info.size) {
            let base = match hashes.get(number as usize) {
                Some(hash) => self.chunk(hash).await?.ok_or_else(missing)?,
                None => Bytes::new(),
            };
            let content = overlay.chunk(number, base);
            progress.moved(content.len() as u64);
            sink.write(number * CHUNK_BYTES as u64, content).await.map_err(ContentError::Sink)?;
        }
        sink.finish(info).await.map_err(ContentError::Sink)
    }

    /// Reads several small files. `None` means that the file has to be read by itself.
    pub async fn get_together(&self, names: &[String]) -> Vec<Option<(Info, Bytes)>> {
        let (names, known) = (names.to_vec(), self.names.clone());
        let folders: Vec<_> = self.stores().map(|(chunks, _)| chunks).collect();
        let read = move |name: &String| {
            let record = known.record(name).ok()??;
            let info = Info::of_record(name, &record)?;
            let hashes = Hash::list(&record.chunks).ok()?;
            match (&hashes[..], record.depth) {
                ([], 0) => Some((info, Bytes::new())),
                ([hash], 0) if !record.is_patched() => {
                    Some((info, folders.iter().find_map(|chunks| chunks.get_checked(hash).ok()?)?))
                }
                _ => None,
            }
        };
        self.world.blocking.run(move || names.iter().map(read).collect()).await
    }

    /// Returns how many of these chunks are in none of the folders.
    async fn missing(&self, hashes: &[Hash]) -> Result<usize, ContentError> {
        let folders: Vec<_> = self.stores().map(|(chunks, _)| chunks).collect();
        let asked = hashes.to_vec();
        let absent = move || -> Result<Vec<Hash>, ContentError> {
            let mut absent = Vec::new();
            for hash in asked {
                if !is_readable(&folders, &hash)? {
                    absent.push(hash);
                }
            }
            Ok(absent)
        };
        let absent = self.world.blocking.run(absent).await?;
        let may_have = |hash: &&Hash| self.folders.iter().any(|folder| folder.journal.may_have(hash));
        Ok(absent.iter().filter(|hash| !may_have(hash)).count())
    }

    /// Returns the hashes of all chunks of a file.
    async fn hashes(&self, record: &v1::FileRecord) -> Result<Vec<Hash>, ContentError> {
        let all = content_chunks(record.base_size()) as usize;
        let mut hashes = Hash::list(&record.chunks).unwrap_or_default();
        if record.depth > 0 {
            for list in std::mem::take(&mut hashes) {
                // Without this list, the hashes of its chunks are unknown.
                let Some(list) = self.chunk(&list).await? else { break };
                hashes.extend(Hash::list(&list).unwrap_or_default());
            }
        }
        let missing = all.saturating_sub(hashes.len());
        if hashes.len() == all { Ok(hashes) } else { Err(ContentError::Missing { missing, all }) }
    }

    /// Returns a chunk if any folder has it undamaged, or enough of them have its pieces.
    async fn chunk(&self, hash: &Hash) -> Result<Option<Bytes>, ContentError> {
        let folders: Vec<_> = self.stores().map(|(chunks, dir)| (chunks, dir.clone())).collect();
        let hash = *hash;
        let read = move || -> Result<Option<Bytes>, ContentError> {
            let mut failed = None;
            for (chunks, dir) in &folders {
                match chunks.get_checked(&hash) {
                    Ok(Some(content)) => return Ok(Some(content)),
                    Ok(None) | Err(ChunkError::Corrupt(_)) => {}
                    Err(error) => failed = Some(ContentError::Disk(dir.clone(), error.to_string())),
                }
            }
            let mut pieces = Vec::new();
            for (chunks, dir) in &folders {
                match Pieces(chunks).get_all(&hash) {
                    Ok(found) if found.is_empty() => continue,
                    Ok(found) => pieces.extend(found),
                    Err(error) => failed = Some(ContentError::Disk(dir.clone(), error.to_string())),
                }
                if let Some(rebuilt) = rebuild(&hash, &pieces) {
                    return Ok(Some(rebuilt.chunk));
                }
            }
            failed.map_or(Ok(None), Err)
        };
        let found = self.world.blocking.run(read).await;
        if let Ok(Some(_)) = found {
            return found;
        }
        for folder in &self.folders {
            if let Some(content) = folder.journal.small(&hash).await {
                return Ok(Some(content));
            }
        }
        found
    }
}

fn is_readable(folders: &[Arc<Chunks>], hash: &Hash) -> Result<bool, ContentError> {
    let mut found = Forms::NONE;
    for chunks in folders {
        match Pieces(chunks).forms(hash) {
            Ok(forms) if (found | forms).are_readable() => return Ok(true),
            Ok(forms) => found |= forms,
            Err(ChunkError::Index(error)) => return Err(ContentError::Store(error.into())),
            // The error will be reported when the chunk is read.
            Err(_) => return Ok(true),
        }
    }
    Ok(false)
}
