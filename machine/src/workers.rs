//! Threads that run tasks (ADR 38).

use std::io;
use std::sync::mpsc;
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::oneshot;

/// How long an idle thread for blocking calls stays alive. These threads take turns, so one call per second keeps as many threads alive as
/// this timeout has seconds, each with its own stack and allocator cache.
const IDLE_THREAD_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the end waits for blocking calls. One that is still blocked, such as a read from a terminal, must not delay it.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(100);

/// A runtime on threads of its own. Its tasks end when this is dropped.
pub struct Workers {
    handle: Handle,
    /// Both channels signal only by being closed.
    running: Option<oneshot::Sender<()>>,
    has_stopped: mpsc::Receiver<()>,
}

impl Workers {
    /// Starts threads with this name.
    pub fn start(name: &str) -> io::Result<Self> {
        // One core is left to the threads that block: syncs, hashes and the catalogue's store.
        let runtime = match std::thread::available_parallelism().map_or(1, |cores| cores.get() - 1) {
            // The multi-thread scheduler costs more per task, and runs a task that was just woken before those that wait, so fewer
            // messages are batched.
            0 | 1 => build(Builder::new_current_thread().thread_name(name))?,
            workers => build(Builder::new_multi_thread().worker_threads(workers).thread_name(name))?,
        };
        let handle = runtime.handle().clone();
        let ((running, has_ended), (working, has_stopped)) = (oneshot::channel(), mpsc::sync_channel(0));
        std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            let _ = runtime.block_on(has_ended);
            runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
            drop(working);
        })?;
        Ok(Workers { handle, running: Some(running), has_stopped })
    }

    /// Spawns tasks on these threads.
    pub fn handle(&self) -> &Handle {
        &self.handle
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        self.running = None;
        // A worker itself may be blocked, for example by a full pipe.
        let _ = self.has_stopped.recv_timeout(SHUTDOWN_TIMEOUT);
    }
}

/// A runtime that runs its tasks on the thread that waits for it.
pub fn on_this_thread() -> io::Result<Runtime> {
    build(&mut Builder::new_current_thread())
}

fn build(builder: &mut Builder) -> io::Result<Runtime> {
    builder.thread_keep_alive(IDLE_THREAD_TIMEOUT).enable_all().build()
}
