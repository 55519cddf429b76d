//! The rules for groups of [users](gossamer_records::user), as `mc admin group` has them. They have policies, and neither grants nor people.
//!
//! # Invariants
//! - Every member is a user, which is in at most [`MAX_PER_KEY`] groups. Every policy of a group exists.

use std::collections::BTreeSet;

use gossamer_records::group::{MAX_MEMBERS_AT_ONCE, MAX_PER_KEY};
use gossamer_records::user;
use gossamer_records::v1::{self, UserGroup, UserGroupStep};

use super::client_keys::ClientKeys;
use super::users::{Effect, Refusal, Users};

/// The groups of the users of a cluster.
#[derive(Clone, Copy)]
pub struct UserGroups<'a>(pub &'a ClientKeys);

impl<'a> UserGroups<'a> {
    /// Returns the groups of the user with this id.
    pub fn list_of(self, id: &'a String) -> impl Iterator<Item = &'a UserGroup> {
        let all = self.0.user_rows.groups.values().map(|group| &**group);
        all.filter(move |group| group.members.binary_search(id).is_ok())
    }

    pub(super) fn plan(self, change: &v1::ChangeUserGroup) -> Result<Effect, Refusal> {
        if change.members.len() > MAX_MEMBERS_AT_ONCE {
            return Err(Refusal::Members);
        }
        for id in &change.members {
            Users(self.0).find(id)?;
        }
        let mut group = match self.find(&change.name) {
            Err(_) if change.step() == UserGroupStep::Join => begin_group(&change.name)?,
            found => found?.clone(),
        };
        match change.step() {
            UserGroupStep::Unspecified => return Err(Refusal::Malformed),
            UserGroupStep::Join => {
                let mut members = BTreeSet::from_iter(group.members);
                for id in &change.members {
                    if members.insert(id.clone()) && UserGroups(self.0).list_of(id).count() >= MAX_PER_KEY {
                        return Err(Refusal::Members);
                    }
                }
                group.members = Vec::from_iter(members);
            }
            UserGroupStep::Leave => group.members.retain(|id| !change.members.contains(id)),
            UserGroupStep::Remove if group.members.is_empty() => return Ok(Effect::RemoveGroup(group.name)),
            UserGroupStep::Remove => return Err(Refusal::GroupInUse(group.name)),
            UserGroupStep::Enable => group.is_disabled = false,
            UserGroupStep::Disable => group.is_disabled = true,
        }
        Ok(Effect::PutGroup(group))
    }

    pub(super) fn plan_binding(self, bind: &v1::BindPolicies) -> Result<Effect, Refusal> {
        let group = self.find(&bind.id)?;
        let policies = self.0.user_rows.rebind(&group.policies, bind)?;
        Ok(Effect::PutGroup(UserGroup { policies, ..group.clone() }))
    }

    fn find(self, name: &str) -> Result<&'a UserGroup, Refusal> {
        let found = self.0.user_rows.groups.get(name);
        found.map(|group| &**group).ok_or_else(|| Refusal::NoGroup(name.to_owned()))
    }
}

fn begin_group(name: &str) -> Result<UserGroup, Refusal> {
    if !user::is_policy_name(name) {
        return Err(Refusal::PolicyName);
    }
    Ok(UserGroup { name: name.to_owned(), ..UserGroup::default() })
}
