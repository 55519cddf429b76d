//! The threads on which chunks are received, decrypted and checked. In the caller's task, all parts of a file would be decrypted on one
//! core, and each chunk would move to another core to be hashed.
//!
//! These threads have a runtime of their own. More threads in the caller's runtime would make its small requests slower, because its tasks
//! would wake each other across cores.

use std::sync::LazyLock;

use gossamer_world::Blocking;
use tokio::runtime::{Builder, Runtime};
use tokio_util::task::AbortOnDropHandle;

/// Maximum number of threads. They receive more than a link of 100 Gbit/s carries.
const MAX_THREADS: usize = 8;

/// Started for the first chunk, and shared by all clients of the process. `None` if the system refuses.
static RUNTIME: LazyLock<Option<Runtime>> = LazyLock::new(|| {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(cores.min(MAX_THREADS)).thread_name("receive").enable_all().build().ok()
});

/// Where a client receives chunks.
#[derive(Clone, Copy)]
pub(crate) enum Threads {
    /// In the caller's task. Hashes are computed by blocking calls.
    Callers(Blocking),
    /// On the threads of this module.
    Own,
}

impl Threads {
    /// Runs `receive` until it ends or this future is dropped. A panic continues in the caller.
    pub(super) async fn run<T: Send + 'static>(self, receive: impl Future<Output = T> + Send + 'static) -> T {
        let runtime = match self {
            Threads::Own => RUNTIME.as_ref(),
            Threads::Callers(_) => None,
        };
        let Some(runtime) = runtime else { return receive.await };
        // The runtime never ends, and only the handle cancels the task.
        let ended = AbortOnDropHandle::new(runtime.spawn(receive)).await;
        ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }

    /// Where to hash a chunk that was received within [`Threads::run`].
    pub(super) fn hashing(self) -> Blocking {
        match self {
            Threads::Callers(blocking) => blocking,
            Threads::Own => Blocking::Inline,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    /// The work runs on another thread, and ends when the caller stops waiting: a node that was overtaken must lose its connection.
    #[tokio::test]
    async fn ends_with_the_caller() {
        let ((began, has_begun), (held, is_dropped)) = (oneshot::channel(), oneshot::channel::<()>());
        let receive = Threads::Own.run(async move {
            let _held = held;
            began.send(std::thread::current().id()).unwrap();
            std::future::pending::<()>().await;
        });
        tokio::select! {
            () = receive => unreachable!(),
            thread = has_begun => assert_ne!(thread.unwrap(), std::thread::current().id()),
        }
        assert!(is_dropped.await.is_err());
    }
}
