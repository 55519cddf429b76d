//! Raft's calls between nodes, by gRPC.
//!
//! # Layout
//! - `network`: calls to other nodes, of which `send_append`, `send_heartbeat` and `send_snapshot` use streams
//! - `service`: calls from other nodes

pub(super) mod network;
pub(super) mod send_append;
mod send_heartbeat;
pub(super) mod send_snapshot;
pub(super) mod service;
