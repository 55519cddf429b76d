//! Tests of a node's components.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod data_port;
mod fetch;
mod port;
mod raft;
mod steal;
