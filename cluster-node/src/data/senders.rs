//! Threads that each serve one reader while it keeps asking (ADR 38).
//!
//! A task that sends a file has to switch to another thread and back for each piece that it reads, and encrypts on the thread of all other
//! tasks. A sender reads, encrypts and writes in place. It also waits for its connection itself, on a runtime of its own. So neither the next
//! question nor room in the connection wakes a second thread.
//!
//! # Invariants
//! - No answer waits for a sender: without a free one, the connection's task sends it. So slow readers keep nobody out.
//!
//! # What it does not guarantee
//! - A sender that waits for the disk keeps its connection and its slot until the disk answers. The reader goes elsewhere before that.

use std::io;
use std::sync::Arc;

use gossamer_world::network::BoxFuture;
use gossamer_world::{Blocking, Stream};
use tokio::runtime::{Builder, Handle};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;

/// Maximum number of senders: as many as the files that a client transfers side by side. Each takes four file descriptors.
const MAX_SENDERS: usize = 32;

/// The senders of one data port.
pub(super) struct Senders(Arc<Semaphore>);

/// The right to one thread.
pub(super) struct Sender(OwnedSemaphorePermit);

/// A connection that was served, or none if it has ended.
pub(super) type Served = io::Result<Option<Stream>>;

impl Senders {
    pub(super) fn new(blocking: Blocking) -> Self {
        let senders = if blocking == Blocking::Threads { MAX_SENDERS } else { 0 };
        Senders(Arc::new(Semaphore::new(senders)))
    }

    /// Takes a sender, if one is free.
    pub(super) fn take(&self) -> Option<Sender> {
        self.0.clone().try_acquire_owned().ok().map(Sender)
    }
}

impl Sender {
    /// Runs `serve`, which may block, until it ends or this future is dropped. The connection that it returns is back in the caller's runtime.
    pub(super) async fn run(
        self,
        mut stream: Stream,
        serve: impl FnOnce(Stream) -> BoxFuture<'static, Served> + Send + 'static,
    ) -> Served {
        let (callers_runtime, dropped) = (Handle::current(), CancellationToken::new());
        let _guard = dropped.clone().drop_guard();
        let on_thread = move || {
            let Sender(_permit) = self;
            let serving = async {
                stream.change_runtime();
                serve(stream).await
            };
            let serving = async {
                tokio::select! {
                    // Checked first, because the caller's runtime and its timers may have ended, too.
                    biased;
                    () = dropped.cancelled() => Ok(None),
                    served = serving => served,
                }
            };
            match Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => runtime.block_on(serving),
                // There are too few file descriptors, so the caller's runtime waits for the connection.
                Err(_) => callers_runtime.block_on(serving),
            }
        };
        let mut served = Blocking::Threads.run(on_thread).await?;
        // A connection that cannot move fails when it is next used, because its runtime has ended. The reader then connects again.
        served.iter_mut().for_each(|stream| stream.change_runtime());
        Ok(served)
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use gossamer_world::World;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::sync::oneshot;

    use super::*;

    async fn connection() -> (Stream, Stream) {
        let network = World::real().network;
        let listener = network.bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let reader = network.connect(&listener.local_addr().unwrap().to_string()).await.unwrap();
        (listener.accept().await.unwrap().0, reader)
    }

    /// Readers that take nothing hold all senders. A connection whose task is dropped ends, and frees its sender.
    #[tokio::test]
    async fn silent_readers() {
        let senders = Senders::new(Blocking::Threads);
        let mut silent = Vec::new();
        while let Some(sender) = senders.take() {
            let ((stream, reader), (began, has_begun)) = (connection().await, oneshot::channel());
            let serving = sender.run(stream, |stream| {
                Box::pin(async move {
                    let _open = stream;
                    began.send(()).unwrap();
                    pending().await
                })
            });
            silent.push((tokio::spawn(serving), reader));
            has_begun.await.unwrap();
        }
        assert_eq!(silent.len(), MAX_SENDERS);
        let (task, reader) = &mut silent[0];
        task.abort();
        assert_eq!(reader.read(&mut [0]).await.unwrap(), 0);
        drop(senders.0.acquire().await.unwrap());
        assert!(senders.take().is_some());
    }

    /// A sender hears its reader while the caller's runtime is blocked. Afterwards the caller can use the connection again.
    #[tokio::test]
    async fn needs_no_other_thread() {
        let (stream, mut reader) = connection().await;
        let ((began, has_begun), (heard, has_heard)) = (oneshot::channel(), std::sync::mpsc::sync_channel(1));
        let serving = Senders::new(Blocking::Threads).take().unwrap().run(stream, |mut stream| {
            Box::pin(async move {
                began.send(()).unwrap();
                heard.send(stream.read_u8().await?).unwrap();
                Ok(Some(stream))
            })
        });
        let serving = tokio::spawn(serving);
        has_begun.await.unwrap();
        reader.write_u8(1).await.unwrap();
        assert_eq!(has_heard.recv_timeout(gossamer_proto::limits::STALL), Ok(1));
        let mut stream = serving.await.unwrap().unwrap().unwrap();
        reader.write_u8(2).await.unwrap();
        assert_eq!(stream.read_u8().await.unwrap(), 2);
    }
}
