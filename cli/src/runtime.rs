//! The threads on which a command and its tasks run.

use std::io;
use std::sync::mpsc;
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;

/// How long an idle thread for blocking calls stays alive. These threads take turns, so one call per second keeps as many threads alive as
/// this timeout has seconds, each with its own stack and allocator cache.
const IDLE_THREAD_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the exit waits for blocking calls. One that is still blocked, such as a read from a terminal, must not delay it.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(100);

/// Runs a command that is so short that a single thread is quickest.
pub(crate) fn run_brief<T>(command: impl Future<Output = T>) -> io::Result<T> {
    let runtime = build(&mut Builder::new_current_thread())?;
    let ended = runtime.block_on(command);
    // An orderly shutdown would only take time: the kernel closes the connection and frees the memory.
    std::mem::forget(runtime);
    Ok(ended)
}

/// Runs a command on this thread, where it may block, and its tasks on other threads.
pub(crate) fn run<T>(command: impl Future<Output = T>) -> io::Result<T> {
    // One core is left to the threads that block: syncs, hashes and the catalogue's store.
    let workers = std::thread::available_parallelism().map_or(1, |cores| cores.get() - 1);
    if workers <= 1 {
        return with_one_worker(command);
    }
    let runtime = build(Builder::new_multi_thread().worker_threads(workers))?;
    let ended = runtime.block_on(command);
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    Ok(ended)
}

/// Runs a command with a single worker, on tokio's current-thread scheduler. The multi-thread scheduler costs more per task, and runs a
/// task that was just woken before those that wait, so fewer messages are batched.
fn with_one_worker<T>(command: impl Future<Output = T>) -> io::Result<T> {
    let runtime = build(&mut Builder::new_current_thread())?;
    let handle = runtime.handle().clone();
    // Both channels signal only by being closed.
    let ((running, has_ended), (working, has_stopped)) =
        (oneshot::channel::<()>(), mpsc::sync_channel::<()>(0));
    std::thread::Builder::new().name("tokio-rt-worker".to_owned()).spawn(move || {
        let _ = runtime.block_on(has_ended);
        runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
        drop(working);
    })?;
    let ended = handle.block_on(command);
    drop(running);
    // The worker itself may be blocked, for example by a full pipe.
    let _ = has_stopped.recv_timeout(SHUTDOWN_TIMEOUT);
    Ok(ended)
}

fn build(builder: &mut Builder) -> io::Result<Runtime> {
    builder.thread_keep_alive(IDLE_THREAD_TIMEOUT).enable_all().build()
}
