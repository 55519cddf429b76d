//! Runs code of this process inside a host, on threads that have entered its network namespace.

use std::fs::File;
use std::os::fd::AsFd;

use anyhow::{Context, ensure};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;

use super::{Host, Lab};

/// A runtime whose threads are all in one host's network namespace. Its clock is that of the rest of the process, so times can be compared.
pub struct HostRuntime {
    runtime: Option<Runtime>,
}

impl HostRuntime {
    /// Starts a runtime in the network of a host.
    pub fn enter(lab: &Lab, host: Host) -> anyhow::Result<Self> {
        let path = format!("/run/netns/{}", lab.space(host));
        let space = File::open(&path).with_context(|| path.clone())?;
        let expected = rustix::fs::fstat(&space)?.st_ino;
        let enter = move || {
            move_into_link_name_space(space.as_fd(), Some(LinkNameSpaceType::Network))
                .expect("root may enter a namespace that it has opened");
        };
        let runtime =
            Builder::new_multi_thread().worker_threads(2).enable_all().on_thread_start(enter).build()?;
        let host_runtime = HostRuntime { runtime: Some(runtime) };
        let entered = host_runtime.run(async { rustix::fs::stat("/proc/thread-self/ns/net") })?;
        ensure!(entered.st_ino == expected, "a thread is not where it was sent");
        Ok(host_runtime)
    }

    /// Runs a future in the host's network and waits for it.
    pub fn run<T: Send + 'static>(&self, future: impl Future<Output = T> + Send + 'static) -> T {
        let runtime = self.runtime.as_ref().expect("taken only when dropped");
        // The future is spawned because this thread is not in the host's network; the workers are.
        runtime.block_on(async { tokio::spawn(future).await.expect("a task that panics ends the run") })
    }

    /// Runs a future in the host's network, in the background.
    pub fn spawn<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> JoinHandle<T> {
        self.runtime.as_ref().expect("taken only when dropped").spawn(future)
    }
}

impl Drop for HostRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
