//! A client of the MQTT brokers. It switches to another broker when its own is gone, and receives each message once.
//!
//! It speaks MQTT within connections that prove the token or key, as all of ours do. So it needs neither port 1883 nor a certificate.
//!
//! # Layout
//! - [`Topics`]: the client, with its subscriptions
//! - `brokers`: finds a broker; `link`: the connection to it
//! - `inbox`: what has arrived; `message`: a message as the caller gets it; `error`: why topics are out of reach

mod brokers;
mod error;
mod inbox;
mod link;
mod message;

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use gossamer_mqtt_codec::OWN;
use gossamer_mqtt_codec::packet::{
    Ack, Connect, Packet, Publish, Qos, Step, Subscribe, SubscriptionOptions, Unsubscribe, reason,
};
pub use gossamer_mqtt_codec::properties;
use gossamer_mqtt_codec::properties::{Key, Properties};
use gossamer_proto::hex;
use gossamer_proto::limits::TOPIC_MESSAGE_BYTES;
use tokio::time::{Instant, sleep, timeout};

use self::inbox::Inbox;
use self::link::Link;
use crate::Kind;

pub use brokers::Brokers;
pub use error::TopicsError;
pub use message::{FROM, Message};

/// How long a broker keeps the session while this client looks for another one, in seconds.
const SESSION_EXPIRY_S: u32 = 60;
/// First pause between two attempts. Each further one is twice as long.
const PAUSE_MIN: Duration = Duration::from_millis(200);
/// Longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// From this reason code on, something has failed.
const FIRST_FAILURE_CODE: u8 = 0x80;
/// The topics of files begin with this. A message that is published there is stored.
const FILES_PREFIX: &str = "$files/";

/// A client with subscriptions.
pub struct Topics {
    brokers: Brokers,
    name: String,
    filters: Vec<String>,
    link: Option<Link>,
    /// Whether there was ever a connection.
    has_begun: bool,
    /// Whether this client has ever subscribed. Until then, no broker has to keep anything for it.
    subscribes: bool,
    /// How long the first connection may take, and later each request.
    patience: Duration,
    /// The next pause between two attempts to connect.
    pause: Duration,
    last_id: u16,
    /// The SUBSCRIBE that has repeated all filters on a new connection, until the broker answers it. Meanwhile `filters` may change.
    repeated: Subscribe,
    /// The broker's answer to `repeated`: the reason code of each filter. [`Topics::next`] checks them.
    reasons: VecDeque<(String, u8)>,
    inbox: Inbox,
}

impl Topics {
    /// A client without subscriptions. Its first connection and each request may take this long without progress.
    pub fn new(brokers: Brokers, patience: Duration) -> Self {
        let name = format!("{OWN}{}", hex(&brokers.client.0.world.random.id()));
        Topics {
            brokers,
            name,
            filters: Vec::new(),
            link: None,
            has_begun: false,
            subscribes: false,
            patience,
            pause: PAUSE_MIN,
            last_id: 0,
            repeated: Subscribe::default(),
            reasons: VecDeque::new(),
            inbox: Inbox::default(),
        }
    }

    /// Subscribes to a filter.
    pub async fn subscribe(&mut self, filter: &str) -> Result<(), TopicsError> {
        if !self.subscribes {
            // Only a new connection can have a session that outlives it.
            (self.subscribes, self.link) = (true, None);
        }
        let id = self.next_id();
        let filters = vec![(filter.to_owned(), subscription_options())];
        let reasons =
            self.ask(id, Packet::Subscribe(Subscribe { id, filters, ..Subscribe::default() })).await?;
        check("subscribe to", filter, &reasons)?;
        // To the broker, repeated subscriptions to a filter are a single one, which ends with the first UNSUBSCRIBE.
        if !self.filters.iter().any(|known| known == filter) {
            self.filters.push(filter.to_owned());
        }
        Ok(())
    }

    /// Ends a subscription. Returns false if there was none.
    pub async fn unsubscribe(&mut self, filter: &str) -> Result<bool, TopicsError> {
        let Some(at) = self.filters.iter().position(|known| known == filter) else { return Ok(false) };
        self.filters.remove(at);
        let id = self.next_id();
        let filters = vec![filter.to_owned()];
        self.ask(id, Packet::Unsubscribe(Unsubscribe { id, filters, ..Unsubscribe::default() })).await?;
        Ok(true)
    }

    /// Publishes a message, and returns when it is safe. If the broker dies meanwhile, subscribers may get it twice.
    pub async fn publish(
        &mut self,
        topic: &str,
        payload: Bytes,
        retain: bool,
        properties: Properties,
    ) -> Result<(), TopicsError> {
        // The broker would end the connection, and this client would send the message again and again.
        if payload.len() > TOPIC_MESSAGE_BYTES {
            return Err(TopicsError::TooLong);
        }
        let (id, topic) = (self.next_id(), topic.to_owned());
        let publish = Publish {
            id,
            qos: Qos::Least,
            retain,
            topic: topic.clone(),
            properties,
            payload,
            is_again: false,
        };
        let reasons = self.ask(id, Packet::Publish(Box::new(publish))).await?;
        check(error::PUBLISH, &topic, &reasons)
    }

    /// Waits for the next message. Nothing is lost if the call is cancelled. After a new connection, it fails once for each filter that
    /// the broker refuses.
    pub async fn next(&mut self) -> Result<Message, TopicsError> {
        loop {
            if let Some(message) = self.arrived() {
                return Ok(message);
            }
            self.check_repeated()?;
            if let Some(packet) = self.packet().await? {
                self.take(packet);
            }
        }
    }

    /// The next message, if it has arrived already.
    pub fn arrived(&mut self) -> Option<Message> {
        self.inbox.pop()
    }

    /// Sends a packet, again after each reconnect, until a broker answers it or `patience` runs out.
    async fn ask(&mut self, id: u16, mut packet: Packet) -> Result<Vec<u8>, TopicsError> {
        let deadline = Instant::now() + self.patience;
        loop {
            let connected = self.ensure_connected(Some(deadline)).await;
            connected.map_err(|why| give_up_error(&packet, why, self.patience))?;
            self.enqueue(&packet);
            if let Some(reasons) = self.answer(id).await? {
                return Ok(reasons);
            }
            if let Packet::Publish(publish) = &mut packet {
                publish.is_again = true;
            }
            if Instant::now() >= deadline {
                let why = TopicsError::Unavailable("the broker does not answer".to_owned());
                return Err(give_up_error(&packet, why, self.patience));
            }
        }
    }

    /// The answer to the packet with this number; `None` if the connection is lost, or if nothing arrives for too long.
    async fn answer(&mut self, id: u16) -> Result<Option<Vec<u8>>, TopicsError> {
        while let Ok(packet) = timeout(self.patience, self.packet()).await {
            match packet? {
                None => break,
                Some(Packet::Ack(Step::Acknowledged, ack)) if ack.id == id => {
                    return Ok(Some(vec![ack.reason]));
                }
                Some(Packet::SubAck(ack, reasons) | Packet::UnsubAck(ack, reasons)) if ack.id == id => {
                    return Ok(Some(reasons));
                }
                Some(packet) => self.take(packet),
            }
        }
        Ok(None)
    }

    fn take(&mut self, packet: Packet) {
        match packet {
            Packet::Publish(publish) => {
                if publish.qos == Qos::Least {
                    self.enqueue(&Packet::Ack(Step::Acknowledged, Ack::new(publish.id, 0)));
                }
                self.inbox.take(*publish);
            }
            Packet::SubAck(ack, reasons) if ack.id == self.repeated.id => {
                let filters = std::mem::take(&mut self.repeated).filters;
                self.reasons = filters.into_iter().map(|(filter, _)| filter).zip(reasons).collect();
            }
            _ => {}
        }
    }

    /// Fails if the broker has refused a repeated filter. Each call reports one of them.
    fn check_repeated(&mut self) -> Result<(), TopicsError> {
        while let Some((filter, reason)) = self.reasons.pop_front() {
            // The caller may have ended the subscription meanwhile.
            if self.filters.contains(&filter) {
                check("subscribe to", &filter, &[reason])?;
            }
        }
        Ok(())
    }

    /// The next packet; `None` if the connection is lost.
    async fn packet(&mut self) -> Result<Option<Packet>, TopicsError> {
        let deadline = (!self.has_begun).then(|| Instant::now() + self.patience);
        self.ensure_connected(deadline).await?;
        let Some(link) = &mut self.link else { return Ok(None) };
        match link.next().await {
            Some(packet) => Ok(Some(packet)),
            None => {
                self.link = None;
                Ok(None)
            }
        }
    }

    fn enqueue(&mut self, packet: &Packet) {
        if let Some(link) = &mut self.link {
            link.enqueue(packet);
        }
    }

    fn next_id(&mut self) -> u16 {
        self.last_id = self.last_id.checked_add(1).unwrap_or(1);
        self.last_id
    }

    /// Makes sure that there is a connection. Without a deadline, this waits as long as it takes, unless the cluster refuses this client.
    async fn ensure_connected(&mut self, deadline: Option<Instant>) -> Result<(), TopicsError> {
        while self.link.is_none() {
            match self.connect().await {
                Ok(link) => (self.link, self.has_begun, self.pause) = (Some(link), true, PAUSE_MIN),
                Err(error) if error.kind() == Kind::Refused => return Err(error),
                Err(error) if deadline.is_some_and(|deadline| Instant::now() >= deadline) => {
                    return Err(error);
                }
                Err(error) => {
                    tracing::debug!(%error, "no broker yet");
                    sleep(self.pause).await;
                    self.pause = (self.pause * 2).min(PAUSE_MAX);
                }
            }
        }
        Ok(())
    }

    async fn connect(&mut self) -> Result<Link, TopicsError> {
        let stream = self.brokers.connect().await?;
        let session_s = if self.subscribes { SESSION_EXPIRY_S } else { 0 };
        let properties = Properties::default().with_number(Key::SessionExpiry, session_s);
        let client = self.name.clone();
        let connect = Connect { client, is_clean: !self.has_begun, properties, ..Connect::default() };
        let opened = Link::open(stream, connect).await;
        if opened.is_err() && !self.has_begun {
            Box::pin(self.brokers.check_admission()).await?;
        }
        let (mut link, ack) = opened?;
        if !self.filters.is_empty() {
            // Without a session, messages may be missing. With one, the answer tells whether the key still has its rights.
            if !ack.is_present {
                self.inbox.miss();
            }
            link.enqueue(&Packet::Subscribe(self.repeat()));
        }
        Ok(link)
    }

    /// The SUBSCRIBE for all filters.
    fn repeat(&mut self) -> Subscribe {
        let filters = self.filters.iter().map(|filter| (filter.clone(), subscription_options())).collect();
        self.repeated = Subscribe { id: self.next_id(), filters, ..Subscribe::default() };
        self.repeated.clone()
    }
}

fn subscription_options() -> SubscriptionOptions {
    // The broker flags only retained messages, and sends them only to new subscriptions.
    SubscriptionOptions { qos: Qos::Least, keeps_retain: false, retained: 1, no_local: false }
}

/// The error for a packet that is given up. If it is a message that was already sent, the outcome is unknown: subscribers may get it.
fn give_up_error(packet: &Packet, why: TopicsError, waited: Duration) -> TopicsError {
    match (packet, why) {
        (Packet::Publish(publish), TopicsError::Unavailable(_)) if publish.is_again => {
            TopicsError::Unconfirmed { topic: publish.topic.clone(), waited }
        }
        (_, why) => why,
    }
}

/// Fails if one of the broker's reason codes is a failure.
fn check(what: &'static str, topic: &str, reasons: &[u8]) -> Result<(), TopicsError> {
    let topic = topic.to_owned();
    match reasons.iter().copied().find(|reason| *reason >= FIRST_FAILURE_CODE) {
        None => Ok(()),
        Some(reason::NOT_AUTHORIZED) => Err(TopicsError::Refused { what, topic }),
        Some(reason) => Err(TopicsError::Rejected { what, topic, reason }),
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use gossamer_mqtt_codec::encode;
    use gossamer_mqtt_codec::packet::{ConnAck, Version};
    use gossamer_world::World;
    use tokio::io::{AsyncWriteExt, duplex};

    use super::*;
    use crate::{Client, Config};

    fn topics() -> Topics {
        let client = Client::new(Config::new(World::real(), Vec::new())).unwrap();
        Topics::new(Brokers::new(client), Duration::ZERO)
    }

    /// A publisher whose broker confirms nothing gives up in time, and says that the message may have been published.
    #[tokio::test(start_paused = true)]
    async fn unconfirmed() {
        let (here, mut broker) = duplex(4096);
        let mut answer = BytesMut::new();
        encode(&Packet::ConnAck(ConnAck::default()), Version::V5, &mut answer);
        broker.write_all(&answer).await.unwrap();
        let (link, _) = Link::open(Box::new(here), Connect::default()).await.unwrap();
        let mut topics = topics();
        (topics.link, topics.patience) = (Some(link), Duration::from_secs(1));
        let published = topics.publish("log/press", Bytes::new(), false, Properties::default()).await;
        assert_eq!(published.unwrap_err().kind(), Kind::Unknown);
    }

    /// A filter to which the caller has subscribed twice is gone after one unsubscription: the next connection does not ask for it again.
    #[tokio::test]
    async fn subscribed_twice() {
        let (here, mut broker) = duplex(4096);
        let granted = vec![Qos::Least as u8];
        let mut answers = BytesMut::new();
        for answer in [
            Packet::ConnAck(ConnAck::default()),
            Packet::SubAck(Ack::new(1, 0), granted.clone()),
            Packet::SubAck(Ack::new(2, 0), granted.clone()),
            Packet::SubAck(Ack::new(3, 0), granted),
            Packet::UnsubAck(Ack::new(4, 0), vec![reason::SUCCESS]),
        ] {
            encode(&answer, Version::V5, &mut answers);
        }
        broker.write_all(&answers).await.unwrap();
        let mut topics = topics();
        let (link, _) = Link::open(Box::new(here), Connect::default()).await.unwrap();
        (topics.link, topics.subscribes) = (Some(link), true);
        for filter in ["twice", "once", "twice"] {
            topics.subscribe(filter).await.unwrap();
        }
        assert!(topics.unsubscribe("twice").await.unwrap());
        assert_eq!(topics.filters, ["once"]);
        assert!(!topics.unsubscribe("twice").await.unwrap());
    }

    /// Each refused filter is reported by its name, even if the caller has added and ended subscriptions before the broker's answer.
    #[tokio::test]
    async fn refused_after_reconnect() {
        let mut topics = topics();
        topics.filters = ["ended", "granted", "one", "other"].map(str::to_owned).into();
        let id = topics.repeat().id;
        topics.filters.remove(0);
        topics.filters.push("new".to_owned());
        let (granted, refused) = (Qos::Least as u8, reason::NOT_AUTHORIZED);
        topics.take(Packet::SubAck(Ack::new(id, 0), vec![refused, granted, refused, refused]));
        let mut told = Vec::new();
        while let Err(TopicsError::Refused { topic, .. }) = topics.check_repeated() {
            told.push(topic);
        }
        assert_eq!(told, ["one", "other"]);
    }
}
