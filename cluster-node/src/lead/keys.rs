//! Keys of people and programs: changes them when somebody asks for it, and ends those whose date has come.
//!
//! # Invariants
//! - A single wrong clock cannot end a key before its date. This matters because an ended key cannot be restored.
//! - The date of a new key is no later than that of the key that makes it.
//!
//! # What it does not guarantee
//! - A key ends within some seconds after its date, and later while there is no leader, or if the clock of the leader is slow.

mod administrators;
mod groups;
mod invalid;
pub(super) mod logins;
mod users;

use gossamer_proto::identity::trust::Trust;
use gossamer_proto::limits::RPC;
use gossamer_proto::login::day_of;
use gossamer_proto::v1::{self, Code, change_key::Change, command::Kind, outcome};
use gossamer_proto::{group, level};

use super::Lead;
use super::clock::median_ms;
use super::level::lacks;
use super::tasks::failed_change;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::{key_use, rights};

/// Whether any key has a date on which it ends.
pub(super) fn have_dates(lead: &Lead) -> bool {
    let access = lead.node.catalogue.access();
    access.is_some_and(|access| access.clients.keys.values().any(|key| key.record.until_ms > 0))
}

/// Ends the keys whose date has come.
pub(super) async fn end_due(lead: &Lead, term: u64) {
    let own_ms = lead.node.world.clock.unix_ms();
    let Some(access) = lead.node.catalogue.access() else { return };
    if !access.clients.keys.values().any(|key| (1..=own_ms).contains(&key.record.until_ms)) {
        return;
    }
    let Some(now_ms) = median_ms(lead, own_ms).await else { return };
    let due = access.clients.keys.iter().filter(|(_, key)| (1..=now_ms).contains(&key.record.until_ms));
    for (number, key) in due {
        let name = key.record.name.clone();
        let end = Kind::EndKey(v1::EndKey { name: name.clone(), number: *number });
        match lead.propose(end, term).await {
            Ok(Applied::Configured) => tracing::info!(name, "a key has expired"),
            other => tracing::info!(name, ?other, "an expired key has not been removed yet"),
        }
    }
}

/// Notes today for the keys that do not have it yet. Several nodes may report the same key.
async fn note_use(lead: &Lead, used: v1::NoteUse, term: u64) -> Answer {
    let day = day_of(lead.agreed_ms().unwrap_or_else(|| lead.node.world.clock.unix_ms()));
    let keys = key_use::keep_outdated(&lead.node, used.keys, day);
    if !keys.is_empty()
        && let Err(error) = lead.propose(Kind::NoteUse(v1::NoteUse { keys, day }), term).await
    {
        return unavailable(error);
    }
    Answer::Done(outcome::Kind::KeyChanged(v1::KeyChanged {}))
}

/// Changes a key.
pub(super) async fn change(lead: &Lead, task: v1::ChangeKey, term: u64) -> Answer {
    let kind = rights::command(&task);
    let Some(operation) = task.operation.filter(|operation| operation.session.len() == 16) else {
        return definite(Code::Invalid, "a change needs an operation with a session of 16 bytes");
    };
    let Some(mut kind) = kind else {
        return definite(Code::Invalid, "this node knows no such change of a key");
    };
    if !matches!(lead.node.config.trust, Trust::Cluster(_)) {
        return definite(
            Code::Refused,
            "this cluster has no token, so everybody may do everything, and keys would have no effect",
        );
    }
    // This node must see what the previous leader has changed.
    if let Err(error) = lead.node.raft.barrier(RPC).await {
        return unavailable(error);
    }
    match task.change {
        Some(Change::Login(change)) => return logins::change(lead, operation, change, term).await,
        Some(Change::CheckLogin(change)) => return logins::check(lead, operation.by, change).await,
        Some(Change::Users(change)) => return users::change(lead, operation, change, term).await,
        Some(Change::Group(change)) => return groups::change(lead, operation, change, term).await,
        Some(Change::Administrator(set)) => return administrators::change(lead, operation, set, term).await,
        Some(Change::Used(used)) => return note_use(lead, used, term).await,
        Some(Change::Provider(change)) => {
            return Box::pin(super::provider::change(lead, operation, change, term)).await;
        }
        _ => {}
    }
    if matches!(kind, Kind::AdoptKey(_))
        && let Some(answer) = lacks(lead, level::MAKERS, "changing the maker of a key").await
    {
        return answer;
    }
    if matches!(&kind, Kind::AddKey(add) if add.memberships.is_some())
        && let Some(answer) = lacks(lead, level::GROUPS, "a group").await
    {
        return answer;
    }
    if let Kind::AddKey(add) = &mut kind {
        // Apply writes these, and lower levels do not have them.
        add.maker = 0;
        add.maker_name.clear();
        add.withheld.clear();
        add.is_administrator = false;
        add.used_day = 0;
        add.binding = None;
        add.claim.clear();
        let now_ms = lead.agreed_ms().unwrap_or_else(|| lead.node.world.clock.unix_ms());
        add.created_ms = if lead.node.catalogue.level() >= level::KEY_CREATION_TIMES { now_ms } else { 0 };
        let Some(access) = lead.node.catalogue.access() else { return unavailable("no catalogue here yet") };
        let inherited = access.clients.keys.get(&operation.by).map_or(0, |maker| maker.record.until_ms);
        add.until_ms = [add.until_ms, inherited].into_iter().filter(|ms| *ms > 0).min().unwrap_or(0);
    }
    let name = match &kind {
        Kind::AddKey(add) => add.name.clone(),
        Kind::GrantKey(grant) => grant.name.clone(),
        Kind::AdoptKey(adopt) => adopt.name.clone(),
        Kind::EndKey(end) => end.name.clone(),
        _ => String::new(),
    };
    let id = if let Kind::AddKey(add) = &kind { add.id.clone() } else { String::new() };
    let (asked, by) = (kind.clone(), operation.by);
    let is_id_taken = || lead.node.catalogue.access().is_some_and(|access| access.clients.has_id(&id));
    match lead.node.proposer.propose(v1::Command { operation: Some(operation), kind: Some(kind) }, term).await
    {
        Ok(Applied::Configured) => Answer::Done(outcome::Kind::KeyChanged(v1::KeyChanged {})),
        Ok(Applied::Condition { .. }) => definite(
            Code::Condition,
            format!("there is a key {name} already; choose another name, or end it first"),
        ),
        Ok(Applied::NotFound) if group::is_name(&name) => {
            definite(Code::NotFound, format!("there is no group {name}; `gossamer group ls` lists them"))
        }
        Ok(Applied::NotFound) => definite(Code::NotFound, format!("there is no key {name}")),
        Ok(Applied::Denied) => definite(Code::Refused, "the right to do this was just revoked"),
        Ok(Applied::Invalid) if is_id_taken() => definite(
            Code::Invalid,
            format!("there is a key with the id {id} already; choose another id, or end that key first"),
        ),
        Ok(Applied::Invalid) if let Kind::AdoptKey(adopt) = &asked => {
            invalid::refuse_adoption(lead, by, adopt)
        }
        Ok(Applied::Invalid) if let Some(refusal) = groups::refuse_first(lead, &asked) => refusal,
        Ok(Applied::Invalid) => definite(Code::Invalid, invalid::cause(lead, by, &asked)),
        Ok(Applied::SealAgain) => unavailable("another key was added a moment ago"),
        other => failed_change(other, &format!("the key {name} was changed")),
    }
}
