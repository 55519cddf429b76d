//! `UserChange`: stores what [`Users`] makes of it. The requester's rights were checked before.

use std::sync::Arc;

use gossamer_records::rights::GUESTS;
use gossamer_records::v1::{self, command::Kind};
use prost::Message;

use super::draft::Draft;
use super::note::note;
use super::{CommandContext, client_key};
use crate::catalogue::applied::Applied;
use crate::catalogue::client_keys::ClientKey;
use crate::catalogue::rows::user as rows;
use crate::catalogue::user_groups::UserGroups;
use crate::catalogue::users::{Effect, Users};
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::UserChange,
) -> Result<Applied, BackendError> {
    let clients = &draft.access().clients;
    let Ok(effect) = Users(clients).plan(change) else { return Ok(Applied::Invalid) };
    // The number of a key is the index of its entry.
    let new_number = context.at.index;
    if matches!(effect, Effect::AddUser(_))
        && (new_number <= GUESTS || clients.keys.contains_key(&new_number))
    {
        return Ok(Applied::SealAgain);
    }
    // Noted first, because a user may remove itself.
    let kind = change.kind.as_ref().map(v1::user_change::Kind::redacted);
    note(draft, context, Kind::Users(Box::new(v1::UserChange { kind })), 0)?;
    match effect {
        Effect::AddUser(record) => store_user(draft, new_number, record)?,
        Effect::ChangeUser(number, record) => store_user(draft, number, record)?,
        Effect::RemoveUser(number) => client_key::remove(draft, number)?,
        Effect::PutPolicy(policy) => {
            draft.set(rows::policy_key(&policy.name), policy.encode_to_vec().into())?;
            draft.access().clients.user_rows.policies.insert(policy.name.clone(), Arc::new(policy));
        }
        Effect::RemovePolicy(name) => {
            draft.remove(rows::policy_key(&name))?;
            draft.access().clients.user_rows.policies.remove(&name);
        }
        Effect::PutAccessKey(key) => {
            draft.set(rows::access_key(&key.id), key.encode_to_vec().into())?;
            draft.access().clients.user_rows.access_keys.insert(key.id.clone(), Arc::new(key));
        }
        Effect::RemoveAccessKey(id) => remove_access_key(draft, &id)?,
        Effect::PutGroup(group) => store_group(draft, group)?,
        Effect::RemoveGroup(name) => {
            draft.remove(rows::group_key(&name))?;
            draft.access().clients.user_rows.groups.remove(&name);
        }
    }
    Ok(Applied::Configured)
}

/// Removes the access keys of the key with this id.
pub(super) fn remove_access_keys(draft: &mut Draft<'_>, parent: &str) -> Result<(), BackendError> {
    let all = draft.access().clients.user_rows.access_keys.values();
    let own: Vec<String> = all.filter(|key| key.parent == parent).map(|key| key.id.clone()).collect();
    own.iter().try_for_each(|id| remove_access_key(draft, id))
}

/// Takes a user that ends out of its groups, so that a later one with this id is in none.
pub(super) fn leave_groups(draft: &mut Draft<'_>, id: &String) -> Result<(), BackendError> {
    let joined: Vec<v1::UserGroup> = UserGroups(&draft.access().clients).list_of(id).cloned().collect();
    for mut group in joined {
        group.members.retain(|member| member != id);
        store_group(draft, group)?;
    }
    Ok(())
}

fn store_group(draft: &mut Draft<'_>, group: v1::UserGroup) -> Result<(), BackendError> {
    draft.set(rows::group_key(&group.name), group.encode_to_vec().into())?;
    draft.access().clients.user_rows.groups.insert(group.name.clone(), Arc::new(group));
    Ok(())
}

fn remove_access_key(draft: &mut Draft<'_>, id: &str) -> Result<(), BackendError> {
    draft.access().clients.user_rows.access_keys.remove(id);
    draft.remove(rows::access_key(id))
}

fn store_user(draft: &mut Draft<'_>, number: u64, record: v1::AddKey) -> Result<(), BackendError> {
    client_key::store(draft, number, ClientKey { record, ..ClientKey::default() }, Vec::new())
}
