//! `ChangeGroup`: stores what [`Groups`] makes of it. The requester's rights were checked before.

use std::collections::BTreeSet;

use gossamer_records::rights::GUESTS;
use gossamer_records::v1::{self, GroupStep, command::Kind};

use super::draft::Draft;
use super::note::note;
use super::{CommandContext, client_key};
use crate::catalogue::applied::Applied;
use crate::catalogue::client_keys::ClientKey;
use crate::catalogue::key_groups::{Groups, Plan};
use crate::kv::backend::BackendError;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    context: CommandContext,
    change: &v1::ChangeGroup,
) -> Result<Applied, BackendError> {
    let clients = &draft.access().clients;
    let Ok(Plan { group, members }) = Groups(clients).plan(change) else { return Ok(Applied::Invalid) };
    let number = group.unwrap_or(context.at.index);
    if group.is_none() {
        if number <= GUESTS || clients.keys.contains_key(&number) {
            return Ok(Applied::SealAgain);
        }
        let record =
            v1::AddKey { name: change.name.clone(), claim: change.claim.clone(), ..v1::AddKey::default() };
        client_key::store(draft, number, ClientKey { record, ..ClientKey::default() }, Vec::new())?;
    }
    if change.step() == GroupStep::Map {
        let mut group = ClientKey::clone(&draft.access().clients.keys[&number]);
        group.record.claim.clone_from(&change.claim);
        client_key::store(draft, number, group, Vec::new())?;
    }
    for member in members {
        move_member(draft, member, number, change.step())?;
    }
    note(draft, context, Kind::ChangeGroup(change.clone()), 0)?;
    Ok(Applied::Configured)
}

/// Lets all members leave a group that ends.
pub(super) fn dissolve(draft: &mut Draft<'_>, group: u64) -> Result<(), BackendError> {
    let members = Groups(&draft.access().clients).list_members(group);
    members.into_iter().try_for_each(|member| move_member(draft, member, group, GroupStep::Leave))
}

fn move_member(draft: &mut Draft<'_>, member: u64, group: u64, step: GroupStep) -> Result<(), BackendError> {
    let Some(key) = draft.access().clients.keys.get(&member) else { return Ok(()) };
    let mut key = ClientKey::clone(key);
    let mut groups: BTreeSet<u64> = key.record.group_numbers().iter().copied().collect();
    if matches!(step, GroupStep::Leave | GroupStep::Map) {
        groups.remove(&group);
    } else {
        groups.insert(group);
    }
    key.record.memberships = Groups::describe_memberships(groups);
    client_key::store(draft, member, key, Vec::new())
}
