//! The connection to a broker.

use std::time::Duration;

use bytes::BytesMut;
use gossamer_mqtt_codec::packet::{ConnAck, Connect, Packet, Step, Version};
use gossamer_mqtt_codec::{decode, encode};
use gossamer_proto::limits::TOPIC_PACKET_BYTES;
use gossamer_world::Stream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout};

use super::{FILES_PREFIX, FIRST_FAILURE_CODE, TopicsError};

/// A broker that is silent for this long gets a ping. If it stays silent for as long again, the connection counts as lost.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a broker that stores a file may leave a ping unanswered: it reads nothing until the file is stored, and gives up after half a
/// minute.
const STORE_TIMEOUT: Duration = Duration::from_secs(40);
/// The keep-alive that the broker is told, in seconds. If the broker hears nothing for one and a half times as long, it assumes that this
/// client is gone and frees its slot.
const KEEP_ALIVE_S: u16 = 60;
/// How long a broker may take to let this client in, or to take what is sent.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Link {
    stream: Stream,
    arrived: BytesMut,
    /// Encoded packets that are still to be sent. If a call is cancelled, the next one sends the rest.
    leaving: BytesMut,
    /// When the last packet was encoded.
    enqueued_at: Instant,
    /// Whether the broker has yet to answer a ping.
    is_asked: bool,
    /// Whether the broker has yet to answer a message that is stored as a file.
    is_storing: bool,
}

impl Link {
    /// Signs in to the broker at the other end. Returns the connection and the broker's answer.
    pub(super) async fn open(stream: Stream, connect: Connect) -> Result<(Link, ConnAck), TopicsError> {
        let (arrived, leaving, enqueued_at) = (BytesMut::new(), BytesMut::new(), Instant::now());
        let mut link = Link { stream, arrived, leaving, enqueued_at, is_asked: false, is_storing: false };
        link.enqueue(&Packet::Connect(Box::new(Connect { keep_alive: KEEP_ALIVE_S, ..connect })));
        let answer = timeout(ANSWER_TIMEOUT, link.next()).await;
        let unavailable = |why: &str| TopicsError::Unavailable(why.to_owned());
        let answer = answer.map_err(|_| unavailable("the broker does not answer"))?;
        let Some(Packet::ConnAck(ack)) = answer else {
            return Err(unavailable("it has no broker, or does not admit this key"));
        };
        if ack.reason >= FIRST_FAILURE_CODE {
            let why = format!("the broker refuses this client, reason {:#x}", ack.reason);
            return Err(TopicsError::Unavailable(why));
        }
        Ok((link, ack))
    }

    /// Queues a packet, which the next call of [`Link::next`] sends.
    pub(super) fn enqueue(&mut self, packet: &Packet) {
        self.is_storing |=
            matches!(packet, Packet::Publish(publish) if publish.topic.starts_with(FILES_PREFIX));
        encode(packet, Version::V5, &mut self.leaving);
        self.enqueued_at = Instant::now();
    }

    fn ping(&mut self) {
        self.is_asked = true;
        self.enqueue(&Packet::PingReq);
    }

    /// Sends all queued packets, and returns the next one that arrives; `None` if the connection is lost.
    pub(super) async fn next(&mut self) -> Option<Packet> {
        loop {
            // Messages of QoS 0 get no answer. Without this ping, the broker would never hear from a client that receives a steady stream
            // of them.
            if self.enqueued_at.elapsed() >= Duration::from_secs(KEEP_ALIVE_S.into()) / 2 {
                self.ping();
            }
            while !self.leaving.is_empty() {
                timeout(ANSWER_TIMEOUT, self.stream.write_buf(&mut self.leaving)).await.ok()?.ok()?;
            }
            timeout(ANSWER_TIMEOUT, self.stream.flush()).await.ok()?.ok()?;
            let silence = if self.is_asked && self.is_storing { STORE_TIMEOUT } else { SILENCE_TIMEOUT };
            match decode(&mut self.arrived, Version::V5, 2 * TOPIC_PACKET_BYTES) {
                Ok(Some(Packet::PingResp)) => self.is_asked = false,
                Ok(Some(packet)) => {
                    self.is_storing &= !matches!(packet, Packet::Ack(Step::Acknowledged, _));
                    return Some(packet);
                }
                Err(_) => return None,
                Ok(None) => match timeout(silence, self.stream.read_buf(&mut self.arrived)).await {
                    Ok(Ok(0) | Err(_)) => return None,
                    Ok(Ok(_)) => self.is_asked = false,
                    Err(_) if self.is_asked => return None,
                    Err(_) => self.ping(),
                },
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::pin::Pin;
    use std::task::{Context, Poll};

    use gossamer_mqtt_codec::packet::{Ack, Publish, Qos};
    use gossamer_world::Connection;
    use tokio::io::{AsyncRead, AsyncWrite, ReadBuf, duplex};
    use tokio::time::sleep;

    use super::*;

    /// A connection that buffers all that is written, and whose other end takes none of it.
    struct Stuck;

    impl AsyncRead for Stuck {
        fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, _: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
            Poll::Pending
        }
    }

    impl AsyncWrite for Stuck {
        fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
            Poll::Ready(Ok(bytes.len()))
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Pending
        }

        fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    impl Connection for Stuck {}

    fn link(stream: impl Connection) -> Link {
        let (arrived, leaving, enqueued_at) = (BytesMut::new(), BytesMut::new(), Instant::now());
        Link { stream: Box::new(stream), arrived, leaving, enqueued_at, is_asked: false, is_storing: false }
    }

    /// A connection counts as lost if the broker does not take what is sent. The clock of this test jumps to the next deadline.
    #[tokio::test(start_paused = true)]
    async fn broker_takes_nothing() {
        let mut link = link(Stuck);
        link.enqueue(&Packet::PingReq);
        assert!(matches!(timeout(ANSWER_TIMEOUT * 2, link.next()).await, Ok(None)));
    }

    /// The broker hears from a client that gets messages all the time and has to answer none of them.
    #[tokio::test(start_paused = true)]
    async fn busy_topic() {
        let (here, mut broker) = duplex(4096);
        let mut link = link(here);
        let publish = Publish { topic: "log/press".to_owned(), ..Publish::default() };
        let mut message = BytesMut::new();
        encode(&Packet::Publish(Box::new(publish)), Version::V5, &mut message);
        for _ in 0..KEEP_ALIVE_S {
            broker.write_all(&message).await.unwrap();
            assert!(link.next().await.is_some());
            sleep(Duration::from_secs(1)).await;
        }
        let mut heard = BytesMut::new();
        timeout(ANSWER_TIMEOUT, broker.read_buf(&mut heard)).await.unwrap().unwrap();
        assert_eq!(decode(&mut heard, Version::V5, TOPIC_PACKET_BYTES), Ok(Some(Packet::PingReq)));
    }

    /// A broker that stores a file says nothing meanwhile. If its connection counted as lost, the file would be sent and stored again.
    #[tokio::test(start_paused = true)]
    async fn broker_stores_a_file() {
        for (topic, is_heard) in [("$files/log/press/", true), ("log/press", false)] {
            let (here, mut broker) = duplex(4096);
            let mut link = link(here);
            let topic = topic.to_owned();
            link.enqueue(&Packet::Publish(Box::new(Publish {
                id: 1,
                qos: Qos::Least,
                topic,
                ..Publish::default()
            })));
            let answer = async {
                sleep(Duration::from_secs(30)).await;
                let mut answer = BytesMut::new();
                encode(&Packet::Ack(Step::Acknowledged, Ack::new(1, 0)), Version::V5, &mut answer);
                broker.write_all(&answer).await.unwrap();
            };
            let (heard, ()) = tokio::join!(link.next(), answer);
            assert_eq!(heard.is_some(), is_heard);
            assert!(!is_heard || !link.is_storing);
        }
    }
}
