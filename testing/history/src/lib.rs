//! Histories: what clients asked of a cluster under test, and the answers that they got.
//!
//! # Layout
//! - `operation`: requests and their outcomes; [`check`]: whether a history is linearizable
//! - [`perform`]: performs an operation or transaction with the client library; [`content`]: what clients write
//! - [`progress`]: writes go on while a majority can store, and health says so when they do not
//! - [`failed_sync`]: after which failed syncs a node may carry on
//!
//! # Invariants
//! - An outcome that a client cannot know counts as unknown. An operation counts as failed only if the client was told that it failed.

pub mod check;
pub mod content;
pub mod failed_sync;
mod operation;
pub mod perform;
pub mod progress;

pub use operation::{Call, Condition, Name, Operation, Return, Transaction, Value};
