//! Follows topics, and publishes to them. The page is a client of the brokers like any other, with the rights of the key.

use std::time::Duration;

use bytes::Bytes;
use data_encoding::BASE64;
use futures_util::StreamExt;
use futures_util::stream::unfold;
use gossamer_broker::codec::properties::{Key, Properties, Value};
use gossamer_broker::codec::topic::{is_filter, is_topic};
use gossamer_client::topics::{Brokers, FROM, Message, Topics};
use gossamer_proto::serving::http::{set_header, streamed};
use gossamer_proto::serving::source::Source;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::answer::status;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::session::Session;

/// How long a broker may take to let the page in, and to acknowledge a message.
const BROKER_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest time without an event for the browser, so that both sides notice when the other is gone.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(15);

/// Longest name of an author, in bytes.
const MAX_AUTHOR_BYTES: usize = 100;

#[derive(Deserialize)]
pub(crate) struct Publish {
    topic: String,
    text: String,
    #[serde(default)]
    retain: bool,
    /// The name of its author.
    from: Option<String>,
}

/// A message as a browser gets it. Fields are only ever added.
#[derive(Serialize)]
struct MessageEvent<'a> {
    topic: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    base64: Option<String>,
    retained: bool,
    /// When it has arrived. A subscriber does not learn when a retained message was published.
    at_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<&'a str>,
    /// How many messages are missing before it.
    #[serde(skip_serializing_if = "is_zero")]
    lost: u64,
}

fn is_zero(lost: &u64) -> bool {
    *lost == 0
}

/// One server-sent event. The JSON fits on one line, because line breaks in its strings are escaped.
fn event(message: &Message, at_ms: u64) -> Bytes {
    let text = str::from_utf8(&message.payload).ok();
    let message_event = MessageEvent {
        topic: &message.topic,
        text,
        base64: text.is_none().then(|| BASE64.encode(&message.payload)),
        retained: message.is_kept,
        at_ms: (!message.is_kept).then_some(at_ms),
        from: message.from.as_deref(),
        lost: message.lost,
    };
    serde_json::to_string(&message_event)
        .map_or_else(|_| Bytes::new(), |json| format!("data: {json}\n\n").into())
}

impl Page {
    /// `GET /api/topics`: messages as server-sent events, for as long as the browser listens and its session lasts.
    pub(crate) async fn follow_topics(
        &self,
        session: &Session,
        source: Source,
        filter: &str,
    ) -> Result<Response<Body>, Refusal> {
        if !is_filter(filter) {
            return Err(Refusal::invalid("write a topic such as home/1, home/+ or home/#"));
        }
        let permit = self.follower(source)?;
        let (trust, token) = (self.clients.config().trust.clone(), self.clients.token());
        let mut topics = Topics::new(Brokers::new(session.client.clone()), BROKER_TIMEOUT);
        timeout(BROKER_TIMEOUT, topics.subscribe(filter)).await.map_err(|_| late())??;
        let (clock, until_ms) = (self.world.clock.clone(), session.id.map(|id| id.until_ms));
        let begun = Bytes::from_static(b": following\n\n");
        let events = unfold((topics, permit, Some(begun)), move |(mut topics, permit, begun)| {
            let (clock, trust, token) = (clock.clone(), trust.clone(), token.clone());
            async move {
                let event = match begun {
                    Some(begun) => begun,
                    None => match timeout(HEARTBEAT_INTERVAL, topics.next()).await {
                        Ok(Ok(message)) => event(&message, clock.unix_ms()),
                        Ok(Err(_)) => return None,
                        Err(_) => Bytes::from_static(b": still here\n\n"),
                    },
                };
                // A new token ends all sessions. The broker does not notice that: it knows the user by a key, or as this machine.
                if trust.token() != token {
                    return None;
                }
                if until_ms.is_some_and(|until_ms| until_ms <= clock.unix_ms()) {
                    return None;
                }
                Some((Ok::<_, std::io::Error>(event), (topics, permit, None)))
            }
        });
        let events = events.take_until(self.sign_outs.clone().wait_for(session.id));
        let mut response = streamed("text/event-stream", events);
        // Otherwise nginx holds messages back until its buffer is full.
        set_header(response.headers_mut(), "x-accel-buffering", "no");
        Ok(response)
    }

    /// `POST /api/topics`.
    pub(crate) async fn publish(
        &self,
        session: &Session,
        request: Publish,
    ) -> Result<Response<Body>, Refusal> {
        let Publish { topic, text, retain, from } = request;
        if !is_topic(&topic) {
            return Err(Refusal::invalid("a message has one topic, without + and #"));
        }
        let mut topics = Topics::new(Brokers::new(session.client.clone()), BROKER_TIMEOUT);
        let from = from
            .filter(|from| from.len() <= MAX_AUTHOR_BYTES && !from.contains('\0'))
            .map(|from| Value::Pair(FROM.to_owned(), from));
        let properties =
            from.map_or_else(Properties::default, |from| Properties::default().with(Key::User, from));
        let published = topics.publish(&topic, text.into(), retain, properties);
        // If a broker has the message and does not confirm it, the client says so after [`BROKER_TIMEOUT`].
        timeout(2 * BROKER_TIMEOUT, published).await.map_err(|_| late())??;
        Ok(status(StatusCode::NO_CONTENT))
    }
}

fn late() -> Refusal {
    Refusal::new(RefusalKind::Unavailable, "no broker of the cluster answers")
}
