//! Brings the chunk index in step with each placement, and drops surplus by the rules of [`crate::storage::copies`].

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use gossamer_proto::hash::Hash;
use gossamer_proto::level;
use gossamer_proto::v1::{SealRequest, StateRequest};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::Spread;
use crate::storage::copies::{DROP_TIMEOUT, DropRound, DropSweep, Stores};
use crate::storage::extents::ChunkError;
use crate::witness::Witness;

/// Time between two checks for work.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Longest further pause after a sweep that has dropped nothing. While an assignee is down, each sweep asks the others in vain.
const MAX_IDLE_PAUSE: Duration = Duration::from_secs(10);
/// Pause between two steps that lock the index, so that apply gets its turn.
const STEP_PAUSE: Duration = Duration::from_millis(1);

/// How long a sweep waits for compaction before a round, and how often it looks.
const COMPACTION_TIMEOUT: Duration = Duration::from_secs(10);
const COMPACTION_POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Spread {
    /// Runs until shutdown.
    pub(crate) async fn run(self: Arc<Self>, witness: Option<Arc<dyn Witness>>, shutdown: CancellationToken) {
        let work = async {
            let mut changes = self.stores.catalogue.access_changes();
            while self.stores.catalogue.placement().index == 0 && !self.provision.is_arbiter {
                // This cannot fail, because the catalogue has the other end.
                let _ = changes.changed().await;
            }
            tokio::join!(
                self.announce_arbiter(),
                self.follow_placement(),
                self.mark_bulk(),
                self.drop_surplus(witness)
            );
        };
        shutdown.run_until_cancelled(Box::pin(work)).await;
    }

    /// With `copies all`, the leader plans only when it is told to.
    async fn announce_arbiter(&self) {
        if !self.provision.is_arbiter {
            return;
        }
        loop {
            let leader = self.raft.view().borrow().leader;
            match leader.filter(|_| !self.stores.catalogue.placement().is_arbiter(self.stores.node)) {
                Some(leader) if leader == self.stores.node => self.plan_due.notify_one(),
                Some(leader) => {
                    self.peers
                        .report(leader, StateRequest { wants_placement: true, ..StateRequest::default() })
                        .await;
                }
                None => {}
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    async fn follow_placement(&self) {
        let mut changes = self.stores.catalogue.access_changes();
        loop {
            match self.stores(|stores| stores.chunks.index.lock().reconcile_some()).await {
                Ok(true) => sleep(STEP_PAUSE).await,
                // This cannot fail, because the catalogue has the other end.
                Ok(false) => drop(changes.changed().await),
                Err(error) => {
                    tracing::warn!(%error, "the chunk index does not follow the placement yet");
                    sleep(MAX_IDLE_PAUSE).await;
                }
            }
        }
    }

    /// Completes the references that an older program may have written.
    async fn mark_bulk(&self) {
        let mut next = Some(Bytes::new());
        while let Some(from) = next.clone().filter(|_| self.stores.catalogue.founded_at() < level::PLACEMENT)
        {
            match self.stores(move |stores| stores.catalogue.mark_bulk(&stores.chunks, &from)).await {
                Ok(rest) => next = rest,
                Err(error) => {
                    tracing::warn!(%error, "the chunks of older files cannot be spread yet");
                    sleep(MAX_IDLE_PAUSE).await;
                }
            }
            sleep(STEP_PAUSE).await;
        }
        self.is_marked.store(true, Ordering::Relaxed);
    }

    async fn drop_surplus(&self, witness: Option<Arc<dyn Witness>>) {
        loop {
            sleep(CHECK_INTERVAL).await;
            if self.stores.chunks.index.surplus_bytes() == 0 {
                continue;
            }
            let began = Instant::now();
            let dropped = self
                .sweep(witness.as_ref())
                .await
                .inspect_err(|error| tracing::warn!(%error, "dropping surplus stopped early"));
            if !matches!(dropped, Ok(1..)) {
                sleep((began.elapsed() * 4).min(MAX_IDLE_PAUSE)).await;
            }
        }
    }

    /// Goes once through all surplus. Returns the number of chunks that were dropped.
    async fn sweep(&self, witness: Option<&Arc<dyn Witness>>) -> Result<usize, ChunkError> {
        let (mut failed, mut count) = (BTreeSet::new(), 0);
        let mut sweep = DropSweep::default();
        loop {
            let deadline = Instant::now() + COMPACTION_TIMEOUT;
            while sweep.may_cut(&self.stores)
                && Instant::now() < deadline
                && self.stores(DropSweep::waits_for_room).await?
            {
                sleep(COMPACTION_POLL_INTERVAL).await;
            }
            let begin = move |stores: &Stores| sweep.begin_round(stores).map(|round| (sweep, round));
            let (mut begun, Some(mut round)) = self.stores(begin).await? else { return Ok(count) };
            let mut questions = round.questions();
            questions.retain(|node, _| !failed.contains(node));
            let answers =
                join_all(questions.iter().map(|(node, hashes)| self.ask_assignee(*node, &round, hashes)))
                    .await;
            for (node, answer) in questions.into_keys().zip(answers) {
                match answer {
                    Some(missing) => round.confirmed(node, &missing),
                    None => failed.extend([node]),
                }
            }
            let witness = witness.cloned();
            let finish = move |stores: &Stores| {
                let dropped = begun.finish_round(stores, &round)?;
                witness.iter().for_each(|witness| witness.dropped(&dropped, round.terms));
                Ok::<_, ChunkError>((begun, dropped.len()))
            };
            let (rest, dropped) = self.stores(finish).await?;
            sweep = rest;
            count += dropped;
        }
    }

    /// Returns the chunks that the node lacks, if it confirms the others.
    async fn ask_assignee(&self, node: u64, round: &DropRound, hashes: &[Hash]) -> Option<Vec<Hash>> {
        let checksums = round.checksums_for(node, hashes);
        if node == self.stores.node {
            let terms = round.terms;
            let hashes = hashes.to_vec();
            let permit = move |stores: &Stores| {
                stores.compare_pieces(terms, &hashes, &checksums)?;
                stores.permit_drop(terms, &hashes)
            };
            return self.stores(permit).await.ok();
        }
        let request = SealRequest {
            checksums,
            chunks: Hash::join(hashes),
            holder: self.stores.node,
            time_left_ms: (DROP_TIMEOUT / 2).as_millis() as u64,
            placed_under: round.terms.placed_under,
            applied: round.terms.applied,
            is_for_drop: true,
            ..SealRequest::default()
        };
        let answer = self
            .ask(node, request)
            .await
            .inspect_err(|failure| tracing::debug!(node, failure.message, "an assignee does not confirm"));
        Hash::list(&answer.ok().filter(|answer| answer.sealed)?.missing).ok()
    }
}
