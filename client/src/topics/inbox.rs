//! Buffers messages until the caller takes them. Drops duplicates, and counts the messages that are missing before each one.

use std::collections::{BTreeMap, VecDeque};

use gossamer_mqtt_codec::packet::Publish;
use gossamer_mqtt_codec::{ID, LOST};
use gossamer_proto::limits::TOPIC_KEPT_BYTES;

use super::message::{FROM, Message};

/// Maximum size of the messages that wait for the caller. All retained messages of the brokers may arrive while another filter is being
/// added.
const MAX_WAITING_BYTES: usize = TOPIC_KEPT_BYTES;

#[derive(Default)]
pub(super) struct Inbox {
    waiting: VecDeque<Message>,
    waiting_bytes: usize,
    /// The number of the last message from each source.
    seen: BTreeMap<u64, u64>,
    /// Messages that are missing before the next one, as far as anybody knows.
    lost: u64,
}

impl Inbox {
    /// The oldest message.
    pub(super) fn pop(&mut self) -> Option<Message> {
        let message = self.waiting.pop_front()?;
        self.waiting_bytes -= message.bytes();
        Some(message)
    }

    /// Notes that messages may be missing before the next one.
    pub(super) fn miss(&mut self) {
        self.lost = self.lost.saturating_add(1);
    }

    /// Adds a message from a broker, unless it is a duplicate.
    pub(super) fn take(&mut self, publish: Publish) {
        let Publish { retain, topic, properties, payload, .. } = publish;
        // The publisher may have given the message properties with the same names. Those of the broker come last.
        let told = |wanted: &str| {
            let told = properties.pairs().filter(|(name, _)| *name == wanted);
            told.last().map(|(_, text)| text)
        };
        // A duplicate is dropped, but the gap that it reports may be new.
        let lost: u64 = told(LOST).and_then(|lost| lost.parse().ok()).unwrap_or_default();
        self.lost = self.lost.saturating_add(lost);
        let source = told(ID).and_then(|id| id.split_once('-'));
        let read =
            |(source, number): (&str, &str)| Some((source.parse::<u64>().ok()?, number.parse::<u64>().ok()?));
        let source = source.and_then(read);
        // A retained message is older than the subscription, so its number says nothing about duplicates.
        if let Some((source, number)) = source.filter(|_| !retain) {
            let seen = self.seen.entry(source).or_default();
            if number <= *seen {
                return;
            }
            *seen = number;
        }
        let lost = std::mem::take(&mut self.lost);
        let from = told(FROM).map(str::to_owned);
        self.keep(Message { topic, payload, from, is_kept: retain, lost });
    }

    /// Keeps a message for the caller. The oldest ones make room for it, and the next one tells how many are missing.
    fn keep(&mut self, message: Message) {
        self.waiting_bytes += message.bytes();
        self.waiting.push_back(message);
        while self.waiting_bytes > MAX_WAITING_BYTES {
            let Some(oldest) = self.pop() else { return };
            let Some(next) = self.waiting.front_mut() else { return };
            next.lost = next.lost.saturating_add(oldest.lost).saturating_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use gossamer_mqtt_codec::properties::{Key, Properties, Value};

    use super::*;

    fn publish(text: &'static str, properties: &[(&str, &str)]) -> Publish {
        let properties = properties.iter().fold(Properties::default(), |all, (name, text)| {
            all.with(Key::User, Value::Pair((*name).to_owned(), (*text).to_owned()))
        });
        Publish { payload: Bytes::from_static(text.as_bytes()), properties, ..Publish::default() }
    }

    /// A duplicate is dropped, but the gap that the broker reports with it still counts. A publisher's own `id` property causes no drop.
    #[test]
    fn each_once() {
        let mut inbox = Inbox::default();
        inbox.take(publish("a", &[(ID, "5-1")]));
        inbox.take(publish("b", &[(ID, "5-9"), (ID, "5-2")]));
        inbox.take(publish("b", &[(LOST, "3"), (ID, "5-2")]));
        inbox.take(publish("c", &[(ID, "5-3")]));
        let got = std::iter::from_fn(|| inbox.pop());
        let got = got.map(|message| format!("{:?} after {}", message.payload, message.lost));
        assert_eq!(got.collect::<Vec<_>>(), [r#"b"a" after 0"#, r#"b"b" after 0"#, r#"b"c" after 3"#]);
    }
}
