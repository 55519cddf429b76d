//! Decides which machine serves the SMB shares, and answers the SMB services of all (ADR 96). [`roster`] has their reports and the choice.
//!
//! # Invariants
//! - Only the chosen machine is let begin the SMB session. So one that takes itself for the server cannot take the session back.
//!
//! # What it does not guarantee
//! - That only one Samba runs. Fencing does not depend on the choice: apply ends the former session when the next one begins.

mod closed;
mod roster;

use gossamer_proto::limits::RPC;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::setting::TextSetting;
use gossamer_proto::share::Shares;
use gossamer_proto::v1::{self, Code, NodeReport, outcome};
use tokio::time::Instant;

use super::{Lead, mounts};
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::administrators::Administrators;
pub(super) use roster::Rosters;

/// Whether the setting has any share.
pub(super) fn exist(lead: &Lead) -> bool {
    !lead.node.catalogue.text(TextSetting::Shares).is_empty()
}

/// The nodes whose machines could serve the shares; none if there are no shares.
pub(super) fn list_ready(lead: &Lead, term: u64) -> Vec<u64> {
    let ready = with_roster(lead, term, |roster| roster.list_ready(Instant::now()));
    ready.filter(|_| exist(lead)).unwrap_or_default()
}

/// Chooses the server after a survey of the nodes, and puts the result into this node's report.
pub(super) fn review(lead: &Lead, reports: &[NodeReport], owner: Option<u64>, term: u64) {
    let (now, has_shares) = (Instant::now(), exist(lead));
    let session = lead.node.catalogue.mounts().smb().map(|session| session.id);
    let state = with_roster(lead, term, |roster| {
        roster.review(reports, owner, now);
        let state = roster.describe(session, now);
        if !has_shares {
            roster.dismiss_server();
        }
        // A new leader has yet to hear the services.
        (has_shares && (state.server != 0 || roster.is_complete(now))).then_some(state)
    });
    lead.reporter.set_smb(state.flatten().map(|state| add_closed_shares(lead, state)));
}

fn add_closed_shares(lead: &Lead, state: v1::SmbState) -> v1::SmbState {
    v1::SmbState { closed: closed::list(&lead.node.catalogue), ..state }
}

/// Notes the report of a service, and tells it what to do.
pub(super) async fn hear(lead: &Lead, report: v1::ReportSmb, term: u64) -> Answer {
    let v1::ReportSmb { machine: Some(machine), process, session } = report else {
        return definite(Code::Invalid, "a report needs a machine");
    };
    let node = machine.node;
    let is_heard = with_roster(lead, term, |roster| roster.note(machine, process, session, Instant::now()));
    let holds_session = || lead.node.catalogue.mounts().smb().is_some_and(|it| it.id == session);
    if holds_session()
        && let Err(answer) = mounts::hear(lead, session, term).await
    {
        return *answer;
    }
    if let Err(answer) = pass_barrier(lead, term).await {
        return *answer;
    }
    Answer::Done(outcome::Kind::SmbOrder(v1::SmbOrder {
        shares: lead.node.catalogue.text(TextSetting::Shares),
        is_chosen: is_heard == Some(true) && is_chosen(lead, node, term),
        has_session: holds_session(),
    }))
}

/// Returns why a session of the SMB service, or one within that, must not begin.
pub(super) async fn refuse_session(lead: &Lead, begun: &v1::MountSession, term: u64) -> Option<Answer> {
    if begun.smb_node == 0 && begun.within == 0 {
        return None;
    }
    let is_allowed = begun.smb_node == 0 || is_chosen(lead, begun.smb_node, term);
    (!is_allowed).then(|| definite(Code::Refused, "this machine is not the one that serves the shares"))
}

/// Lists the shares that the requester may open.
pub(super) async fn list(lead: &Lead, by: u64, term: u64) -> Answer {
    if let Err(answer) = pass_barrier(lead, term).await {
        return *answer;
    }
    let Some(access) = lead.node.catalogue.access() else {
        return unavailable("this node cannot read its catalogue");
    };
    let session = lead.node.catalogue.mounts().smb().map(|session| session.id);
    let state = with_roster(lead, term, |roster| roster.describe(session, Instant::now()));
    let text = lead.node.catalogue.text(TextSetting::Shares);
    let list = if by == MEMBER {
        v1::ShareList { shares: text, state: state.map(|state| add_closed_shares(lead, state)) }
    } else if Administrators(&access.clients).check(by).is_ok() {
        // A change of the shares names the exact text that it replaces.
        v1::ShareList {
            shares: text,
            state: state.map(|state| add_closed_shares(lead, state.without_persons())),
        }
    } else {
        let mut shares: Shares = text.parse().unwrap_or_default();
        let clients = &access.clients;
        shares.retain(|share| clients.sees_history(by) && closed::may_open(clients, by, share));
        v1::ShareList { shares: shares.to_string(), state: state.map(v1::SmbState::without_persons) }
    };
    Answer::Done(outcome::Kind::Shares(Box::new(list)))
}

fn is_chosen(lead: &Lead, node: u64, term: u64) -> bool {
    exist(lead) && with_roster(lead, term, |roster| roster.server()).flatten() == Some(node)
}

/// A new leader begins with the machine that has the SMB session. `None` if the term is over.
fn with_roster<T>(lead: &Lead, term: u64, change: impl FnOnce(&mut roster::Roster) -> T) -> Option<T> {
    let server = lead.node.catalogue.mounts().smb().map(|session| session.smb_node);
    lead.smb_rosters.with(term, server, change)
}

async fn pass_barrier(lead: &Lead, term: u64) -> Result<(), Box<Answer>> {
    match lead.node.raft.barrier(RPC).await {
        Err(error) => Err(unavailable(error).into()),
        Ok(at) if at.term != term => Err(unavailable("this node no longer leads").into()),
        Ok(_) => Ok(()),
    }
}
