//! The actions that a member asks its node to carry out.

use super::event::Timer;
use super::message::{Entries, Message};
use crate::entry::{Entry, Version};
use crate::id::NodeId;

/// What a member wants done. The actions of one event are carried out in order, except that nothing waits for an [`Action::Send`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Send this to a peer, even to one that is lost. If the call fails, [`super::Event::Lost`] follows; a commit that was answered with
    /// 200 is followed by [`super::Event::Confirmed`].
    Send {
        /// The peer.
        to: NodeId,
        /// The message.
        message: Message,
    },
    /// Write these entries to disk. Sends need not wait for that. A later [`Action::Answer`] has to, and so has the answer 200 to the
    /// commit that brought the entries.
    Save(Entries),
    /// Answer a client.
    Answer {
        /// The request.
        request: u64,
        /// The result of the request.
        outcome: Outcome,
    },
    /// Send [`super::Event::Woke`] after a random delay between `min_ms` and `max_ms`.
    Wake {
        /// The timer that fires.
        timer: Timer,
        /// The earliest time, in milliseconds.
        min_ms: u64,
        /// The latest time, in milliseconds.
        max_ms: u64,
    },
    /// Tell the operator that this entry is gone though it may have been confirmed: the mesh was split, and the other side wrote too.
    Warn {
        /// What was stored here.
        lost: Entry,
        /// What replaces it.
        by: Version,
    },
}

/// The result of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// 200: the key now has this version.
    Written(Version),
    /// 409: the condition was not met. Holds the current version, or none if there is no value.
    Differs(Option<Version>),
    /// 429: too many writes are waiting.
    Busy,
    /// 503: no peer answers. Nothing was written.
    Alone,
    /// 503: this node is still fetching entries. Nothing was written.
    Syncing,
    /// 503: nothing was written within [`super::REQUEST_TIMEOUT_MS`].
    Late,
    /// 504: the commit was sent, but no other node has confirmed it. It may or may not have been stored.
    Unknown,
    /// 507: there is no room.
    Full,
}
