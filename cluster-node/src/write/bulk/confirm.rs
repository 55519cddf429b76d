//! Confirms bulk chunks: to the leader for a commit, or to a node that wants to drop its own copies.

use std::sync::Arc;

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, HAVE_HASHES, RPC};
use gossamer_proto::placement::Shards;
use gossamer_proto::v1::{Code, Failure, Placement, SealAnswer, SealRequest};
use tokio::time::timeout;

use super::content::Content;
use crate::storage::copies::{Declined, Stores, Terms};
use crate::storage::extents::{BulkRefusal, ChunkError, Purpose};
use crate::write::WriteContext;
use crate::write::answer::{FREEING_RETRY_MS, chunks_failed};
use crate::write::confirm::pin_failed;

/// Answers a request that names a placement.
pub(in crate::write) async fn confirm(
    context: &WriteContext,
    request: &SealRequest,
    hashes: Vec<Hash>,
) -> Result<SealAnswer, Failure> {
    let terms = Terms { placed_under: request.placed_under, applied: request.applied };
    let stores = context.node.spread.stores.clone();
    let declined = |why: Declined| Failure::new(Code::Unavailable, why.to_string());
    // A node that is still behind after this declines.
    let _ = timeout(RPC / 2, context.node.raft.applied(terms.applied)).await;
    if request.is_for_drop {
        let checksums = request.checksums.clone();
        let permit = move || {
            stores.compare_pieces(terms, &hashes, &checksums)?;
            stores.permit_drop(terms, &hashes)
        };
        let missing = context.blocking(permit).await.map_err(declined)?;
        return Ok(SealAnswer { sealed: true, missing: Hash::join(&missing), ..SealAnswer::default() });
    }
    stores.agrees(terms).map_err(declined)?;
    let placement = stores.catalogue.placement();
    if request.wants_pieces && placement.index != terms.placed_under {
        return Err(declined(Declined::OtherPlacement));
    }
    let shards = Shards::decode(&request.shards)
        .ok_or_else(|| Failure::new(Code::Invalid, "this is no bitmap of shards"))?;
    let content = Content { hashes, depth: request.depth, shards };
    let purpose = Purpose::of_upload(request.is_reserved);
    let gathering = async {
        match request.wants_pieces {
            true => Box::pin(gather_pieces(context, &placement, &content.hashes, purpose)).await,
            false => gather(context, &content, request.holder, purpose).await,
        }
    };
    tokio::select! {
        biased;
        answer = gathering => answer,
        Err(error) = content.keep(context) => Err(pin_failed(error)),
    }
}

/// Fetches missing chunks until all are durable, or none arrives any more.
async fn gather(
    context: &WriteContext,
    content: &Content,
    leader: u64,
    purpose: Purpose,
) -> Result<SealAnswer, Failure> {
    let (chunks, blocking) = (&context.node.chunks, context.node.world.blocking);
    let failed = |error: ChunkError| chunks_failed(&error);
    loop {
        let stock = content.secure(context).await.map_err(pin_failed)?;
        let mut missing = stock.missing_lists;
        if missing.is_empty() {
            if stock.missing.is_empty() {
                return Ok(SealAnswer {
                    sealed: true,
                    collect_number: stock.collect_number,
                    ..SealAnswer::default()
                });
            }
            missing =
                chunks.await_arriving(blocking, stock.missing.into_iter().collect()).await.map_err(failed)?;
            // One of them may be the short end of the file.
            let Some(whole) = missing.len().checked_sub(1) else { continue };
            if purpose != Purpose::Reserved {
                chunks.index.bulk_room().takes_bulk((whole * CHUNK_BYTES) as u64 + 1, 0).map_err(no_room)?;
            }
        }
        if !fetch(context, leader, &missing, purpose).await.map_err(failed)? {
            missing.truncate(HAVE_HASHES);
            return Ok(SealAnswer { missing: Hash::join(&missing), ..SealAnswer::default() });
        }
    }
}

/// Like [`gather`], for this node's pieces of the chunks. Usually the leader has sent all of them.
async fn gather_pieces(
    context: &WriteContext,
    placement: &Arc<Placement>,
    hashes: &[Hash],
    purpose: Purpose,
) -> Result<SealAnswer, Failure> {
    let failed = |error: ChunkError| chunks_failed(&error);
    loop {
        let stores = context.node.spread.stores.clone();
        let asked = (placement.clone(), hashes.to_vec());
        let secured = context.blocking(move || secure_pieces(&stores, &asked.0, &asked.1)).await;
        let (collect_number, mut missing) = secured.map_err(failed)?;
        // One of them may be the short end of the file.
        let Some(full) = missing.len().checked_sub(1) else {
            return Ok(SealAnswer { sealed: true, collect_number, ..SealAnswer::default() });
        };
        if purpose != Purpose::Reserved {
            let index = &context.node.chunks.index;
            let bytes = (full * CHUNK_BYTES / placement.scheme().data_pieces()) as u64 + 1;
            index.bulk_room().takes_bulk(bytes, index.surplus_bytes()).map_err(no_room)?;
        }
        if !context.fetcher.fetch_pieces(placement, &missing, purpose).await.map_err(failed)? {
            missing.truncate(HAVE_HASHES);
            return Ok(SealAnswer { missing: Hash::join(&missing), ..SealAnswer::default() });
        }
    }
}

/// Protects this node's pieces, and syncs them if none is missing. Returns the Collect number before that, and the missing ones.
fn secure_pieces(
    stores: &Stores,
    placement: &Placement,
    hashes: &[Hash],
) -> Result<(u64, Vec<Hash>), ChunkError> {
    let collect_number = stores.catalogue.collect_number();
    let disks = stores.chunks.disks.disk_mark();
    let mut missing = Vec::new();
    // The index is locked for one step at a time.
    for step in hashes.chunks(HAVE_HASHES) {
        missing.extend(stores.pin_assigned(placement, step)?);
    }
    if missing.is_empty() {
        stores.chunks.disks.sync_since(disks)?;
    }
    Ok((collect_number, missing))
}

/// Returns whether any chunk has arrived. The leader has those that were just uploaded.
async fn fetch(
    context: &WriteContext,
    leader: u64,
    missing: &[Hash],
    purpose: Purpose,
) -> Result<bool, ChunkError> {
    if leader != context.node.raft.id() && !context.fetcher.fetch(leader, missing, purpose).await?.is_empty()
    {
        return Ok(true);
    }
    Ok(!context.fetcher.fetch_anywhere(missing, purpose).await?.is_empty())
}

pub(super) fn no_room(refusal: BulkRefusal) -> Failure {
    match refusal {
        BulkRefusal::Freeing => Failure::new(Code::Full, refusal.to_string()).retry_after(FREEING_RETRY_MS),
        BulkRefusal::Full(_) => Failure::new(Code::NoSpace, refusal.to_string()),
    }
}
