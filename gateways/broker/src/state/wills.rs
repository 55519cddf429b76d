//! Wills: what clients want to have published if they disappear.
//!
//! The broker with the copy of a session has the will, too, and publishes it if the client's own broker is gone and the client does not
//! come back. A session that ends with its connection is copied only for its will.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use gossamer_proto::v1;
use tokio::time::Instant;

use super::BrokerState;
use super::session::{CopyLacks, Session};
use crate::codec::packet::{Publish, Qos, reason};
use crate::codec::properties::{Key, OF_WILL, Properties};
use crate::topic::is_topic;

/// How long a client whose broker is gone may take to come back. Many devices try again after ten seconds.
const RECONNECT_GRACE_PERIOD: Duration = Duration::from_secs(15);

/// What is published if a client disappears.
pub(super) struct Will {
    pub(super) publish: Publish,
    /// How long the client may be away before it is published, in seconds.
    pub(super) delay_s: u32,
    /// When it is due. `None` while the client is connected, here or elsewhere.
    pub(super) due: Option<Instant>,
}

impl Will {
    /// Approximate size of the will when it is sent to another broker, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let Publish { topic, payload, properties, .. } = &self.publish;
        topic.len() + payload.len() + properties.bytes()
    }

    pub(super) fn to_wire(&self) -> v1::TopicMessage {
        let mut properties = BytesMut::new();
        self.publish.properties.encode(&mut properties);
        v1::TopicMessage {
            topic: self.publish.topic.clone(),
            payload: self.publish.payload.clone(),
            qos: self.publish.qos as u32,
            retain: self.publish.retain,
            properties: properties.freeze(),
            ..v1::TopicMessage::default()
        }
    }

    /// Reads the will of another broker's client; `None` if it is invalid.
    pub(super) fn of_wire(stored: &v1::TopicMessage) -> Option<Self> {
        let properties = Properties::decode(&stored.properties, OF_WILL).ok()?;
        let delay_s = properties.number(Key::WillDelay).unwrap_or_default();
        let publish = Publish {
            qos: Qos::of(u8::try_from(stored.qos).ok()?)?,
            retain: stored.retain,
            topic: stored.topic.clone(),
            properties,
            // Copied, because a slice would keep the whole receive buffer in memory.
            payload: Bytes::copy_from_slice(&stored.payload),
            ..Publish::default()
        };
        is_topic(&publish.topic).then_some(Will { publish, delay_s, due: None })
    }
}

impl Session {
    /// Whether the session needs a copy at another broker, even if only for its will.
    pub(super) fn is_copied(&self) -> bool {
        self.lasts() || self.will.is_some()
    }

    /// Schedules the will of a client whose broker is gone. The will is published here unless the client reconnects in time.
    pub(super) fn schedule_will(&mut self, now: Instant) {
        let Some(will) = &mut self.will else { return };
        // A will waits no longer than the session lasts.
        let delay = Duration::from_secs(will.delay_s.min(self.expiry_s).into());
        will.due = Some(now + delay.max(RECONNECT_GRACE_PERIOD));
        self.until = self.until.max(will.due);
    }
}

impl BrokerState {
    /// Publishes a client's will, if it is due.
    pub(super) fn publish_will(&mut self, at: u32, now: Instant) {
        let Some(session) = self.session(at) else { return };
        if let Some(will) = session.will.take_if(|will| will.due.is_some_and(|due| due <= now)) {
            // The copy must not publish it, too.
            session.lacks = session.lacks.max(CopyLacks::Progress);
            self.publish_own(will.publish, now);
        }
    }

    /// Handles the return of a broker after a partition so long that each side presumed the other dead. That broker may have published the
    /// wills of clients that are still connected here. These clients are made to reconnect, because clients announce their presence when
    /// they connect.
    pub(super) fn recover_from_partition(&mut self, node: u64) {
        for session in self.sessions.iter_mut().flatten().filter(|session| session.will.is_some()) {
            let had_copy = session.keeper == Some(node) || session.former.contains(&node);
            if session.inherited_from == Some(node) {
                // The client may still be connected there.
                session.will = None;
            } else if had_copy && let Some(connection) = session.connection() {
                connection.signal.end(reason::ADMINISTRATIVE);
                session.will = None;
            }
        }
    }
}
