//! The handles that the tasks of a started node share. Each task holds the one context, and beside it only what is its own.
//!
//! # Invariants
//! - No part that is made for the context holds the context. So it is dropped with the node's last task, and the stores can be opened again.
//! - The machine outlives the node, and gets the context only for as long as a guard of the node lives, as in `topics`.
//!
//! # What it does not guarantee
//! - That Raft runs and the stores are open. A task that holds the context while the node stops gets errors from them.

use std::path::PathBuf;
use std::sync::Arc;

use gossamer_proto::identity::trust::Guests;
use gossamer_proto::transport::channel::Channels;
use gossamer_world::World;
use tokio::sync::watch;

use crate::agreement::Agreement;
use crate::agreement::others::Others;
use crate::alerts;
use crate::config::Config;
use crate::data::ticket::Tickets;
use crate::disk::DiskMonitor;
use crate::fetch::{Holders, Inquiry};
use crate::identity::Member;
use crate::key_use::KeyUse;
use crate::lead::succession::Succession;
use crate::net::own_address::OwnAddress;
use crate::net::peers::Peers;
use crate::net::reported_queues::ReportedQueues;
use crate::spread::Spread;
use crate::storage::catalogue::Catalogue;
use crate::storage::changes::Changes;
use crate::storage::extents::Chunks;
use crate::tree::Tree;
use crate::{exposure, raft};

/// What the tasks of a node share.
pub(crate) struct NodeContext {
    pub config: Config,
    /// The world of `config`.
    pub world: World,
    /// The data folder.
    pub dir: PathBuf,
    /// The node's id and its cluster.
    pub member: Member,

    /// The catalogue as applied on this node.
    pub catalogue: Arc<Catalogue>,
    pub chunks: Arc<Chunks>,
    /// What every applied entry has changed.
    pub changes: Arc<Changes>,
    /// Reads the settings for browsers and for clients of S3 and MQTT.
    pub exposure: exposure::Reader,
    pub disk: DiskMonitor,

    pub raft: raft::Handle,
    /// Raft's current state.
    pub view: watch::Receiver<raft::View>,
    pub proposer: raft::Proposer,
    /// Hands over leadership.
    pub succession: Succession,
    /// This node's place in the tree of all nodes.
    pub tree: Tree,
    /// The level to which this node agrees.
    pub agreement: Agreement,
    /// The levels and keys of the other nodes and of the queue servers.
    pub others: Others,

    pub channels: Channels,
    pub own_address: OwnAddress,
    /// The addresses of the other nodes.
    pub peers: Peers,
    /// The queue servers that other nodes have reported.
    pub reported: ReportedQueues,
    /// Guests from other clusters, admitted by the registry key.
    pub guests: Guests,
    /// Issues and checks the tickets for the data port.
    pub tickets: Arc<Tickets>,
    /// Finds the chunks that this node does not store.
    pub holders: Arc<Holders>,
    /// Decides whether chunks are lost.
    pub inquiry: Arc<Inquiry>,
    /// This node's share of the bulk chunks, and the room of all nodes.
    pub spread: Arc<Spread>,
    /// The sender of alerts, and the messages that each receiver has got.
    pub alerts: alerts::AlertState,
    pub key_use: KeyUse,
}
