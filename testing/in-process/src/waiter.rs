//! Waits for calls on the runtime of a machine, so that steps read as plain sequences.

use std::time::Duration;

use anyhow::{Context, Result};
use tokio::runtime::Handle;
use tokio::time::{sleep, timeout};

const CALL_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Blocks its thread for calls that run on this runtime.
#[derive(Clone)]
pub struct Waiter(pub Handle);

impl Waiter {
    /// Returns the result of a call, or an error at the deadline.
    pub fn wait<T, E: Into<anyhow::Error>>(&self, call: impl Future<Output = Result<T, E>>) -> Result<T> {
        let call = Box::pin(call);
        self.0.block_on(async { timeout(CALL_TIMEOUT, call).await })?.map_err(Into::into)
    }

    /// Looks until there is something. Only for what the product does in the background: no operation is repeated.
    pub fn poll<T>(&self, what: &str, look: impl AsyncFn() -> Option<T>) -> Result<T> {
        let polling = async {
            loop {
                match look().await {
                    Some(found) => return anyhow::Ok(found),
                    None => sleep(POLL_INTERVAL).await,
                }
            }
        };
        self.wait(polling).with_context(|| format!("waiting for {what}"))
    }
}
