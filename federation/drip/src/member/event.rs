//! What happens to a member.

use super::message::{Entries, Message, Status};
use crate::entry::{If, Key, Value};
use crate::id::NodeId;

/// What happens to a member. Messages are handled in every state, even from lost peers: a peer may hear this node before this node hears
/// the peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A tick, once a second.
    Beat,
    /// A peer has answered a heartbeat. Heartbeats go to each configured peer every second, more often to a lost peer, and at once to a
    /// peer that announces that it is active.
    Heard(Status),
    /// A peer is lost: a call to it failed, was refused because the peer has restarted, or had no answer within a second; or the peer says
    /// that it is inactive. It is back at the next [`Event::Heard`].
    Lost(NodeId),
    /// A configured peer has sent a message.
    Received {
        /// The peer that sent or relayed the message, which need not be the writer.
        from: NodeId,
        /// The message.
        message: Message,
    },
    /// A peer has answered a [`Message::Commit`] with 200.
    Confirmed {
        /// The entries of the commit.
        entries: Entries,
    },
    /// A client writes. The answer is an [`super::Action::Answer`] with the same `request`, within [`super::REQUEST_TIMEOUT_MS`].
    Write(Write),
    /// The time of an [`super::Action::Wake`] has come.
    Woke(Timer),
}

/// A write by a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Write {
    /// Identifies the request, uniquely within this run.
    pub request: u64,
    /// The key that is written.
    pub key: Key,
    /// Its value; none to delete it.
    pub value: Option<Value>,
    /// The time to live in milliseconds; none if the entry never expires.
    pub ttl_ms: Option<u64>,
    /// The condition of the write.
    pub only_if: If,
}

/// Why a member wants to be woken. A timer that is no longer needed does nothing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Ask again whether this key may be written.
    Retry(Key),
    /// The vote with this counter has taken too long.
    VoteEnds(Key, u64),
    /// The client's request with this id has timed out.
    RequestEnds(Key, u64),
}
