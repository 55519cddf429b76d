//! Refuses an upload for which a cluster with `copies N` has no room, or lets it wait while undo gives way (ADR 64).
//!
//! # What it does not guarantee
//! - Concurrent uploads do not see each other. Each node keeps its own limit when it is asked to confirm.

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_proto::placement::{Quorum, SHARDS, for_uploads, is_bulk};
use gossamer_proto::reservation::{MAX_SPARE, SPARE_DIVISOR};
use gossamer_proto::size;
use gossamer_proto::v1::{Code, Failure, Retained, RoomQuestion, RoomUse};
use tokio::time::Instant;

use super::{Spread, describe_copies};

/// How long a census or a measurement decides about refusals, however many uploads come meanwhile.
const REFUSAL_TTL: Duration = Duration::from_millis(500);
/// How long an upload counts as waiting, and what undo could release as known.
const DEMAND_MEMORY: Duration = Duration::from_secs(5);

/// The new bulk chunks of a file.
#[derive(Default)]
pub(crate) struct Upload {
    pub(crate) bytes: u64,
    /// The nodes that have refused it for lack of room, each with the bytes that it has to take.
    pub(crate) refused_parts: BTreeMap<u64, u64>,
}

/// What is remembered of uploads that did not fit.
#[derive(Default)]
pub(super) struct Demand {
    /// When the last census for one was taken, and the entry that it reflects.
    counted: Option<(Instant, u64)>,
    /// What undo could release, when, and with which counters.
    releasable: Option<(u64, Instant, Retained)>,
    /// Of the uploads that wait for undo, the one that lacks most.
    waiting: Option<Upload>,
    /// When the last one was told to wait.
    promised_at: Option<Instant>,
}

impl Demand {
    fn is_recent(&self) -> bool {
        self.promised_at.is_some_and(|at| at.elapsed() < DEMAND_MEMORY)
    }
}

impl Spread {
    /// Checks that the cluster can take so many bytes of new bulk chunks, beside what mounts have reserved.
    pub(crate) async fn admit(&self, bytes: u64) -> Result<(), Failure> {
        if bytes == 0 {
            return Ok(());
        }
        if is_bulk(bytes) {
            self.check_members().await?;
        }
        self.admit_in_total(bytes.saturating_add(self.stores.catalogue.mounts().sum_reserved_disk())).await
    }

    /// Fails if the cluster has too few members to acknowledge a bulk chunk, even if all of them answer.
    async fn check_members(&self) -> Result<(), Failure> {
        let placement = self.stores.catalogue.placement();
        let needed = Quorum::new(&placement, &[]).size();
        if !placement.is_spread() || placement.is_gathering || placement.nodes.len() >= needed {
            return Ok(());
        }
        // A machine may just have joined.
        self.recount(&mut *self.demand.lock().await).await;
        let found = self.census().members.len();
        // A new leader may have no census yet.
        if found == 0 || found >= needed {
            return Ok(());
        }
        let why = format!(
            "with `copies {}`, a large file needs at least {needed} machines, and the cluster has {found}; add machines",
            placement.scheme()
        );
        Err(Failure::new(Code::NoSpace, why))
    }

    /// Returns the bytes that the reservations of mounts may take together. An overwrite may use the margin that uploads leave.
    pub(crate) async fn find_room(&self, question: RoomQuestion) -> Result<u64, Failure> {
        let capacity_bytes = self.stores.catalogue.placement().capacity_bytes();
        let subtract_used = |bytes: u64| bytes.saturating_sub(self.census().used_bytes.unwrap_or(0));
        if subtract_used(for_uploads(capacity_bytes)) < SPARE_DIVISOR * MAX_SPARE.disk_bytes {
            // A mount could fill the rest between two regular counts.
            self.recount(&mut *self.demand.lock().await).await;
        }
        if question.usage() == RoomUse::Growth || question.bytes > subtract_used(capacity_bytes) {
            self.admit_in_total(question.bytes).await?;
        }
        Ok(subtract_used(for_uploads(capacity_bytes)))
    }

    async fn admit_in_total(&self, bytes: u64) -> Result<(), Failure> {
        let upload = Upload { bytes, ..Upload::default() };
        if self.lacking_for(&upload) == 0 {
            return Ok(());
        }
        let mut demand = self.demand.lock().await;
        self.recount(&mut demand).await;
        let lacking = self.lacking_for(&upload);
        if lacking == 0 {
            return Ok(());
        }
        if lacking <= self.releasable(&mut demand).await {
            return Err(self.promise_room(&mut demand, upload));
        }
        let placement = self.stores.catalogue.placement();
        let why = format!(
            "{} are needed, and {} of {} are free with {}; delete files or snapshots (this still works), or add a machine or a disk",
            size::bytes(bytes),
            size::bytes(bytes.saturating_sub(lacking)),
            size::bytes(for_uploads(placement.capacity_bytes())),
            describe_copies(placement.scheme())
        );
        Err(Failure::new(Code::NoSpace, why))
    }

    /// Lets undo give way for an upload that fits into the cluster, but not on the nodes that it needs. Returns the answer that makes
    /// its client wait, or `None` if undo cannot help.
    pub(crate) async fn make_room(&self, upload: Upload) -> Option<Failure> {
        let mut demand = self.demand.lock().await;
        self.recount(&mut demand).await;
        let lacking = self.lacking_for(&upload);
        if lacking == 0 {
            // The nodes may have refused just before undo gave way.
            return demand.is_recent().then(room_is_coming);
        }
        (lacking <= self.releasable(&mut demand).await).then(|| self.promise_room(&mut demand, upload))
    }

    /// Returns the bytes that undo has to release for an upload that waits.
    pub(crate) async fn lacking_bytes(&self) -> u64 {
        let mut demand = self.demand.lock().await;
        // The upload has to ask again. Once it is stored, it must not ask for its size a second time.
        let Some(upload) = demand.waiting.take().filter(|_| demand.is_recent()) else { return 0 };
        self.recount(&mut demand).await;
        self.lacking_for(&upload)
    }

    fn promise_room(&self, demand: &mut Demand, upload: Upload) -> Failure {
        let earlier = demand.waiting.take().filter(|_| demand.is_recent());
        demand.waiting = earlier.into_iter().chain([upload]).max_by_key(|upload| self.lacking_for(upload));
        demand.promised_at = Some(Instant::now());
        room_is_coming()
    }

    /// The bytes of files that have to go so that the upload fits.
    fn lacking_for(&self, upload: &Upload) -> u64 {
        let placement = self.stores.catalogue.placement();
        if upload.bytes == 0 || !placement.is_spread() {
            return 0;
        }
        let census = self.census();
        let in_total = census
            .used_bytes
            .unwrap_or(0)
            .saturating_add(upload.bytes)
            .saturating_sub(for_uploads(placement.capacity_bytes()));
        let data_pieces = placement.scheme().data_pieces() as u64;
        let on_nodes = upload.refused_parts.iter().filter_map(|(node, part)| {
            let (share, shards) = (census.share(*node)?, *placement.shard_counts().get(node)?);
            let lacking = (share.assigned_bytes + share.surplus_bytes + part / data_pieces)
                .saturating_sub(for_uploads(share.space_bytes));
            // Of what is released, a node gains only what lies in its shards.
            lacking.saturating_mul(SHARDS as u64 * data_pieces).checked_div(shards as u64)
        });
        on_nodes.fold(in_total, u64::max)
    }

    /// Files may just have been deleted. If the census fails, the former one stays.
    async fn recount(&self, demand: &mut Demand) {
        let applied = self.stores.catalogue.applied().at.map_or(0, |at| at.index);
        let is_known =
            demand.counted.is_some_and(|(at, index)| index == applied && at.elapsed() < REFUSAL_TTL);
        if !is_known && self.take_census(Some(applied)).await.is_ok() {
            demand.counted = Some((Instant::now(), applied));
        }
    }

    async fn releasable(&self, demand: &mut Demand) -> u64 {
        let retained = self.stores.catalogue.retained();
        if let Some((bytes, ..)) =
            demand.releasable.filter(|(_, at, of)| *of == retained && at.elapsed() < DEMAND_MEMORY)
        {
            return bytes;
        }
        let measured = self.stores(|stores| stores.catalogue.releasable(&stores.chunks)).await;
        demand
            .releasable
            .insert((measured.map_or(0, |releasable| releasable.bytes()), Instant::now(), retained))
            .0
    }
}

fn room_is_coming() -> Failure {
    let why = "the cluster is full, but the undo history is being discarded, so there will be room soon";
    Failure::new(Code::Full, why).retry_after(REFUSAL_TTL.as_millis() as u64)
}
