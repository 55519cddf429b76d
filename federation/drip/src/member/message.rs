//! What nodes send each other. Each message is one HTTP call.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::entry::Entry;
use crate::id::{Digest, NodeId, Run};

/// Entries of one message; its copies share them.
pub type Entries = Arc<[Entry]>;

/// What a node reports about itself: the answer to `GET /state`, and the body of a heartbeat and of its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Status {
    /// What it can do.
    pub state: State,
    /// Its id.
    pub node: NodeId,
    /// Its run.
    pub run: Run,
    /// The digest of its entries.
    pub digest: Digest,
}

/// What a node can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// No peer answers: only reads work.
    Inactive,
    /// A peer answers, but this node is still fetching its entries. Clients cannot write yet.
    Sync,
    /// Everything works.
    Active,
}

/// The unique id of a message that spreads through the mesh: `DRiP-Node-ID` and `DRiP-Node-Counter`. Relays and answers keep the id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FloodId {
    /// The writer.
    pub node: NodeId,
    /// Counts the writer's messages.
    pub counter: u64,
}

/// Why entries are sent: `DRiP-Transaction-Type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Transaction {
    /// They are new.
    Update,
    /// They were asked for by [`Message::Sync`].
    Sync {
        /// Whether these are the last: `DRiP-Sync-Complete`.
        complete: bool,
    },
}

/// A message to a peer. `hops` is `DRiP-Hops`: 0 from the writer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// `POST /voting`: may this be written?
    Voting {
        /// Identifies the vote.
        flood: FloodId,
        /// Relays so far.
        hops: u32,
        /// What is to be written.
        entry: Entry,
    },
    /// `POST /votingphase/node/:id/response/yes` or `/no`: the answer to a vote.
    Answer {
        /// Identifies the vote.
        flood: FloodId,
        /// Whether it may be written.
        yes: bool,
    },
    /// `POST /commit`: store these.
    Commit {
        /// Identifies the update, or the answer to a sync.
        flood: FloodId,
        /// Relays so far.
        hops: u32,
        /// Why they are sent.
        transaction: Transaction,
        /// The entries: at most [`super::MAX_COMMIT_BYTES`] as JSON, unless there is only one.
        entries: Entries,
    },
    /// `PUT /sync/node/:id`: send what differs.
    Sync {
        /// The digests of the sender's 256 buckets; none if it wants everything.
        buckets: Option<Arc<[Digest]>>,
    },
}
