//! `AddKey`, `GrantKey`, `AdoptKey` and `EndKey`: the keys of people and programs. The requester's own rights were checked before.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::level::{self, Rules};
use gossamer_records::rights::{
    self, GRANTS, GRANTS_AT_ONCE, GREETING_BYTES, GUESTS, GUESTS_NAME, KEYS, MAX_MAKERS, MEMBER,
    PUBLIC_BYTES, Rights,
};
use gossamer_records::v1::{self, command::Kind};
use gossamer_records::{link, name, password};
use prost::Message;

use super::draft::Draft;
use super::note::note;
use super::{CommandContext, key_group, links, provider, user};
use crate::catalogue::applied::Applied;
use crate::catalogue::client_keys::{ClientKey, ClientKeys};
use crate::catalogue::key_groups::Groups;
use crate::catalogue::links::{self as guarded, GuardedLink};
use crate::catalogue::makers::Makers;
use crate::catalogue::rows::{client_key, link_use};
use crate::kv::backend::BackendError;

/// Adds a key. Its number is the index of the entry, so one entry can add only one.
pub(super) fn add(
    draft: &mut Draft<'_>,
    context: CommandContext,
    add: &v1::AddKey,
) -> Result<Applied, BackendError> {
    let grants = granted(draft.rules(), &add.grants);
    let has_maker = draft.head.globals.level() >= level::MAKERS && add.link.is_none();
    let maker = if has_maker { context.by } else { MEMBER };
    let clients = &draft.access().clients;
    let is_known = clients.has_public_key(&add.public_key);
    let is_valid = name::is_label(&add.name)
        && add.public_key.len() == PUBLIC_BYTES
        && add.greeting.len() == GREETING_BYTES
        && !is_known
        && Makers(clients).count_above_made(maker) <= MAX_MAKERS
        && has_login(add, clients);
    let Ok(groups) = Groups(clients).plan_first(add) else { return Ok(Applied::Invalid) };
    let Some(grants) = grants.filter(|grants| is_valid && grants.len() + groups.len() > 0) else {
        return Ok(Applied::Invalid);
    };
    if let Some(terms) = &add.link
        && (!guarded::is_valid(add, terms, &grants)
            || GuardedLink::list_made_by(clients, context.by).count() >= link::MAX_PER_MAKER)
    {
        return Ok(Applied::Invalid);
    }
    if let Some((number, _)) = clients.named(&add.name) {
        return Ok(Applied::Condition { found: Some(number) });
    }
    if clients.keys.len() >= KEYS || clients.grants() + grants.len() > GRANTS {
        return Ok(Applied::Invalid);
    }
    let number = context.at.index;
    if number <= GUESTS || clients.keys.contains_key(&number) {
        return Ok(Applied::SealAgain);
    }
    // Copied, because a slice of the command would keep the whole message in memory.
    let record = v1::AddKey {
        name: add.name.clone(),
        public_key: Bytes::copy_from_slice(&add.public_key),
        greeting: Bytes::copy_from_slice(&add.greeting),
        grants: Vec::new(),
        until_ms: add.until_ms,
        id: add.id.clone(),
        secret: add.secret.clone(),
        salt: Bytes::copy_from_slice(&add.salt),
        link: add.link.as_deref().map(|terms| Box::new(copy_terms(terms, context.by))),
        maker,
        memberships: Groups::describe_memberships(groups),
        created_ms: add.created_ms,
        ..v1::AddKey::default()
    };
    let link = record.link.as_deref().map(|terms| Box::new(terms.redacted()));
    store(draft, number, ClientKey { record, ..Default::default() }, grants)?;
    let names = add.group_names().to_vec();
    let memberships = (!names.is_empty()).then(|| Box::new(v1::Memberships { numbers: Vec::new(), names }));
    let redacted = v1::AddKey {
        name: add.name.clone(),
        grants: add.grants.clone(),
        until_ms: add.until_ms,
        id: add.id.clone(),
        link,
        maker,
        memberships,
        ..v1::AddKey::default()
    };
    note(draft, context, Kind::AddKey(redacted), 0)?;
    Ok(Applied::Configured)
}

fn copy_terms(terms: &v1::LinkTerms, maker: u64) -> v1::LinkTerms {
    let copy = |bytes: &Bytes| Bytes::copy_from_slice(bytes);
    let password =
        terms.password.as_ref().map(|it| v1::PasswordHash { salt: copy(&it.salt), hash: copy(&it.hash) });
    v1::LinkTerms { salt: copy(&terms.salt), password, limit: terms.limit, maker, ..Default::default() }
}

/// Returns whether id and secret are valid and the id is free, or the command has neither.
fn has_login(add: &v1::AddKey, clients: &ClientKeys) -> bool {
    let is_free = || !clients.has_id(&add.id);
    if !add.salt.is_empty() {
        let is_valid = rights::is_id(&add.id) && rights::is_salted_secret(&add.secret);
        return add.salt.len() == rights::SALT_BYTES && is_valid && is_free();
    }
    (add.id.is_empty() && add.secret.is_empty()) || (rights::is_login(&add.id, &add.secret) && is_free())
}

/// Revokes some rights of a key, and grants others. Its rights in other scopes do not change. Below level 5, the first such command for
/// guests also takes away the rights that they have by default.
pub(super) fn grant(
    draft: &mut Draft<'_>,
    context: CommandContext,
    grant: &v1::GrantKey,
) -> Result<Applied, BackendError> {
    let rules = draft.rules();
    let are_scopes = grant.revoked.iter().all(|scope| is_scope(rules, scope));
    // A command without scopes needs no rights, so any requester could fill the rows of noted changes with such commands.
    let is_valid = are_scopes && (1..=GRANTS_AT_ONCE).contains(&(grant.revoked.len() + grant.grants.len()));
    let Some(added) = granted(rules, &grant.grants).filter(|_| is_valid) else { return Ok(Applied::Invalid) };
    let is_for_guests = grant.name == GUESTS_NAME;
    if is_for_guests && added.iter().any(|(_, rights)| rights.has(Rights::OWN)) {
        return Ok(Applied::Invalid);
    }
    let clients = &draft.access().clients;
    let all_grants = clients.grants();
    let (number, mut key) = match clients.named(&grant.name) {
        Some((_, key)) if key.is_user() => return Ok(Applied::Invalid),
        Some((number, key)) => (number, ClientKey::clone(key)),
        None if is_for_guests => {
            let record = v1::AddKey { name: GUESTS_NAME.to_owned(), ..Default::default() };
            (GUESTS, ClientKey { record, ..Default::default() })
        }
        None => return Ok(Applied::NotFound),
    };
    let is_revoked = |scope: &str| {
        rights::scopes_of(scope).any(|outer| grant.revoked.iter().any(|revoked| revoked == outer))
    };
    let gone: Vec<String> = key.grants.keys().filter(|scope| is_revoked(scope)).cloned().collect();
    let is_new = |scope: &str| !key.grants.contains_key(scope) || is_revoked(scope);
    let new: BTreeSet<&str> = added.iter().map(|(scope, _)| *scope).filter(|scope| is_new(scope)).collect();
    if all_grants - gone.len() + new.len() > GRANTS {
        return Ok(Applied::Invalid);
    }
    if let Some(terms) = &key.record.link
        && (key.grants.len() - gone.len() + new.len() > 1
            || !added.iter().all(|(scope, rights)| guarded::can_have(terms, scope, *rights)))
    {
        return Ok(Applied::Invalid);
    }
    if key.is_link() && !added.is_empty() {
        links::note_moved(draft, &mut key.record, &gone);
    }
    for scope in gone {
        draft.remove(client_key::grant_key(number, &scope))?;
        key.grants.remove(&scope);
        key.asleep.remove(&scope);
    }
    store(draft, number, key, added)?;
    note(draft, context, Kind::GrantKey(grant.clone()), 0)?;
    Ok(Applied::Configured)
}

/// Gives a key another maker.
pub(super) fn adopt(
    draft: &mut Draft<'_>,
    context: CommandContext,
    adopt: &v1::AdoptKey,
) -> Result<Applied, BackendError> {
    let Ok((number, maker)) = Makers(&draft.access().clients).plan_adoption(context.by, adopt) else {
        return Ok(Applied::Invalid);
    };
    set_maker(draft, number, maker)?;
    note(draft, context, Kind::AdoptKey(adopt.clone()), 0)?;
    Ok(Applied::Configured)
}

/// Lets a key that was just invited outlive its maker, as people do. An inviter that has a maker itself could escape that way, so it cannot.
pub(super) fn note_invited(draft: &mut Draft<'_>, inviter: u64, number: u64) -> Result<(), BackendError> {
    let keys = &draft.access().clients.keys;
    let has_maker = |number: u64| keys.get(&number).is_some_and(|key| key.record.maker != MEMBER);
    if has_maker(number) && !has_maker(inviter) { set_maker(draft, number, MEMBER) } else { Ok(()) }
}

fn set_maker(draft: &mut Draft<'_>, number: u64, maker: u64) -> Result<(), BackendError> {
    let Some(key) = draft.access().clients.keys.get(&number) else { return Ok(()) };
    let mut key = ClientKey::clone(key);
    match &mut key.record.link {
        Some(terms) => terms.maker = maker,
        None => key.record.maker = maker,
    }
    store(draft, number, key, Vec::new())
}

/// Notes the day on which keys were used. The audit log leaves this out.
pub(super) fn note_use(draft: &mut Draft<'_>, used: &v1::NoteUse) -> Result<Applied, BackendError> {
    for number in &used.keys {
        let Some(key) = draft.access().clients.keys.get_mut(number).map(Arc::make_mut) else { continue };
        key.record.used_day = used.day;
        let row = key.record.encode_to_vec();
        draft.set(client_key::key(*number), row.into())?;
    }
    Ok(Applied::Configured)
}

/// Ends a key for ever, with its child keys and all that have it among their makers. A new key may reuse its name.
pub(super) fn end(
    draft: &mut Draft<'_>,
    context: CommandContext,
    end: &v1::EndKey,
) -> Result<Applied, BackendError> {
    let found = draft.access().clients.named(&end.name).map(|(number, _)| number);
    let Some(number) = found.filter(|number| [0, *number].contains(&end.number)) else {
        return Ok(Applied::NotFound);
    };
    // Without their row, guests would get back the rights that they have by default below level 5.
    if number == GUESTS {
        return Ok(Applied::Invalid);
    }
    note(draft, context, Kind::EndKey(end.clone()), 0)?;
    let made = Makers(&draft.access().clients).list_generations(number);
    let ended: BTreeSet<u64> = made.into_iter().flatten().chain([number]).collect();
    ended.iter().try_for_each(|ended| remove(draft, *ended))?;
    super::mount::session::end_all(draft, |session| ended.contains(&password::key_of(session.by)))?;
    Ok(Applied::Configured)
}

/// Removes the rows of a key, and its access keys.
pub(super) fn remove(draft: &mut Draft<'_>, number: u64) -> Result<(), BackendError> {
    let Some(key) = draft.access().clients.keys.get(&number).map(Arc::clone) else { return Ok(()) };
    if key.is_group() {
        key_group::dissolve(draft, number)?;
    }
    if let Some(binding) = &key.record.binding {
        provider::bar(draft, number, binding)?;
    }
    draft.remove(client_key::key(number))?;
    for scope in key.grants.keys() {
        draft.remove(client_key::grant_key(number, scope))?;
    }
    draft.remove(client_key::logins_key(number))?;
    draft.remove(link_use::key(number))?;
    draft.access().clients.remove(number);
    user::leave_groups(draft, &key.record.id)?;
    user::remove_access_keys(draft, &key.record.id)
}

/// Ends the secret with which a key was made, its id and its access keys. Its child keys stay. The caller stores the key.
pub(super) fn end_own_secret(draft: &mut Draft<'_>, key: &mut ClientKey) -> Result<(), BackendError> {
    let record = &mut key.record;
    record.public_key.clear();
    record.greeting.clear();
    record.secret.clear();
    user::remove_access_keys(draft, &std::mem::take(&mut record.id))
}

/// Stores a key together with its password and child keys.
pub(super) fn store_with_logins(
    draft: &mut Draft<'_>,
    number: u64,
    mut key: ClientKey,
) -> Result<(), BackendError> {
    let row_key = client_key::logins_key(number);
    let row = key.logins.encode_to_vec();
    // Decoded again, because a slice of the command would keep the whole message in memory.
    key.logins = client_key::decode_logins(&row_key, &row)?.1;
    draft.set(row_key, row.into())?;
    store(draft, number, key, Vec::new())
}

/// Returns the rights that are granted in each scope. `None` if a grant is invalid or there are too many.
fn granted<'a>(rules: &Rules, grants: &'a [v1::Grant]) -> Option<Vec<(&'a str, Rights)>> {
    let one = |grant: &'a v1::Grant| {
        let is_scope = is_scope(rules, &grant.scope);
        Rights::of_number(grant.rights).filter(|_| is_scope).map(|rights| (grant.scope.as_str(), rights))
    };
    grants.iter().map(one).collect::<Option<Vec<_>>>().filter(|grants| grants.len() <= GRANTS_AT_ONCE)
}

/// Whether rights can be granted in `scope`.
fn is_scope(rules: &Rules, scope: &str) -> bool {
    rights::topics_of(scope).is_some() || rules.names.check_scope(scope).is_ok()
}

/// Adds rights to those that a key has, and stores it. A link wakes in these scopes.
pub(super) fn store(
    draft: &mut Draft<'_>,
    number: u64,
    mut key: ClientKey,
    added: Vec<(&str, Rights)>,
) -> Result<(), BackendError> {
    for (scope, rights) in added {
        let rights = rights | key.grants.get(scope).copied().unwrap_or_default();
        draft.set(client_key::grant_key(number, scope), client_key::grant(rights, None))?;
        key.asleep.remove(scope);
        key.grants.insert(scope.to_owned(), rights);
    }
    draft.set(client_key::key(number), key.record.encode_to_vec().into())?;
    draft.access().clients.insert(number, key);
    Ok(())
}
