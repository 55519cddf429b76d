//! Gossamer's protocols, and what both ends of a connection share.
//!
//! # Layout
//! - [`v1`]: messages and services, which protox generates from `wire/*.proto`
//! - [`limits`], [`budget`], [`name`], [`hash`], [`chunk_list`], [`hex()`], [`unhex`], [`setting`], [`rights`], [`login`],
//!   [`subscription`], [`level`]: from the crate `records`, which needs no network
//! - [`task`]: what a client asks for: the table of all kinds, and how a task is decoded
//! - [`trace`]: request ids, and the log lines that have them
//! - [`transport`]: connections and their protocols; [`identity`]: tokens and keys of machines
//! - [`report`]: what nodes report; [`health`]: whether a cluster works, and what to look at
//! - [`serving`], [`certificate`]: for browsers and clients of other protocols
//! - [`input`]: parsers for what people type; [`schedule`]: when backups and snapshots are made, and which of them stay
//! - [`rate`]: a limit on the bytes per second
//!
//! # Invariants
//! - The number of a field is never reused for another field.

pub mod certificate;
#[doc(hidden)]
pub mod fuzz;
pub mod health;
pub mod identity;
pub mod input;
pub mod rate;
pub mod report;
pub mod schedule;
pub mod serving;
pub mod task;
pub mod trace;
pub mod transport;

pub use gossamer_records::{
    alert, budget, chunk_list, group, hard_link, hash, hex, history, level, limits, link, login, mount, name,
    object, partner, password, patch, placement, provider, quota, reservation, rights, save, setting, share,
    size, subscription, transaction, unhex, user,
};
pub use transport::proof::Protocol;

/// Messages and services, generated from `wire/*.proto`, and the messages that nodes store.
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod v1 {
    pub use gossamer_records::v1::*;

    tonic::include_proto!("gossamer.v1");
}
