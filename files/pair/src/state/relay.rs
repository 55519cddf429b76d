//! Passes a command to the watch that holds the lock of a folder, through a file that the watch removes when it takes it (ADR 104).
//!
//! # Invariants
//! - Consent does not wait for a later watch: a request that is not taken is withdrawn, and an old one is ignored.

use std::fs;
use std::time::Duration;

use gossamer_sync::Error;
use gossamer_world::small_file::Durability;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::status::{Status, now_ms};
use super::{Lock, REQUEST_FILE, StateFolder};
use crate::Order;

/// How often the sender looks for the outcome.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// An older request was left by a command that was killed.
const MAX_REQUEST_AGE_MS: u64 = 30_000;

/// What a command asks of the watch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// See [`Order::Refresh`].
    Refresh,
    /// See [`Order::Delete`].
    Delete,
    /// See [`Order::Refetch`].
    Refetch,
    /// Notice that the pair has been paused.
    Pause,
    /// End the watch.
    Stop,
}

#[derive(Serialize, Deserialize)]
struct QueuedRequest {
    request: Request,
    sent_ms: u64,
}

/// The outcome of [`lock_or_relay`].
pub enum Relayed {
    /// No watch runs.
    Locked(Lock),
    /// A watch has done it, or has tried to, and has written its status since.
    Done,
}

/// Withdraws the request when it is dropped.
struct Sent<'a>(&'a StateFolder);

impl Request {
    /// The order for the engine, if this is one.
    pub fn to_order(self) -> Option<Order> {
        match self {
            Request::Refresh => Some(Order::Refresh),
            Request::Delete => Some(Order::Delete),
            Request::Refetch => Some(Order::Refetch),
            Request::Pause | Request::Stop => None,
        }
    }

    /// For the watch. `accept` is called before the sender can see that its request is taken.
    pub fn take(state: &StateFolder, accept: impl FnOnce(Request)) -> Option<Request> {
        let queued = serde_json::from_slice::<QueuedRequest>(&fs::read(state.path(REQUEST_FILE)).ok()?).ok();
        let request = queued
            .filter(|queued| queued.sent_ms.abs_diff(now_ms()) <= MAX_REQUEST_AGE_MS)
            .map(|queued| queued.request);
        if let Some(request) = request {
            accept(request);
        }
        fs::remove_file(state.path(REQUEST_FILE)).ok().and(request)
    }
}

impl<'a> Sent<'a> {
    fn send(state: &'a StateFolder, request: Request) -> Result<Sent<'a>, Error> {
        state.write_json(
            REQUEST_FILE,
            &QueuedRequest { request, sent_ms: now_ms() },
            Durability::Unsynced,
        )?;
        Ok(Sent(state))
    }

    fn is_taken(&self) -> bool {
        !self.0.path(REQUEST_FILE).exists()
    }
}

impl Drop for Sent<'_> {
    fn drop(&mut self) {
        let _ = self.0.remove(REQUEST_FILE);
    }
}

/// Takes the lock, or else lets its holder carry out the request.
/// Fails if the holder of the lock takes no request within the timeout, as a run that does not watch.
pub async fn lock_or_relay(
    state: &StateFolder,
    request: Request,
    timeout: Duration,
) -> Result<Relayed, Error> {
    if let Some(lock) = state.lock().await? {
        return Ok(Relayed::Locked(lock));
    }
    let sent = Sent::send(state, request)?;
    let deadline = Instant::now() + timeout;
    loop {
        sleep(POLL_INTERVAL).await;
        if let Some(lock) = state.try_lock()? {
            return Ok(Relayed::Locked(lock));
        }
        let is_taken = sent.is_taken();
        if is_taken && request != Request::Stop && !Status::read(state).is_asked {
            return Ok(Relayed::Done);
        }
        if (!is_taken || request == Request::Stop) && Instant::now() >= deadline {
            return Err(state.refuse_busy());
        }
    }
}

/// Ends the watch of a folder, if there is one.
pub async fn stop_watch(state: &StateFolder, timeout: Duration) -> Result<Lock, Error> {
    match lock_or_relay(state, Request::Stop, timeout).await? {
        Relayed::Locked(lock) => Ok(lock),
        Relayed::Done => Err(state.refuse_busy()),
    }
}
