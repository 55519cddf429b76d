//! Shares out memory and threads among the pictures that wait, in the order of their arrival.
//!
//! A picture takes memory for its file, is read, is planned from its headers, takes the memory of that plan, and is decoded. Each step that
//! parses it has a thread of its own with a low priority, so a panic ends nothing else.
//!
//! # Invariants
//! - Memory and a thread are held until the thread has ended, also if the request is gone.
//! - They are taken in one order: file, pixels, thread. So there is no deadlock.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use gossamer_client::memory::Memory;
use gossamer_proto::budget::Budget;
use gossamer_world::cgroup::memory_limit;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use crate::picture::{MAX_HEADER_BYTES, Plan};
use crate::resource_limit::ResourceLimit;
use crate::{Error, Original, Thumbnail, Unsupported};

/// Number of files that are read at a time, and of further chunks that they share.
const READERS: usize = 4;
const MAX_THREADS: usize = 4;
/// Such a thread gets a tenth of a core that others want, too.
const NICENESS: i32 = 10;

pub(crate) struct DecoderPool {
    budget: Budget,
    file_memory: Arc<Semaphore>,
    work_memory: Arc<Semaphore>,
    chunk_memory: Memory,
    threads: Arc<Semaphore>,
}

/// Tells a thread when its request is gone.
struct Waiter(Arc<AtomicBool>);

impl Drop for Waiter {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl DecoderPool {
    pub(crate) fn new() -> Self {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let budget = Budget::within(memory_limit());
        DecoderPool {
            budget,
            file_memory: Arc::new(Semaphore::new(budget.picture_file_bytes)),
            work_memory: Arc::new(Semaphore::new(budget.picture_work_bytes)),
            chunk_memory: Memory::new(READERS, READERS),
            // One core stays free: a request that wakes up may wait for a running decoder, however low its priority is.
            threads: Arc::new(Semaphore::new((cores - 1).clamp(1, MAX_THREADS))),
        }
    }

    pub(crate) async fn make(&self, original: &Original) -> Result<Thumbnail, Error> {
        if original.bytes() > self.budget.picture_file_bytes as u64 {
            return Err(Unsupported::TooLarge.into());
        }
        let for_file = take(&self.file_memory, original.bytes()).await?;
        let content = original.read(self.chunk_memory.room().await).await?;
        let size = original.size;
        let planning = move |resource_limit: &Arc<ResourceLimit>| {
            Ok((Plan::new(content, size, resource_limit)?, for_file))
        };
        let (plan, for_file) = self.run(MAX_HEADER_BYTES, planning).await?;
        if plan.work_bytes > self.budget.picture_work_bytes as u64 {
            return Err(Unsupported::TooLarge.into());
        }
        let for_work = take(&self.work_memory, plan.work_bytes).await?;
        self.run(plan.work_bytes, move |resource_limit| {
            let _held = (for_file, for_work);
            plan.carry_out(resource_limit)
        })
        .await
    }

    async fn run<T: Send + 'static>(
        &self,
        planned_bytes: u64,
        step: impl FnOnce(&Arc<ResourceLimit>) -> Result<T, Unsupported> + Send + 'static,
    ) -> Result<T, Error> {
        let permit = take(&self.threads, 1).await?;
        let waiter = Waiter(Arc::default());
        let is_abandoned = waiter.0.clone();
        let (sender, result) = oneshot::channel();
        let spawned = thread::Builder::new().name("thumbnail".to_owned()).spawn(move || {
            let _permit = permit;
            lower_priority();
            let resource_limit = ResourceLimit::new(planned_bytes, is_abandoned);
            let ended = step(&resource_limit)
                .map_err(|cause| if resource_limit.is_exceeded() { Unsupported::TooLarge } else { cause });
            // This fails if the request is gone.
            let _ = sender.send(ended);
        });
        spawned.map_err(|_| Error::Busy)?;
        // Without a result, the step has panicked.
        Ok(result.await.unwrap_or(Err(Unsupported::Broken))?)
    }
}

async fn take(pool: &Arc<Semaphore>, amount: u64) -> Result<OwnedSemaphorePermit, Error> {
    pool.clone().acquire_many_owned(amount as u32).await.map_err(|_| Error::Busy)
}

/// On Linux, each thread has a priority of its own.
fn lower_priority() {
    if let Err(error) = rustix::process::nice(NICENESS) {
        tracing::debug!(%error, "thumbnails are made at the usual priority");
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// More panics than threads leave the decoder pool whole. Only the steps have a low priority.
    #[tokio::test]
    async fn a_panic_harms_nothing() {
        let decoder_pool = DecoderPool::new();
        for _ in 0..=MAX_THREADS {
            let ended = decoder_pool.run::<()>(0, |_| panic!("as a decoder might")).await;
            assert!(matches!(ended, Err(Error::Unsupported(Unsupported::Broken))));
        }
        let priority = || rustix::process::getpriority_process(None).unwrap();
        let usual = priority();
        let lowered = decoder_pool.run(0, move |_| Ok(priority())).await.unwrap();
        assert_eq!((lowered, priority()), ((usual + NICENESS).min(19), usual));
    }

    /// A step learns that its request was dropped, and counts as a thread until it has ended.
    #[tokio::test]
    async fn abandoned_work_stops() {
        let decoder_pool = DecoderPool::new();
        let threads = decoder_pool.threads.available_permits();
        let (begins, begun) = oneshot::channel();
        let (ends, ended) = oneshot::channel();
        let (goes_on, may_go_on) = std::sync::mpsc::sync_channel(1);
        let step = move |resource_limit: &Arc<ResourceLimit>| {
            begins.send(resource_limit.must_stop()).unwrap();
            may_go_on.recv_timeout(Duration::from_secs(60)).unwrap();
            ends.send(resource_limit.must_stop()).unwrap();
            Ok(())
        };
        tokio::select! {
            _ = decoder_pool.run(0, step) => panic!("the step waits"),
            must_stop = begun => assert!(!must_stop.unwrap()),
        }
        assert_eq!(decoder_pool.threads.available_permits(), threads - 1);
        goes_on.send(()).unwrap();
        assert!(ended.await.unwrap());
    }
}
