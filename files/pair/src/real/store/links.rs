//! Symbolic links in the store, as a mount keeps them: the content is the target, and the mode has the type.

use std::io;
use std::path::{Path, PathBuf};

use futures_util::future::{join, join_all};
use gossamer_client::{Bytes, BytesSource, PutError, PutOptions, Silent, Source, Stored};
use gossamer_proto::v1::{FileRecord, Posix};

use super::Link;
use super::download::Downloader;
use crate::link::{MAX_TARGET_BYTES, SkippedLink, hash_link, resolve_target};
use crate::real::folder::{convert_stamp, make_link};
use crate::{Condition, Download, Name, Record, StoreError, Upload};

/// The type of a symbolic link in a mode.
pub(super) const SYMLINK: u32 = 0o120_000;

pub(super) struct Symlinks<'a>(pub(super) &'a Link);

impl Symlinks<'_> {
    /// Stores the link at `path`, which the folder has checked under the stamp of the upload.
    pub(super) async fn put(
        &self,
        name: &Name,
        path: &Path,
        upload: &Upload<Option<PathBuf>>,
        condition: Condition,
    ) -> Result<Record, StoreError> {
        let target = std::fs::read_link(path).map_err(|_| StoreError::Changed)?;
        let stat = gossamer_world::user_file::Stat::of_path(path).map_err(|_| StoreError::Changed)?;
        if convert_stamp(stat.stamp) != upload.stamp {
            return Err(StoreError::Changed);
        }
        let source = BytesSource::new(Bytes::from(target.into_os_string().into_encoded_bytes()));
        let full = self.0.complete(name);
        let attributes = upload.attributes;
        let options = PutOptions { condition: Some(condition), attributes: Some(attributes) };
        match Box::pin(self.put_with_mode(&full, source, options, SYMLINK | 0o777)).await {
            Ok(Stored { version, size, blake3, .. }) => {
                self.0.records.note_link(&full, hash_link(blake3));
                Ok(Record { version, size, hash: hash_link(blake3), attributes, is_unfinished: false })
            }
            Err(error) => Err(self.0.judge(error.kind(), error).await),
        }
    }

    /// Whether a put with this condition replaces a link.
    pub(super) async fn is_replaced(&self, name: &Name, condition: Condition) -> Result<bool, StoreError> {
        let full = self.0.complete(name);
        if condition == Condition::IfAbsent || !self.0.records.was_link(&full) {
            return Ok(false);
        }
        match Box::pin(self.0.client.stat_object(&full)).await {
            Ok(object) => Ok(self.0.records.is_link(&full, self.0.records.of_object(object)?)),
            Err(error) => Err(self.0.judge(error.kind(), error).await),
        }
    }

    /// A plain put would keep the type of what it replaces, if the content is the same.
    pub(super) async fn put_with_mode(
        &self,
        full: &str,
        source: impl Source,
        options: PutOptions,
        mode: u32,
    ) -> Result<Stored, PutError> {
        let like = FileRecord { posix: Some(Posix { mode, ..Posix::default() }), ..FileRecord::default() };
        Box::pin(self.0.client.put_like(full, source, options, &like, &Silent)).await
    }

    /// Makes the links among these downloads, and has the others downloaded. The results are in their order.
    pub(super) async fn fetch(
        &self,
        downloads: Vec<Download<Option<PathBuf>>>,
    ) -> Vec<Result<(), StoreError>> {
        let mut links = Vec::new();
        let mut files = Vec::new();
        for (position, download) in downloads.into_iter().enumerate() {
            if self.0.records.is_link(&self.0.complete(&download.name), download.record) {
                links.push((position, download));
            } else {
                files.push(download);
            }
        }
        let made = join_all(links.iter().map(|(_, download)| Box::pin(self.fetch_link(download))));
        let (made, mut results) = join(made, Box::pin(Downloader(self.0).fetch(files))).await;
        for ((position, _), result) in links.iter().zip(made) {
            results.insert(*position, result);
        }
        results
    }

    async fn fetch_link(&self, download: &Download<Option<PathBuf>>) -> Result<(), StoreError> {
        let Download { name, record, into, .. } = download;
        if cfg!(windows) {
            return Err(StoreError::Link(SkippedLink::Windows));
        }
        if record.size > MAX_TARGET_BYTES as u64 {
            return Err(StoreError::Link(SkippedLink::Invalid));
        }
        let full = self.0.complete(name);
        let target = match Box::pin(self.0.client.get_bytes(&full, MAX_TARGET_BYTES as u64)).await {
            Ok((info, target)) if info.version == record.version => target,
            Ok(_) => return Err(StoreError::Changed),
            Err(error) => return Err(self.0.judge(error.kind(), error).await),
        };
        resolve_target(name.as_str(), &target).map_err(StoreError::Link)?;
        let into = into.as_deref().ok_or_else(|| io::Error::from(io::ErrorKind::InvalidFilename));
        let made = into.and_then(|into| make_link(into, &target, record.attributes.modified));
        made.map_err(|error| StoreError::Failed(error.to_string()))
    }
}
