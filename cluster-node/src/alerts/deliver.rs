//! Checks a new receiver, and sends one message to a receiver of any kind.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use data_encoding::BASE64;
use gossamer_proto::v1::{AlertReceiver, ReceiverKind, SentAlert};
use http_body_util::Full;
use hyper::{Method, header};
use tokio::time::timeout;

use super::mail::Route;
use super::message::{Event, Message};
use crate::context::NodeContext;
use crate::outbound::reach::{self, Reach};
use crate::outbound::{HttpSender, Schemes, Url};

/// How long one attempt may take in all.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(45);

pub(super) const NO_USER_IN_URL: &str =
    "the URL must not contain a user or password: give the user with --user, which asks for the password";

const WEB: Schemes = Schemes {
    known: Schemes::HTTP,
    if_other: "a receiver URL must begin with http:// or https://, or smtp:// or smtps:// with --to",
    if_user: NO_USER_IN_URL,
};

/// A message that a receiver has accepted, but perhaps not for all of its recipients.
#[derive(Debug, Default)]
pub(super) struct Delivery {
    /// Why some have not got it.
    pub refusal: Option<String>,
    /// Those of them for whom the server has asked to try again later.
    pub deferred: Vec<String>,
    /// Whether it has refused some for good.
    pub has_rejected: bool,
}

impl Delivery {
    /// Fails unless all have got it.
    pub(super) fn check_complete(&self) -> Result<(), String> {
        self.refusal.clone().map_or(Ok(()), Err)
    }
}

/// Checks a receiver before it is added, and fills in its host. Nothing is sent.
pub(crate) async fn complete_receiver(
    node: &NodeContext,
    receiver: &mut AlertReceiver,
) -> Result<(), String> {
    receiver.check().map_err(|error| error.to_string())?;
    if !receiver.user.is_empty() && receiver.password.is_empty() {
        return Err("a user needs a password".to_owned());
    }
    if receiver.user.is_empty() && !receiver.password.is_empty() {
        if receiver.kind() == ReceiverKind::Mail {
            return Err("a mail server requires a user and password, not an access token".to_owned());
        }
        if !receiver.password.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err("an access token may contain only visible ASCII characters".to_owned());
        }
    }
    let url = match receiver.kind() {
        ReceiverKind::Mail => Route::of(receiver)?.url,
        _ if !receiver.to.is_empty() || !receiver.from.is_empty() => {
            return Err("only mail has a sender and recipients".to_owned());
        }
        _ => Url::parse(&receiver.url, &WEB)?,
    };
    reach::allowed(node, &Reach::Alerts, &url.addr).await?;
    receiver.host = url.addr;
    Ok(())
}

/// Sends a test, and notes the result as that of any other attempt.
pub(crate) async fn test_receiver(
    node: &Arc<NodeContext>,
    receiver: &AlertReceiver,
    limit: Duration,
) -> Result<(), String> {
    let (poster, message) = (HttpSender::new(node, Reach::Alerts), Message::test(node));
    let result = deliver_within(limit, &poster, receiver, &message).await;
    let result = result.and_then(|delivery| delivery.check_complete());
    node.alerts.ledger().told(receiver.number).note_attempt(&result, &BTreeSet::new());
    if result.is_ok() && receiver.kind() != ReceiverKind::Heartbeat {
        note_sent(node, receiver, &message);
    }
    result
}

/// Adds a message that was accepted to those that people can read.
pub(super) fn note_sent(node: &NodeContext, receiver: &AlertReceiver, message: &Message) {
    let unix_ms = node.world.clock.unix_ms();
    node.alerts.note_sent(SentAlert {
        unix_ms,
        receiver: receiver.name.clone(),
        title: message.title.clone(),
    });
}

/// Checks that the receiver accepts connections.
pub(super) async fn knock(poster: &HttpSender, receiver: &AlertReceiver) -> Result<(), String> {
    let url = match receiver.kind() {
        ReceiverKind::Mail => Route::of(receiver)?.url,
        _ => Url::parse(&receiver.url, &WEB)?,
    };
    Box::pin(poster.connect(&url)).await.map(drop)
}

/// Sends a message. A heartbeat has none of its words.
pub(super) async fn deliver(
    poster: &HttpSender,
    receiver: &AlertReceiver,
    message: &Message,
) -> Result<Delivery, String> {
    deliver_within(ATTEMPT_TIMEOUT, poster, receiver, message).await
}

async fn deliver_within(
    limit: Duration,
    poster: &HttpSender,
    receiver: &AlertReceiver,
    message: &Message,
) -> Result<Delivery, String> {
    let sent = async {
        match receiver.kind() {
            ReceiverKind::Mail => Box::pin(Route::of(receiver)?.send(poster, message)).await,
            _ => Box::pin(post(poster, receiver, message)).await.map(|()| Delivery::default()),
        }
    };
    let late = |_| Err(format!("{} did not answer within {} s", receiver.host, limit.as_secs()));
    timeout(limit, sent).await.unwrap_or_else(late)
}

async fn post(poster: &HttpSender, receiver: &AlertReceiver, message: &Message) -> Result<(), String> {
    let url = Url::parse(&receiver.url, &WEB)?;
    let (mut request, body) = match receiver.kind() {
        ReceiverKind::Heartbeat => (url.request(Method::GET), Bytes::new()),
        ReceiverKind::Json => {
            let request = url.request(Method::POST).header(header::CONTENT_TYPE, "application/json");
            (request, message.json.to_string().into())
        }
        _ => {
            let (priority, tag) = match message.event {
                _ if message.is_grave => ("high", "rotating_light"),
                Event::Alert | Event::Reminder => ("default", "warning"),
                Event::Over | Event::Test => ("default", "white_check_mark"),
            };
            let request = url
                .request(Method::POST)
                .header(header::CONTENT_TYPE, "text/plain; charset=utf-8")
                .header("title", encode_header(&message.title))
                .header("priority", priority)
                .header("tags", tag);
            (request, message.text.clone().into())
        }
    };
    if !receiver.user.is_empty() {
        let login = BASE64.encode(format!("{}:{}", receiver.user, receiver.password).as_bytes());
        request = request.header(header::AUTHORIZATION, format!("Basic {login}"));
    } else if !receiver.password.is_empty() {
        request = request.header(header::AUTHORIZATION, format!("Bearer {}", receiver.password));
    }
    let answer =
        poster.fetch(&url, request.body(Full::new(body)).map_err(|error| error.to_string())?).await?;
    find_refusal(&answer).map_or(Ok(()), |why| Err(format!("{} answered {why}", url.addr)))
}

/// Recognizes the refusals that some services send with the status 200.
fn find_refusal(body: &[u8]) -> Option<&'static str> {
    if body.trim_ascii() == b"OK (not found)" {
        return Some("\"not found\": it has no such check, so nobody watches this URL");
    }
    let json: serde_json::Value = serde_json::from_slice(body).ok()?;
    (json["ok"] == false).then_some("\"ok\": false")
}

/// Makes a line ASCII, by RFC 2047.
fn encode_header(line: &str) -> String {
    if line.is_ascii() { line.to_owned() } else { format!("=?UTF-8?B?{}?=", BASE64.encode(line.as_bytes())) }
}
