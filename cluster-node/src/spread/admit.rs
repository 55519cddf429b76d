//! Refuses an upload for which a cluster with `copies N` has no room, or lets it wait while undo gives way (ADR 64).
//!
//! # What it does not guarantee
//! - Concurrent uploads do not see each other. Each node keeps its own limit when it is asked to confirm.

use std::time::Duration;

use gossamer_proto::placement::for_uploads;
use gossamer_proto::size;
use gossamer_proto::v1::{Code, Failure, Retained};
use tokio::time::Instant;

use super::Spread;

/// How long a census or a measurement decides about refusals, however many uploads come meanwhile.
const REFUSAL_TTL: Duration = Duration::from_millis(500);
/// How long an upload counts as waiting, and what undo could release as known.
const DEMAND_MEMORY: Duration = Duration::from_secs(5);

/// What is remembered of uploads that did not fit.
#[derive(Default)]
pub(super) struct Demand {
    /// When the last census for one was taken, and the entry that it reflects.
    counted: Option<(Instant, u64)>,
    /// What undo could release, when, and with which counters.
    releasable: Option<(u64, Instant, Retained)>,
    /// The largest upload that waits for undo, and when it last asked.
    waiting: Option<(u64, Instant)>,
}

impl Demand {
    fn waiting_bytes(&self) -> Option<u64> {
        self.waiting.filter(|(_, at)| at.elapsed() < DEMAND_MEMORY).map(|(bytes, _)| bytes)
    }
}

impl Spread {
    /// Checks that the cluster can take so many bytes of new bulk chunks.
    pub(crate) async fn admit(&self, bytes: u64) -> Result<(), Failure> {
        if self.lacking_for(bytes) == 0 {
            return Ok(());
        }
        let mut demand = self.demand.lock().await;
        self.recount(&mut demand).await;
        let lacking = self.lacking_for(bytes);
        if lacking == 0 {
            return Ok(());
        }
        if lacking <= self.releasable(&mut demand).await {
            if demand.waiting_bytes() <= Some(bytes) {
                demand.waiting = Some((bytes, Instant::now()));
            }
            let why = "the cluster is full, but undo is giving way, so there will be room soon";
            return Err(Failure::new(Code::Full, why).retry_after(REFUSAL_TTL.as_millis() as u64));
        }
        let placement = self.copies.catalogue.placement();
        let why = format!(
            "{} are needed, and {} of {} are free with {} copies; delete files or snapshots (this still works), or add a machine or a disk",
            size::bytes(bytes),
            size::bytes(bytes.saturating_sub(lacking)),
            size::bytes(for_uploads(placement.capacity_bytes())),
            placement.copies
        );
        Err(Failure::new(Code::NoSpace, why))
    }

    /// Returns the bytes that undo has to release for an upload that waits.
    pub(crate) async fn lacking_bytes(&self) -> u64 {
        let mut demand = self.demand.lock().await;
        let Some(bytes) = demand.waiting_bytes() else { return 0 };
        // The upload has to ask again. Once it is stored, it must not ask for its size a second time.
        demand.waiting = None;
        self.recount(&mut demand).await;
        self.lacking_for(bytes)
    }

    fn lacking_for(&self, bytes: u64) -> u64 {
        let placement = self.copies.catalogue.placement();
        if bytes == 0 || !placement.is_spread() {
            return 0;
        }
        (self.census().used_bytes.unwrap_or(0) + bytes)
            .saturating_sub(for_uploads(placement.capacity_bytes()))
    }

    /// Files may just have been deleted. If the census fails, the former one stays.
    async fn recount(&self, demand: &mut Demand) {
        let applied = self.copies.catalogue.applied().at.map_or(0, |at| at.index);
        let is_known =
            demand.counted.is_some_and(|(at, index)| index == applied && at.elapsed() < REFUSAL_TTL);
        if !is_known && self.take_census(Some(applied)).await.is_ok() {
            demand.counted = Some((Instant::now(), applied));
        }
    }

    async fn releasable(&self, demand: &mut Demand) -> u64 {
        let retained = self.copies.catalogue.retained();
        if let Some((bytes, ..)) =
            demand.releasable.filter(|(_, at, of)| *of == retained && at.elapsed() < DEMAND_MEMORY)
        {
            return bytes;
        }
        let measured = self.stores(|copies| copies.catalogue.releasable(&copies.chunks)).await;
        demand
            .releasable
            .insert((measured.map_or(0, |releasable| releasable.bytes()), Instant::now(), retained))
            .0
    }
}
