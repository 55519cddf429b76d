//! Hands the folder of an application over to a chosen standby (ADR 163).
//!
//! # Invariants
//! - No session is ended here. The mount that has the folder stops its program, stores the rest, and ends its own session.
//! - A folder is kept free only for a standby that is heard, so a handover cannot leave an application without a machine.
//!
//! # What it does not guarantee
//! - That the choice outlasts the leader. The next one gives a free folder to any standby.

use gossamer_proto::limits::RPC;
use gossamer_proto::mount::MAX_SILENCE;
use gossamer_proto::v1::{self, Code, MountRefusal, MountSession, Supervision, outcome};

use super::{Lead, applications};
use crate::steal::answer::{Answer, definite, unavailable};

/// Chooses the successor, in place of any other. The mount that has the folder learns of that with its next renewal.
pub(in super::super) async fn hand_over(lead: &Lead, request: v1::HandOver, term: u64) -> Answer {
    if let Err(error) = lead.node.raft.barrier(RPC).await {
        return unavailable(error);
    }
    let sessions = lead.node.catalogue.mounts();
    let rivals: Vec<&MountSession> = sessions.all().filter(|it| it.folder == request.folder).collect();
    let holder = rivals.iter().find(|it| it.exclusive.is_some());
    let done = Answer::Done(outcome::Kind::Configured(v1::Configured {}));
    if holder.is_some_and(|it| it.id == request.successor) {
        return done;
    }
    if !rivals.iter().any(|it| it.id == request.successor && can_take_over(lead, it, term)) {
        return definite(Code::Refused, "that machine does not wait to run this application");
    }
    if holder.is_some_and(|it| !has_program(lead, it, term)) {
        return definite(Code::Refused, "the mount that has the folder runs no program that it could stop");
    }
    for rival in rivals {
        lead.renewals.with(term, rival.id, |mount| mount.is_chosen = rival.id == request.successor);
    }
    done
}

/// Whether a mount runs a program while it has its folder. Mounts that do not know handovers never say so.
pub(super) fn has_program(lead: &Lead, session: &MountSession, term: u64) -> bool {
    let reported = lead.renewals.with(term, session.id, |mount| mount.program.supervision());
    applications::is_supervised(session) || reported.is_some_and(|it| it != Supervision::None)
}

/// Whether a session is the standby to which its folder is being handed over.
pub(super) fn is_successor(lead: &Lead, session: &MountSession, term: u64) -> bool {
    can_take_over(lead, session, term)
        && lead.renewals.with(term, session.id, |mount| mount.is_chosen) == Some(true)
}

/// Whether a session has a folder that it should hand over.
pub(super) fn is_due(lead: &Lead, id: u64, term: u64) -> bool {
    let sessions = lead.node.catalogue.mounts();
    let holder = sessions.get(id).filter(|it| it.exclusive.is_some());
    holder.is_some_and(|it| find_successor(lead, &it.folder, term).is_some())
}

/// Returns why a session must not have its folder, although that is free.
pub(super) fn find_obstacle(lead: &Lead, id: u64, term: u64) -> Option<v1::MountRefused> {
    let sessions = lead.node.catalogue.mounts();
    let asker = sessions.get(id).filter(|it| it.exclusive.is_none())?;
    let successor = find_successor(lead, &asker.folder, term).filter(|it| it.id != id)?;
    let lease = v1::MountLease { name: successor.folder, inode: 0 };
    Some(v1::MountRefused {
        reason: MountRefusal::Leased.into(),
        held: Some(v1::HeldLease { lease: Some(lease), session: successor.id, sequence: 0 }),
        machine: successor.machine,
    })
}

fn find_successor(lead: &Lead, folder: &str, term: u64) -> Option<MountSession> {
    let sessions = lead.node.catalogue.mounts();
    sessions.all().find(|it| it.folder == folder && is_successor(lead, it, term)).cloned()
}

fn can_take_over(lead: &Lead, session: &MountSession, term: u64) -> bool {
    session.is_standby()
        && session.application.as_ref().is_some_and(|it| it.failure.is_empty())
        && has_program(lead, session, term)
        && lead.renewals.with(term, session.id, |mount| mount.silence() < MAX_SILENCE) == Some(true)
}
