//! Keeps the chunks that have arrived from being freed before the commit.

use std::time::Duration;

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{HAVE_HASHES, RPC};
use tokio::time::Instant;

use super::send::UploadTicket;

/// Time between two requests that ask the leader about chunks. At this rate the chunks of two TiB are covered in less than ten minutes.
const OFFER_INTERVAL: Duration = Duration::from_millis(250);
/// Shortest time between the beginnings of two rounds over all chunks.
const MIN_ROUND_INTERVAL: Duration = Duration::from_secs(5);

/// The chunks of an upload that have arrived.
///
/// The cluster frees chunks that no file names some time after a client last asked about them (at the second Collect: after ten
/// minutes by default, after seconds when disks are nearly full). An upload may take longer, or its source may pause.
pub(super) struct ArrivedChunks {
    pub(super) hashes: Vec<Hash>,
    /// Number of chunks that were asked about in this round.
    asked: usize,
    round_began: Instant,
    /// When the next request is due. It is kept between calls of [`ArrivedChunks::keep`], because a window may take less than
    /// [`OFFER_INTERVAL`].
    next: Instant,
}

impl ArrivedChunks {
    pub(super) fn new() -> Self {
        let now = Instant::now();
        ArrivedChunks { hashes: Vec::new(), asked: 0, round_began: now, next: now + OFFER_INTERVAL }
    }

    /// Asks about the chunks, round after round, and returns when a request fails: the ticket expires after a while, and the leader may
    /// change.
    pub(super) async fn keep(&mut self, ticket: &UploadTicket) {
        loop {
            tokio::time::sleep_until(self.next).await;
            if self.asked >= self.hashes.len() {
                tokio::time::sleep_until(self.round_began + MIN_ROUND_INTERVAL).await;
                (self.asked, self.round_began) = (0, Instant::now());
            }
            let from = self.asked;
            (self.asked, self.next) =
                ((from + HAVE_HASHES).min(self.hashes.len()), Instant::now() + OFFER_INTERVAL);
            let answer = tokio::time::timeout(RPC, ticket.offer(&self.hashes[from..self.asked])).await;
            if !matches!(answer, Ok(Ok(_))) {
                return;
            }
        }
    }
}
