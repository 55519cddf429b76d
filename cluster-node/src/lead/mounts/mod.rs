//! Renews mount sessions, and ends those that are silent (ADR 74). [`renewals`] has the times, and [`questions`] asks mounts about their locks.
//! [`reservations`] looks after the room that they have reserved.
//! [`applications`] watches the programs of exclusive mounts, and [`handover`] moves them. [`follow_up`] adds a lookup to a change.
//!
//! # Invariant
//! No leader ends a session for its silence within [`MAX_SILENCE`] after a renewal that was confirmed. Fencing does not depend on that: apply
//! refuses the commands of an ended session, whenever it has ended.

mod applications;
pub(super) mod follow_up;
mod handover;
mod questions;
mod renewals;
mod reservations;

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_proto::level;
use gossamer_proto::limits::RPC;
use gossamer_proto::mount::{KEY_SHARE_DIVISOR, MAX_SESSIONS, MAX_SILENCE};
use gossamer_proto::rights::{MEMBER, Rights};
use gossamer_proto::v1::{self, MountRefusal, command, mount_change, outcome, task};
use gossamer_world::known_bug::{self, KnownBug};

use super::level::lacks;
use super::{Lead, shares};
use crate::steal::answer::{Answer, unavailable};
use crate::storage::catalogue::hard_links::HardLinks;
pub(super) use handover::hand_over;
pub(super) use questions::test_lock;
use renewals::Mount;
pub(super) use renewals::Renewals;
pub(super) use reservations::outlast_spare_room;

/// How long a session may be silent if it is in nobody's way, as that of a sleeping laptop.
const IDLE_SILENCE: Duration = Duration::from_secs(24 * 3600);
/// The same, while more than half of all possible sessions exist, in the cluster or for its key. Also that of a standby, which loses
/// nothing with its session.
const CROWDED_SILENCE: Duration = Duration::from_secs(60);
/// How long a silent standby is listed. One that lives asks for its folder several times a second.
const LISTED_STANDBY_SILENCE: Duration = Duration::from_secs(5);
/// Time between two searches for such sessions.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of locked files that a list of mounts names.
const MAX_LISTED_LEASES: usize = 4096;

/// Restarts the count whenever this node gets a majority, without which no mount could renew. Ends abandoned sessions.
pub(super) async fn run(lead: &Lead) {
    let mut view = lead.node.view.clone();
    while let Ok(term) = view.wait_for(|view| view.leading).await.map(|view| view.term) {
        for session in lead.node.catalogue.mounts().all() {
            lead.renewals.with(term, session.id, Mount::hear);
        }
        tokio::select! {
            biased;
            is_closed = async { view.wait_for(|view| !view.leading || view.term != term).await.is_err() } => if is_closed { return },
            () = sweep(lead, term) => {}
            () = Box::pin(applications::watch(lead, term)) => {}
        }
    }
}

async fn sweep(lead: &Lead, term: u64) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        lead.renewals.retain(|id| lead.node.catalogue.mounts().get(id).is_some());
        let sessions = lead.node.catalogue.mounts();
        for session in sessions.all() {
            let of_key = sessions.all().filter(|other| other.by == session.by && other.by != MEMBER).count();
            let is_crowded = sessions.all().len().max(of_key * KEY_SHARE_DIVISOR as usize) > MAX_SESSIONS / 2;
            reservations::end_if_silent(lead, session, term).await;
            if !is_crowded && applications::is_supervised(session) {
                continue;
            }
            let silence = if is_crowded || session.is_standby() { CROWDED_SILENCE } else { IDLE_SILENCE };
            end_after(lead, session.id, silence, term).await;
        }
    }
}

/// Ends silent sessions whose exclusive folders a task would change. Apply refuses the task if others remain.
pub(super) async fn make_way(lead: &Lead, task: &task::Kind, term: u64) {
    let (operation, names) = match task {
        task::Kind::Put(put) => (&put.operation, [Some(&put.name), None]),
        task::Kind::CommitWrite(commit) => (&commit.operation, [Some(&commit.name), None]),
        task::Kind::Delete(delete) => (&delete.operation, [Some(&delete.name), None]),
        task::Kind::Copy(copy) => (&copy.operation, [Some(&copy.to), copy.remove.then_some(&copy.from)]),
        _ => return,
    };
    let own = operation.as_ref().map_or(0, |operation| operation.mount);
    let revised = match task {
        task::Kind::Put(v1::Put { name, revision: Some(_), .. })
        | task::Kind::CommitWrite(v1::CommitWrite { name, revision: Some(_), .. }) => Some(name),
        _ => None,
    };
    let mut linked = Vec::new();
    if let Some(name) =
        revised.filter(|_| lead.node.catalogue.mounts().overlapping(own, "").is_some()).cloned()
    {
        let listing = lead.read(move |catalogue, _| HardLinks(catalogue).list_other_names(&name));
        // Apply decides in any case.
        linked = listing.await.unwrap_or_default();
    }
    for name in names.into_iter().flatten().chain(&linked) {
        make_way_to(lead, own, name, term).await;
    }
}

/// The same for one name. `own` is the sender's session, or 0.
pub(super) async fn make_way_to(lead: &Lead, own: u64, name: &str, term: u64) {
    if let Some(obstacle) = lead.node.catalogue.mounts().excluding(own, name) {
        Box::pin(contend(lead, vec![obstacle], term)).await;
    }
}

pub(super) async fn change(lead: &Lead, task: v1::ChangeMount, term: u64) -> Answer {
    let (own, by) = task.operation.as_ref().map_or((0, 0), |operation| (operation.mount, operation.by));
    match task.change.as_ref().and_then(|change| change.kind.clone()) {
        Some(mount_change::Kind::Begin(begun)) => {
            if let Some(refusal) = Box::pin(shares::refuse_session(lead, &begun, term)).await {
                return refusal;
            }
        }
        Some(mount_change::Kind::Acquire(lease)) if exists(lead, own, by) => {
            if let Err(answer) = hear(lead, own, term).await {
                return *answer;
            }
            let is_folder = lease.is_folder();
            // Mounts ask again and again while they wait, which must not fill the log.
            let obstacles = match lead.read(move |catalogue, _| catalogue.lease_obstacles(own, &lease)).await
            {
                Ok(obstacles) => obstacles,
                Err(error) => return unavailable(error),
            };
            if let Some(obstacle) = contend(lead, obstacles, term).await {
                return refused(obstacle);
            }
            if is_folder && let Some(obstacle) = handover::find_obstacle(lead, own, term) {
                return refused(obstacle);
            }
        }
        Some(mount_change::Kind::Reserve(_)) => {
            if let Some(answer) = lacks(lead, level::RESERVATIONS, "a reservation").await {
                return answer;
            }
        }
        Some(mount_change::Kind::HardLink(link)) => {
            let obstacles =
                [link.from, link.to].map(|name| lead.node.catalogue.mounts().excluding(own, &name));
            contend(lead, obstacles.into_iter().flatten().collect(), term).await;
        }
        Some(mount_change::Kind::SetTop(set)) => {
            let obstacle = lead.node.catalogue.mounts().excluding(own, &set.folder);
            contend(lead, Vec::from_iter(obstacle), term).await;
        }
        Some(mount_change::Kind::MoveFolder(moved)) => {
            let obstacles =
                [moved.from, moved.to].map(|folder| lead.node.catalogue.mounts().overlapping(own, &folder));
            contend(lead, obstacles.into_iter().flatten().collect(), term).await;
            return Box::pin(super::moves::request(lead, task, term)).await;
        }
        _ => {}
    }
    lead.write.change_mount(task, term).await
}

pub(super) async fn renew(lead: &Lead, renewal: v1::RenewMount, by: u64, term: u64) -> Answer {
    let v1::RenewMount { session, answer, program } = renewal;
    // If this node does not know the session yet, its silence will count from a later moment.
    if exists(lead, session, by)
        && let Err(answer) = hear(lead, session, term).await
    {
        return *answer;
    }
    match lead.node.raft.barrier(RPC).await {
        Err(error) => unavailable(error),
        Ok(at) if at.term != term => unavailable("this node no longer leads"),
        Ok(_) if exists(lead, session, by) => {
            lead.renewals.with(term, session, |mount| mount.program = applications::limit(program));
            let hands_over = handover::is_due(lead, session, term);
            let renewed = lead.renewals.with(term, session, |mount| v1::MountRenewed {
                wanted: mount.take_wanted(),
                question: mount.questions.exchange(answer),
                hands_over,
            });
            Answer::Done(outcome::Kind::MountRenewed(renewed.unwrap_or_default()))
        }
        Ok(_) if lead.node.catalogue.access().is_none() => {
            unavailable("this node is about to get the catalogue")
        }
        Ok(_) => refused(MountRefusal::Ended.into()),
    }
}

pub(super) async fn list(lead: &Lead, by: u64, term: u64) -> Answer {
    if let Err(error) = lead.node.raft.barrier(RPC).await {
        return unavailable(error);
    }
    let leases = lead.read(|catalogue, _| catalogue.file_leases()).await;
    let (Ok(leases), Some(access)) = (leases, lead.node.catalogue.access()) else {
        return unavailable("this node cannot read its catalogue");
    };
    let (clients, mut mounts) = (&access.clients, BTreeMap::new());
    for session in lead.node.catalogue.mounts().all() {
        if session.by == by
            || clients.sees_history(by) && clients.check(by, Rights::READ, &session.folder).is_ok()
        {
            let silence = lead.renewals.with(term, session.id, |mount| mount.silence()).unwrap_or_default();
            if session.is_standby()
                && silence >= LISTED_STANDBY_SILENCE
                && !applications::is_supervised(session)
            {
                continue;
            }
            let state = v1::MountState {
                session: Some(session.clone()),
                by: clients.name(session.by).to_owned(),
                silent_ms: silence.as_millis() as u64,
                locked: Vec::new(),
                has_program: handover::has_program(lead, session, term),
                is_successor: handover::is_successor(lead, session, term),
            };
            mounts.insert(session.id, state);
        }
    }
    for held in leases.into_iter().take(MAX_LISTED_LEASES) {
        mounts
            .entry(held.session)
            .and_modify(|mount| mount.locked.extend(held.lease.map(|lease| lease.name)));
    }
    Answer::Done(outcome::Kind::Mounts(v1::MountStates {
        mounts: mounts.into_values().collect(),
        answer: None,
    }))
}

fn exists(lead: &Lead, session: u64, by: u64) -> bool {
    lead.node.catalogue.mounts().get(session).is_some_and(|session| session.by == by)
}

/// Notes a sign of life, unless it comes too late.
pub(super) async fn hear(lead: &Lead, session: u64, term: u64) -> Result<(), Box<Answer>> {
    if lead.renewals.with(term, session, Mount::hear) == Some(true) {
        return Ok(());
    }
    // The first proposal to end it may have failed.
    end_after(lead, session, MAX_SILENCE, term).await;
    Err(unavailable("this mount has been silent for too long").into())
}

/// Asks for leases back, and ends their owners if they are silent. Returns an obstacle that remains.
async fn contend(lead: &Lead, obstacles: Vec<v1::MountRefused>, term: u64) -> Option<v1::MountRefused> {
    let silence = if known_bug::is_back(KnownBug::TwoLeaseOwners) { MAX_SILENCE / 3 } else { MAX_SILENCE };
    let mut remaining = None;
    for obstacle in obstacles {
        let v1::HeldLease { lease, session, .. } = obstacle.held.clone().unwrap_or_default();
        lead.renewals.with(term, session, |mount| mount.want(lease.unwrap_or_default()));
        end_after(lead, session, silence, term).await;
        if lead.node.catalogue.mounts().get(session).is_some() {
            remaining = Some(obstacle);
        }
    }
    remaining
}

/// Ends a session if it has been silent for this long.
async fn end_after(lead: &Lead, id: u64, silence: Duration, term: u64) {
    let sessions = lead.node.catalogue.mounts();
    if let Some(session) = sessions.get(id)
        && lead.leading_term() == Some(term)
        && lead.renewals.with(term, id, |mount| mount.condemn_after(silence)) == Some(true)
    {
        let kind = command::Kind::Mount(v1::MountChange { kind: Some(mount_change::Kind::End(id)) });
        match lead.propose(kind, term).await {
            Ok(_) => {
                tracing::info!(machine = session.machine, folder = session.folder, "ended a silent mount")
            }
            Err(error) => tracing::debug!(%error, "a silent mount was not ended"),
        }
    }
}

fn refused(refused: v1::MountRefused) -> Answer {
    Answer::Done(outcome::Kind::Failure(refused.into()))
}
