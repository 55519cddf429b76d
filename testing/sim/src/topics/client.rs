//! Clients that follow the MQTT standard, and reconnect to another broker when theirs has died.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::BytesMut;
use gossamer_broker::codec::packet::{
    Ack, Connect, Packet, Publish, Qos, Step, Subscribe, SubscriptionOptions, Version, reason,
};
use gossamer_broker::codec::properties::{Key, Properties};
use gossamer_broker::codec::{decode, encode};
use gossamer_proto::limits::TOPIC_PACKET_BYTES;
use gossamer_world::{Stream, World};
use rand::RngExt;
use rand::rngs::SmallRng;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::Progress;
use super::broker::{PORT, host};

pub(super) const TOPIC: &str = "numbers";
/// How long a session waits for its client, in seconds.
const SESSION_EXPIRY_SECONDS: u32 = 600;
/// A client pings a broker that has been silent for this long, and disconnects after twice this time.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a broker may take to accept a client. It may have to wait for other brokers that are down.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);
/// Pause between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Pause between two messages of a publisher, in milliseconds.
const PAUSE_RANGE_MS: (u64, u64) = (20, 300);
/// Brokers that were cut off reconnect to each other within this time.
const RECONNECT_TIME: Duration = Duration::from_secs(10);
/// On average, a subscriber leaves its broker after this many messages, and connects to any broker again.
const MESSAGES_PER_CONNECTION: u32 = 200;

pub(super) struct Client {
    pub(super) world: World,
    pub(super) brokers: u64,
    pub(super) name: String,
    pub(super) random: SmallRng,
    pub(super) progress: Rc<Progress>,
}

impl Client {
    /// Publishes one message after the other until all faults are over, and then a last one.
    pub(super) async fn publish(mut self, number: usize) -> Result<()> {
        let progress = self.progress.clone();
        while progress.ready.get() < progress.inboxes.borrow().len() {
            sleep(RETRY_INTERVAL).await;
        }
        let (mut link, _) = self.connect(true).await;
        for count in 0.. {
            let is_last = progress.are_faults_over.get();
            if is_last {
                sleep(RECONNECT_TIME).await;
            }
            while !link.publish(format!("{number} {count}")).await {
                link = self.connect(true).await.0;
            }
            progress.published.borrow_mut()[number] = count + 1;
            progress.acknowledged.borrow_mut().insert((number, count), (turmoil::elapsed(), link.broker));
            if is_last {
                break;
            }
            sleep(Duration::from_millis(self.random.random_range(PAUSE_RANGE_MS.0..PAUSE_RANGE_MS.1))).await;
        }
        progress.ended.set(progress.ended.get() + 1);
        Ok(())
    }

    /// Takes messages until the last one of each publisher is there.
    pub(super) async fn subscribe(mut self, number: usize) -> Result<()> {
        let progress = self.progress.clone();
        let (mut has_begun, mut is_subscribed) = (false, false);
        loop {
            let (mut link, is_present) = self.connect(!has_begun).await;
            if has_begun && !is_present {
                // A missing session tells the client that it may have missed messages.
                let inbox = &mut progress.inboxes.borrow_mut()[number];
                (inbox.lost, inbox.has_lost_session) = (inbox.lost + 1, true);
            }
            is_subscribed &= is_present;
            if !is_subscribed {
                link.subscribe().await;
            }
            while let Some(packet) = link.next().await {
                match packet {
                    Packet::SubAck(_, reasons) => {
                        ensure!(reasons[..] == [Qos::Least as u8], "a subscription was refused: {reasons:?}");
                        progress.ready.set(progress.ready.get() + usize::from(!has_begun));
                        (has_begun, is_subscribed) = (true, true);
                        if progress.stays_away(number) && progress.ended.get() == 0 {
                            drop(link);
                            while progress.ended.get() == 0 {
                                sleep(RETRY_INTERVAL).await;
                            }
                            break;
                        }
                    }
                    Packet::Publish(publish) => {
                        progress.inboxes.borrow_mut()[number].take(&publish)?;
                        link.send(&Packet::Ack(Step::Acknowledged, Ack::new(publish.id, 0))).await;
                        if self.random.random_ratio(1, MESSAGES_PER_CONNECTION) {
                            break;
                        }
                    }
                    _ => {}
                }
                let (published, all) = (progress.published.borrow(), progress.inboxes.borrow());
                if progress.ended.get() == published.len() && all[number].is_over(&published) {
                    return Ok(());
                }
            }
        }
    }

    /// Connects to a random broker. Also returns whether the broker had a session for this client.
    async fn connect(&mut self, is_clean: bool) -> (Link, bool) {
        loop {
            let broker = self.random.random_range(1..=self.brokers);
            let opened =
                timeout(CONNECT_TIMEOUT, Link::open(&self.world, broker, &self.name, is_clean)).await;
            if let Ok(Some(opened)) = opened {
                return opened;
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

/// A connection to a broker.
pub(super) struct Link {
    /// 0 at a relay.
    broker: u64,
    stream: Stream,
    arrived: BytesMut,
    /// Whether a ping was sent, and nothing has arrived since.
    is_pinged: bool,
}

impl Link {
    async fn open(world: &World, broker: u64, name: &str, is_clean: bool) -> Option<(Self, bool)> {
        let properties = Properties::default().with_number(Key::SessionExpiry, SESSION_EXPIRY_SECONDS);
        let connect = Connect { client: name.to_owned(), is_clean, properties, ..Connect::default() };
        let (link, is_present) = Link::open_with(world, &format!("{}:{PORT}", host(broker)), connect).await?;
        Some((Link { broker, ..link }, is_present))
    }

    pub(super) async fn open_with(world: &World, at: &str, connect: Connect) -> Option<(Self, bool)> {
        let stream = world.network.connect(at).await.ok()?;
        let mut link = Link { broker: 0, stream, arrived: BytesMut::new(), is_pinged: false };
        link.send(&Packet::Connect(Box::new(connect))).await;
        match link.next().await? {
            Packet::ConnAck(ack) if ack.reason == reason::SUCCESS => Some((link, ack.is_present)),
            _ => None,
        }
    }

    pub(super) async fn subscribe(&mut self) {
        let filters = vec![(
            TOPIC.to_owned(),
            SubscriptionOptions { qos: Qos::Least, ..SubscriptionOptions::default() },
        )];
        self.send(&Packet::Subscribe(Subscribe { id: 1, filters, ..Subscribe::default() })).await;
    }

    /// Publishes a message, and returns whether it was acknowledged.
    pub(super) async fn publish(&mut self, text: String) -> bool {
        let (topic, payload) = (TOPIC.to_owned(), text.into());
        let publish = Publish { qos: Qos::Least, id: 1, topic, payload, ..Publish::default() };
        self.send(&Packet::Publish(Box::new(publish))).await;
        while let Some(packet) = self.next().await {
            if let Packet::Ack(Step::Acknowledged, ack) = packet {
                return ack.reason < reason::UNSPECIFIED;
            }
        }
        false
    }

    /// Sends a packet. If that fails, the connection is broken, and [`Link::next`] says so.
    pub(super) async fn send(&mut self, packet: &Packet) {
        let mut leaving = BytesMut::new();
        encode(packet, Version::V5, &mut leaving);
        let _ = self.stream.write_all(&leaving).await;
    }

    /// The next packet; `None` if the connection is broken, or the broker silent.
    pub(super) async fn next(&mut self) -> Option<Packet> {
        loop {
            if let Some(packet) = decode(&mut self.arrived, Version::V5, 2 * TOPIC_PACKET_BYTES).ok()? {
                return Some(packet);
            }
            match timeout(SILENCE_TIMEOUT, self.stream.read_buf(&mut self.arrived)).await {
                Ok(Ok(0) | Err(_)) => return None,
                Ok(Ok(_)) => self.is_pinged = false,
                Err(_) if self.is_pinged => return None,
                Err(_) => {
                    self.is_pinged = true;
                    self.send(&Packet::PingReq).await;
                }
            }
        }
    }
}
