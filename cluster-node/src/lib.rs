//! A node of Gossamer. It holds the whole catalogue and its share of the chunks, votes or replicates, and serves reads.
//!
//! # Layout
//! - [`node`]: starts and stops the node; [`config`], [`enter`]: its settings, and how it joins a cluster
//! - `context`: the handles that its tasks share
//! - [`steal`]: its sessions with the queue servers, from which it gets all its work
//! - [`write`](mod@write): a write on the leader: ticket, receive, forward, seal, commit
//! - [`read`]: a read on any node: claim, barrier, serve
//! - [`data`]: the port for chunk data; [`fetch`]: gets chunks from other nodes
//! - [`net`]: the port for small calls between nodes, and the addresses of nodes
//! - [`spread`]: with `copies N` or an arbiter, drops surplus and knows the room of all nodes
//! - [`lead`]: what only the leader does: its queue's tasks, the membership and the upkeep of the log
//! - [`raft`]: consensus, the only module that imports openraft; [`tree`]: passes the log on to nodes that the leader does
//!   not serve itself
//! - [`far`]: a replica at another site, outside both Raft's membership and the tree
//! - [`neighbours`]: other clusters, found through a registry; pings and copies of files to them
//! - `alerts`: tells receivers what is wrong; `outbound`: connections to servers whose addresses users have given
//! - `topics`: what the MQTT broker of this machine needs of the cluster; [`exposure`]: what its listeners need
//! - [`storage`]: the crate with the node's stores, its [`folder`], its [`identity`], and why it may be [`barred`] from its
//!   cluster
//! - [`agreement`]: the level of log entries to which the nodes agree; [`access`]: the keys by which they recognize each other; `rights`:
//!   what clients with keys and guests may ask for; `key_use`: when each key was last used
//! - [`rescue`]: recovers files from the folders of dead nodes; [`backup`]: what the backup jobs of this machine need
//! - [`disk`]: whether its disk has room, answers and takes files
//! - [`report`]: what the node reports about itself; [`witness`]: observer of what it does
//!
//! # Invariants
//! - An acknowledged write is on the disks of a majority of the voters: its record, and every chunk that the record names. With
//!   `copies N`, each bulk chunk is on a majority of N machines instead.
//! - Vote and log reach the disk before the node reports them to any other. A failed fsync stops the node.
//! - sled's files can be deleted at any time: log, snapshot and extents restore the catalogue.
//!
//! # What it does not guarantee
//! - A task with an unknown outcome may still take effect. Its operation id distinguishes it from a new task.

pub mod access;
pub mod agreement;
mod alerts;
pub mod backup;
pub mod config;
mod context;
pub mod data;
pub mod disk;
pub mod enter;
pub mod exposure;
pub mod far;
pub mod fetch;
mod key_use;
pub mod lead;
pub mod neighbours;
pub mod net;
pub mod node;
mod outbound;
pub mod raft;
pub mod read;
pub mod report;
pub mod rescue;
mod rights;
pub mod spread;
pub mod steal;
mod topics;
pub mod tree;
pub mod witness;
pub mod write;

pub use gossamer_storage as storage;
pub use gossamer_storage::folder::{self, barred, identity};
pub use outbound::reach::check_operator_address;
