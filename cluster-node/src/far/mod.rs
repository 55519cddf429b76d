//! A far replica: a node at another site that stores everything, and on which nothing at home waits (ADR 134).
//!
//! # Layout
//! - [`role`]: the data folder remembers the role; `enter`: joins only a cluster that knows it
//! - `throttle`: limits repair to `far-rate`; `takeover`: what changes when a recovery lets it continue
//! - `epoch`: follows a recovery at home
//! - `lead/far/`: the leader sends it the log, and notes when it was last whole
//!
//! # Invariants
//! - It is in neither Raft's membership, the tree nor the placement. Voters, partners, chains, readers and address owners are all chosen
//!   from those.
//! - Home nodes ask it for chunks only in repair, and before they call a chunk lost. In both cases they have asked each other first.
//! - Queue servers describe it apart from the other nodes, so only code that asks for far replicas sees one.
//!
//! # What it does not guarantee
//! - That it has the content of every file that it knows: records arrive before their chunks.

pub(crate) mod enter;
pub(crate) mod epoch;
pub mod role;
pub(crate) mod takeover;
pub(crate) mod throttle;
