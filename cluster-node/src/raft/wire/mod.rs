//! Raft's calls between nodes, by gRPC.
//!
//! # Layout
//! - `network`: calls to other nodes, of which `send_append` and `send_snapshot` carry much data
//! - `service`: calls from other nodes

pub(super) mod network;
pub(super) mod send_append;
pub(super) mod send_snapshot;
pub(super) mod service;
