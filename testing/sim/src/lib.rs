//! Runs Gossamer under simulated faults, and checks what its clients saw.
//!
//! The real services (queue servers, nodes and clients) run on one thread, in simulated time, on turmoil's network. Their
//! files are in memory and lose what was not synced. A seed decides what the clients do, and which faults happen when.
//!
//! # Layout
//! - [`run`]: one seed, from the founding to the verdict; [`setup`]: what the seed decides beforehand
//! - [`world`]: the network, clock and randomness of a simulated machine; [`host`]: the services on such machines
//! - [`workload`]: what clients do; [`mounts`]: clients with leases; [`transactions`]: clients with those; [`faults`]: what breaks
//! - [`ledger`], [`leases`], [`durable`]: what must hold at every step; [`coverage`]: which rare events happened
//! - [`heal`]: what must hold once all faults are over; [`snapshots`]: what each snapshot must show then
//! - the crate `history`: the answers that clients got, and whether that is linearizable
//! - [`panics`]: panics in tasks that nothing waits for
//! - [`spread`]: clusters with `copies N` or an arbiter; [`drops`]: the rules for dropping copies, with only the stores of four nodes
//! - `decode`: whether the pieces on some machines give their chunk
//! - [`partner`]: what must hold at every commit of two machines; [`takeover`]: the loss of one of them, at the end of such a run
//! - [`tree`]: the replication tree of a thousand nodes; [`drip`]: a registry without a server, with a thousand members. Both run only the
//!   real state machines, not whole services
//! - [`far`]: a far replica, and the loss of all home machines
//! - [`topics`]: MQTT brokers without nodes, and their clients
//! - the program `gossamer-sim`: `kernel`: randomness and clocks derived from the seed; `seeds`: many seeds, each in a
//!   process of its own; `bugs`: known bugs, reintroduced and found
//!
//! # Invariants
//! - In the program, the same seed gives the same run.
//! - A run that proves nothing fails: when a planned fault did not happen, when no operation succeeded, or when none
//!   succeeded while something was broken. Many runs together fail when some event never happened in any of them.
//!
//! # What it does not guarantee
//! - Anything about sled: the catalogue is in memory here, rebuilt from snapshot and log at every start.
//! - Retransmission by TCP: after a partition swallows a message, its connection stays silent until keep-alive closes it.
//!   The network never duplicates messages either; instead, clients send their changes twice.
//! - Paused processes: a process's network can be frozen, but its clock goes on.

pub mod coverage;
mod decode;
pub mod drip;
pub mod drops;
pub mod durable;
pub mod far;
pub mod faults;
pub mod heal;
pub mod host;
pub mod leases;
pub mod ledger;
pub mod mounts;
pub mod panics;
pub mod partner;
pub mod run;
pub mod setup;
pub mod snapshots;
pub mod spread;
pub mod takeover;
pub mod topics;
pub mod transactions;
pub mod tree;
pub mod workload;
pub mod world;
