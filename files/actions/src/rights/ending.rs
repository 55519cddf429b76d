//! Finds what ends together with a key, and what stays in effect although that key has set it up.
//!
//! # Invariants
//! - The search counts as incomplete if an owner may have given rights by a change that the caller cannot read, or that is no longer noted.
//!
//! # What it does not guarantee
//! - A key that does not own everything finds only what is public in the folders that it owns.
//! - A key that owns nothing at its end is taken to have given no rights but those of the noted changes.

use std::collections::BTreeSet;

use gossamer_client::{Client, Effect, KeyInfo, Kind, LastingEffect};
use gossamer_proto::group;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::v1::user_change::Kind as UserKind;
use gossamer_proto::v1::{GroupStep, NotedChange, alert_change, change_login::Change, command};

use crate::Error;

/// Number of public objects and buckets that are named.
const MAX_NAMED_EFFECTS: usize = 50;

/// Returns those of the keys that have the key `name` among their makers, and so end with it.
pub fn list_dependents(keys: &[KeyInfo], name: &str) -> Vec<String> {
    let mut found = vec![name.to_owned()];
    let mut next = 0;
    while let Some(maker) = found.get(next).cloned() {
        let made = keys.iter().filter(|key| key.maker.as_ref() == Some(&maker) && key.name != name);
        found.extend(made.map(|key| key.name.clone()));
        next += 1;
    }
    found.split_off(1)
}

/// The names of the keys and links that allow nothing, because the provider has suspended a person among their makers.
pub fn list_suspended_with_maker(keys: &[KeyInfo]) -> BTreeSet<String> {
    let people = keys.iter().filter(|key| key.binding.as_ref().is_some_and(|binding| binding.is_suspended()));
    people.flat_map(|person| list_dependents(keys, &person.name)).collect()
}

/// What ended keys have set up, and what still works.
#[derive(Default)]
pub struct Remains {
    /// The changes by which they have given rights to keys that stay.
    pub given: Vec<NotedChange>,
    /// The names of the receivers of alerts that they have added, and that stay.
    pub alert_receivers: Vec<String>,
    /// The first of their public objects and buckets, policies and lifecycle rules.
    pub effects: Vec<LastingEffect>,
    /// The number of further ones.
    pub left_out: usize,
    /// Why the search is incomplete.
    pub failure: Option<Error>,
}

impl Remains {
    /// Searches for what the `ended` keys have left; they may be about to end. `own` names the key of `client`, and `listed` has the keys
    /// from before the end.
    pub async fn find(client: &Client, own: Option<&str>, ended: &[String], listed: &[KeyInfo]) -> Remains {
        let mut remains = Remains::default();
        remains.failure = Box::pin(remains.search(client, own, ended, listed)).await.err();
        remains
    }

    /// Whether it is certain that none of it lets anybody in.
    pub fn is_closed(&self) -> bool {
        self.given.is_empty()
            && self.alert_receivers.is_empty()
            && self.left_out == 0
            && self.failure.is_none()
            && self.effects.iter().all(|lasting| lasting.effect == Effect::LifecycleRules)
    }

    /// Describes each part in a few words.
    pub fn summarize(&self) -> Vec<String> {
        let given: BTreeSet<String> =
            self.given.iter().filter_map(find_receiver).map(|it| it.describe()).collect();
        let effects = self.effects.iter().map(|LastingEffect { effect, name, .. }| match effect {
            Effect::PublicObject | Effect::PublicBucket => format!("{name} is public"),
            Effect::BucketPolicy => format!("{name} has a policy"),
            Effect::LifecycleRules => format!("{name} has lifecycle rules"),
        });
        let receivers = self.alert_receivers.iter().map(|name| format!("the receiver {name} gets alerts"));
        let more = (self.left_out > 0).then(|| format!("and {} more", self.left_out));
        let failure =
            self.failure.iter().map(|failure| format!("the search is incomplete: {}", failure.message));
        given.into_iter().chain(receivers).chain(effects).chain(more).chain(failure).collect()
    }

    async fn search(
        &mut self,
        client: &Client,
        own: Option<&str>,
        ended: &[String],
        listed: &[KeyInfo],
    ) -> Result<(), Error> {
        let keys = client.keys().await?;
        let changes = match client.noted_changes().await {
            Err(error) if error.kind() == Kind::Refused => None,
            changes => Some(changes?),
        };
        let gap = listed
            .iter()
            .filter(|key| ended.contains(&key.name) && is_owner(key, listed))
            .find_map(|key| explain_gap(&key.name, changes.as_deref()));
        let stays = |receiver: Receiver<'_>| match receiver {
            Receiver::Key(name) | Receiver::Group(name) => {
                keys.iter().any(|key| key.name == name && !ended.contains(&key.name))
            }
            Receiver::User => true,
        };
        let is_given =
            |change: &NotedChange| ended.contains(&change.by) && find_receiver(change).is_some_and(stays);
        self.alert_receivers = list_alert_receivers(changes.as_deref().unwrap_or_default(), ended);
        self.given = changes.into_iter().flatten().filter(is_given).collect();

        let holder = match own {
            Some(name) => client.find_holder(name).await?,
            None => None,
        };
        let grants = holder.iter().flat_map(|key| {
            key.grants
                .iter()
                .filter(|(scope, rights)| rights.has(Rights::OWN) && !key.withheld.contains(scope))
        });
        let owned = grants.map(|(scope, _)| scope.as_str());
        let mut folders: Vec<&str> = if own.is_some() { owned.collect() } else { vec![EVERYTHING] };
        folders.retain(|scope| *scope == EVERYTHING || scope.ends_with('/'));
        folders.dedup_by(|inner, outer| inner.starts_with(*outer));
        let mut keep = |lasting: LastingEffect| {
            let is_involved =
                [&lasting.by, &lasting.changed_by].into_iter().flatten().any(|key| ended.contains(key));
            match is_involved {
                true if self.effects.len() < MAX_NAMED_EFFECTS => self.effects.push(lasting),
                true => self.left_out += 1,
                false => {}
            }
        };
        for folder in folders {
            client.lasting_effects(folder, &mut keep).await?;
        }
        gap.map_or(Ok(()), |why| Err(Error::new(Kind::Condition, why)))
    }
}

/// Returns the receivers of alerts that the `authors` have added or edited, and that nobody has removed since. `changes` are newest first.
fn list_alert_receivers(changes: &[NotedChange], authors: &[String]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut names = Vec::new();
    for change in changes {
        let kind = change.command.as_ref().and_then(|command| command.kind.as_ref());
        let Some(command::Kind::Alerts(alerts)) = kind else { continue };
        let (name, is_added) = match &alerts.kind {
            Some(alert_change::Kind::Add(added)) => (&added.name, true),
            // An edit by somebody else may keep what the authors have set.
            Some(alert_change::Kind::Replace(edited)) if authors.contains(&change.by) => (&edited.name, true),
            Some(alert_change::Kind::Remove(name)) => (name, false),
            _ => continue,
        };
        let is_newest = seen.insert(name);
        if is_newest && is_added && authors.contains(&change.by) {
            names.push(name.clone());
        }
    }
    names
}

/// `listed` has the groups of the key.
fn is_owner(key: &KeyInfo, listed: &[KeyInfo]) -> bool {
    let groups = listed.iter().filter(|group| key.groups.contains(&group.name));
    let mut grants = groups.chain([key]).flat_map(|holder| &holder.grants);
    let owns = key.is_administrator || grants.any(|(_, rights)| rights.has(Rights::OWN));
    owns && key.policies.is_none() && !group::is_name(&key.name)
}

/// Says why the `changes`, newest first, may lack some that the key `name` has made. They are `None` if the caller may not read them.
pub(super) fn explain_gap(name: &str, changes: Option<&[NotedChange]>) -> Option<String> {
    let Some(changes) = changes else {
        return Some(format!(
            "only the token or a key that owns everything sees which rights {name} has given"
        ));
    };
    let adds_key = |change: &NotedChange| {
        let kind = change.command.as_ref().and_then(|command| command.kind.as_ref());
        matches!(kind, Some(command::Kind::AddKey(add)) if add.name == name)
    };
    let has_dropped_some = changes.last().is_some_and(|oldest| oldest.number > 1);
    (has_dropped_some && !changes.iter().any(adds_key)).then(|| {
        format!("{name} is older than the noted changes, so look in `gossamer key ls` for rights that it has given")
    })
}

/// The receiver of the rights or the credential that a change has given.
#[derive(Clone, Copy)]
enum Receiver<'a> {
    Key(&'a str),
    Group(&'a str),
    User,
}

impl Receiver<'_> {
    fn describe(self) -> String {
        match self {
            Receiver::Key(name) => format!("the key {name} has got rights or a password from it"),
            Receiver::Group(name) => format!("the group {name} has got members from it"),
            Receiver::User => "S3 users or access keys have got rights from it".to_owned(),
        }
    }
}

fn find_receiver(change: &NotedChange) -> Option<Receiver<'_>> {
    match change.command.as_ref()?.kind.as_ref()? {
        command::Kind::AddKey(add) => Some(Receiver::Key(&add.name)),
        command::Kind::GrantKey(grant) if !grant.grants.is_empty() => Some(Receiver::Key(&grant.name)),
        command::Kind::ChangeGroup(change)
            if change.step() != GroupStep::Leave
                && !(change.members.is_empty() && change.claim.is_empty()) =>
        {
            Some(Receiver::Group(&change.name))
        }
        command::Kind::ChangeLogin(login)
            if matches!(login.change, Some(Change::Invite(_) | Change::AddPassword(_))) =>
        {
            Some(Receiver::Key(&login.name))
        }
        command::Kind::Users(change) => {
            let gives = matches!(
                change.kind,
                Some(
                    UserKind::PutUser(_)
                        | UserKind::Bind(_)
                        | UserKind::BindGroup(_)
                        | UserKind::ChangeGroup(_)
                        | UserKind::AddAccessKey(_)
                )
            );
            gives.then_some(Receiver::User)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{AlertChange, AlertReceiver, Command};

    use super::*;

    #[test]
    fn receivers_of_alerts_stay_until_they_are_removed() {
        let note = |by: &str, kind| {
            let kind = Some(command::Kind::Alerts(AlertChange { kind: Some(kind) }));
            let command = Some(Command { operation: None, kind });
            NotedChange { by: by.to_owned(), command, ..Default::default() }
        };
        let add = |name: &str| {
            alert_change::Kind::Add(Box::new(AlertReceiver { name: name.to_owned(), ..Default::default() }))
        };
        let changes = [
            note("ben", add("chat")),
            note("ben", alert_change::Kind::Remove("mail".to_owned())),
            note("anna", add("phone")),
            note("anna", add("mail")),
            note("anna", add("chat")),
        ];
        assert_eq!(list_alert_receivers(&changes, &["anna".to_owned()]), ["phone"]);
    }

    #[test]
    fn changes_that_are_unreadable_or_dropped_leave_a_gap() {
        let noted = |number| [NotedChange { number, ..Default::default() }];
        assert!(explain_gap("anna", None).is_some());
        assert!(explain_gap("anna", Some(noted(2).as_slice())).is_some());
        assert!(explain_gap("anna", Some(noted(1).as_slice())).is_none());
    }
}
