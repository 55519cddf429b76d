//! DRiP: a mesh of nodes that keep the same small records, without a server.
//!
//! # Layout
//! - [`member`]: the rules as a pure state machine, [`member::Member::on`]
//! - [`entry`]: keys, values and versions; [`id`]: the numbers that name nodes and runs
//! - [`store`]: the records in memory; [`log`]: the records on disk
//! - [`node`]: passes events to the state machine, and carries out its actions; `serve` answers calls, `send` calls the peers
//! - [`client`]: reads and writes from outside the mesh; [`call`]: signed HTTP calls to one node
//! - [`wire`], [`path`]: messages and keys as HTTP; [`sign`]: tokens, which prove the caller; [`tls`]: certificates
//!
//! # Invariants
//! - The versions of a key have one order, and every node keeps the greatest that it has heard of.
//! - A write is confirmed once its node and another one have it on disk.
//!
//! # What it does not guarantee
//! - While the mesh is split, both sides write. Afterwards one value remains, and the other one is gone although it was confirmed.
//! - Reads are local, so they may be old.

pub mod call;
pub mod client;
pub mod entry;
pub mod id;
pub mod log;
pub mod member;
pub mod node;
pub mod path;
mod send;
mod serve;
pub mod sign;
pub mod store;
pub mod tls;
pub mod wire;
