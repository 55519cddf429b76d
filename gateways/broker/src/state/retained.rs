//! Retained messages: the last one of each topic, for later subscribers.
//!
//! Every broker has all of them. Of two messages for the same topic, all brokers keep the one with the higher stamp. This needs no clock: a
//! broker gives each message a stamp that is higher than all that it has seen.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use gossamer_proto::limits::TOPIC_KEPT_BYTES;
use tokio::time::Instant;

use crate::message::Message;
use crate::topic::{covers, literal};

/// How long it is remembered that a message was removed. Brokers that were cut off for longer may bring it back.
const TOMBSTONE_RETENTION: Duration = Duration::from_secs(3600);

#[derive(Default)]
pub(super) struct RetainedMessages {
    /// By topic. A message with an empty payload is a tombstone: it marks a removal.
    messages: BTreeMap<Box<str>, (Arc<Message>, Instant)>,
    bytes: usize,
    /// The highest stamp that was seen.
    pub(super) stamp: u64,
    /// Whether something has changed since they were last saved.
    pub(super) is_changed: bool,
}

impl RetainedMessages {
    /// Replaces the message of a topic. Returns false if the present one is later, or if there is no room. Without room, the topic is
    /// left without a message, because later subscribers would take the earlier one for the present state.
    pub(super) fn keep(&mut self, message: &Arc<Message>, now: Instant) -> bool {
        self.stamp = self.stamp.max(message.stamp);
        let order = |message: &Message| (message.stamp, message.source);
        let known = self.messages.get(&message.topic).map(|(known, _)| known);
        if known.is_some_and(|known| order(known) >= order(message)) {
            return false;
        }
        let freed = known.map_or(0, |known| known.bytes());
        // A removal is accepted even if there is no room.
        let removes = known.is_some() && message.payload.is_empty();
        if self.bytes - freed + message.bytes() > TOPIC_KEPT_BYTES && !removes {
            self.bytes -= freed;
            self.is_changed |= self.messages.remove(&message.topic).is_some();
            return false;
        }
        self.bytes = self.bytes - freed + message.bytes();
        self.messages.insert(message.topic.clone(), (message.clone(), now));
        self.is_changed = true;
        true
    }

    /// The messages of all topics that a filter matches.
    pub(super) fn matching(&self, filter: &str, now: Instant) -> impl Iterator<Item = &Arc<Message>> {
        let beginning = literal(filter);
        let all = self.after(beginning, true).take_while(move |message| message.topic.starts_with(beginning));
        let is_wanted = move |message: &&Arc<Message>| {
            !message.payload.is_empty() && !message.has_expired(now) && covers(filter, &message.topic)
        };
        all.filter(is_wanted)
    }

    /// All messages after `topic`, including tombstones, in topic order. With `is_included`, the range starts at `topic` itself.
    pub(super) fn after(&self, topic: &str, is_included: bool) -> impl Iterator<Item = &Arc<Message>> {
        let from = if is_included { Bound::Included(topic) } else { Bound::Excluded(topic) };
        self.messages.range::<str, _>((from, Bound::Unbounded)).map(|(_, (message, _))| message)
    }

    pub(super) fn len(&self) -> usize {
        self.messages.len()
    }

    /// Forgets what has expired or was removed long ago.
    pub(super) fn sweep(&mut self, now: Instant) {
        let bytes = &mut self.bytes;
        self.messages.retain(|_, (message, since)| {
            let is_old = message.payload.is_empty() && *since + TOMBSTONE_RETENTION < now;
            let is_gone = is_old || message.has_expired(now);
            *bytes -= if is_gone { message.bytes() } else { 0 };
            !is_gone
        });
    }
}
