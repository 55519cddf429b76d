//! Reads files that have [patches](gossamer_proto::patch). All patches are fetched first, and then laid over each chunk.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::try_join_all;
use gossamer_proto::chunk_list::content_chunks;
use gossamer_proto::limits::{CHUNK_BYTES, PART_CHUNKS};
use gossamer_proto::patch::Overlay;
use gossamer_proto::v1::FileRecord;
use gossamer_world::network::BoxFuture;

use super::GetError;
use super::assemble::{Interruption, Read};
use crate::{AskError, Client, Held, Info, Progress, Sink};

/// Number of requests for patches at a time.
const PARALLEL_PARTS: usize = 4;

impl Client {
    /// Fetches the patches of a record, if it has any.
    pub(super) async fn overlay(&self, info: &Info, record: &FileRecord) -> Result<Overlay, GetError> {
        let (named, mut patches) = (record.patch_chunks().collect::<Vec<_>>(), Vec::new());
        for parts in named.chunks(PARALLEL_PARTS * PART_CHUNKS) {
            let fetches = parts.chunks(PART_CHUNKS).map(|part| async move {
                let mut fetched = Vec::new();
                self.fetch_chunks(info, 0, part, |patch| fetched.push(patch)).await.map(|()| fetched)
            });
            patches.extend(try_join_all(fetches).await?.into_iter().flatten());
        }
        let nonsense =
            |_| AskError::Nonsense { doing: format!("get {}", info.name), what: "a malformed patch" }.into();
        Overlay::new(record.size, patches).map_err(nonsense)
    }

    /// Writes all content to a sink that has begun. What it holds from an earlier attempt is not used, but the chunks of the base in
    /// an older copy are. Returns the bytes of those.
    pub(super) async fn read_patched(
        &self,
        info: &Info,
        record: &FileRecord,
        overlay: Overlay,
        sink: &mut dyn Sink,
        progress: &dyn Progress,
    ) -> Result<u64, Interruption> {
        let (base, mut sink) =
            (Info { size: record.base_size(), ..info.clone() }, Patching { sink, overlay });
        let read = Read::new(self, &base, record, None, progress).map_err(Interruption::Ask)?;
        let resumed_bytes = read.run(&mut sink).await?;
        for number in content_chunks(base.size)..content_chunks(info.size) {
            sink.write(number * CHUNK_BYTES as u64, Bytes::new()).await.map_err(Interruption::Sink)?;
        }
        progress.moved(info.size - base.size);
        Ok(resumed_bytes)
    }
}

/// Takes whole chunks of the base.
struct Patching<'a> {
    sink: &'a mut dyn Sink,
    overlay: Overlay,
}

impl Sink for Patching<'_> {
    fn is_positioned(&self) -> bool {
        self.sink.is_positioned()
    }

    fn begin(&mut self, size: u64) -> BoxFuture<'_, io::Result<()>> {
        self.sink.begin(size)
    }

    fn write(&mut self, offset: u64, piece: Bytes) -> BoxFuture<'_, io::Result<()>> {
        self.sink.write(offset, self.overlay.chunk(offset / CHUNK_BYTES as u64, piece))
    }

    fn finish(&mut self, info: &Info) -> BoxFuture<'_, io::Result<()>> {
        self.sink.finish(info)
    }

    fn older_copy(&self) -> Option<Arc<dyn Held>> {
        self.sink.older_copy()
    }
}
