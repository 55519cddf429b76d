//! Forwards every chunk of an upload to every node, while no link carries much more than one copy. With `copies N`, a chunk goes
//! only to its assignees. An arbiter gets none. With parity, only substitutes get whole chunks.
//!
//! The chunks of small files go directly to all other nodes. All uploads share one stream to each node for this, because a stream costs
//! more than a chunk. Larger files go down a chain: a chunk is sent to one node together with the list of nodes that still lack it, and
//! that node forwards it in the same way. The client's own machine comes last, because its link already carries the upload.
//!
//! The chain is chosen again for every chunk. Each sender takes the next node in the order or, if that node's queue is full, the node after
//! it. This keeps both as busy as possible; more than two would only compete for the link. A node that makes the upload wait until the
//! timeout, or that cannot be reached, comes last from then on. It gets its chunks from a node that has no other node left to send them to.
//!
//! A node that cannot keep up is skipped, and fetches what it lacks when the upload is sealed. It can delay the others only while no
//! majority of the voters has a chunk, and only once, by [`FORWARD_WAIT`]. If no node keeps up, the upload is as slow as the nodes are.
//! The partner of the only voter counts as a voter here, until it is released.

mod target;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::budget::Budget;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{
    CHUNK_BYTES, FORWARD_QUEUE_BYTES, FORWARD_WAIT, FORWARDED_UPLOADS, FORWARDS, STALL,
};
use gossamer_proto::placement::Shard;
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::v1::Placement;
use gossamer_world::cgroup::memory_limit;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Duration, Instant, sleep};

use self::target::{ForwardTarget, TargetState};
use super::Config;
use crate::net::peers::{Address, Peers};
use crate::raft::View;
use crate::storage::catalogue::Catalogue;

/// An upload whose first part has no more chunks than this sends them directly to all other nodes.
const DIRECT_CHUNKS: usize = 2;
/// Number of bytes that may wait for a node while no majority has them.
const QUEUE_BYTES_BEFORE_MAJORITY: usize = 2 * CHUNK_BYTES;
/// Longest time that a chunk waits if no node keeps up. A client can be made to wait, but not so long that it gives up.
const MAX_WAIT: Duration = FORWARD_WAIT.saturating_mul(8);
/// Number of nodes to which the chunks of an upload are sent at the same time.
const PARALLEL_TARGETS: usize = 2;
/// Takes the place of [`FORWARDS`] with parity. A chunk then counts until all its pieces are answered, and the links stay busy while
/// one of them is delayed.
const STRIPES: usize = 12;

/// Forwards the uploads that arrive at this node. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Forwards(Arc<ForwardsInner>);

type UploadId = [u8; 16];

/// Id used for the streams that all uploads share.
pub(super) const SHARED_STREAM_ID: UploadId = [0; 16];

struct ForwardsInner {
    to: NodeLinks,
    view: watch::Receiver<View>,
    catalogue: Arc<Catalogue>,
    /// Limits the bytes in all queues. Beyond it, chunks are not forwarded, so that receiving can continue.
    room: Arc<Semaphore>,
    routes: Mutex<BTreeMap<UploadId, (Instant, Arc<Route>)>>,
    direct: Arc<DirectStreams>,
}

/// Streams for the first chunks of all uploads, one per node.
#[derive(Default)]
struct DirectStreams(Mutex<BTreeMap<u64, Arc<ForwardTarget>>>);

impl DirectStreams {
    /// Returns the stream to this node, after opening a new one if it broke.
    fn target(&self, to: &NodeLinks, node: u64) -> Arc<ForwardTarget> {
        let mut targets = self.0.lock();
        targets.retain(|_, target| !target.has_ended());
        let begin =
            || Arc::new(ForwardTarget::begin(to.clone(), node, SHARED_STREAM_ID, FORWARD_QUEUE_BYTES));
        targets.entry(node).or_insert_with(begin).clone()
    }
}

/// What is needed to reach other nodes.
#[derive(Clone)]
pub(super) struct NodeLinks {
    pub(super) channels: Channels,
    pub(super) peers: Peers,
    links: Arc<Mutex<BTreeMap<u64, Arc<Link>>>>,
}

/// State of the connection to a node, shared by all uploads.
#[derive(Default)]
pub(super) struct Link {
    /// Number of bytes waiting for the node.
    pub(super) waiting: AtomicUsize,
    /// Whether the last attempt failed.
    pub(super) is_broken: AtomicBool,
}

impl Link {
    pub(super) fn is_full(&self) -> bool {
        self.waiting.load(Ordering::Relaxed) >= FORWARD_QUEUE_BYTES
    }
}

impl NodeLinks {
    pub(super) fn link(&self, node: u64) -> Arc<Link> {
        self.links.lock().entry(node).or_default().clone()
    }
}

impl Forwards {
    /// Creates the forwarding state, without any uploads.
    pub(crate) fn new(config: &Config) -> Self {
        let (channels, peers) = (config.channels.clone(), config.peers.clone());
        let to = NodeLinks { channels, peers, links: Arc::default() };
        let room = Arc::new(Semaphore::new(Budget::within(memory_limit()).receive_bytes / 2));
        let (routes, direct) = (Mutex::default(), Arc::default());
        Forwards(Arc::new(ForwardsInner {
            to,
            view: config.view.clone(),
            catalogue: config.catalogue.clone(),
            room,
            routes,
            direct,
        }))
    }

    /// Returns the route of an upload. It is created when the first chunks arrive, which have `bytes` in total, and is kept until the
    /// upload is idle or other uploads need its slot. `client` is the address of the sender if that is not a node.
    pub(crate) fn route(&self, upload_id: UploadId, client: Option<IpAddr>, bytes: u64) -> Arc<Route> {
        let now = Instant::now();
        let mut routes = self.0.routes.lock();
        if let Some((used, route)) = routes.get_mut(&upload_id) {
            *used = now;
            return route.clone();
        }
        if routes.len() >= FORWARDED_UPLOADS
            && let Some(idlest) = routes.iter().min_by_key(|(_, (used, _))| *used).map(|(id, _)| *id)
        {
            routes.remove(&idlest);
        }
        let route = Arc::new(self.begin(upload_id, client, bytes));
        if routes.is_empty() {
            tokio::spawn(forget_idle(Arc::downgrade(&self.0)));
        }
        routes.insert(upload_id, (now, route.clone()));
        route
    }

    /// Creates a route to every other voter and replica whose address is known.
    fn begin(&self, upload_id: UploadId, client: Option<IpAddr>, bytes: u64) -> Route {
        let (mut view, placement) = (self.0.view.borrow().clone(), self.0.catalogue.placement());
        view.voters.retain(|node| !placement.is_arbiter(*node));
        if placement.is_spread() {
            // Assignees may be anywhere in the tree.
            view.replicas = placement
                .nodes
                .iter()
                .map(|node| node.id)
                .filter(|node| !view.voters.contains(node))
                .collect();
        }
        view.replicas.retain(|node| !placement.is_arbiter(*node));
        let mut others: Vec<u64> = view.voters.iter().copied().filter(|node| *node != view.id).collect();
        if !others.is_empty() {
            // The last node of a chain sends nothing, so a different node comes last for each upload.
            let turn = usize::from(upload_id[0]) % others.len();
            others.rotate_left(turn);
        }
        others.extend(view.replicas.iter().filter(|node| **node != view.id));
        // Members without a known address are probably gone for good and not removed yet.
        others.retain(|node| self.0.to.peers.of(*node).is_some());
        let is_client = |node: &u64| {
            client.is_some_and(|client| self.0.to.peers.of(*node).is_some_and(|at| is_at(&at, client)))
        };
        others.sort_by_key(is_client);
        // A frame cannot name more nodes. The others fetch what they lack.
        others.truncate(usize::from(u8::MAX));
        let direct_chunks =
            if bytes < ((DIRECT_CHUNKS + 1) * CHUNK_BYTES) as u64 { DIRECT_CHUNKS } else { 0 };
        let turns = if self.0.catalogue.placement().has_parity() { STRIPES } else { FORWARDS };
        Route {
            view: self.0.view.clone(),
            upload_id,
            to: self.0.to.clone(),
            others,
            voters: view.voters,
            placement,
            targets: Mutex::default(),
            direct: self.0.direct.clone(),
            direct_chunks,
            passed: AtomicUsize::new(0),
            permits: Arc::new(Semaphore::new(turns)),
            room: self.0.room.clone(),
        }
    }
}

/// Removes the routes of uploads that have been idle for [`STALL`], until none is left. Each has a task for every node, which waits for
/// chunks and takes some KiB.
async fn forget_idle(shared: Weak<ForwardsInner>) {
    loop {
        sleep(STALL).await;
        let Some(shared) = shared.upgrade() else { return };
        let mut routes = shared.routes.lock();
        routes.retain(|_, (used, route)| used.elapsed() < STALL || Arc::strong_count(route) > 1);
        if routes.is_empty() {
            return;
        }
    }
}

/// Returns whether a node is on the machine with this address.
fn is_at(node: &Address, machine: IpAddr) -> bool {
    let host = node.data.rsplit_once(':').map_or(&node.data[..], |(host, _)| host);
    let host = host.trim_start_matches('[').trim_end_matches(']');
    host.parse::<IpAddr>().is_ok_and(|host| host.to_canonical() == machine.to_canonical())
}

/// How the chunks of one upload are forwarded from this node.
pub(crate) struct Route {
    upload_id: UploadId,
    to: NodeLinks,
    others: Vec<u64>,
    voters: Vec<u64>,
    /// Names the present partner.
    view: watch::Receiver<View>,
    placement: Arc<Placement>,
    /// Nodes that were sent something on a separate stream for this upload.
    targets: Mutex<BTreeMap<u64, Arc<ForwardTarget>>>,
    direct: Arc<DirectStreams>,
    /// Number of chunks that go directly to all nodes.
    direct_chunks: usize,
    /// Number of chunks forwarded so far.
    passed: AtomicUsize,
    /// Permits for chunks being forwarded.
    permits: Arc<Semaphore>,
    room: Arc<Semaphore>,
}

impl Route {
    /// Returns the other nodes that should get a chunk, in the order of the chain.
    pub(crate) fn targets_of(&self, hash: &Hash) -> Vec<u64> {
        let mut targets = self.others.clone();
        if self.placement.is_spread() && !self.placement.is_gathering {
            targets.retain(|node| {
                self.placement.assignees_of(Shard::of(hash)).any(|assignee| assignee == *node)
            });
        }
        targets
    }

    /// Starts to forward a checked chunk to the nodes that `lack` it. Returns once enough earlier chunks have been forwarded, so that the sender
    /// can continue. `memory` is the chunk's memory permit.
    pub(crate) async fn begin_pass(
        self: Arc<Self>,
        hash: Hash,
        bytes: Bytes,
        lack: Vec<u64>,
        memory: Arc<OwnedSemaphorePermit>,
    ) {
        let slot = self.take_turn().await;
        tokio::spawn(async move {
            self.pass(hash, &bytes, lack).await;
            drop((slot, memory));
        });
    }

    /// Waits until fewer than [`FORWARDS`] or [`STRIPES`] chunks of the upload are on their way. The permit counts as one.
    pub(super) async fn take_turn(&self) -> OwnedSemaphorePermit {
        self.permits.clone().acquire_owned().await.expect("it is never closed")
    }

    pub(super) fn upload_id(&self) -> UploadId {
        self.upload_id
    }

    /// Forwards a chunk so that it reaches all nodes in `lack` that keep up.
    pub(super) async fn pass(&self, hash: Hash, bytes: &Bytes, mut lack: Vec<u64>) {
        // All other nodes lack the chunk only if it came from the client.
        let is_early = (lack.len() == self.others.len() || self.placement.is_spread())
            && self.passed.fetch_add(1, Ordering::Relaxed) < self.direct_chunks;
        if is_early {
            return self.pass_directly(hash, bytes, lack).await;
        }
        let (room, began) = (self.queue_bytes_for(&lack), Instant::now());
        loop {
            let next_hops = self.next_hops(&mut lack, room);
            if next_hops.iter().any(|(target, onward)| target.offer(hash, bytes, onward, &self.room)) {
                return;
            }
            if next_hops.is_empty() {
                break;
            }
            // A majority has the chunk or cannot get it in time.
            if room == FORWARD_QUEUE_BYTES || began.elapsed() > MAX_WAIT {
                return;
            }
            let waits = next_hops.iter().map(|(target, onward)| target.wait(hash, bytes, onward, &self.room));
            if waits.collect::<FuturesUnordered<_>>().any(|taken| async move { taken }).await {
                return;
            }
        }
        // A node that could not be reached may be back. Chunks waiting for a slow node must not take the room that all others need.
        for node in lack.iter().filter(|node| !self.to.link(**node).is_full()) {
            self.target(*node, room).offer(hash, bytes, &[], &self.room);
        }
    }

    /// Sends a chunk to all nodes in `lack` on the streams that all uploads share. If these streams are full, waits until a majority of the
    /// voters has accepted the chunk, because a node that is skipped has to fetch it.
    async fn pass_directly(&self, hash: Hash, bytes: &Bytes, lack: Vec<u64>) {
        let voters = self.list_voters();
        let mut lacking = lack.iter().filter(|node| voters.contains(node)).count();
        let mut full = Vec::new();
        for node in lack {
            let target = self.direct.target(&self.to, node);
            if target.offer(hash, bytes, &[], &self.room) {
                target.catch_up();
                lacking -= usize::from(voters.contains(&node));
            } else if voters.contains(&node) && target.state() == TargetState::KeepsUp {
                full.push(target);
            }
        }
        let waits = full.iter().map(|target| target.wait(hash, bytes, &[], &self.room));
        let mut waits: FuturesUnordered<_> = waits.collect();
        while lacking * 2 >= voters.len()
            && let Some(taken) = waits.next().await
        {
            lacking -= usize::from(taken);
        }
    }

    /// Returns the nodes of which a majority has to confirm the chunks.
    fn list_voters(&self) -> Cow<'_, [u64]> {
        match self.voters[..] {
            [only] => [only].into_iter().chain(self.view.borrow().partner.paired()).collect(),
            _ => Cow::Borrowed(&self.voters),
        }
    }

    /// Returns how many bytes may wait for each node. The limit is low while no majority of the voters has the chunk, because a long queue
    /// would delay the commit, for which the client waits. After that, it is high enough that the upload does not have to wait.
    fn queue_bytes_for(&self, lack: &[u64]) -> usize {
        let voters = self.list_voters();
        let lacking = voters.iter().filter(|voter| lack.contains(voter)).count();
        let is_safe = match self.placement.copies as usize {
            0 => lacking * 2 < voters.len(),
            copies => lack.len() * 2 < copies && !self.placement.has_parity(),
        };
        if is_safe { FORWARD_QUEUE_BYTES } else { QUEUE_BYTES_BEFORE_MAJORITY }
    }

    /// Returns the nodes to which a chunk may be sent, each with the nodes that would then still lack it. Chooses the first nodes that keep
    /// up or, if none does, the first nodes that are behind. Moves the other nodes to the end of `lack`.
    fn next_hops(&self, lack: &mut [u64], room: usize) -> Vec<(Arc<ForwardTarget>, Vec<u64>)> {
        lack.sort_by_cached_key(|node| self.target(*node, room).state());
        let targets: Vec<_> = lack.iter().map(|node| self.target(*node, room)).collect();
        let best = targets.first().map_or(TargetState::Lost, |target| target.state());
        let able =
            targets.into_iter().take_while(|target| target.state() == best && best != TargetState::Lost);
        let next_hops = able.take(PARALLEL_TARGETS).enumerate();
        next_hops.map(|(at, target)| (target, [&lack[..at], &lack[at + 1..]].concat())).collect()
    }

    /// Returns the upload's stream to this node. `room` is the size of its queue if it is created now.
    fn target(&self, node: u64, room: usize) -> Arc<ForwardTarget> {
        let mut targets = self.targets.lock();
        let begin = || Arc::new(ForwardTarget::begin(self.to.clone(), node, self.upload_id, room));
        targets.entry(node).or_insert_with(begin).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn where_the_client_is() {
        let node = |data: &str| Address { control: "elsewhere:1".to_owned(), data: data.to_owned() };
        let is = |data: &str, client: &str| is_at(&node(data), client.parse().unwrap());
        assert!(is("10.1.0.2:4268", "10.1.0.2") && is("10.1.0.2:4268", "::ffff:10.1.0.2"));
        assert!(is("[fd00::2]:4268", "fd00::2"));
        assert!(!is("10.1.0.2:4268", "10.1.0.3") && !is("node-2:4268", "10.1.0.2"));
    }
}
