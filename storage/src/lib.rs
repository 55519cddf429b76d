//! The stores of a node, in one folder. Nothing here needs a network, or openraft.
//!
//! # Layout
//! - [`copies`]: when a node may confirm bulk chunks, and when it may drop them
//! - [`folder`]: the data folder, the node's identity, and whether its last run ended cleanly
//! - [`open`]: opens all stores, and decides which of them can be trusted
//! - [`log`]: vote and entries; [`position`]: the id of an entry
//! - [`catalogue`]: the applied state: names, settings, members
//! - [`changes`]: what every entry has changed, for watchers
//! - [`extents`]: the chunks; [`disks`]: further disks for them; [`parity`]: cuts chunks into pieces, and rebuilds them
//! - [`kv`]: the ordered map in which catalogue and extents keep their rows
//! - [`snapshot`]: the catalogue as one file
//! - [`repair`]: gets missing chunks from other nodes; [`refill`]: copies chunks from the log that did not fit on the disk before
//! - [`collect`]: frees unreferenced chunks; [`verify`]: reads every chunk; [`scrub`]: re-reads everything, slowly
//! - [`trim_log`]: shortens the log on a nearly full disk; `ballast`: space for a disk that another program has filled
//! - [`undo_space`]: how much space undo could give back
//! - [`watchdog`]: notices a store that hangs; `fatal`: why a store has failed
//!
//! # Invariants
//! - Nothing is reported as durable before fdatasync has returned. After a failed one, the store fails for good, and the node stops.
//! - Extents describe themselves. The catalogue can be rebuilt from snapshot and log, and the index of chunks from the extents.
//!
//! # What it does not guarantee
//! - Chunks are durable only after a sync.

mod ballast;
pub mod catalogue;
pub mod changes;
pub mod collect;
pub mod copies;
pub mod disks;
pub mod extents;
mod fatal;
pub mod folder;
pub mod kv;
pub mod log;
pub mod open;
pub mod parity;
pub mod position;
pub mod refill;
pub mod repair;
pub mod scrub;
pub mod snapshot;
pub mod trim_log;
pub mod undo_space;
pub mod verify;
pub mod watchdog;
