//! Threads that each send one whole answer to a reader (ADR 38).
//!
//! A task that sends a file has to switch to another thread and back for each piece that it reads, and encrypts on the thread of all other
//! tasks. A sender reads, encrypts and writes in place. It needs the runtime only to learn that the connection has room again.
//!
//! # Invariants
//! - No answer waits for a sender: without a free one, the connection's task sends it. So slow readers keep nobody out.
//!
//! # What it does not guarantee
//! - A sender that waits for the disk keeps its connection open until the disk answers. The reader goes elsewhere before that.

use std::sync::Arc;

use gossamer_world::Blocking;
use gossamer_world::network::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

/// Maximum number of senders. They encrypt more than a link of 100 Gbit/s carries.
const MAX_SENDERS: usize = 8;

/// The senders of one data port.
pub(super) struct Senders {
    free: Arc<Semaphore>,
    blocking: Blocking,
}

impl Senders {
    pub(super) fn new(blocking: Blocking) -> Self {
        Senders { free: Arc::new(Semaphore::new(MAX_SENDERS)), blocking }
    }

    /// Runs `send` until it ends or this future is dropped. `send` is told where to make its blocking calls.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        send: impl FnOnce(Blocking) -> BoxFuture<'static, T>,
    ) -> T {
        let permit = match (self.blocking, self.free.clone().try_acquire_owned()) {
            (Blocking::Threads, Ok(permit)) => permit,
            _ => return send(self.blocking).await,
        };
        let (sending, runtime, dropped) =
            (send(Blocking::Inline), Handle::current(), CancellationToken::new());
        let _guard = dropped.clone().drop_guard();
        let on_thread = move || {
            let _permit = permit;
            runtime.block_on(async {
                tokio::select! {
                    // Checked first, because the runtime and its timers may have ended, too.
                    biased;
                    () = dropped.cancelled() => None,
                    sent = sending => Some(sent),
                }
            })
        };
        self.blocking.run(on_thread).await.expect("it is cancelled only when this future is dropped")
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;

    use super::*;

    /// Answers to readers that take nothing hold all senders. The next answer is sent all the same, and a connection that ends frees its
    /// sender.
    #[tokio::test]
    async fn silent_readers() {
        let senders = Arc::new(Senders::new(Blocking::Threads));
        let (began, mut has_begun) = mpsc::channel(MAX_SENDERS);
        let mut silent = Vec::new();
        for _ in 0..MAX_SENDERS {
            let (senders, began) = (senders.clone(), began.clone());
            let send = move |blocking| -> BoxFuture<'static, ()> {
                Box::pin(async move {
                    began.send((blocking, std::thread::current().id())).await.unwrap();
                    std::future::pending().await
                })
            };
            silent.push(tokio::spawn(async move { senders.run(send).await }));
            let (blocking, thread) = has_begun.recv().await.unwrap();
            assert!(blocking == Blocking::Inline && thread != std::thread::current().id());
        }
        let next = || senders.run(|blocking| Box::pin(async move { blocking }));
        assert_eq!(next().await, Blocking::Threads);
        silent[0].abort();
        drop(senders.free.acquire().await.unwrap());
        assert_eq!(next().await, Blocking::Inline);
    }
}
