//! Adds and ends hooks and mirrors, and lists them with their progress.

use std::time::Duration;

use gossamer_proto::level;
use gossamer_proto::limits::RPC;
use gossamer_proto::name;
use gossamer_proto::rights::{GUESTS, Rights};
use gossamer_proto::subscription::{HOOKS, MIRRORS, URL_BYTES, overlap, scope, shown};
use gossamer_proto::v1::{self, Code, command::Kind, outcome, subscription::Target};

use super::hook;
use crate::lead::Lead;
use crate::lead::tasks::failed_change;
use crate::neighbours::check_route;
use crate::rights;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::client_keys::ClientKeys;
use crate::storage::catalogue::provider::BoundPeople;

/// Adds or ends a hook or mirror.
pub(in crate::lead) async fn change(lead: &Lead, task: v1::ChangeSubscription, term: u64) -> Answer {
    let kind = rights::subscription(&task);
    let Some(operation) = task.operation.filter(|operation| operation.session.len() == 16) else {
        return definite(Code::Invalid, "a change needs an operation with a session of 16 bytes");
    };
    // This node must see what the previous leader has changed.
    if let Err(error) = lead.node.raft.barrier(RPC).await {
        return unavailable(error);
    }
    // If a client asks again because the answer was lost, the target must not be checked again: it may be unreachable by now.
    let asked = operation.clone();
    let before = lead.read(move |catalogue, _| catalogue.outcome(&asked)).await;
    if let Ok(Some(Applied::Subscribed { number })) = before {
        return subscribed(number);
    }
    let kind = match kind {
        Some(Kind::Subscribe(add)) => match checked(lead, add).await {
            Ok(add) => Kind::Subscribe(add),
            Err(why) => return definite(Code::Invalid, why),
        },
        Some(kind) => kind,
        None => return definite(Code::Invalid, "this node knows no such hook or mirror"),
    };
    let added = if let Kind::Subscribe(add) = &kind { add.subscription.clone() } else { None };
    let added = added.unwrap_or_default();
    let ended = if let Kind::Unsubscribe(end) = &kind { end.number } else { 0 };
    match lead.node.proposer.propose(v1::Command { operation: Some(operation), kind: Some(kind) }, term).await
    {
        Ok(Applied::Subscribed { number }) => subscribed(number),
        Ok(Applied::Configured) => {
            lead.subscriptions.end(ended);
            subscribed(ended)
        }
        Ok(Applied::Condition { found }) => {
            let number = found.unwrap_or_default();
            let clash =
                if is_hook(&added) { "does this already" } else { "writes to the same place already" };
            definite(Code::Condition, format!("number {number} {clash}"))
        }
        Ok(Applied::NotFound) => definite(Code::NotFound, format!("there is no hook or mirror {ended}")),
        Ok(Applied::Denied) => definite(Code::Refused, "the right to do this was just revoked"),
        Ok(Applied::Invalid) => definite(Code::Invalid, why_invalid(lead, &added).await),
        Ok(Applied::SealAgain) => unavailable("another one was added a moment ago"),
        other => failed_change(other, "this was done"),
    }
}

fn is_hook(subscription: &v1::Subscription) -> bool {
    matches!(subscription.target, Some(Target::Hook(_)))
}

/// Says why the catalogue has refused a hook or mirror.
async fn why_invalid(lead: &Lead, added: &v1::Subscription) -> String {
    let rows = lead.read(|catalogue, _| catalogue.subscriptions()).await.unwrap_or_default();
    let alike = rows.iter().filter(|(other, _)| is_hook(other) == is_hook(added)).count();
    let (what, most) = if is_hook(added) { ("hook", HOOKS) } else { ("mirror", MIRRORS) };
    match (&added.target, name::check_prefix(&added.prefix)) {
        _ if alike >= most => format!("there are {most} {what}s already; end one first"),
        (_, Err(error)) => error.to_string(),
        (Some(Target::Hook(hook)), _) if hook.url.len() > URL_BYTES => {
            format!("the URL is longer than {URL_BYTES} bytes")
        }
        (Some(Target::Mirror(mirror)), _) if mirror.prefix.is_empty() && !added.prefix.is_empty() => {
            "the files would have no bucket in the other cluster; name one there".to_owned()
        }
        _ => format!("the request for the {what} is malformed"),
    }
}

fn subscribed(number: u64) -> Answer {
    Answer::Done(outcome::Kind::Subscribed(v1::Subscribed { number }))
}

/// Refuses a hook or mirror that cannot work, and fills in the fields that only the leader knows.
async fn checked(lead: &Lead, mut add: v1::Subscribe) -> Result<v1::Subscribe, String> {
    let added = add.subscription.as_mut().ok_or("it says neither what nor where to")?;
    match added.target.as_mut().ok_or("it does not say where to")? {
        Target::Hook(hook) => hook::check(&lead.node, &hook.url).await?,
        Target::Mirror(mirror) if mirror.cluster == lead.node.member.cluster_name => {
            return Err(
                "the target of a mirror must be in another cluster; within this one, `gossamer cp` copies files".to_owned()
            );
        }
        Target::Mirror(mirror) => {
            mirror.epoch = lead.node.member.epoch;
            mirror.cluster_id = lead.neighbours.id(&mirror.cluster)?;
            lead.neighbours.guest(&mirror.cluster)?;
            mirror.has_properties = lead.node.catalogue.level() >= level::MIRRORED_PROPERTIES;
            check_route(&lead.neighbours, &added.prefix, mirror).await?;
        }
    }
    Ok(add)
}

/// Lists the hooks and mirrors that a requester may see, and reveals whether a mirror writes to `place`.
pub(in crate::lead) async fn list(lead: &Lead, by: u64, place: Option<v1::Mirror>) -> Answer {
    if let Err(error) = lead.node.raft.barrier(RPC).await {
        return unavailable(error);
    }
    let Some(access) = lead.node.catalogue.access() else { return unavailable("no catalogue here yet") };
    let rows = match lead.read(|catalogue, _| catalogue.subscriptions()).await {
        Ok(rows) => rows,
        Err(error) => return unavailable(error),
    };
    // Users who see that nothing is waiting may switch to the copy. So the progress must take every change into account that was
    // acknowledged before this request.
    let applied = lead.node.catalogue.applied().at.map_or(0, |at| at.index);
    let is_covered = rows.is_empty() || lead.subscriptions.covers(applied).await;
    let (table, now_ms) = (&lead.subscriptions, lead.node.world.clock.unix_ms());
    let trackers = table.trackers.lock();
    let state = |(subscription, progress): (v1::Subscription, v1::Progress)| {
        let Some(subscription) = visible(&access.clients, by, subscription.clone()) else {
            return reveal_place(&subscription, place.as_ref().filter(|_| by == GUESTS)?);
        };
        // A leader that has just been elected knows only what the log says.
        let (progress, lag, problem) = match trackers.get(&progress.number) {
            Some(progress_tracker) => progress_tracker.status(table.routed(), now_ms),
            None => (progress, Duration::ZERO, String::new()),
        };
        // The work notices missing rights only when it has changes to pass on.
        let problem = match access.clients.check_subscription(subscription.by, &subscription) {
            Ok(()) => problem,
            Err(missing) => rights::text(&access.clients, subscription.by, &missing),
        };
        // The text may name files.
        let reads_all = access.clients.check(by, Rights::READ, scope(&subscription.prefix)).is_ok();
        let problem = if reads_all { problem } else { String::new() };
        let by = access.clients.name(subscription.by).to_owned();
        let is_waiting = !is_covered || progress.listed.is_some();
        let lag_ms = (lag.as_millis() as u64).max(u64::from(is_waiting));
        Some(v1::SubscriptionState {
            subscription: Some(subscription),
            progress: Some(progress),
            by,
            lag_ms,
            problem,
        })
    };
    let subscriptions = rows.into_iter().filter_map(state).collect();
    Answer::Done(outcome::Kind::Subscriptions(v1::Subscriptions { subscriptions }))
}

/// The part of a hook or mirror that a requester may see, which never has secrets. Guests that may read some files of a mirror also see the
/// mirror, because their cluster checks that mirrors form no cycle.
fn visible(clients: &ClientKeys, by: u64, subscription: v1::Subscription) -> Option<v1::Subscription> {
    let prefix = &subscription.prefix;
    let is_reviewed = BoundPeople(clients).review(by, &subscription);
    let target = match subscription.target.as_ref()? {
        Target::Hook(hook) if is_reviewed || clients.check(by, Rights::OWN, scope(prefix)).is_ok() => {
            Target::Hook(v1::Hook {
                url: shown(&hook.url).to_owned(),
                only_saves: hook.only_saves,
                ..v1::Hook::default()
            })
        }
        Target::Mirror(mirror) if is_reviewed || clients.check_prefix(by, prefix).is_ok() => {
            Target::Mirror(mirror.clone())
        }
        _ => return None,
    };
    Some(v1::Subscription { target: Some(target), ..subscription })
}

/// What another cluster learns of a hidden mirror before it adds one of its own: that the place is taken, and nothing else.
fn reveal_place(hidden: &v1::Subscription, place: &v1::Mirror) -> Option<v1::SubscriptionState> {
    let Some(Target::Mirror(mirror)) = &hidden.target else { return None };
    let is_taken = mirror.cluster == place.cluster && overlap(&mirror.prefix, &place.prefix);
    is_taken.then(|| v1::SubscriptionState {
        subscription: Some(v1::Subscription {
            target: Some(Target::Mirror(place.clone())),
            ..Default::default()
        }),
        progress: Some(v1::Progress::default()),
        ..Default::default()
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::atomic::Ordering;

    use tokio::time::sleep;

    use super::*;
    use crate::lead::subscriptions::ProgressTable;
    use crate::storage::catalogue::client_keys::ClientKey;

    /// Progress is not shown before it includes the latest changes, unless that takes too long.
    #[tokio::test(start_paused = true)]
    async fn what_is_covered() {
        let table = ProgressTable::default();
        let route = async {
            sleep(RPC / 2).await;
            table.routed.store(5, Ordering::Relaxed);
        };
        assert!(tokio::join!(table.covers(5), route).0);
        assert!(!table.covers(6).await);
    }

    #[test]
    fn a_hidden_mirror_reveals_only_the_place_that_was_asked_for() {
        let place = |cluster: &str, prefix: &str| v1::Mirror {
            cluster: cluster.into(),
            prefix: prefix.into(),
            ..Default::default()
        };
        let to = |prefix: &str, place| v1::Subscription {
            prefix: prefix.into(),
            target: Some(Target::Mirror(place)),
            by: 0,
        };
        let hidden = to("secret/", place("beta", "copy/secret/"));
        let reveal = |asked| reveal_place(&hidden, &asked).and_then(|state| state.subscription);
        assert_eq!(reveal(place("beta", "copy/")), Some(to("", place("beta", "copy/"))));
        assert_eq!([place("beta", "copy/other/"), place("gamma", "copy/")].map(reveal), [None, None]);
    }

    /// Owners see hooks, without their secrets. Keys that may read some of the files see only mirrors. Other keys see nothing.
    #[test]
    fn who_sees_what() {
        let key = |scope: &str, rights| ClientKey {
            grants: BTreeMap::from([(scope.to_owned(), rights)]),
            ..Default::default()
        };
        let keys = [(7, key("trips/", Rights::OWN)), (8, key("trips/a/b/", Rights::READ))];
        let clients = ClientKeys::from_iter(keys);
        let hook =
            v1::Hook { url: "http://h/p?key=secret".into(), secret: vec![1; 32].into(), only_saves: false };
        let seen = |by, target| {
            let subscription = v1::Subscription { prefix: "trips/a".into(), target: Some(target), by: 0 };
            visible(&clients, by, subscription).and_then(|seen| seen.target)
        };
        let shown = v1::Hook { url: "http://h/p".into(), ..Default::default() };
        assert_eq!(seen(7, Target::Hook(hook.clone())), Some(Target::Hook(shown)));
        assert_eq!(seen(8, Target::Hook(hook)), None);
        let mirror = Target::Mirror(v1::Mirror { cluster: "beta".into(), ..Default::default() });
        assert_eq!(seen(8, mirror.clone()), Some(mirror.clone()));
        assert_eq!(seen(9, mirror), None);
    }
}
