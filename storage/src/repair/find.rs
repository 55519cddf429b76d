//! Finds missing chunks page by page, and forms groups that are fetched together.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::Duration;

use gossamer_records::hash::Hash;
use gossamer_records::limits::{INLINE_BYTES, PART_CHUNKS, QUESTION_CHUNKS};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::Repair;
use super::order::{MissingChunks, Order, PAGE_CHUNKS};
use crate::extents::{ChunkError, Chunks, Pieces, expand};

/// How long a conversion waits at least for drops to make room. It waits a second more for each [`SURVEYED_BYTES_PER_SECOND`] of surplus.
const DROP_PATIENCE: Duration = Duration::from_secs(10);
/// How much surplus a sweep surely surveys in a second, before it drops any.
const SURVEYED_BYTES_PER_SECOND: u64 = 10 << 30;
const ROOM_POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Repair {
    /// Passes on all chunks that have to be fetched. Returns how many arrived without being fetched. Ends early if the receiver is gone.
    pub(super) async fn find(
        &self,
        mut order: Order,
        groups: mpsc::Sender<MissingChunks>,
    ) -> Result<usize, ChunkError> {
        let mut arrived = 0;
        loop {
            let read = move |chunks: &Chunks| order.next_page(chunks).map(|page| (order, page));
            let (rest, Some(mut page)) = self.blocking(read).await? else { return Ok(arrived) };
            order = rest;
            let is_full = page.len() == PAGE_CHUNKS;
            if let Order::Hashes(_) = order {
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
            let is_waited_for = |(_, length): &(Hash, usize)| !is_full || *length > INLINE_BYTES;
            let (may_come, at_once): (MissingChunks, MissingChunks) =
                absent.into_iter().partition(is_waited_for);
            if self.send_groups(&at_once, &groups).await.is_break() {
                return Ok(arrived);
            }
            let hashes = may_come.iter().map(|(hash, _)| *hash).collect();
            let rest = self.chunks.await_arriving(self.world.blocking, hashes).await?;
            // Forwarded chunks that arrived meanwhile are settled in the next pass.
            arrived += may_come.len() - rest.len();
            let rest: BTreeSet<Hash> = rest.into_iter().collect();
            let rest: MissingChunks = may_come.into_iter().filter(|(hash, _)| rest.contains(hash)).collect();
            if self.send_groups(&rest, &groups).await.is_break() {
                return Ok(arrived);
            }
        }
    }

    async fn send_groups(
        &self,
        mut absent: &[(Hash, usize)],
        groups: &mpsc::Sender<MissingChunks>,
    ) -> ControlFlow<()> {
        while !absent.is_empty() {
            if absent[0].1 > INLINE_BYTES {
                self.await_drops().await?;
            }
            // The group is formed only when the channel has room for it, because the pace may have changed.
            let Ok(permit) = groups.reserve().await else { break };
            let (group, rest) = absent.split_at(group_length(absent, self.pace.bytes()));
            permit.send(group.to_vec());
            absent = rest;
        }
        ControlFlow::Continue(())
    }

    /// Keeps a conversion from taking the room of uploads. It waits rather than skips: a former form can go only once all assignees have
    /// the same chunk, so they have to keep to one order. Ends the pass if no drops can come, and nothing is in danger.
    async fn await_drops(&self) -> ControlFlow<()> {
        let index = &self.chunks.index;
        let patience = DROP_PATIENCE + Duration::from_secs(index.surplus_bytes() / SURVEYED_BYTES_PER_SECOND);
        let deadline = Instant::now() + patience;
        while index.bulk_room().should_await_drops() {
            if Instant::now() >= deadline {
                let healing = index.health().healing();
                if healing.moving_bytes >= healing.missing_bytes && index.bulk_room().has_silent_assignee() {
                    return ControlFlow::Break(());
                }
                index.bulk_room().lower_headroom();
                break;
            }
            sleep(ROOM_POLL_INTERVAL).await;
        }
        ControlFlow::Continue(())
    }
}

/// Returns the chunks that have arrived meanwhile, and the others.
fn split_off_held(chunks: &Chunks, missing: MissingChunks) -> Result<(Vec<Hash>, MissingChunks), ChunkError> {
    let (mut held, mut absent) = (Vec::new(), MissingChunks::new());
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
