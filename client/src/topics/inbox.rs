//! Messages that have arrived while the caller did something else: each once, and with the number of those that are missing before it.

use std::collections::{BTreeMap, VecDeque};

use gossamer_broker::codec::packet::Publish;
use gossamer_broker::{ID, LOST};
use gossamer_proto::limits::TOPIC_KEPT_BYTES;

use super::message::{FROM, Message};

/// Memory of the messages that wait for the caller: all that brokers keep may arrive while another filter is added.
const MAX_WAITING_BYTES: usize = TOPIC_KEPT_BYTES;

#[derive(Default)]
pub(super) struct Inbox {
    waiting: VecDeque<Message>,
    waiting_bytes: usize,
    /// The last message from each source.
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

    /// Takes what a broker has sent, unless it has come before.
    pub(super) fn take(&mut self, publish: Publish) {
        let Publish { retain, topic, properties, payload, .. } = publish;
        // The publisher may have given the message properties with the same names. Those of the broker come last.
        let told = |wanted: &str| {
            let told = properties.pairs().filter(|(name, _)| *name == wanted);
            told.last().map(|(_, text)| text)
        };
        // A message that comes again is left out, but what is missing before it may be news.
        let lost: u64 = told(LOST).and_then(|lost| lost.parse().ok()).unwrap_or_default();
        self.lost = self.lost.saturating_add(lost);
        let source = told(ID).and_then(|id| id.split_once('-'));
        let read =
            |(source, number): (&str, &str)| Some((source.parse::<u64>().ok()?, number.parse::<u64>().ok()?));
        let source = source.and_then(read);
        // What was kept for later subscribers is from before.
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
    use gossamer_broker::codec::properties::{Key, Properties, Value};

    use super::*;

    fn publish(text: &'static str, properties: &[(&str, &str)]) -> Publish {
        let properties = properties.iter().fold(Properties::default(), |all, (name, text)| {
            all.with(Key::User, Value::Pair((*name).to_owned(), (*text).to_owned()))
        });
        Publish { payload: Bytes::from_static(text.as_bytes()), properties, ..Publish::default() }
    }

    /// A message that comes again is left out, but not the gap that the broker tells of with it. A publisher's own `id` leaves nothing out.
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
