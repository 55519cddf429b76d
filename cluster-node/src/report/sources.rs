//! Gathers the figures of a report from the parts of the node.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use gossamer_broker::Broker;
use gossamer_proto::health::reported_alerts;
use gossamer_proto::identity::known_voters::vote_order;
use gossamer_proto::limits::SILENCE;
use gossamer_proto::quota::Fill;
use gossamer_proto::schedule::SnapshotSchedule;
use gossamer_proto::setting::{ON, Setting, TextSetting};
use gossamer_proto::v1::{
    ApplicationReport, Backups, ClosedPort, ConfidentialReport, FarReport, FarStatus, FolderReport,
    HistoryReport, NodeReport, OverdueSchedule, PartnerReport, QuotaReport, Role, SmbState,
};

use crate::access::renews_token;
use crate::context::NodeContext;
use crate::raft::View;
use crate::storage::catalogue::nodes::Nodes;
use crate::storage::catalogue::past::Reach;
use crate::storage::catalogue::quotas::Quotas;
use crate::storage::disks::Disks;
use crate::storage::extents::Filling;
use crate::storage::kv::backend::BackendError;
use crate::storage::position::Position;
use crate::storage::scrub;

/// The report names a leader only if this node has heard from it within this time. A leader sends at least five heartbeats in this time.
const LEADER_SILENCE_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum number of full buckets that a report names, and of nearly full ones.
const MAX_NAMED_BUCKETS: usize = 100;

/// Where a report's figures come from.
pub(super) struct Sources {
    pub(super) node: Arc<NodeContext>,
    /// What does not change while the process lives: pid, version, storage id, run, name of the machine.
    pub(super) fixed: NodeReport,
    /// The state of each disk.
    pub(super) disks: Arc<Disks>,
    /// Progress of scrubbing.
    pub(super) scrub: Arc<scrub::Progress>,
    /// Number of tasks of the read queue that this node has answered.
    pub(super) served: AtomicU64,
    /// Number of tasks of the leader queue that this node has answered.
    pub(super) led: AtomicU64,
}

/// Values that are not read again for each report.
#[derive(Clone, Default)]
pub(super) struct CachedValues {
    pub(super) closed_ports: Vec<ClosedPort>,
    pub(super) folders: Vec<FolderReport>,
    pub(super) folder_created_ms: u64,
    pub(super) smb: Option<SmbState>,
    pub(super) applications: Vec<ApplicationReport>,
    pub(super) far: BTreeMap<u64, FarStatus>,
    pub(super) reach: Reach,
    pub(super) schedules: Vec<SnapshotSchedule>,
    pub(super) quotas: Option<Fills>,
    pub(super) members: BTreeSet<u64>,
    /// The log position of the membership that held when the members were read.
    pub(super) under: Option<Position>,
}

/// The buckets that are near their quota.
#[derive(Clone, Default)]
pub(super) struct Fills {
    counts: QuotaReport,
    full: Vec<String>,
    nearly_full: Vec<String>,
}

impl CachedValues {
    /// What only holders of the token may know.
    fn to_confidential(&self, view: &View) -> Option<Box<ConfidentialReport>> {
        if !view.voters.contains(&view.id) {
            return None;
        }
        let Fills { full, nearly_full, .. } = self.quotas.clone().unwrap_or_default();
        Some(Box::new(ConfidentialReport {
            full_buckets: full,
            nearly_full_buckets: nearly_full,
            applications: if view.leading { self.applications.clone() } else { Vec::new() },
            smb: self.smb.clone().filter(|_| view.leading),
        }))
    }
}

/// A value that may take long to read, because a disk hangs or a snapshot replaces the catalogue.
pub(super) type PendingRead<T> = Pin<Box<dyn Future<Output = T> + Send>>;
/// The members, and the log position of the membership under which they were read.
pub(super) type Members = (Option<Position>, BTreeSet<u64>);
/// What the catalogue says about undo, schedules and quotas.
pub(super) type BucketValues = (Reach, Vec<SnapshotSchedule>, Option<Fills>);

fn overdue(schedules: &[SnapshotSchedule], now_ms: u64) -> Vec<OverdueSchedule> {
    let late = schedules.iter().filter(|schedule| schedule.is_overdue(now_ms));
    late.map(|it| OverdueSchedule { name: it.name.clone(), taken_ms: it.taken_ms.unwrap_or(0) }).collect()
}

/// Returns the ids of the members without far replicas, and forgets what removed nodes have reported.
pub(super) fn learn_members(node: &NodeContext, nodes: &Nodes) -> BTreeSet<u64> {
    node.reported.forget(&nodes.retired.keys().copied().collect());
    nodes.home.iter().map(|member| member.id).collect()
}

/// Counts the buckets that are near their quota. `None` if no bucket has one. Blocking.
fn count_fills(quotas: Quotas<'_>) -> Result<Option<Fills>, BackendError> {
    let mut all: Option<Fills> = None;
    for bucket in quotas.list_limited() {
        let fills = all.get_or_insert_default();
        let (count, names) = match quotas.read(&bucket)?.fill() {
            Fill::Full => (&mut fills.counts.full, &mut fills.full),
            Fill::NearlyFull => (&mut fills.counts.nearly_full, &mut fills.nearly_full),
            _ => continue,
        };
        *count += 1;
        if names.len() < MAX_NAMED_BUCKETS {
            names.push(bucket);
        }
    }
    Ok(all)
}

impl Sources {
    pub(super) fn members(&self) -> PendingRead<Members> {
        let node = self.node.clone();
        Box::pin(async move {
            let under = node.view.borrow().membership_at;
            let nodes = Nodes::of(&node.catalogue, node.world.blocking).await;
            (under, nodes.map(|nodes| learn_members(&node, &nodes)).unwrap_or_default())
        })
    }

    /// The present report. If the node has moved since the report `before`, `moves` is one higher.
    pub(super) fn report(&self, before: &NodeReport, cached: &CachedValues) -> NodeReport {
        let node = &self.node;
        let mut view = node.view.borrow().clone();
        let disk = node.disk.status().borrow().clone();
        // Raft shows the next leader only once that is saved on the disk.
        view.leader.take_if(|leader| *leader == view.id && !view.leading && disk.hangs());
        let role = if view.leader == Some(view.id) {
            Role::Leader
        } else if view.voters.contains(&view.id) {
            Role::Voter
        } else if view.replicas.contains(&view.id) || view.parent.is_some() || node.config.provision.is_far {
            Role::Replica
        } else {
            Role::Joining
        };
        let (control_addr, data_addr) = (node.own_address.control(), node.own_address.data());
        let queue_servers = node.own_address.queue_servers();
        let level = node.catalogue.level();
        let agrees = node.agreement.agrees(level);
        // Everything that the directory says about a node.
        let moved = agrees != before.agrees
            || control_addr != before.control_addr
            || data_addr != before.data_addr
            || queue_servers != before.queue_servers;
        let (parent, depth) = node.tree.standing();
        // Only voters report this list. It is as long as the cluster, so from all nodes it would be most of the traffic to queue servers.
        let further = match view.voters.contains(&view.id) {
            true if cached.under == view.membership_at => {
                let served: BTreeSet<u64> = view.voters.iter().chain(&view.replicas).copied().collect();
                cached.members.difference(&served).copied().collect()
            }
            // `members` is older than the membership. A node that was just removed would still be in it, and so in the list.
            true => before.further.clone(),
            false => Vec::new(),
        };
        let heard = if view.leading { self.heard(&view) } else { Vec::new() };
        let partner = self.report_partner(&view, &further);
        let older_queue_servers =
            if view.leading { node.others.older_queue_servers(agrees) } else { Vec::new() };
        let counts = node.config.broker.as_ref().map(Broker::counts).unwrap_or_default();
        let relays = node.config.broker.as_ref().map(Broker::relays).unwrap_or_default();
        let host = control_addr.rsplit_once(':').map_or("", |(host, _)| host);
        let mqtt_addr =
            node.config.broker.as_ref().and_then(|broker| broker.address(host)).unwrap_or_default();
        let access = node.catalogue.access();
        let has_rows = access.is_some();
        let jobs = node.config.backup.progress.borrow().clone();
        let backups =
            access.as_ref().filter(|_| view.voters.contains(&view.id)).map(|access| access.backups.clone());
        let have_backups_ended =
            access.as_ref().is_some_and(|it| it.expects_backups && it.backups.jobs.is_empty());
        let confidential = cached.to_confidential(&view);
        let applications = confidential.iter().flat_map(|it| &it.applications);
        let applications = applications.map(ApplicationReport::without_names).collect();
        let outlook = node.chunks.space.outlook();
        let (healing, scrub) = (node.chunks.index.health().healing(), self.scrub.standing());
        let (vote, confirmed) = (node.raft.saved_vote(), node.raft.confirmed());
        debug_assert!(before.vote.as_ref().map(vote_order) <= vote.as_ref().map(vote_order));
        debug_assert!(before.confirmed.map(Position::from) <= confirmed);
        let mut report = NodeReport {
            id: view.id,
            control_addr,
            data_addr,
            moves: before.moves + u64::from(moved),
            role: role as i32,
            term: view.term,
            leader: self.followed(&view).unwrap_or(0),
            leading: view.leading,
            last_log_index: view.last_log_index.unwrap_or(0),
            applied_index: view.applied.map_or(0, |at| at.index),
            joint: view.configs.len() > 1,
            voters: view.voters,
            replicas: view.replicas,
            stored_bytes: node.chunks.disks.stored_bytes(),
            chunk_disks: self.disks.reports(),
            folders: cached.folders.clone(),
            folder_created_ms: cached.folder_created_ms,
            freeing_bytes: outlook.freeing_bytes,
            excess_bytes: Filling(&node.chunks.space).excess_bytes(node.catalogue.shortened_at()),
            needs_collect: outlook.needs_collect || node.chunks.index.bulk_room().bulk_space().needs_collect,
            share: has_rows.then(|| node.spread.share()),
            spread: node.spread.summary().filter(|_| view.leading),
            releasable_bytes: node.chunks.undo.releasable_bytes(),
            lacking_bytes: node.chunks.undo.shortfall().lacking_bytes,
            history: has_rows.then(|| self.history(cached)),
            overdue_schedules: overdue(&cached.schedules, node.world.clock.unix_ms()),
            quotas: cached.quotas.as_ref().map(|fills| fills.counts),
            reads_served: self.served.load(Ordering::Relaxed),
            writes_served: self.led.load(Ordering::Relaxed),
            files: node.catalogue.file_count(),
            is_encryption_vouched: node.catalogue.text(TextSetting::EncryptedDisks) == ON,
            voter_target: node.catalogue.setting(Setting::Voters),
            disk_free_bytes: disk.space.free,
            disk_total_bytes: disk.space.total,
            disk_waiting_ms: disk.waiting.as_millis() as u64,
            disk_is_waking: disk.is_waking,
            disk_handed_over: disk.has_handed_over(),
            reserve_bytes: disk.reserve_bytes,
            disk_cause: disk.cause.into(),
            disk_error: disk.error.unwrap_or_default(),
            unix_ms: node.world.clock.unix_ms(),
            fetched_chunks: healing.fetched,
            fetched_bytes: healing.fetched_bytes,
            healing_idle_ms: healing.idle.as_millis() as u64,
            bad_found: healing.bad + scrub.bad,
            bad_healed: healing.healed + scrub.healed,
            scrub_done_bytes: scrub.done_bytes,
            scrub_total_bytes: scrub.total_bytes,
            scrub_begun_ms: scrub.begun_ms,
            scrub_finished_ms: scrub.finished_ms,
            scrub_every_ms: node.catalogue.setting(Setting::ScrubEvery),
            parent,
            depth,
            capacity: node.tree.capacity(),
            received_bytes: node.peers.received_bytes(),
            sent_bytes: node.peers.sent_bytes(),
            further,
            queue_servers,
            heard,
            partner,
            vote,
            confirmed: confirmed.map(Into::into),
            level,
            agrees,
            holds_level: node.agreement.holds(),
            token_exposed: self.has_exposed_token(),
            roots_exposed: access.as_ref().is_some_and(|access| access.authorities.is_exposed),
            roots_waiting: access.is_some_and(|access| !access.authorities.next.is_empty()),
            services: node.config.exposure.as_ref().map(|link| link.services(&node.exposure)),
            first_program: node.agreement.is_first_program(),
            founded_at: node.catalogue.founded_at(),
            older_queue_servers,
            alerts: reported_alerts(&node.world.alerts),
            closed_ports: cached.closed_ports.clone(),
            smb: cached.smb.clone().filter(|_| view.leading).map(|smb| Box::new(smb.without_persons())),
            applications,
            confidential,
            have_backups_ended,
            backups: backups.filter(|backups| *backups != Backups::default()),
            backup_progress: jobs.values().flatten().cloned().collect(),
            lacked_backups: jobs.into_iter().filter(|(_, own)| own.is_none()).map(|(id, _)| id).collect(),
            mqtt_addr,
            far: node.own_address.far_queue_server().map(|queue_server| {
                Box::new(FarReport { queue_server, applied: view.applied.map(Into::into) })
            }),
            far_replicas: self.list_far_replicas(cached),
            closing_access: super::closing::find(node, &relays),
            relays,
            mqtt_clients: counts.clients,
            mqtt_messages: counts.published + counts.delivered,
            ..self.fixed.clone()
        };
        node.spread.count_missing(&mut report);
        report
    }

    pub(super) fn reach(&self) -> PendingRead<Option<BucketValues>> {
        let (catalogue, blocking, now_ms) =
            (self.node.catalogue.clone(), self.node.world.blocking, self.node.world.clock.unix_ms());
        let read = move || {
            let schedules = catalogue.schedules().ok()?.into_iter().map(Into::into).collect();
            Some((catalogue.reach(now_ms).ok()?, schedules, count_fills(Quotas(&catalogue)).ok()?))
        };
        Box::pin(async move { blocking.run(read).await })
    }

    fn list_far_replicas(&self, cached: &CachedValues) -> Vec<FarStatus> {
        let status = |(id, state)| {
            cached.far.get(&id).copied().unwrap_or_else(|| FarStatus {
                id,
                state: Some(state),
                ..FarStatus::default()
            })
        };
        self.node.catalogue.far_replicas().into_iter().map(status).collect()
    }

    fn history(&self, cached: &CachedValues) -> HistoryReport {
        let Reach { horizon_ms, has_given_way, undo_buckets, shortened_buckets, shortened_to_ms } =
            cached.reach;
        let keep_ms = self.node.catalogue.setting(Setting::Keep);
        let kept_since_ms = self.node.world.clock.unix_ms().saturating_sub(keep_ms).max(horizon_ms);
        HistoryReport {
            retained: Some(self.node.catalogue.retained()),
            keep_ms,
            begins_ms: self
                .node
                .catalogue
                .history_begins_ms()
                .map_or(0, |first_ms| first_ms.max(kept_since_ms)),
            snapshots: self.node.catalogue.snapshot_count(),
            schedules: cached.schedules.len() as u64,
            scheduled: self.node.catalogue.scheduled_count(),
            undo_buckets,
            shortened_buckets,
            shortened_to_ms,
            has_given_way,
        }
    }

    /// `further` are the members that this node does not serve, such as the other machine after a recovery.
    fn report_partner(&self, view: &View, further: &[u64]) -> Option<Box<PartnerReport>> {
        if view.voters != [view.id] || (view.replicas.is_empty() && further.is_empty()) {
            return None;
        }
        let placement = self.node.catalogue.placement();
        let stores = |id: &u64| !placement.is_arbiter(*id) && !self.node.catalogue.has_removed(*id);
        Some(Box::new(PartnerReport {
            partnership: view.partner.partnership,
            is_awaited: view.partner.is_awaited,
            has_candidate: stores(&view.id) && view.replicas.iter().chain(further).any(stores),
        }))
    }

    /// The leader, as long as this node hears from it. Raft goes on naming the last leader if there is no majority to elect another one.
    fn followed(&self, view: &View) -> Option<u64> {
        let is_heard =
            |leader: &u64| *leader == view.id || self.node.peers.has_followed_within(LEADER_SILENCE_TIMEOUT);
        view.leader.filter(is_heard)
    }

    /// Whether a removed machine knows the token, and a person has to replace it.
    fn has_exposed_token(&self) -> bool {
        let is_exposed = self.node.catalogue.access().is_some_and(|access| access.is_token_exposed());
        is_exposed && !renews_token(&self.node.catalogue)
    }

    fn heard(&self, view: &View) -> Vec<u64> {
        let silent = self.node.raft.silent(SILENCE);
        let others = view.voters.iter().chain(&view.replicas).filter(|id| **id != view.id);
        others.filter(|id| !silent.contains(id)).copied().collect()
    }
}
