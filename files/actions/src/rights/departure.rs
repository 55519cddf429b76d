//! Finds the access that members keep after they have lost `--own`, because they gave it to themselves while they had it.
//!
//! # Invariants
//! - If the noted changes cannot tell who gave a right in such a place, the right is named.
//!
//! # What it does not guarantee
//! - Rights that a member has given to others are not named. `gossamer access` lists them.

use gossamer_client::{Client, KeyInfo, Kind};
use gossamer_proto::rights::{EVERYTHING, Rights, contains, intersect};
use gossamer_proto::v1::{GroupStep, NotedChange, command};

use super::ending::{explain_gap, list_dependents};
use super::groups::list_members;
use crate::Error;
use crate::access::Remedy;
use crate::text::name::shown;

/// Keys that are about to lose the ownership of some places.
pub struct Departure {
    members: Vec<String>,
    owned: Vec<String>,
}

impl Departure {
    /// Of all members of a group that is about to end. `keys` are listed before that.
    pub fn of_all(keys: &[KeyInfo], group: &str) -> Departure {
        Departure::of_members(keys, group, list_members(keys, group))
    }

    /// Of the bound members of a group whose claim is about to change.
    pub fn of_bound(keys: &[KeyInfo], group: &str) -> Departure {
        let mut members = list_members(keys, group);
        members.retain(|member| keys.iter().any(|key| key.name == *member && key.binding.is_some()));
        Departure::of_members(keys, group, members)
    }

    /// Of some members that are about to leave a group.
    pub fn of_members(keys: &[KeyInfo], group: &str, members: Vec<String>) -> Departure {
        let grants = keys.iter().filter(|key| key.name == group).flat_map(|key| &key.grants);
        let owned = grants.filter(|(_, rights)| rights.has(Rights::OWN)).map(|(scope, _)| scope.clone());
        Departure { members, owned: owned.collect() }
    }

    /// Of a person who is no longer an administrator.
    pub fn of_administrator(name: &str) -> Departure {
        Departure { members: vec![name.to_owned()], owned: vec![EVERYTHING.to_owned()] }
    }

    /// Describes what they keep, after the change. Their access has ended as intended only if the list is empty.
    pub async fn find_kept(&self, client: &Client) -> Result<Vec<String>, Error> {
        if self.owned.is_empty() || self.members.is_empty() {
            return Ok(Vec::new());
        }
        let keys = client.keys().await?;
        let changes = match client.noted_changes().await {
            Err(error) if error.kind() == Kind::Refused => None,
            changes => Some(changes?),
        };
        let members = keys.iter().filter(|key| self.members.contains(&key.name));
        Ok(members.flat_map(|member| self.describe_kept(member, &keys, changes.as_deref())).collect())
    }

    fn describe_kept(
        &self,
        member: &KeyInfo,
        keys: &[KeyInfo],
        changes: Option<&[NotedChange]>,
    ) -> Vec<String> {
        let name = &member.name;
        let deeds = Deeds::collect(name, keys, changes.unwrap_or_default());
        let is_unknown = explain_gap(name, changes).is_some();
        let mut lines = Vec::new();
        for holder in keys.iter().filter(|key| key.name == *name || member.groups.contains(&key.name)) {
            for (scope, rights) in &holder.grants {
                let origin = if deeds.include_joining(&holder.name, name)
                    || deeds.include_grant(&holder.name, scope)
                {
                    "which they gave themselves"
                } else if is_unknown && self.could_give(scope) {
                    "which they may have given themselves"
                } else {
                    continue;
                };
                if self.owned.iter().any(|owned| intersect(owned, scope).is_some()) {
                    let remedy = if holder.name == *name {
                        Remedy::Revoke { key: name, scope }
                    } else {
                        Remedy::of_membership(member, holder)
                    };
                    lines.push(format!(
                        "{name} may still {rights} {}, {origin}: `{remedy}` ends that",
                        shown(scope)
                    ));
                }
            }
        }
        lines
    }

    fn could_give(&self, scope: &str) -> bool {
        self.owned.iter().any(|owned| contains(owned, scope))
    }
}

/// The noted changes of a key, and of the keys that it has made.
struct Deeds<'a>(Vec<&'a command::Kind>);

impl<'a> Deeds<'a> {
    fn collect(name: &str, keys: &[KeyInfo], changes: &'a [NotedChange]) -> Self {
        let mut authors = list_dependents(keys, name);
        authors.push(name.to_owned());
        let mut deeds = Vec::new();
        for change in changes.iter().rev() {
            let Some(kind) = change.command.as_ref().and_then(|command| command.kind.as_ref()) else {
                continue;
            };
            if authors.contains(&change.by) {
                // A key that was made for the purpose may have ended since.
                if let command::Kind::AddKey(add) = kind {
                    authors.push(add.name.clone());
                }
                deeds.push(kind);
            }
        }
        Deeds(deeds)
    }

    fn include_grant(&self, holder: &str, scope: &str) -> bool {
        self.0.iter().any(|kind| {
            matches!(kind, command::Kind::GrantKey(grant)
                if grant.name == holder && grant.grants.iter().any(|granted| granted.scope == scope))
        })
    }

    fn include_joining(&self, group: &str, member: &String) -> bool {
        self.0.iter().any(|kind| {
            matches!(kind, command::Kind::ChangeGroup(change)
                if change.name == group && change.step() != GroupStep::Leave && change.members.contains(member))
        })
    }
}
