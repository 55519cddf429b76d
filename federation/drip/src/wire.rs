//! Messages as HTTP calls: paths and headers follow the DRiP drafts, bodies are JSON.

use hyper::header::HeaderValue;
use hyper::{HeaderMap, Method, StatusCode};
use serde::{Deserialize, Serialize};

use crate::entry::{Entry, If, Value, Version};
use crate::id::{Digest, NodeId};
use crate::member::{FloodId, Message, Status, Transaction};
use crate::store::BUCKETS;

/// Longest body of a call, in bytes.
pub const MAX_BODY_BYTES: usize = 64 << 10;

const NODE_HEADER: &str = "drip-node-id";
const COUNTER_HEADER: &str = "drip-node-counter";
/// In the drafts, a writer may restart its counter, and says so in this header. Our counters never go back, so nodes send `false` and do
/// not read it.
const RESET_HEADER: &str = "drip-node-counter-reset";
const TRANSACTION_HEADER: &str = "drip-transaction-type";
const COMPLETE_HEADER: &str = "drip-sync-complete";
const HOPS_HEADER: &str = "drip-hops";

/// The refusal of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The status of the answer.
    pub status: StatusCode,
    /// The reason, for people.
    pub error: String,
}

impl Refusal {
    /// Creates a refusal with this status and reason.
    pub fn new(status: StatusCode, error: impl ToString) -> Self {
        Refusal { status, error: error.to_string() }
    }

    fn bad(error: impl ToString) -> Self {
        Refusal::new(StatusCode::BAD_REQUEST, error)
    }
}

/// The HTTP request of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpCall {
    /// The method.
    pub method: Method,
    /// The path, with its query.
    pub path: String,
    /// The headers with names that begin with `DRiP-`.
    pub headers: HeaderMap,
    /// The body; JSON, if it is not empty.
    pub body: Vec<u8>,
}

impl HttpCall {
    /// A call without headers.
    pub fn new(method: Method, path: impl Into<String>, body: Vec<u8>) -> Self {
        HttpCall { method, path: path.into(), headers: HeaderMap::new(), body }
    }
}

/// What a path stands for. Ids are still text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route<'a> {
    /// `GET /state`
    State,
    /// `GET /peers`
    Peers,
    /// `GET /keys`
    Keys,
    /// `/keys/KEY`, with GET, PUT or DELETE.
    Key(&'a str),
    /// A call that only a peer may make.
    Peer(PeerRoute<'a>),
}

/// A call that only a peer may make.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerRoute<'a> {
    /// `POST /heartbeat/node/:id`
    Heartbeat(&'a str),
    /// `POST /node/:id/active`
    Active(&'a str),
    /// `POST /node/:id/inactive`
    Inactive(&'a str),
    /// `POST /voting`
    Voting,
    /// `POST /votingphase/node/:id/response/yes` or `no`, and the other paths that the drafts have for it.
    Answer(&'a str, bool),
    /// `POST /commit`
    Commit,
    /// `PUT /sync/node/:id`, or POST.
    Sync(&'a str),
}

impl<'a> Route<'a> {
    /// Finds what a path stands for. It must not contain the query.
    pub fn of(method: &Method, path: &'a str) -> Option<Route<'a>> {
        if let Some(key) = path.strip_prefix("/keys/") {
            return [Method::GET, Method::PUT, Method::DELETE].contains(method).then_some(Route::Key(key));
        }
        let parts: Vec<&str> = path.strip_prefix('/')?.split('/').collect();
        let peer = match (method.as_str(), &parts[..]) {
            ("GET", ["state"]) => return Some(Route::State),
            ("GET", ["peers"]) => return Some(Route::Peers),
            ("GET", ["keys"]) => return Some(Route::Keys),
            ("POST", ["heartbeat", "node", id]) => PeerRoute::Heartbeat(id),
            ("POST", ["node", id, "active"]) => PeerRoute::Active(id),
            ("POST", ["node", id, "inactive"]) => PeerRoute::Inactive(id),
            ("POST", ["voting"]) => PeerRoute::Voting,
            (
                "POST",
                ["votingphase", "node", id, "response", answer @ ("yes" | "no")]
                | ["voting", "peernode", id, "response", answer @ ("yes" | "no")]
                | ["node", id, "response", answer @ ("yes" | "no")],
            ) => PeerRoute::Answer(id, *answer == "yes"),
            ("POST", ["commit"]) => PeerRoute::Commit,
            ("PUT" | "POST", ["sync", "node", id]) => PeerRoute::Sync(id),
            _ => return None,
        };
        Some(Route::Peer(peer))
    }
}

/// A call of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerCall {
    /// A message for the state machine.
    Message(Message),
    /// The status of the peer. The answer is the status of the receiver.
    Heartbeat(Status),
    /// The peer has started.
    Active,
    /// The peer stops.
    Inactive,
}

#[derive(Serialize, Deserialize)]
struct Buckets {
    buckets: Vec<Digest>,
}

impl PeerCall {
    /// Encodes this as an HTTP request from the node `from`.
    pub fn encode(&self, from: NodeId) -> HttpCall {
        let post = |path: String, body| HttpCall::new(Method::POST, path, body);
        match self {
            PeerCall::Heartbeat(status) => post(format!("/heartbeat/node/{from}"), json(status)),
            PeerCall::Active => post(format!("/node/{from}/active"), Vec::new()),
            PeerCall::Inactive => post(format!("/node/{from}/inactive"), Vec::new()),
            PeerCall::Message(Message::Voting { flood, hops, entry }) => {
                let mut sent = post("/voting".to_owned(), json(entry));
                name(&mut sent.headers, *flood, Some(*hops), Some(Transaction::Update));
                sent
            }
            PeerCall::Message(Message::Answer { flood, yes }) => {
                let answer = if *yes { "yes" } else { "no" };
                let mut sent = post(format!("/votingphase/node/{from}/response/{answer}"), Vec::new());
                name(&mut sent.headers, *flood, None, None);
                sent
            }
            PeerCall::Message(Message::Commit { flood, hops, transaction, entries }) => {
                let mut sent = post("/commit".to_owned(), json(&entries[..]));
                name(&mut sent.headers, *flood, Some(*hops), Some(*transaction));
                sent
            }
            PeerCall::Message(Message::Sync { buckets }) => {
                let body = buckets
                    .as_ref()
                    .map_or_else(Vec::new, |buckets| json(&Buckets { buckets: buckets.to_vec() }));
                HttpCall::new(Method::PUT, format!("/sync/node/{from}"), body)
            }
        }
    }

    /// Reads the call of the peer `from`.
    pub fn decode(
        route: PeerRoute<'_>,
        headers: &HeaderMap,
        body: &[u8],
        from: NodeId,
    ) -> Result<PeerCall, Refusal> {
        let is_sender = |id: &str| match id.parse::<NodeId>() {
            Ok(id) if id == from => Ok(()),
            Ok(_) => Err(Refusal::bad("the path names another node than the token")),
            Err(error) => Err(Refusal::bad(format!("the node in the path: {error}"))),
        };
        Ok(match route {
            PeerRoute::Heartbeat(id) => {
                is_sender(id)?;
                let status: Status = parsed(body)?;
                if status.node != from {
                    return Err(Refusal::bad("the body names another node than the token"));
                }
                PeerCall::Heartbeat(status)
            }
            PeerRoute::Active(id) => is_sender(id).map(|()| PeerCall::Active)?,
            PeerRoute::Inactive(id) => is_sender(id).map(|()| PeerCall::Inactive)?,
            PeerRoute::Voting => {
                let (flood, hops, entry) = (flood(headers)?, hops(headers)?, parsed(body)?);
                PeerCall::Message(Message::Voting { flood, hops, entry })
            }
            PeerRoute::Answer(id, yes) => {
                is_sender(id)?;
                PeerCall::Message(Message::Answer { flood: flood(headers)?, yes })
            }
            PeerRoute::Commit => {
                let (flood, hops, transaction) = (flood(headers)?, hops(headers)?, transaction(headers)?);
                let entries: Vec<Entry> = parsed(body)?;
                PeerCall::Message(Message::Commit { flood, hops, transaction, entries: entries.into() })
            }
            PeerRoute::Sync(id) => {
                is_sender(id)?;
                if body.is_empty() {
                    return Ok(PeerCall::Message(Message::Sync { buckets: None }));
                }
                let Buckets { buckets } = parsed(body)?;
                if buckets.len() != BUCKETS {
                    return Err(Refusal::bad(format!("there are {BUCKETS} buckets")));
                }
                PeerCall::Message(Message::Sync { buckets: Some(buckets.into()) })
            }
        })
    }
}

/// Adds the headers that identify a message.
fn name(headers: &mut HeaderMap, flood: FloodId, hops: Option<u32>, transaction: Option<Transaction>) {
    let id = HeaderValue::from_bytes(flood.node.to_string().as_bytes())
        .expect("hexadecimal digits are allowed in headers");
    headers.insert(NODE_HEADER, id);
    headers.insert(COUNTER_HEADER, flood.counter.into());
    headers.insert(RESET_HEADER, HeaderValue::from_static("false"));
    if let Some(hops) = hops {
        headers.insert(HOPS_HEADER, hops.into());
    }
    match transaction {
        Some(Transaction::Update) => {
            _ = headers.insert(TRANSACTION_HEADER, HeaderValue::from_static("update"))
        }
        Some(Transaction::Sync { complete }) => {
            headers.insert(TRANSACTION_HEADER, HeaderValue::from_static("sync"));
            headers
                .insert(COMPLETE_HEADER, HeaderValue::from_static(if complete { "true" } else { "false" }));
        }
        None => {}
    }
}

/// The value of a header; none if it is missing. A header that is there twice is refused, because its values may contradict each other.
fn header<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a str>, Refusal> {
    let mut values = headers.get_all(name).iter();
    let value = values.next().map(|value| value.to_str()).transpose();
    match (value, values.next()) {
        (Ok(value), None) => Ok(value),
        (_, Some(_)) => Err(Refusal::bad(format!("the header {name} is there twice"))),
        (Err(_), None) => Err(Refusal::bad(format!("the header {name} is not plain text"))),
    }
}

fn number<T: std::str::FromStr>(headers: &HeaderMap, name: &str) -> Result<Option<T>, Refusal> {
    let wrong = |_| Refusal::bad(format!("the header {name} has no valid number"));
    header(headers, name)?.map(|value| value.parse().map_err(wrong)).transpose()
}

fn flood(headers: &HeaderMap) -> Result<FloodId, Refusal> {
    let missing = |name: &str| Refusal::bad(format!("the header {name} is missing"));
    let node = number(headers, NODE_HEADER)?.ok_or_else(|| missing(NODE_HEADER))?;
    let counter = number(headers, COUNTER_HEADER)?.ok_or_else(|| missing(COUNTER_HEADER))?;
    Ok(FloodId { node, counter })
}

/// The number of relays so far. Nodes that know only the drafts do not send it.
fn hops(headers: &HeaderMap) -> Result<u32, Refusal> {
    Ok(number(headers, HOPS_HEADER)?.unwrap_or(0))
}

fn transaction(headers: &HeaderMap) -> Result<Transaction, Refusal> {
    match (header(headers, TRANSACTION_HEADER)?, header(headers, COMPLETE_HEADER)?) {
        (None | Some("update"), _) => Ok(Transaction::Update),
        (Some("sync"), None | Some("false")) => Ok(Transaction::Sync { complete: false }),
        (Some("sync"), Some("true")) => Ok(Transaction::Sync { complete: true }),
        (Some("sync"), _) => {
            Err(Refusal::bad(format!("the header {COMPLETE_HEADER} is neither true nor false")))
        }
        _ => Err(Refusal::bad(format!("the header {TRANSACTION_HEADER} is neither update nor sync"))),
    }
}

/// The body with which a client writes a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Put {
    /// The value; null deletes the key. The field must be there, so that no key is deleted by mistake.
    #[serde(deserialize_with = "Option::deserialize")]
    pub value: Option<Value>,
    /// The time to live in milliseconds. Without it, the entry never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
    /// The condition of the write.
    #[serde(default, rename = "if", skip_serializing_if = "is_any")]
    pub only_if: If,
}

/// The body with which a client deletes a key. It may be left out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Delete {
    /// The condition of the deletion.
    #[serde(default, rename = "if", skip_serializing_if = "is_any")]
    pub only_if: If,
}

fn is_any(only_if: &If) -> bool {
    *only_if == If::Any
}

/// The body of the answer to a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Written {
    /// The version that the key has now.
    pub version: Version,
}

/// The body of the answer to a call that is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refused {
    /// The reason, for people.
    pub error: String,
    /// With 409: the version that is there, null if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<Option<Version>>,
}

/// Reads JSON of a body.
pub fn parsed<T: for<'a> Deserialize<'a>>(body: &[u8]) -> Result<T, Refusal> {
    serde_json::from_slice(body).map_err(|error| Refusal::bad(format!("the body: {error}")))
}

/// Writes JSON for a body.
pub fn json(value: &(impl Serialize + ?Sized)) -> Vec<u8> {
    serde_json::to_vec(value).expect("everything that is sent has a form in JSON")
}

#[cfg(test)]
mod tests;
