//! `POST /upload`: receives chunks, checks, forwards and stores them.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::STORES;
use gossamer_proto::placement::Copies;
use gossamer_proto::transport::local_port::HashedChunk;
use gossamer_proto::v1::Placement;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::Port;
use super::forward::{Route, SHARED_STREAM_ID};
use super::frames::{Frames, HEADER_BYTES, Header};
use super::http::Http;
use super::refusal::Refusal;
use super::sent_chunks::ChunkSender;
use super::slots::Slot;
use super::stripe::StripeWrite;
use super::ticket::{Grant, TicketError};
use crate::storage::extents::{Chunks, Purpose};

/// Memory charged for each chunk beyond its bytes, so that tiny chunks cannot pile up by the million.
const OVERHEAD_BYTES: usize = 4096;

/// Takes all chunks of the body, and answers once all of them are stored.
pub(super) async fn handle(
    port: &Arc<Port>,
    from: IpAddr,
    slot: &Slot,
    ticket: &str,
    http: &mut Http,
) -> Result<Bytes, Refusal> {
    let (grant, purpose) = port.config.tickets.check_upload(ticket)?;
    let (upload_id, client, sender) = match grant {
        Grant::Upload { upload_id } => (upload_id, Some(from), None),
        Grant::Bring { upload_id, key } => (upload_id, Some(from), Some(ChunkSender::Key(key))),
        // All small files share this id, so it does not tell which upload has sent a chunk.
        Grant::Receive { upload_id: SHARED_STREAM_ID } => (SHARED_STREAM_ID, None, None),
        Grant::Receive { upload_id } => (upload_id, None, Some(ChunkSender::Upload(upload_id))),
        Grant::Read { .. } | Grant::Proxy { .. } | Grant::Forms | Grant::Watch { .. } => {
            return Err(TicketError::Other.into());
        }
    };
    let route = port.forwards.route(upload_id, client, http.length().unwrap_or(u64::MAX));
    take(port, slot, &mut Frames(http), &route, (client.is_some(), sender), purpose).await?;
    Ok(Bytes::new())
}

/// Forwards and stores a chunk that a client in this process has hashed.
pub(super) async fn hashed(
    port: &Arc<Port>,
    ticket: &str,
    chunk: HashedChunk,
    window_bytes: u64,
) -> Result<(), Refusal> {
    let (grant, purpose) = port.config.tickets.check_upload(ticket)?;
    let (upload_id, sender) = match grant {
        Grant::Upload { upload_id } => (upload_id, None),
        Grant::Bring { upload_id, key } => (upload_id, Some(ChunkSender::Key(key))),
        Grant::Receive { .. }
        | Grant::Read { .. }
        | Grant::Proxy { .. }
        | Grant::Forms
        | Grant::Watch { .. } => {
            return Err(TicketError::Other.into());
        }
    };
    let (hash, length) = (chunk.hash(), chunk.bytes().len());
    let placement = port.config.catalogue.placement();
    let cost = cost(length + count_parity_bytes(&placement, length));
    let room = Arc::new(port.room.clone().acquire_many_owned(cost).await.expect("it is never closed"));
    port.config.peers.count_received(length);
    let route = port.forwards.route(upload_id, None, window_bytes);
    if placement.has_parity() {
        // A copy, because the client needs its memory for the next chunk while the pieces of this one travel.
        let copy = move || Ok(Bytes::copy_from_slice(chunk.bytes()));
        Box::pin(StripeWrite { port: port.clone(), route, placement, hash, purpose, room }.begin(copy))
            .await?;
        note_stored(port, hash, sender);
        return Ok(());
    }
    let onward = route.targets_of(&hash);
    if !onward.is_empty() {
        // A copy, because the client needs its memory for the next chunk while this one waits for a slow node.
        route.begin_pass(hash, Bytes::copy_from_slice(chunk.bytes()), onward, room.clone()).await;
    }
    let put = move |chunks: &Chunks| {
        // The thread goes on if the client leaves, and so has to keep the permit.
        let _room = room;
        chunks.put(hash, chunk.bytes(), purpose)
    };
    port.chunks(put).await?;
    note_stored(port, hash, sender);
    Ok(())
}

/// The memory that is charged for a chunk of this length.
pub(super) fn cost(length: usize) -> u32 {
    (length + HEADER_BYTES + OVERHEAD_BYTES) as u32
}

/// The memory that the parity of a chunk takes. Its data pieces share that of the chunk.
fn count_parity_bytes(placement: &Placement, length: usize) -> usize {
    match placement.scheme() {
        Copies::Parity { data, parity } => length.div_ceil(data.into()) * usize::from(parity),
        Copies::All | Copies::Whole(_) => 0,
    }
}

/// Takes one chunk after the other. A few are being stored while the next one arrives.
async fn take(
    port: &Arc<Port>,
    slot: &Slot,
    frames: &mut Frames<'_>,
    route: &Arc<Route>,
    (of_client, sender): (bool, Option<ChunkSender>),
    purpose: Purpose,
) -> Result<(), Refusal> {
    // The tasks that store chunks continue when this is dropped: if the sender dies, a chunk that arrived whole may be the only copy.
    let mut stores = FuturesUnordered::new();
    while let Some(mut header) = frames.header().await? {
        if of_client {
            header.onward = route.targets_of(&header.hash);
        } else {
            port.config.chunks.arriving.note();
        }
        frames.wait_for_bytes().await?;
        let placement = port.config.catalogue.placement();
        let cost =
            cost(header.length + if of_client { count_parity_bytes(&placement, header.length) } else { 0 });
        let arriving = slot.arriving().acquire_many(cost).await.expect("it is never closed");
        // All memory for a chunk is reserved in one step. If many chunks had a part of their memory and waited for the rest, none could be
        // finished.
        let room = port.room.clone().acquire_many_owned(cost).await.expect("it is never closed");
        let bytes = frames.bytes(&header).await?;
        drop(arriving);
        port.config.peers.count_received(bytes.len());
        if stores.len() == STORES {
            finished(stores.next().await)?;
        }
        if !of_client && port.config.chunks.index.bulk_room().takes_bulk(bytes.len() as u64, 0).is_err() {
            // The seal finds a substitute. The next node checks the bytes itself.
            route.clone().begin_pass(header.hash, bytes, header.onward, Arc::new(room)).await;
            continue;
        }
        if of_client && placement.has_parity() {
            let room = Arc::new(room);
            let chunk = StripeWrite {
                port: port.clone(),
                route: route.clone(),
                placement,
                hash: header.hash,
                purpose,
                room,
            };
            stores.push(tokio::spawn(write_stripe(chunk, bytes, sender)));
            continue;
        }
        stores.push(tokio::spawn(store(port.clone(), route.clone(), (header, sender), bytes, purpose, room)));
    }
    while !stores.is_empty() {
        finished(stores.next().await)?;
    }
    Ok(())
}

fn finished(store: Option<Result<Result<(), Refusal>, tokio::task::JoinError>>) -> Result<(), Refusal> {
    match store {
        None => Ok(()),
        Some(Ok(stored)) => stored,
        Some(Err(error)) => Err(Refusal::Body(error.to_string())),
    }
}

/// Checks and stores one chunk and starts to forward it. `room` is its memory permit.
async fn store(
    port: Arc<Port>,
    route: Arc<Route>,
    (header, sender): (Header, Option<ChunkSender>),
    bytes: Bytes,
    purpose: Purpose,
    room: OwnedSemaphorePermit,
) -> Result<(), Refusal> {
    let Header { hash, onward, .. } = header;
    let (room, content) = (Arc::new(room), bytes.clone());
    let (good, is_good) = oneshot::channel();
    // One blocking call both checks and stores the chunk: each call wakes a thread, and a chunk that was just hashed is still in the
    // processor's cache.
    let put = port.chunks(move |chunks| {
        if Hash::of(&content) != hash {
            return Err(Refusal::Mismatch(hash));
        }
        // This fails only when the process ends.
        let _ = good.send(());
        Ok(chunks.put(hash, &content, purpose)?)
    });
    let pass = async {
        // The last node is not woken for the check. An error means that the bytes do not match.
        if !onward.is_empty() && is_good.await.is_ok() {
            route.begin_pass(hash, bytes, onward, room.clone()).await;
        }
    };
    let ((), stored) = tokio::join!(pass, put);
    stored?;
    note_stored(&port, hash, sender);
    Ok(())
}

/// Checks one chunk, and starts to send its pieces.
async fn write_stripe(chunk: StripeWrite, bytes: Bytes, sender: Option<ChunkSender>) -> Result<(), Refusal> {
    let port = chunk.port.clone();
    let hash = chunk.hash;
    chunk
        .begin(move || if Hash::of(&bytes) == hash { Ok(bytes) } else { Err(Refusal::Mismatch(hash)) })
        .await?;
    note_stored(&port, hash, sender);
    Ok(())
}

fn note_stored(port: &Port, hash: Hash, sender: Option<ChunkSender>) {
    if let Some(sender) = sender {
        port.config.tickets.note(sender, &hash);
    }
    port.config.chunks.arriving.came(hash);
}
