//! Writes answers and messages to a client.

use std::collections::HashMap;
use std::sync::Arc;

use tokio::io::AsyncWrite;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout};

use super::send_buffer::SendBuffer;
use super::{Client, End};
use crate::codec::packet::{Version, reason};
use crate::codec::properties::{Key, Properties, Value};
use crate::codec::{Delivery, encode, encode_delivery, encode_head};
use crate::state::{CLIENT_STALL_TIMEOUT, Outgoing, OutgoingMessage};
use crate::{BrokerContext, ID, LOST};

/// A payload of at least this many bytes is shared among the clients that get it, instead of being copied for each.
const LARGE_PAYLOAD_BYTES: usize = 64 << 10;

pub(super) async fn run(
    context: &Arc<BrokerContext>,
    client: &Client,
    writer: &mut (impl AsyncWrite + Unpin),
    send_buffer: &mut SendBuffer,
) -> End {
    let (mut outgoing, mut aliases) = (Outgoing::default(), HashMap::new());
    loop {
        let now = Instant::now();
        if !context.state().take(client.by, now, &mut outgoing) {
            return End::ByBroker(reason::TAKEN_OVER);
        }
        // Reserved at once, as the buffer would otherwise be copied each time it grows.
        let messages = outgoing.messages.iter().map(|outgoing_message| &outgoing_message.message);
        let copied = messages.filter(|message| message.payload.len() < LARGE_PAYLOAD_BYTES);
        send_buffer.end().reserve(copied.map(|message| message.bytes()).sum());
        outgoing.replies.drain(..).for_each(|packet| encode(&packet, client.version, send_buffer.end()));
        for at in 0..outgoing.messages.len() {
            let before = send_buffer.len();
            put(&outgoing.messages[at], client, &mut aliases, now, send_buffer);
            if send_buffer.len() - before > client.max_packet_bytes {
                send_buffer.truncate(before);
                context.state().leave_out(client.by, &mut outgoing.messages[at..]);
            }
        }
        outgoing.messages.clear();
        let sent = match timeout(CLIENT_STALL_TIMEOUT, send_buffer.send(writer)).await {
            Ok(sent) => sent,
            Err(_) => {
                context.state().mark_stuck(client.by);
                send_buffer.send(writer).await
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
            *send_buffer = SendBuffer::default();
            client.signal.woken().await;
        }
    }
}

fn put(
    outgoing_message: &OutgoingMessage,
    client: &Client,
    aliases: &mut HashMap<Box<str>, u32>,
    now: Instant,
    into: &mut SendBuffer,
) {
    let (message, version) = (&outgoing_message.message, client.version);
    let (mut topic, mut own) = (&*message.topic, Properties::default());
    if version == Version::V5 {
        if let Some((alias, is_known)) = alias(topic, aliases, client.aliases) {
            own = own.with_number(Key::Alias, alias);
            topic = if is_known { "" } else { topic };
        }
        for id in &outgoing_message.ids {
            own = own.with_number(Key::SubscriptionId, *id);
        }
        if let Some(expires) = message.expires {
            // Rounded up, as 0 would say that it has expired.
            let left_s = expires.saturating_duration_since(now).as_millis().div_ceil(1000);
            own = own.with_number(Key::MessageExpiry, left_s as u32);
        }
        if outgoing_message.lost > 0 {
            own = own.with(Key::User, Value::Pair(LOST.to_owned(), outgoing_message.lost.to_string()));
        }
        if client.tells_ids && !outgoing_message.is_shared {
            let id = format!("{}-{}", message.source, message.number);
            own = own.with(Key::User, Value::Pair(ID.to_owned(), id));
        }
    }
    let delivery = Delivery {
        is_again: outgoing_message.is_again,
        qos: outgoing_message.qos,
        retain: outgoing_message.retain,
        id: outgoing_message.id,
        topic,
        properties: &message.properties,
        own: &own,
        payload: &message.payload,
    };
    if message.payload.len() < LARGE_PAYLOAD_BYTES {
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
