//! Admits nodes to the cluster. Members ask every few seconds whether they still are members. From these questions, the leader also learns
//! the keys of their machines.

use std::time::Duration;

use gossamer_proto::level;
use gossamer_proto::limits::RPC;
use gossamer_proto::v1::{self, Code, outcome};
use tokio::time::timeout;

use super::Lead;
use super::membership::remove;
use super::tasks::failed;
use crate::enter::removed;
use crate::far::enter::explain_level;
use crate::net::peers::{Address, ReportVersion};
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::nodes::Nodes;
use crate::storage::position::Position;

/// How long a member may take to answer a call: half as long as a starting member waits for the answer to its own question.
const REACH_TIMEOUT: Duration = Duration::from_millis(500);

/// Gives a newcomer its id, which is the index of a log entry. If there is room, makes it a replica that the leader serves directly.
pub(super) async fn admit(lead: &Lead, join: v1::Join, term: u64) -> Answer {
    if join.storage_id.len() != 16 {
        return definite(Code::Invalid, "a storage id has 16 bytes");
    }
    let admitting = lead.admitting.read().await;
    let level = match lead.node.raft.leaders_level(term).await {
        Ok(level) => level,
        Err(error) => return unavailable(error.to_string()),
    };
    if let Some(refused) = refuses_older_program(level, join.level) {
        return refused;
    }
    if join.set_back
        && let Some(refused) = refuses_older_copy(lead, join.holding.map(Into::into), join.paired).await
    {
        return refused;
    }
    let wants_far = join.far == Some(true);
    if wants_far && level < level::FAR_REPLICAS {
        return definite(Code::Removed, explain_level(level));
    }
    let mut admit = v1::Admit {
        storage_id: join.storage_id,
        capacity: join.capacity,
        machine_key: join.machine_key,
        ..Default::default()
    };
    let before = recorded_admission(lead, &admit).await;
    let is_new = before.is_none();
    if is_new && join.node_id != 0 && epoch(lead, join.node_id) != 0 {
        // A recovery or restore has left this member behind. It learns that from the epoch, and joins under another storage id or not at
        // all. So no node would ever answer under an id that it got here.
        return Answer::Done(outcome::Kind::Joined(v1::Joined {
            holds: false,
            ..joined(lead, join.node_id)
        }));
    }
    if is_new && wants_far {
        admit.far = Some(v1::FarState { whole_ms: 0, behind_since_ms: lead.node.world.clock.unix_ms() });
    }
    if let Some((Applied::Admitted { node }, _)) = &before {
        admit.ends_far = join.far == Some(false) && lead.node.catalogue.is_far(*node);
    }
    let admitted = match before {
        Some((before, true)) if !admit.ends_far => Ok(before),
        _ => lead.propose(v1::command::Kind::Admit(admit), term).await,
    };
    drop(admitting);
    // A raise whose outcome was unknown may have been applied just before the admission.
    if let Some(refused) = refuses_older_program(lead.node.catalogue.level(), join.level) {
        return refused;
    }
    let (node_id, leaves) = match admitted {
        Ok(Applied::Admitted { node }) => (node, false),
        // A removed node that is still a member has to go on: without its vote there might be no majority to replace it.
        Ok(Applied::Retired { node }) if remove::is_member(&lead.node.view.borrow(), node) => (node, true),
        Ok(Applied::Retired { node }) if !remove::has_left(&lead.node.view.borrow(), node) => {
            return unavailable("the members are changing; ask again");
        }
        Ok(Applied::Retired { node }) => {
            return definite(Code::Removed, removed(node));
        }
        // A node's id is the index of an entry, and another newcomer in the same entry has got this one.
        Ok(Applied::SealAgain) => {
            return unavailable("another node took this id; ask again");
        }
        other => return failed(other),
    };
    let address = Address { control: join.control_addr, data: join.data_addr };
    // This counts as the oldest address of the node, so any address that the node itself reports replaces it.
    lead.node.peers.learn(node_id, address, ReportVersion::default());
    let is_far = match Nodes::of(&lead.node.catalogue, lead.node.world.blocking).await {
        Ok(nodes) => !leaves && nodes.home.iter().all(|member| member.id != node_id),
        Err(error) => return unavailable(error.to_string()),
    };
    if wants_far && !is_far && join.node_id == 0 {
        let why = format!(
            "this folder was admitted as node {node_id} without --far: remove that node, and empty the folder"
        );
        return definite(Code::Removed, why);
    }
    let view = lead.node.view.borrow().clone();
    // A newcomer does not listen yet. Any other node becomes a replica only if this leader can reach it: some nodes can be reached only by
    // their parent.
    if !leaves
        && !is_far
        && !view.voters.contains(&node_id)
        && !view.replicas.contains(&node_id)
        && (is_new || listens(lead, node_id).await)
        && let Err(error) = lead.node.raft.add_replica(node_id, lead.node.config.leaders_replicas).await
    {
        return failed(Err(error));
    }
    Answer::Done(outcome::Kind::Joined(joined(lead, node_id)))
}

fn epoch(lead: &Lead, node_id: u64) -> u64 {
    lead.node.peers.target(node_id).epoch.unwrap_or(0)
}

fn joined(lead: &Lead, node_id: u64) -> v1::Joined {
    v1::Joined {
        cluster_id: lead.node.member.cluster_id.clone(),
        node_id,
        cluster_name: lead.node.member.cluster_name.clone(),
        epoch: epoch(lead, node_id),
        holds: true,
    }
}

/// Refuses a node if the cluster's level is higher than `known`, the highest level that the node's program knows: the node could read
/// neither log nor snapshots. Nodes of every release stop at this error code, and say why.
fn refuses_older_program(level: u32, known: u32) -> Option<Answer> {
    if known.max(level::FIRST) >= level {
        return None;
    }
    let needed = level::program(level);
    Some(definite(
        Code::Removed,
        format!("this cluster is at level {level}: install {needed} or later; nothing was changed here"),
    ))
}

/// Whether a member answers calls. A member that is starting does not, and it soon stops waiting for the answer to its join.
async fn listens(lead: &Lead, node: u64) -> bool {
    timeout(REACH_TIMEOUT, lead.node.peers.reach(node)).await.is_ok_and(|reached| reached.is_ok())
}

/// Returns the refusal if a node must not give up its folder, in which `holding` is the last entry that counts. The node may give the
/// folder up if this leader has everything in it and has a majority without the node, which is not running Raft. The barrier proves that
/// majority. After the barrier, this leader knows everything that the majority has committed, so an entry that it lacks will never come.
async fn refuses_older_copy(
    lead: &Lead,
    holding: Option<Position>,
    paired: Option<v1::PairedHolding>,
) -> Option<Answer> {
    if let Err(error) = lead.node.raft.barrier(RPC).await {
        return Some(unavailable(error.to_string()));
    }
    // After a recovery, only the node that has continued the cluster still has its id.
    if let Some(v1::PairedHolding { other, committed: Some(committed) }) = paired
        && remove::is_member(&lead.node.view.borrow(), other)
        && lead.node.raft.holds(committed.into())
    {
        return None;
    }
    let Position { term, node, index } = holding.filter(|entry| !lead.node.raft.holds(*entry))?;
    let why =
        format!("the leader lacks entry {index} of term {term} by node {node}, which this older copy has");
    Some(definite(Code::Condition, why))
}

/// Returns what the log already says about the node with this folder, and whether that is up to date. If it is, no new entry is needed:
/// members ask every few seconds whether they still are members, and a newcomer asks through several queue servers. None if the log does
/// not know the folder, or the catalogue cannot be read.
async fn recorded_admission(lead: &Lead, admit: &v1::Admit) -> Option<(Applied, bool)> {
    let (catalogue, admit) = (lead.node.catalogue.clone(), admit.clone());
    let look = move || {
        let members = catalogue.members().ok()?;
        let (node, _) = members.into_iter().find(|(_, storage)| *storage == admit.storage_id)?;
        let access = catalogue.access()?;
        if access.removed.contains(&node) {
            return Some((Applied::Retired { node }, true));
        }
        let is_told = admit.capacity == 0 || catalogue.capacity(node).ok()? == admit.capacity;
        let has_shown = admit.machine_key.is_empty()
            || access.keys.get(&node).is_some_and(|key| *key == admit.machine_key[..]);
        Some((Applied::Admitted { node }, is_told && has_shown))
    };
    lead.node.world.blocking.run(look).await
}
