//! Reads and writes the keys of a mesh, from outside.
//!
//! # What it does not guarantee
//! - That a read shows the last write: each node answers with what it has.
//! - After [`ClientError::Call`] or status 504, that a write did not happen.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use gossamer_world::World;
pub use hyper::Method;
use hyper::StatusCode;
use serde::{Deserialize, Serialize};

use crate::call::{Answer, CallError, Caller, NodeUrl, StateReport};
use crate::entry::{Entry, If, Key, Value, Version};
use crate::id::NodeId;
use crate::member::{REQUEST_TIMEOUT_MS, State, Status};
use crate::path;
use crate::sign::{self, Signer};
use crate::tls::Tls;
use crate::wire::{Delete, HttpCall, Put, Refused, Written, json};

/// Time limit for a read.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// Time limit for a write. It is longer than the node's own, so that the node's answer arrives first.
const WRITE_TIMEOUT: Duration = Duration::from_millis(REQUEST_TIMEOUT_MS + 2000);

/// Why something was not read or written.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ClientError {
    /// No node has answered. This is the error of the last one that was tried.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The condition of a write was not met. Holds the current version.
    #[error("the condition is not met: {}", there(.0))]
    Differs(Option<Version>),
    /// A node refused the call.
    #[error("{0} refuses it ({1}): {2}")]
    Refused(NodeUrl, StatusCode, String),
    /// The client was created without any node address.
    #[error("no node is given")]
    NoNode,
}

fn there(version: &Option<Version>) -> &'static str {
    if version.is_some() { "there is another version" } else { "there is no value" }
}

impl ClientError {
    /// Whether the call may be repeated at another node, without the risk that it takes effect twice.
    fn may_retry_elsewhere(&self) -> bool {
        match self {
            ClientError::Call(error) => matches!(error, CallError::Connect(..) | CallError::Strange(_)),
            ClientError::Refused(_, status, _) => *status == StatusCode::SERVICE_UNAVAILABLE,
            ClientError::Differs(_) | ClientError::NoNode => false,
        }
    }
}

/// A configured peer of a node, as `GET /peers` shows it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Neighbour {
    /// The peer's address.
    pub url: String,
    /// The peer's last reported status; none if it does not answer.
    #[serde(flatten)]
    pub status: Option<Status>,
}

/// A client of the first node that answers. It stays with that node until it stops answering, or until [`Client::active_state`] switches to
/// an active one.
pub struct Client {
    callers: Vec<Caller>,
    /// Index of the caller whose node answered last.
    first: AtomicUsize,
}

impl Client {
    /// A client for the nodes at these URLs, of which there is at least one. Connects when it is first used.
    pub fn new(world: &World, key: sign::Key, tls: &Tls, urls: impl IntoIterator<Item = NodeUrl>) -> Self {
        // A fresh id, so that no call number was ever used with it.
        let signer = Arc::new(Signer::new(key, NodeId(u128::from_le_bytes(world.random.id())), 1));
        let caller = |url| Caller::new(world.clone(), url, tls.clone(), signer.clone());
        Client { callers: urls.into_iter().map(caller).collect(), first: AtomicUsize::new(0) }
    }

    /// All callers with their indexes, beginning with the one whose node answered last.
    fn callers(&self) -> impl Iterator<Item = (usize, &Caller)> {
        let first = self.first.load(Ordering::Relaxed);
        let (before, after) = self.callers.split_at(first);
        (first..).zip(after).chain(before.iter().enumerate())
    }

    /// The state of the first node that answers.
    pub async fn state(&self) -> Result<StateReport, ClientError> {
        self.first_state(|_| true).await
    }

    /// The state of the first active node, or else of the first node that answers. Further reads go to the same node, because a node that
    /// is not active also answers reads, but may lack entries that the others have.
    pub async fn active_state(&self) -> Result<StateReport, ClientError> {
        self.first_state(|here| here.status.state == State::Active).await
    }

    /// The state of the first node that `is_wanted`, or else of the first node that answers.
    async fn first_state(&self, is_wanted: fn(&StateReport) -> bool) -> Result<StateReport, ClientError> {
        let (mut found, mut last) = (None, None);
        for (at, caller) in self.callers() {
            match caller.fetch_state(READ_TIMEOUT).await {
                Ok(here) if is_wanted(&here) => {
                    found = Some((at, here));
                    break;
                }
                Ok(here) => _ = found.get_or_insert((at, here)),
                Err(error) => last = Some(error),
            }
        }
        let (at, here) = found.ok_or_else(|| last.map_or(ClientError::NoNode, ClientError::Call))?;
        self.first.store(at, Ordering::Relaxed);
        Ok(here)
    }

    /// The peers of the first node that answers.
    pub async fn peers(&self) -> Result<Vec<Neighbour>, ClientError> {
        self.read("/peers").await
    }

    /// An entry; none if there is no value.
    pub async fn get(&self, key: &Key) -> Result<Option<Entry>, ClientError> {
        match self.read(&at(key)).await {
            Err(ClientError::Refused(_, StatusCode::NOT_FOUND, _)) => Ok(None),
            answered => answered.map(Some),
        }
    }

    /// All entries whose keys begin with `prefix`, in their order.
    pub async fn list(&self, prefix: &str) -> Result<Vec<Entry>, ClientError> {
        let mut all: Vec<Entry> = Vec::new();
        loop {
            let after = all.last().map_or("", |last| last.key.as_str());
            let query = format!("/keys?prefix={}&after={}", path::encoded(prefix), path::encoded(after));
            let page: Vec<Entry> = self.read(&query).await?;
            // A node that ignores `after` would answer without end.
            let is_next =
                page.first().is_some_and(|first| all.last().is_none_or(|last| last.key < first.key));
            if !is_next {
                return Ok(all);
            }
            all.extend(page);
        }
    }

    /// Writes a value, which expires after `ttl_ms` milliseconds, or never.
    pub async fn put(
        &self,
        key: &Key,
        value: Value,
        ttl_ms: Option<u64>,
        only_if: If,
    ) -> Result<Version, ClientError> {
        let body = json(&Put { value: Some(value), ttl_ms, only_if });
        self.write(&HttpCall::new(Method::PUT, at(key), body)).await
    }

    /// Deletes a key. None if there is no value.
    pub async fn remove(&self, key: &Key, only_if: If) -> Result<Option<Version>, ClientError> {
        match self.write(&HttpCall::new(Method::DELETE, at(key), json(&Delete { only_if }))).await {
            Err(ClientError::Refused(_, StatusCode::NOT_FOUND, _)) => Ok(None),
            written => written.map(Some),
        }
    }

    /// The value of the header `Authorization` with which somebody else can make one call to the first node.
    pub async fn sign(&self, method: Method, path: &str, body: &[u8]) -> Result<String, ClientError> {
        let caller = self.callers.first().ok_or(ClientError::NoNode)?;
        caller.fetch_state(READ_TIMEOUT).await?;
        let token = caller.token(&HttpCall::new(method, path, body.to_vec()));
        Ok(token.ok_or_else(|| CallError::Strange(caller.url().clone()))?)
    }

    async fn read<T: for<'a> Deserialize<'a>>(&self, path: &str) -> Result<T, ClientError> {
        let sent = HttpCall::new(Method::GET, path, Vec::new());
        let mut last = None;
        for (at, caller) in self.callers() {
            match ask(caller, &sent, READ_TIMEOUT).await {
                Err(
                    error @ (ClientError::Call(_)
                    | ClientError::Refused(_, StatusCode::SERVICE_UNAVAILABLE, _)),
                ) => {
                    last = Some(error);
                }
                answered => {
                    self.first.store(at, Ordering::Relaxed);
                    return answered;
                }
            }
        }
        Err(last.unwrap_or(ClientError::NoNode))
    }

    async fn write(&self, sent: &HttpCall) -> Result<Version, ClientError> {
        let mut last = None;
        for (at, caller) in self.callers() {
            // A frozen node should fail here, before it receives a write that it might carry out much later.
            if let Err(error) = caller.find(READ_TIMEOUT).await {
                last = Some(error.into());
                continue;
            }
            match ask::<Written>(caller, sent, WRITE_TIMEOUT).await {
                Ok(Written { version }) => {
                    self.first.store(at, Ordering::Relaxed);
                    return Ok(version);
                }
                Err(error) if error.may_retry_elsewhere() => last = Some(error),
                Err(error) => return Err(error),
            }
        }
        Err(last.unwrap_or(ClientError::NoNode))
    }
}

fn at(key: &Key) -> String {
    format!("/keys/{}", path::encoded(key.as_str()))
}

async fn ask<T: for<'a> Deserialize<'a>>(
    caller: &Caller,
    sent: &HttpCall,
    limit: Duration,
) -> Result<T, ClientError> {
    let mut answer = caller.call(sent, limit).await;
    if matches!(&answer, Ok(Answer { status: StatusCode::UNAUTHORIZED, .. })) {
        // The node has restarted since it was last asked, or its machine was suspended.
        caller.fetch_state(READ_TIMEOUT).await?;
        answer = caller.call(sent, limit).await;
    }
    let Answer { status, body } = answer.inspect_err(|_| caller.mark_stale())?;
    if status == StatusCode::OK {
        return serde_json::from_slice(&body).map_err(|_| CallError::Strange(caller.url().clone()).into());
    }
    let refused: Option<Refused> = serde_json::from_slice(&body).ok();
    let Refused { error, version } = refused.ok_or_else(|| CallError::Strange(caller.url().clone()))?;
    match status {
        StatusCode::CONFLICT => Err(ClientError::Differs(version.flatten())),
        _ => Err(ClientError::Refused(caller.url().clone(), status, error)),
    }
}
