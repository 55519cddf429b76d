//! Gets the chunks of one part from other nodes, for a reader that asks only this one. They are checked, and not stored.

use std::collections::BTreeMap;

use bytes::Bytes;
use gossamer_proto::budget::Budget;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::STALL;
use gossamer_world::cgroup::memory_limit;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use super::Port;
use super::refusal::Refusal;
use crate::storage::extents::Chunks;

pub(super) struct Proxy {
    /// One permit for each chunk, for all readers together. One that is put together from pieces counts twice.
    memory: Semaphore,
    /// That of the node. Connections to other nodes must outlast the thread of a sender.
    runtime: Handle,
}

/// The chunks of a part, in order.
pub(super) struct Proxied<'a> {
    pub(super) chunks: Vec<Bytes>,
    /// Whether all were compared with their hashes.
    pub(super) are_checked: bool,
    _memory: SemaphorePermit<'a>,
}

impl Proxy {
    pub(super) fn new() -> Self {
        let memory = Semaphore::new(Budget::within(memory_limit()).proxy_chunks);
        Proxy { memory, runtime: Handle::current() }
    }
}

/// Returns all of the chunks, from this node's disk or from others.
pub(super) async fn gather<'a>(port: &'a Port, hashes: &[Hash]) -> Result<Proxied<'a>, Refusal> {
    let may_decode = port.config.catalogue.placement().may_have_pieces;
    let permits = (hashes.len() * if may_decode { 2 } else { 1 }) as u32;
    let Ok(Ok(_memory)) = timeout(STALL, port.proxy.memory.acquire_many(permits)).await else {
        return Err(Refusal::Late);
    };
    let (wanted, holders) = (hashes.to_vec(), port.config.holders.clone());
    // What cannot be read here comes from others, too. A search for pieces begins on this disk anyway.
    let read = move |chunks: &Chunks| {
        wanted.into_iter().filter_map(|hash| Some((hash, chunks.get(&hash).ok()??))).collect()
    };
    let mut found: BTreeMap<Hash, Bytes> = if may_decode { BTreeMap::new() } else { port.chunks(read).await };
    let are_checked = found.is_empty();
    let absent: Vec<Hash> = hashes.iter().copied().filter(|hash| !found.contains_key(hash)).collect();
    let fetching = port.proxy.runtime.spawn(async move { holders.fetch(&absent).await });
    found.extend(AbortOnDropHandle::new(fetching).await.unwrap_or_default());
    let chunks = hashes
        .iter()
        .map(|hash| found.get(hash).cloned().ok_or(Refusal::Gone(*hash)))
        .collect::<Result<_, _>>()?;
    Ok(Proxied { chunks, are_checked, _memory })
}
