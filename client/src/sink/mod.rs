//! Sinks: where the content of a get goes.

mod file;
mod holes;
mod memory;
mod older;
mod part;
mod stream;

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_world::network::BoxFuture;

use crate::Info;

pub use file::FileSink;
pub use memory::BytesSink;
pub use part::sync_disk;
pub use stream::StreamSink;

/// Receives the content of a get.
///
/// # Order
/// - [`Sink::begin`] comes first. It comes again if the read starts over with another version, and what was written before is
///   then discarded. For a sink that takes its content in order, that happens only before the first write.
/// - [`Sink::write`] gets all bytes one after the other; a positioned sink gets them in any order, each once.
/// - [`Sink::finish`] comes last, when every byte has been written and its hash checked. Without it the content is incomplete
///   and must not be shown as if it were complete.
pub trait Sink: Send {
    /// Whether pieces may come in any order.
    fn is_positioned(&self) -> bool;
    /// Takes the Unix mode that the version has in the store, before it begins. Is not called for a version without one.
    fn limit_mode(&mut self, _mode: u32) {}
    /// Begins a version of `size` bytes.
    fn begin(&mut self, size: u64) -> BoxFuture<'_, io::Result<()>>;
    /// Takes a piece.
    fn write(&mut self, offset: u64, piece: Bytes) -> BoxFuture<'_, io::Result<()>>;
    /// Ends the content, which is now complete. `info` describes the file.
    fn finish(&mut self, info: &Info) -> BoxFuture<'_, io::Result<()>>;

    /// Begins, writes and finishes in one call, for content that arrived in one piece.
    fn whole<'a>(&'a mut self, info: &'a Info, content: Bytes) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(async move {
            self.begin(info.size).await?;
            self.write(0, content).await?;
            self.finish(info).await
        })
    }

    /// What a positioned sink has from an earlier attempt, after [`Sink::begin`]. Chunks that turn out to be right are not
    /// written again.
    fn held(&self) -> Option<Arc<dyn Held>> {
        None
    }

    /// What a positioned sink is going to replace. Chunks that are the same there are passed to [`Sink::write`] without being fetched.
    fn older_copy(&self) -> Option<Arc<dyn Held>> {
        None
    }
}

/// Content that is there already, right or wrong.
pub trait Held: Send + Sync {
    /// The `length` bytes at `offset`. Blocks.
    fn read(&self, offset: u64, length: usize) -> io::Result<Bytes>;
}
