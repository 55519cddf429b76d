//! The leader keeps the placement in step with the setting `copies`, the members and their space (ADR 71).
//!
//! # Layout
//! - `roster`: which nodes are listed. [`plan`] then gives them their shards
//! - `requests`: checks what people ask for; `summary`: the figures for `status`
//!
//! # Invariants
//! - The number of copies changes only with the setting.
//! - The table is removed only while commits pause, and a majority of the voters holds everything.
//! - A cluster with `copies all` that has never had an arbiter has no placement, and its leader asks nobody.

mod requests;
mod roster;
mod summary;

use std::sync::Arc;
use std::time::Duration;

use gossamer_proto::limits::RPC;
use gossamer_proto::placement::{Copies, plan};
use gossamer_proto::setting::Setting;
use gossamer_proto::v1::{self, Duty, PlacedNode, Placement, command};
use tokio::time::sleep;

pub(super) use self::requests::{check_copies, check_removal, drain};
use super::{Lead, membership};
use crate::raft::{BarrierError, ProposeError};
use crate::spread::Census;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::kv::backend::BackendError;

/// Time between two censuses.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Under load, a node may lack this much only because it is on its way. Commits pause for the return to `all` once the voters lack no more.
const UNDER_WAY_BYTES: u64 = 64 << 20;
/// How often the voters are asked during that pause.
const GATHER_ATTEMPTS: u32 = 4;

/// Why the placement stays as it is.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unplaced {
    #[error("{0}; nothing was changed")]
    Refused(String),
    #[error("there is no node {0}")]
    NoNode(u64),
    #[error("the placement is changing, or the nodes are still counting their chunks; ask again")]
    Changing,
    #[error(transparent)]
    Barrier(#[from] BarrierError),
    #[error(transparent)]
    Catalogue(#[from] BackendError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

impl From<Unplaced> for Answer {
    fn from(error: Unplaced) -> Answer {
        match error {
            Unplaced::Refused(_) => definite(v1::Code::Refused, error),
            Unplaced::NoNode(_) => definite(v1::Code::NotFound, error),
            _ => unavailable(error),
        }
    }
}

/// What a leader remembers between two plans.
#[derive(Default)]
pub struct Planner {
    term: u64,
    roster: roster::Roster,
    summaries: summary::Summaries,
}

/// What a plan is made from.
struct Basis {
    census: Arc<Census>,
    present: Arc<Placement>,
    /// The nodes that should be listed.
    nodes: Vec<PlacedNode>,
}

/// Plans whenever this node leads.
pub(super) async fn run(lead: &Lead) {
    let (mut changes, mut view) = (lead.node.catalogue.access_changes(), lead.node.view.clone());
    loop {
        while lead.node.catalogue.setting(Setting::Copies) == 0
            && !lead.node.catalogue.placement().is_selective()
        {
            lead.node.spread.publish(None);
            tokio::select! {
                biased;
                () = lead.node.spread.plan_due.notified() => break,
                _ = changes.changed() => {}
            }
        }
        // An error means that Raft has ended.
        let Ok(term) = view.wait_for(|view| view.leading).await.map(|view| view.term) else { return };
        Box::pin(update(lead, term)).await;
        sleep(CHECK_INTERVAL).await;
    }
}

/// Proposes a placement if one is due. After a failure, [`run`] tries again.
pub(super) async fn update(lead: &Lead, term: u64) {
    if let Err(error) = lead.planner.lock().await.update(lead, term).await {
        tracing::debug!(%error, "the placement could not be changed yet");
    }
}

impl Planner {
    async fn basis(&mut self, lead: &Lead, term: u64) -> Result<Basis, Unplaced> {
        if self.term != term {
            // A new leader has to listen for itself, and to know what its predecessor has placed.
            lead.node.spread.publish(None);
            lead.node.raft.barrier(RPC).await?;
            *self = Planner { term, ..Planner::default() };
        }
        let (census, present) = (lead.node.spread.take_census(None).await?, lead.node.catalogue.placement());
        let rebuild_after = Duration::from_millis(lead.node.catalogue.setting(Setting::RebuildAfter));
        let nodes = self.roster.next(&roster::renamed(&present, &census), &census, rebuild_after);
        Ok(Basis { census, present, nodes })
    }

    async fn update(&mut self, lead: &Lead, term: u64) -> Result<(), Unplaced> {
        let basis = self.basis(lead, term).await?;
        let placed = place(lead, &basis, term).await;
        lead.node.spread.publish(self.summaries.next(lead, &basis.census).await);
        if placed? != basis.present.index {
            return Ok(());
        }
        if basis.present.is_gathering {
            end_gathering(lead, &basis, term).await
        } else {
            end_conversion(lead, &basis, term).await
        }
    }
}

/// Makes the placement list the nodes of `basis` and follow the setting. Returns its index.
async fn place(lead: &Lead, Basis { census, present, nodes }: &Basis, term: u64) -> Result<u64, Unplaced> {
    let wished = read_setting(lead);
    let is_gathering = wished == Copies::All && present.is_spread();
    // Writes on the way back to `all` store whole copies, which survive as many losses.
    let copies = if is_gathering { Copies::from_fields(present.copies, 0) } else { wished };
    let is_needed = copies != Copies::All
        || present.is_selective()
        || nodes.iter().any(|node| node.duty() == Duty::Arbiter);
    if !is_needed || (copies, is_gathering, nodes) == (present.scheme(), present.is_gathering, &present.nodes)
    {
        return Ok(present.index);
    }
    let (former, nodes) = (roster::renamed(present, census), nodes.clone());
    let planned = lead.node.world.blocking.run(move || plan(&former, copies, nodes)).await;
    // What a node needs in order to vote must not change while the voters do.
    let _open = lead.node.proposer.unpaused().await;
    let is_rebalance = planned.may_have_pieces && is_intact(census, present);
    propose(lead, Placement { is_gathering, is_rebalance, ..planned }, term).await
}

fn read_setting(lead: &Lead) -> Copies {
    Copies::from_setting(lead.node.catalogue.setting(Setting::Copies)).unwrap_or(Copies::All)
}

/// Whether all machines that may have bulk chunks answer, and have lost none.
fn is_intact(census: &Census, present: &Placement) -> bool {
    let listed = present.nodes.iter().map(|node| node.id);
    let mut holders = listed.chain(census.members.iter().copied());
    holders.all(|node| {
        let Some(report) = census.reports.get(&node) else {
            let is_removed_empty =
                !census.members.contains(&node) && present.duty_of(node) == Some(Duty::Draining);
            return is_removed_empty || matches!(present.duty_of(node), None | Some(Duty::Absent));
        };
        let has_counted = present.is_rebalance || census.settled_share(node, present).is_some();
        has_counted && report.endangered_bytes() <= UNDER_WAY_BYTES
    })
}

/// Removes the former tables, if every assignee holds what the present one asks.
async fn end_conversion(
    lead: &Lead,
    Basis { census, present, .. }: &Basis,
    term: u64,
) -> Result<(), Unplaced> {
    if present.former_tables.is_empty()
        || !present.shard_counts().into_keys().all(|node| census.is_complete(node, present))
    {
        return Ok(());
    }
    let _open = lead.node.proposer.unpaused().await;
    propose(lead, Placement { former_tables: Vec::new(), ..Placement::clone(present) }, term).await.map(drop)
}

/// Removes the table, if a majority of the voters holds everything.
async fn end_gathering(
    lead: &Lead,
    Basis { census, present, .. }: &Basis,
    term: u64,
) -> Result<(), Unplaced> {
    let is_majority = |counts: &dyn Fn(u64) -> bool| {
        let view = lead.node.view.borrow();
        let holders =
            view.voters.iter().filter(|id| present.duty_of(**id) == Some(Duty::Data) && counts(**id));
        view.membership_at.is_some() && holders.count() * 2 > view.voters.len()
    };
    let is_near = |report: &v1::NodeReport| {
        report.missing_bytes <= UNDER_WAY_BYTES && report.healing_idle_ms < RPC.as_millis() as u64
    };
    if !is_majority(&|id| census.settled_share(id, present).is_some() && is_near(&census.reports[&id])) {
        return Ok(());
    }
    let _paused = lead.node.proposer.pause().await;
    // A commit whose outcome is unknown lies before this entry.
    let behind = membership::mark(lead, term).await?;
    for _ in 0..GATHER_ATTEMPTS {
        let census = lead.node.spread.take_census(Some(behind)).await?;
        if is_majority(&|id| census.is_complete(id, present)) {
            let mut nodes = present.nodes.clone();
            nodes.retain(|node| matches!(node.duty(), Duty::Data | Duty::Arbiter));
            let gathered = Placement {
                copies: 0,
                nodes,
                table: Vec::new(),
                is_gathering: false,
                is_rebalance: false,
                former_tables: Vec::new(),
                ..Placement::clone(present)
            };
            return propose(lead, gathered, term).await.map(drop);
        }
        sleep(CHECK_INTERVAL / GATHER_ATTEMPTS).await;
    }
    Ok(())
}

async fn propose(lead: &Lead, placement: Placement, term: u64) -> Result<u64, Unplaced> {
    // On the way back to `all`, the table only says where new files go first.
    let copies = if placement.is_gathering { Copies::All } else { placement.scheme() };
    tracing::info!(%copies, shards = ?placement.shard_counts(), "changing the placement");
    match lead.propose(command::Kind::SetPlacement(placement), term).await? {
        Applied::Configured => Ok(lead.node.catalogue.placement().index),
        _ => Err(Unplaced::Changing),
    }
}
