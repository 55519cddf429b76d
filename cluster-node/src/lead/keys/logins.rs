//! Passwords and child keys: changes them when somebody asks for it, and removes the child keys whose time is over.
//!
//! # Invariants
//! - All times are the median of the voters' clocks, so one wrong clock among three neither shortens nor extends a session or invitation.

use gossamer_proto::input::date;
use gossamer_proto::login::{MAX_PER_CLUSTER, MAX_PER_KEY};
use gossamer_proto::v1::{self, Code, change_login::Change, command::Kind, outcome};

use crate::lead::Lead;
use crate::lead::clock::median_ms;
use crate::lead::tasks::failed_change;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::logins::{Refusal, changed};

const DONE: Answer = Answer::Done(outcome::Kind::KeyChanged(v1::KeyChanged {}));

/// Carries out a change. The caller has passed a read barrier.
pub(super) async fn change(
    lead: &Lead,
    operation: v1::Operation,
    mut change: v1::ChangeLogin,
    term: u64,
) -> Answer {
    if let Some(answer) = prepare(lead, operation.by, &mut change).await {
        return answer;
    }
    // Anybody can present an invitation, so a bad one must not cost a write.
    if is_new_acceptance(lead, &change)
        && let Some(answer) = refusal(lead, &change)
    {
        return answer;
    }
    let command = v1::Command { operation: Some(operation), kind: Some(Kind::ChangeLogin(change.clone())) };
    match lead.node.proposer.propose(command, term).await {
        Ok(Applied::Configured) => DONE,
        Ok(Applied::Invalid) => {
            refusal(lead, &change).unwrap_or_else(|| unavailable("the key was changed a moment ago"))
        }
        Ok(Applied::Denied) => definite(Code::Refused, "the right to do this was just revoked"),
        other => failed_change(other, "it was done"),
    }
}

/// Answers as [`change`] would, but changes nothing.
pub(super) async fn check(lead: &Lead, by: u64, mut change: v1::ChangeLogin) -> Answer {
    prepare(lead, by, &mut change).await.or_else(|| refusal(lead, &change)).unwrap_or(DONE)
}

/// Writes the time into a change. Returns an answer if the change cannot be proposed.
async fn prepare(lead: &Lead, by: u64, change: &mut v1::ChangeLogin) -> Option<Answer> {
    let Some(access) = lead.node.catalogue.access() else {
        return Some(unavailable("no catalogue here yet"));
    };
    // Lower levels do not have this field, and no provider.
    if matches!(&change.change, Some(Change::Invite(child)) if child.is_for_provider)
        && access.clients.provider_rows.provider.is_none()
    {
        return refusal(lead, change);
    }
    if let Some(Change::Invite(_) | Change::AddPassword(_)) = change.change
        && let Some(inviter) = access.clients.keys.get(&by).filter(|key| key.record.until_ms > 0)
        && let Some((_, invited)) = access.clients.named(&change.name)
        && !(1..=inviter.record.until_ms).contains(&invited.record.until_ms)
    {
        let why = format!(
            "the key {} ends earlier, and could outlast its date this way; use the token",
            inviter.record.name
        );
        return Some(definite(Code::Refused, why));
    }
    let Some(now_ms) = median_ms(lead, lead.node.world.clock.unix_ms()).await else {
        return Some(unavailable("the clocks of most voters are not known"));
    };
    change.now_ms = now_ms;
    None
}

/// Whether this accepts an invitation, and is not the repetition of a request that has succeeded.
fn is_new_acceptance(lead: &Lead, change: &v1::ChangeLogin) -> bool {
    let Some(Change::Accept(accept)) = &change.change else { return false };
    let known = lead.node.catalogue.access().zip(accept.session.as_ref());
    !known.is_some_and(|(access, session)| access.clients.has_public_key(&session.public_key))
}

/// Why the catalogue refuses this change now, if it does.
fn refusal(lead: &Lead, change: &v1::ChangeLogin) -> Option<Answer> {
    let Some(access) = lead.node.catalogue.access() else {
        return Some(unavailable("no catalogue here yet"));
    };
    let name = &change.name;
    let time = |unix_ms| date::of_ms(unix_ms).strftime("%Y-%m-%d %H:%M UTC");
    let another = format!("ask for another one, which `gossamer invite {name} --reset` makes");
    let (code, why) = match changed(&access, change).err()? {
        Refusal::NoKey => (Code::NotFound, format!("there is no key {name}")),
        Refusal::NoChild => (Code::NotFound, "it has ended already".to_owned()),
        Refusal::NoInvitation => (
            Code::Refused,
            format!("this invitation was replaced or withdrawn, or expired long ago: {another}"),
        ),
        Refusal::Spent(at_ms) => (
            Code::Refused,
            format!(
                "this invitation was already used, at {}. Sign in to the web UI as {name}, with the password that was chosen then. If \
                 that was not you, {another}",
                time(at_ms)
            ),
        ),
        Refusal::Expired(at_ms) => (
            Code::Refused,
            format!(
                "this invitation expired at {}, and the cluster's clocks show {}: {another}",
                time(at_ms),
                time(change.now_ms)
            ),
        ),
        Refusal::PasswordChanged => (Code::Refused, "the password was changed a moment ago".to_owned()),
        Refusal::KeyFull => {
            let protocol = match &change.change {
                Some(Change::AddPassword(add)) => add.child.as_ref().and_then(v1::ChildKey::protocol),
                _ => None,
            };
            let what =
                protocol.map_or_else(|| "S3 keys".to_owned(), |protocol| format!("{protocol} passwords"));
            (
                Code::Refused,
                format!("{name} has {MAX_PER_KEY} {what} already; `gossamer session end ID` ends one"),
            )
        }
        Refusal::ClusterFull => (
            Code::Refused,
            format!("the cluster has {MAX_PER_CLUSTER} of these already; see `gossamer session ls`"),
        ),
        Refusal::HasPassword(protocol) => {
            (Code::Condition, format!("{name} has a password for {protocol} already, and can have only one"))
        }
        Refusal::ReservedName(protocol) => (
            Code::Invalid,
            format!(
                "the {protocol} server needs the user name {name} for itself; invite the person under another name"
            ),
        ),
        Refusal::NoPerson => {
            (Code::Invalid, format!("{name} is a link, a group or an S3 user, not a person"))
        }
        Refusal::NoProvider => {
            (Code::Invalid, "this cluster has no provider; `gossamer provider set` adds one".to_owned())
        }
        Refusal::ForProvider => (
            Code::Condition,
            "this invitation is for signing in at the provider: open its link in a browser".to_owned(),
        ),
        Refusal::Malformed => (Code::Invalid, "the request is malformed".to_owned()),
    };
    Some(definite(code, why))
}

/// When the next child key is to be removed.
pub(in crate::lead) fn next_removal_ms(lead: &Lead) -> Option<u64> {
    lead.node.catalogue.access()?.clients.children().filter_map(|(_, child)| child.removal_ms()).min()
}

/// Removes the child keys whose time is over.
pub(in crate::lead) async fn end_due(lead: &Lead, term: u64) {
    let own_ms = lead.node.world.clock.unix_ms();
    if next_removal_ms(lead).is_none_or(|next_ms| own_ms < next_ms) {
        return;
    }
    let Some((now_ms, access)) = median_ms(lead, own_ms).await.zip(lead.node.catalogue.access()) else {
        return;
    };
    for key in access.clients.keys.values() {
        let due = key
            .logins
            .children
            .iter()
            .filter(|child| child.removal_ms().is_some_and(|at_ms| at_ms <= now_ms));
        let ids: Vec<u64> = due.map(|child| child.id().0).collect();
        if ids.is_empty() {
            continue;
        }
        let (name, change) = (&key.record.name, Some(Change::End(v1::EndChildKeys { ids })));
        let kind = Kind::ChangeLogin(v1::ChangeLogin { name: name.clone(), now_ms, change });
        if let Err(error) = lead.propose(kind, term).await {
            tracing::info!(name, %error, "expired login sessions are yet to be ended");
        }
    }
}
