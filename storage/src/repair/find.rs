//! Finds missing chunks page by page, and forms groups that are fetched together.

use std::collections::BTreeSet;

use gossamer_records::hash::Hash;
use gossamer_records::limits::{INLINE_BYTES, PART_CHUNKS, QUESTION_CHUNKS};
use tokio::sync::mpsc;

use super::Repair;
use super::order::{MissingChunks, Order, PAGE_CHUNKS};
use super::throttle::Permit;
use crate::extents::{ChunkError, Chunks, Pieces, expand};

/// Which of the missing chunks are fetched.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// The large ones wait for the throttle.
    All,
    /// The throttle has paused the conversion. Small chunks go on, and so do endangered ones that replace no former form here.
    Paused,
    /// Those that are not merely moving. They may take the room of uploads.
    Endangered,
}

/// Chunks that are fetched together.
pub(super) struct Group {
    pub(super) chunks: MissingChunks,
    /// To be kept until they are stored.
    pub(super) permit: Option<Permit>,
}

impl Repair {
    /// Passes on all chunks that have to be fetched. Returns how many arrived without being fetched.
    pub(super) async fn find(
        &self,
        mut order: Order,
        mut scope: Scope,
        groups: mpsc::Sender<Group>,
    ) -> Result<usize, ChunkError> {
        let mut arrived = 0;
        // Only the order of hashes has small chunks. While any chunk is moving, a second search fetches the endangered ones.
        while scope != Scope::Paused
            || matches!(order, Order::Hashes(_))
            || self.chunks.index.health().healing().moving == 0
        {
            let read = move |chunks: &Chunks| order.next_page(chunks).map(|page| (order, page));
            let (rest, Some(mut page)) = self.blocking(read).await? else { break };
            order = rest;
            let is_full = page.len() == PAGE_CHUNKS;
            if scope == Scope::Endangered {
                page = self.blocking(move |chunks| keep_endangered(chunks, page)).await?;
            } else if let Order::Hashes(_) = order {
                self.backlog.leave_out_ordered(&mut page);
            } else if self.chunks.index.health().healing().moving > 0 {
                // A conversion may take days, and nothing is freed while the hash list of a new file waits.
                arrived += self.fetch_lists().await? + self.blocking(expand).await?;
            }
            let (held, absent) = self.blocking(move |chunks| split_off_held(chunks, page)).await?;
            arrived += self.settle(held).await?;
            let index = &self.chunks.index;
            let may_replace = index.may_have_pieces() && index.surplus_bytes() > 0;
            if !absent.is_empty() && !may_replace {
                // Below the reserve, the fetched chunks could not be stored.
                self.blocking(|chunks| chunks.space.has_room(0)).await?;
            }
            // If the backlog is long, small chunks are fetched without waiting: hardly any are being forwarded, and receiving one
            // twice costs little.
            let (may_come, at_once): (MissingChunks, MissingChunks) =
                absent.into_iter().partition(|chunk| !is_full || is_large(chunk));
            self.send_groups(&at_once, &mut scope, &groups).await?;
            let hashes = may_come.iter().map(|(hash, _)| *hash).collect();
            let rest = self.chunks.await_arriving(self.world.blocking, hashes).await?;
            // Forwarded chunks that arrived meanwhile are settled in the next pass.
            arrived += may_come.len() - rest.len();
            let rest: BTreeSet<Hash> = rest.into_iter().collect();
            let rest: MissingChunks = may_come.into_iter().filter(|(hash, _)| rest.contains(hash)).collect();
            self.send_groups(&rest, &mut scope, &groups).await?;
        }
        Ok(arrived)
    }

    /// Narrows the scope if the throttle pauses.
    async fn send_groups(
        &self,
        mut absent: &[(Hash, usize)],
        scope: &mut Scope,
        groups: &mpsc::Sender<Group>,
    ) -> Result<(), ChunkError> {
        while !absent.is_empty() {
            // The group is formed only when the channel has room for it, because the pace may have changed.
            let Ok(slot) = groups.reserve().await else { break };
            let mut chunks = absent[..group_length(absent, self.pace.bytes())].to_vec();
            let mut permit = None;
            if *scope == Scope::All && chunks.iter().any(is_large) {
                permit = self.throttle.admit(&chunks).await?;
                match &permit {
                    Some(permit) => chunks.truncate(permit.chunks),
                    None => *scope = Scope::Paused,
                }
            }
            absent = &absent[chunks.len()..];
            if *scope == Scope::Paused {
                chunks = self.blocking(move |held| keep_unpaused(held, chunks)).await?;
            }
            if !chunks.is_empty() {
                slot.send(Group { chunks, permit });
            }
        }
        Ok(())
    }
}

fn is_large((_, length): &(Hash, usize)) -> bool {
    *length > INLINE_BYTES
}

fn keep_endangered(chunks: &Chunks, missing: MissingChunks) -> Result<MissingChunks, ChunkError> {
    let mut endangered = MissingChunks::new();
    for (hash, length) in missing {
        if !chunks.index.is_moving(&hash)? {
            endangered.push((hash, length));
        }
    }
    Ok(endangered)
}

/// Returns the chunks of [`Scope::Paused`]. No drop would follow their arrival, so they have none to wait for.
fn keep_unpaused(chunks: &Chunks, missing: MissingChunks) -> Result<MissingChunks, ChunkError> {
    let mut unpaused = MissingChunks::new();
    for chunk @ (hash, _) in missing {
        if !is_large(&chunk) || (!chunks.index.is_moving(&hash)? && Pieces(chunks).forms(&hash)?.is_empty()) {
            unpaused.push(chunk);
        }
    }
    Ok(unpaused)
}

/// Returns the chunks that have arrived meanwhile, and the others.
fn split_off_held(chunks: &Chunks, missing: MissingChunks) -> Result<(Vec<Hash>, MissingChunks), ChunkError> {
    let mut held = Vec::new();
    let mut absent = MissingChunks::new();
    for (hash, length) in missing {
        if Pieces(chunks).has_sufficient(&hash)? { held.push(hash) } else { absent.push((hash, length)) }
    }
    Ok((held, absent))
}

/// Returns how many of the first chunks form a group: as many as fit into `bytes`, but at least a few of any size.
fn group_length(absent: &[(Hash, usize)], bytes: usize) -> usize {
    let mut sum = 0;
    let fits = |(_, length): &&(Hash, usize)| {
        sum += length;
        sum <= bytes
    };
    let fit = absent.iter().take(QUESTION_CHUNKS).take_while(fits).count();
    fit.max(PART_CHUNKS).min(absent.len())
}

#[cfg(test)]
mod tests {
    use gossamer_records::limits::{CHUNK_BYTES, FETCH_BYTES};

    use super::*;

    /// Large chunks are grouped by eight, small ones by their bytes, and the smallest by the limit of one request.
    #[test]
    fn what_goes_together() {
        let first = |length, bytes| group_length(&vec![(Hash::of(b""), length); 5000], bytes);
        assert_eq!(first(CHUNK_BYTES, FETCH_BYTES), PART_CHUNKS);
        assert_eq!(first(4096, FETCH_BYTES), FETCH_BYTES / 4096);
        assert_eq!(first(4096, 0), PART_CHUNKS);
        assert_eq!(first(1, FETCH_BYTES), QUESTION_CHUNKS);
        assert_eq!(group_length(&[(Hash::of(b""), 1)], 0), 1);
    }
}
