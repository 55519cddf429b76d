//! The local copy of a dropped file. Its key could neither read it back from the store nor rename it there.
//!
//! # Invariants
//! - It is a file without a name in the folder for temporary files, so it goes with the process.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use gossamer_client::mount::CHUNK_BYTES;
use gossamer_client::{BoxFuture, Bytes, Source, SourceError};
use rustix::fs::{Mode, OFlags};

/// Spools leave this much of their disk to the node, whose log may be on it.
const MIN_FREE_BYTES: u64 = 512 << 20;

#[derive(Clone)]
pub(super) struct Spool(Arc<File>);

impl Spool {
    pub(super) async fn create() -> io::Result<Spool> {
        let flags = OFlags::TMPFILE | OFlags::RDWR | OFlags::EXCL | OFlags::CLOEXEC;
        let open = move || rustix::fs::open(std::env::temp_dir(), flags, Mode::RUSR | Mode::WUSR);
        let opened = tokio::task::spawn_blocking(open).await??;
        Ok(Spool(Arc::new(opened.into())))
    }

    pub(super) async fn write(&self, offset: u64, data: Bytes) -> io::Result<()> {
        let write = move |file: &File| {
            let disk = rustix::fs::fstatvfs(file)?;
            if disk.f_bavail.saturating_mul(disk.f_frsize) < MIN_FREE_BYTES {
                return Err(io::Error::from(io::ErrorKind::StorageFull));
            }
            file.write_all_at(&data, offset)
        };
        self.run(write).await
    }

    pub(super) async fn resize(&self, size: u64) -> io::Result<()> {
        self.run(move |file| file.set_len(size)).await
    }

    /// The range has to be within the file.
    pub(super) async fn read(&self, range: Range<u64>) -> io::Result<Bytes> {
        let mut data = vec![0; range.end.saturating_sub(range.start) as usize];
        self.run(move |file| file.read_exact_at(&mut data, range.start).map(|()| Bytes::from(data))).await
    }

    /// Its first `size` bytes, which must not change meanwhile.
    pub(super) fn open_source(&self, size: u64) -> SpoolSource {
        SpoolSource { spool: self.clone(), size, offset: 0 }
    }

    async fn run<T: Send + 'static>(
        &self,
        call: impl FnOnce(&File) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let file = self.0.clone();
        tokio::task::spawn_blocking(move || call(&file)).await?
    }
}

pub(super) struct SpoolSource {
    spool: Spool,
    size: u64,
    offset: u64,
}

impl Source for SpoolSource {
    fn length(&self) -> Option<u64> {
        Some(self.size)
    }

    fn next(&mut self) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        let offset = self.offset;
        let length = (self.size - offset).min(CHUNK_BYTES);
        self.offset += length;
        self.again(offset, length as usize)
    }

    fn again(&mut self, offset: u64, length: usize) -> BoxFuture<'_, Result<Bytes, SourceError>> {
        Box::pin(async move { Ok(self.spool.read(offset..offset + length as u64).await?) })
    }
}
