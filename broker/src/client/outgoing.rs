//! Writes answers and messages to a client.

use std::collections::HashMap;
use std::sync::Arc;

use tokio::io::AsyncWrite;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout};

use super::send_buffer::Leaving;
use super::{Client, End};
use crate::codec::packet::{Version, reason};
use crate::codec::properties::{Key, Properties, Value};
use crate::codec::{Delivery, encode, encode_delivery, encode_head};
use crate::state::{Outgoing, STUCK, Sending};
use crate::{ID, LOST, Shared};

/// Length in bytes from which content is not copied for each client that gets it.
const LARGE_BYTES: usize = 64 << 10;

pub(super) async fn run(
    shared: &Arc<Shared>,
    client: &Client,
    writer: &mut (impl AsyncWrite + Unpin),
    leaving: &mut Leaving,
) -> End {
    let (mut outgoing, mut aliases) = (Outgoing::default(), HashMap::new());
    loop {
        let now = Instant::now();
        if !shared.state().take(client.by, now, &mut outgoing) {
            return End::Ended(reason::TAKEN_OVER);
        }
        // Reserved at once, as the buffer would otherwise be copied each time it grows.
        let messages = outgoing.messages.iter().map(|sending| &sending.message);
        let copied = messages.filter(|message| message.payload.len() < LARGE_BYTES);
        leaving.end().reserve(copied.map(|message| message.bytes()).sum());
        outgoing.replies.drain(..).for_each(|packet| encode(&packet, client.version, leaving.end()));
        for at in 0..outgoing.messages.len() {
            let before = leaving.len();
            put(&outgoing.messages[at], client, &mut aliases, now, leaving);
            if leaving.len() - before > client.most {
                leaving.truncate(before);
                shared.state().leave_out(client.by, &mut outgoing.messages[at..]);
            }
        }
        outgoing.messages.clear();
        let sent = match timeout(STUCK, leaving.send(writer)).await {
            Ok(sent) => sent,
            Err(_) => {
                shared.state().mark_stuck(client.by);
                leaving.send(writer).await
            }
        };
        if sent.is_err() {
            return End::Broken;
        }
        if outgoing.has_more {
            // Yields, so that one long queue does not stall other clients.
            yield_now().await;
        } else {
            // Frees the send buffer while the client is idle.
            *leaving = Leaving::default();
            client.signal.woken().await;
        }
    }
}

fn put(
    sending: &Sending,
    client: &Client,
    aliases: &mut HashMap<Box<str>, u32>,
    now: Instant,
    into: &mut Leaving,
) {
    let (message, version) = (&sending.message, client.version);
    let (mut topic, mut own) = (&*message.topic, Properties::default());
    if version == Version::V5 {
        if let Some((alias, is_known)) = alias(topic, aliases, client.aliases) {
            own = own.with_number(Key::Alias, alias);
            topic = if is_known { "" } else { topic };
        }
        for id in &sending.ids {
            own = own.with_number(Key::SubscriptionId, *id);
        }
        if let Some(expires) = message.expires {
            // Rounded up, as 0 would say that it has expired.
            let left_s = expires.saturating_duration_since(now).as_millis().div_ceil(1000);
            own = own.with_number(Key::MessageExpiry, left_s as u32);
        }
        if sending.lost > 0 {
            own = own.with(Key::User, Value::Pair(LOST.to_owned(), sending.lost.to_string()));
        }
        if client.tells_ids && !sending.is_shared {
            let id = format!("{}-{}", message.source, message.number);
            own = own.with(Key::User, Value::Pair(ID.to_owned(), id));
        }
    }
    let delivery = Delivery {
        is_again: sending.is_again,
        qos: sending.qos,
        retain: sending.retain,
        id: sending.id,
        topic,
        properties: &message.properties,
        own: &own,
        payload: &message.payload,
    };
    if message.payload.len() < LARGE_BYTES {
        return encode_delivery(&delivery, version, into.end());
    }
    encode_head(&delivery, version, into.end());
    into.share(message.payload.clone());
}

/// The alias of a topic, and whether the client knows it already. Only the first `most` topics get one.
fn alias(topic: &str, aliases: &mut HashMap<Box<str>, u32>, most: usize) -> Option<(u32, bool)> {
    if let Some(alias) = aliases.get(topic) {
        return Some((*alias, true));
    }
    let alias = aliases.len() + 1;
    (alias <= most).then(|| {
        aliases.insert(topic.into(), alias as u32);
        (alias as u32, false)
    })
}
