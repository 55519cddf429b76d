//! What people ask for: another number of copies, draining a node, removing one. What cannot be met is refused with the numbers.

use gossamer_proto::limits::SEAL_PAUSE;
use gossamer_proto::placement::{Copies, Unplaceable, capacity_bytes, check_machines};
use gossamer_proto::size;
use gossamer_proto::v1::{self, Duty, PlacedNode, outcome};
use tokio::time::sleep;

use super::{Basis, Unplaced, place, read_setting};
use crate::lead::Lead;
use crate::spread::describe_copies;
use crate::steal::answer::Answer;

/// How often the nodes are asked before a removal is refused. Under load, some chunks are always on their way.
const REMOVAL_ATTEMPTS: usize = 3;

/// Checks that the cluster can store its files as this value of the setting asks.
pub(in crate::lead) async fn check_copies(lead: &Lead, value: u64, term: u64) -> Result<(), Unplaced> {
    let copies = Copies::from_setting(value).unwrap_or(Copies::All);
    let basis = lead.planner.lock().await.basis(lead, term).await?;
    if read_setting(lead) == copies {
        return Ok(());
    }
    if copies != Copies::All {
        return check_room(lead, &basis, copies, "the cluster has");
    }
    let used_bytes = basis.census.used_bytes.ok_or(Unplaced::Changing)?;
    let obstacle = |node: &PlacedNode| {
        let (name, space, used) =
            (lead.node.spread.name_of(node.id), size::bytes(node.space_bytes), size::bytes(used_bytes));
        match node.duty() {
            Duty::Draining => Some(format!(
                "{name} is being drained: remove it, or `gossamer node drain {} --cancel`",
                node.id
            )),
            Duty::Data | Duty::Absent if node.space_bytes < used_bytes => {
                Some(format!("every node would have to store {used}, and {name} has space for {space}"))
            }
            _ => None,
        }
    };
    basis.nodes.iter().find_map(obstacle).map_or(Ok(()), |why| Err(Unplaced::Refused(why)))
}

fn check_room(
    lead: &Lead,
    Basis { census, nodes, .. }: &Basis,
    copies: Copies,
    has: &str,
) -> Result<(), Unplaced> {
    check_machines(copies, nodes).map_err(|error| match error {
        Unplaceable::Machines { needed, found, .. } => {
            let is_counted = |id: u64| nodes.iter().any(|node| node.id == id && node.takes_shards());
            let silent =
                census.members.iter().copied().filter(|id| census.is_silent(*id) && !is_counted(*id));
            let names: Vec<String> = silent.map(|id| lead.node.spread.name_of(id)).collect();
            let advice = if names.is_empty() {
                String::new()
            } else {
                format!(" running: start {}", names.join(", "))
            };
            Unplaced::Refused(format!(
                "`copies {copies}` needs {needed} machines for data, and {has} {found}{advice}"
            ))
        }
        Unplaceable::Zones(_) => Unplaced::Refused(error.to_string()),
    })?;
    let (used, capacity) = (census.used_bytes.ok_or(Unplaced::Changing)?, capacity_bytes(copies, nodes));
    if capacity < used {
        let (used, capacity) = (size::bytes(used), size::bytes(capacity));
        return Err(Unplaced::Refused(format!(
            "{used} are stored, and with {} {has} space for {capacity}",
            describe_copies(copies)
        )));
    }
    Ok(())
}

/// `DrainNode`.
pub(in crate::lead) async fn drain(lead: &Lead, task: v1::DrainNode, term: u64) -> Answer {
    let placed = set_draining(lead, task, term).await;
    placed.map_or_else(Answer::from, |index| Answer::Done(outcome::Kind::Placed(v1::Placed { index })))
}

async fn set_draining(lead: &Lead, task: v1::DrainNode, term: u64) -> Result<u64, Unplaced> {
    let mut planner = lead.planner.lock().await;
    let mut basis = planner.basis(lead, term).await?;
    let copies = read_setting(lead);
    if !basis.census.members.contains(&task.node) {
        return Err(Unplaced::NoNode(task.node));
    }
    if copies == Copies::All {
        return Err(Unplaced::Refused(
            "with `copies all`, no node has to be drained before `gossamer node remove`".to_owned(),
        ));
    }
    let silent = || {
        Unplaced::Refused(format!(
            "{} does not answer, and has no shards",
            lead.node.spread.name_of(task.node)
        ))
    };
    let node = basis.nodes.iter_mut().find(|node| node.id == task.node).ok_or_else(silent)?;
    let is_arbiter = basis.census.share(task.node).is_some_and(|share| share.is_arbiter);
    match (node.duty(), task.cancel) {
        (Duty::Draining, true) => node.set_duty(if is_arbiter { Duty::Arbiter } else { Duty::Data }),
        (Duty::Draining, false) | (_, true) => {}
        (_, false) => {
            node.set_duty(Duty::Draining);
            check_room(lead, &basis, copies, "the rest of the cluster has")?;
        }
    }
    place(lead, &basis, term).await
}

/// Refuses to remove a running node that may have the last copy of a chunk.
pub(in crate::lead) async fn check_removal(lead: &Lead, node: u64) -> Result<(), Unplaced> {
    for _ in 0..REMOVAL_ATTEMPTS {
        let placement = lead.node.catalogue.placement();
        if !placement.is_spread() {
            return Ok(());
        }
        let census = lead.node.spread.take_settled_census().await?;
        // A node that lags is not in the census, but has its chunks.
        let is_gone = !census.members.contains(&node)
            || (census.is_silent(node) && lead.node.peers.reach(node).await.is_err());
        let is_drained = census.settled_share(node, &placement).is_some_and(|share| share.is_drained);
        if is_gone
            || is_drained
            || placement.shards_without(|other| other != node && census.is_complete(other, &placement)) == 0
        {
            return Ok(());
        }
        sleep(SEAL_PAUSE).await;
    }
    let name = lead.node.spread.name_of(node);
    Err(Unplaced::Refused(format!(
        "{name} may have the last copy of some files: `gossamer node drain {node}` first"
    )))
}
