//! Fetches the chunks that this node lacks from nodes that hold them.

use std::collections::BTreeSet;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::SEAL_PAUSE;
use gossamer_proto::v1::Failure;
use tokio::time::timeout;

use super::WriteContext;
use super::answer::chunks_failed;
use crate::fetch::held;
use crate::raft::View;
use crate::storage::extents::Purpose;

/// Fetches the chunks of `missing` that other voters hold. Returns the others, which only the client can have.
///
/// A newly elected leader may lack chunks that its predecessor sent only to other nodes. The client may be far away, or may have
/// uploaded from a stream that it cannot read again.
pub(super) async fn gather(
    context: &WriteContext,
    view: &View,
    missing: Vec<Hash>,
    purpose: Purpose,
) -> Result<BTreeSet<Hash>, Failure> {
    let missing = context.node.chunks.await_arriving(context.node.world.blocking, missing).await;
    let missing = missing.map_err(|error| chunks_failed(&error))?;
    let others = view.voters.iter().copied().filter(|node| *node != view.id);
    let ask = |node| {
        let missing = &missing;
        async move { (node, held(&context.node.peers, node, missing).await) }
    };
    let mut answers: FuturesUnordered<_> = others.map(ask).collect();
    let mut rest: BTreeSet<Hash> = missing.iter().copied().collect();
    // A node that is gone does not answer, and asking the client is faster than waiting.
    while !rest.is_empty()
        && let Ok(Some((node, held))) = timeout(SEAL_PAUSE, answers.next()).await
    {
        let wanted: Vec<Hash> = held.into_iter().filter(|hash| rest.contains(hash)).collect();
        for hash in
            context.fetcher.fetch(node, &wanted, purpose).await.map_err(|error| chunks_failed(&error))?
        {
            rest.remove(&hash);
        }
    }
    Ok(rest)
}

/// Puts together those of the chunks that an upload has left in pieces. It cannot be told from a chunk that it is a hash list or a small
/// file, which every node stores whole.
pub(super) async fn restore_whole(
    context: &WriteContext,
    hashes: &[Hash],
    purpose: Purpose,
) -> Result<(), Failure> {
    context.node.holders.in_flight.await_stored(hashes.to_vec()).await;
    let asked = hashes.to_vec();
    let restore = async {
        let missing = context.chunks(move |chunks| chunks.pin(&asked)).await?;
        context.fetcher.fetch_anywhere(&missing, purpose).await
    };
    restore.await.map(drop).map_err(|error| chunks_failed(&error))
}
