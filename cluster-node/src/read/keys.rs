//! Lists keys of people and programs, their logins, and the last changes of keys, machines, settings, hooks, mirrors and the token.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::ops::Bound;

use bytes::Bytes;
use gossamer_broker::codec::topic;
use gossamer_proto::limits::{LIST_PAGE, MESSAGE_BYTES};
use gossamer_proto::name::is_folder;
use gossamer_proto::rights::{EVERYTHING, GRANTS_AT_ONCE, MEMBER, Rights, scopes_of, topics_of};
use gossamer_proto::v1::{self, GrantState, outcome};
use prost::Message;

use super::users;
use crate::rights;
use crate::steal::answer::{Answer, unavailable};
use crate::storage::catalogue::Catalogue;
use crate::storage::catalogue::client_keys::{ClientKey, ClientKeys, Missing};
use crate::storage::catalogue::key_groups::Groups;
use crate::storage::catalogue::links::{self, GuardedLink};
use crate::storage::catalogue::makers::Makers;
use crate::storage::catalogue::provider::BoundPeople;
use crate::storage::kv::backend::BackendError;

/// Returns the keys, without their secrets unless one is asked for by its id. The caller has passed a read barrier.
pub(super) fn keys(catalogue: &Catalogue, by: u64, from: &v1::ReadKeys) -> Answer {
    match catalogue.access() {
        Some(access) if from.is_for_s3 && by != MEMBER => {
            rights::refused(&access.clients, by, &Missing::Token)
        }
        Some(access) if from.is_for_s3 => Answer::Done(outcome::Kind::Keys(match from.id.as_str() {
            "" => users::list(&access.clients),
            id => users::describe_credential(&access.clients, id, catalogue.level()),
        })),
        Some(access) if !from.id.is_empty() => {
            Answer::Done(outcome::Kind::Keys(login(&access.clients, by, &from.id)))
        }
        Some(access) => {
            let clients = &access.clients;
            let mut keys = if from.link.is_empty() {
                page(clients, by, from)
            } else {
                reveal_link(clients, by, &from.link)
            };
            let marked = if from.finds_gone { mark_gone(catalogue, clients, &mut keys) } else { Ok(()) };
            match marked.and_then(|()| describe_links(catalogue, clients, &mut keys)) {
                Ok(()) => Answer::Done(outcome::Kind::Keys(keys)),
                Err(error) => unavailable(error),
            }
        }
        None => unavailable("no catalogue here yet"),
    }
}

/// Marks the rights to files and folders that do not exist.
fn mark_gone(catalogue: &Catalogue, clients: &ClientKeys, page: &mut v1::Keys) -> Result<(), BackendError> {
    let grants = page.keys.iter_mut().flat_map(|key| &mut key.grants);
    for grant in grants.filter(|grant| grant.state() == GrantState::Usable) {
        let exists = match &*grant.scope {
            scope if scope == EVERYTHING || topics_of(scope).is_some() => true,
            folder if is_folder(folder) => catalogue.has_folder_for(clients, MEMBER, folder)?,
            file => catalogue.file(file)?.is_some(),
        };
        if !exists {
            grant.set_state(GrantState::Gone);
        }
    }
    Ok(())
}

/// Adds to the terms of guarded links how they stand now.
fn describe_links(
    catalogue: &Catalogue,
    clients: &ClientKeys,
    page: &mut v1::Keys,
) -> Result<(), BackendError> {
    for v1::AddKey { name, link, .. } in &mut page.keys {
        let Some(terms) = link else { continue };
        let Some((number, _)) = clients.named(name) else { continue };
        terms.maker_name = clients.name(terms.maker).to_owned();
        terms.is_suspended = GuardedLink::find(clients, number).is_some_and(GuardedLink::is_suspended);
        if terms.limit.is_some() {
            terms.used = Some(links::read_use(catalogue, number)?.total());
        }
    }
    Ok(())
}

/// The guarded link of this name. Only members get its salt and password, with which they admit its guests.
fn reveal_link(clients: &ClientKeys, by: u64, name: &str) -> v1::Keys {
    let found = clients.named(name).filter(|(_, key)| by == MEMBER && key.record.link.is_some());
    let keys = found.map(|(_, key)| {
        let grants = key.grants.iter().map(|(scope, rights)| describe_grant(key, scope, *rights)).collect();
        v1::AddKey { greeting: Bytes::new(), grants, ..key.record.clone() }
    });
    v1::Keys { keys: keys.into_iter().collect(), ..v1::Keys::default() }
}

fn describe_grant(key: &ClientKey, scope: &str, rights: Rights) -> v1::Grant {
    let state = if key.asleep.contains_key(scope) { GrantState::Asleep } else { GrantState::Usable };
    v1::Grant { scope: scope.to_owned(), rights: rights.number().into(), state: state.into() }
}

/// The key with this id. Only members get its secret, with which they check signatures. Users are left out, because they work only at S3.
fn login(clients: &ClientKeys, by: u64, id: &str) -> v1::Keys {
    let found = users::reveal_login(clients, id).filter(|key| by == MEMBER && key.user.is_none());
    v1::Keys { keys: found.into_iter().collect(), ..v1::Keys::default() }
}

/// Returns passwords and child keys. The caller has passed a read barrier.
pub(super) fn logins(catalogue: &Catalogue, by: u64, read: &v1::ReadLogins) -> Answer {
    let Some(access) = catalogue.access() else { return unavailable("no catalogue here yet") };
    if read.reveals_passwords {
        return passwords(&access.clients, by, &read.name);
    }
    let sees_all = access.clients.check(by, Rights::OWN, EVERYTHING).is_ok();
    let sees_hash = by == MEMBER && !read.name.is_empty();
    let wanted = access.clients.keys.iter().filter(|(number, key)| {
        (sees_all || **number == by)
            && (read.name.is_empty() || key.record.name == read.name)
            && read.child.is_none_or(|id| key.logins.children.iter().any(|child| child.id().0 == id))
    });
    let keys = wanted.map(|(_, key)| {
        let password =
            key.logins.password.clone().map(|hash| if sees_hash { hash } else { Default::default() });
        let children = key.logins.children.iter().map(v1::ChildKey::redacted).collect();
        let logins = Some(v1::Logins { password, children, ..Default::default() });
        v1::KeyLogins { name: key.record.name.clone(), logins, until_ms: key.record.until_ms }
    });
    Answer::Done(outcome::Kind::Logins(v1::LoginList { keys: keys.collect(), suspended: Vec::new() }))
}

/// Returns the passwords for programs with their secrets. Only members get them, who check them and act for their holders. An
/// empty `name` stands for all keys.
fn passwords(clients: &ClientKeys, by: u64, name: &str) -> Answer {
    if by != MEMBER {
        return rights::refused(clients, by, &Missing::Token);
    }
    let passwords = clients.children().filter(|(_, child)| child.protocol().is_some());
    let mut list = v1::LoginList::default();
    for (key, child) in passwords.filter(|(key, _)| name.is_empty() || key.record.name == name) {
        let part = if BoundPeople(clients).admit(key, child) { &mut list.keys } else { &mut list.suspended };
        let child =
            v1::ChildKey { secret: child.secret.clone(), salt: child.salt.clone(), ..child.redacted() };
        let logins = Some(v1::Logins { children: vec![child], ..Default::default() });
        part.push(v1::KeyLogins { name: key.record.name.clone(), logins, until_ms: key.record.until_ms });
    }
    Answer::Done(outcome::Kind::Logins(list))
}

/// Returns one page of keys. A key that does not own everything sees itself, its groups, the keys and links that it has made, the rights of
/// other keys and groups in the scopes that it owns, and the members of those groups. On request, it also sees the rights that reach into
/// such a scope.
fn page(clients: &ClientKeys, by: u64, from: &v1::ReadKeys) -> v1::Keys {
    let owns = |scope: &str| clients.check(by, Rights::OWN, scope).is_ok();
    let owned: Vec<&String> = from.around.iter().take(GRANTS_AT_ONCE).filter(|scope| owns(scope)).collect();
    let is_visible = |scope: &str| owns(scope) || owned.iter().any(|inner| contains(scope, inner));
    let own_groups = clients.keys.get(&by).map_or(&[][..], |key| key.record.group_numbers());
    let visible_groups = LazyCell::new(|| {
        let groups = clients.keys.iter().filter(|(_, key)| key.is_group());
        let visible = groups.filter(|(_, group)| group.grants.keys().any(|scope| is_visible(scope)));
        visible.map(|(number, _)| *number).collect::<BTreeSet<u64>>()
    });
    let is_asked_for = |key: &ClientKey| from.holder.is_empty() || key.record.name == from.holder;
    let mut keys = Vec::new();
    let mut room = LIST_PAGE;
    for (number, key) in clients.keys.range(from.number..).filter(|(_, key)| is_asked_for(key)) {
        let is_own = *number == by || key.maker() == by || own_groups.contains(number);
        let mut shown = redact(clients, key);
        shown.former_scopes.retain(|scope| is_own || owns(scope));
        if let Some(memberships) = shown.memberships.as_mut().filter(|_| !is_own && !owns(EVERYTHING)) {
            let is_shown = |group: u64| visible_groups.contains(&group) || own_groups.contains(&group);
            memberships.names.retain(|name| clients.named(name).is_some_and(|(group, _)| is_shown(group)));
        }
        let held = (!from.holder.is_empty() && !key.is_link()).then(|| clients.list_rights(*number));
        let first = if *number == from.number { from.scope.as_str() } else { "" };
        let after: (Bound<&str>, Bound<&str>) = (Bound::Included(first), Bound::Unbounded);
        for (scope, rights) in held.as_ref().unwrap_or(&key.grants).range::<str, _>(after) {
            if !is_own && !is_visible(scope) {
                continue;
            }
            if room == 0 {
                keys.push(shown);
                let next = Some(v1::ReadKeys { number: *number, scope: scope.clone(), ..from.clone() });
                return v1::Keys { keys, next, users: None };
            }
            shown.grants.push(describe_grant(key, scope, *rights));
            shown.withheld.extend(Makers(clients).withholds(key, scope, *rights).then(|| scope.clone()));
            room -= 1;
        }
        let is_in_visible_group = || key.record.group_numbers().iter().any(|it| visible_groups.contains(it));
        let reaches_owned = key.record.is_administrator && !owned.is_empty();
        if !shown.grants.is_empty() || reaches_owned || is_own || owns(EVERYTHING) || is_in_visible_group() {
            keys.push(shown);
        }
    }
    v1::Keys { keys, ..v1::Keys::default() }
}

/// Returns a key without its secrets and grants, and with the names of its maker and its groups.
fn redact(clients: &ClientKeys, key: &ClientKey) -> v1::AddKey {
    let names: Vec<String> = Groups(clients).list_of(key).map(|group| group.record.name.clone()).collect();
    v1::AddKey {
        public_key: Bytes::new(),
        greeting: Bytes::new(),
        secret: String::new(),
        salt: Bytes::new(),
        link: key.record.link.as_deref().map(|terms| Box::new(terms.redacted())),
        maker_name: clients.name(key.maker()).to_owned(),
        memberships: (!names.is_empty()).then(|| Box::new(v1::Memberships { numbers: Vec::new(), names })),
        ..key.record.clone()
    }
}

fn contains(outer: &str, inner: &str) -> bool {
    match (topics_of(outer), topics_of(inner)) {
        (Some(outer), Some(inner)) => topic::covers(outer, inner),
        _ => scopes_of(inner).any(|scope| scope == outer),
    }
}

/// Returns the provider without its secret. The caller has passed a read barrier.
pub(super) fn provider(catalogue: &Catalogue) -> Answer {
    let Some(access) = catalogue.access() else { return unavailable("no catalogue here yet") };
    let provider = access.clients.provider_rows.provider.as_deref().map(v1::Provider::without_secret);
    Answer::Done(outcome::Kind::Provider(Box::new(v1::ProviderFound { provider })))
}

/// Returns the last changes, as many as fit into an answer. The caller has passed a read barrier.
pub(super) fn notes(catalogue: &Catalogue, read: &v1::ReadNotes) -> Answer {
    let noted = match catalogue.noted_changes() {
        Ok(noted) => noted,
        Err(error) => return unavailable(error),
    };
    let (mut changes, mut bytes) = (Vec::new(), 0);
    for change in noted.into_iter().filter(|change| read.before == 0 || change.number < read.before) {
        bytes += change.encoded_len();
        if bytes > MESSAGE_BYTES / 2 {
            return Answer::Done(outcome::Kind::Notes(v1::Notes { changes, more: true }));
        }
        changes.push(change);
    }
    Answer::Done(outcome::Kind::Notes(v1::Notes { changes, more: false }))
}

#[cfg(test)]
mod tests {

    use super::*;

    /// The pages contain every key once; a key with many grants may be split across consecutive pages. An owner sees only what others may
    /// do in its own scopes.
    #[test]
    fn pages() {
        let key = |name: &str, scopes: Vec<String>, rights| {
            let record = v1::AddKey {
                name: name.into(),
                greeting: vec![1; 16].into(),
                salt: vec![2; 16].into(),
                ..Default::default()
            };
            ClientKey {
                record,
                grants: scopes.into_iter().map(|scope| (scope, rights)).collect(),
                ..Default::default()
            }
        };
        let many = |bucket: &str| (0..1500).map(|at| format!("{bucket}/{at:04}/")).collect::<Vec<_>>();
        let clients = ClientKeys::from_iter([
            (5, key("anna", [many("photos"), many("trips")].concat(), Rights::READ)),
            (6, key("ben", vec!["photos/".into()], Rights::OWN)),
            (7, key("cora", vec![], Rights::READ)),
        ]);
        let all = |by| {
            let (mut from, mut seen) = (v1::ReadKeys::default(), Vec::new());
            loop {
                let v1::Keys { keys, next, .. } = page(&clients, by, &from);
                assert!(keys.iter().all(|key| key.greeting.is_empty() && key.salt.is_empty()));
                seen.extend(keys.into_iter().map(|key| (key.name, key.grants.len())));
                let Some(next) = next else { return seen };
                from = next;
            }
        };
        let sum = |seen: &[(String, usize)], name: &str| {
            seen.iter().filter(|(of, _)| of == name).map(|(_, grants)| grants).sum::<usize>()
        };
        let seen = all(0);
        assert_eq!(
            (sum(&seen, "anna"), sum(&seen, "ben"), seen.last().unwrap().0.as_str()),
            (3000, 1, "cora")
        );
        let seen = all(6);
        assert_eq!((sum(&seen, "anna"), sum(&seen, "ben"), sum(&seen, "cora")), (1500, 1, 0));
        assert_eq!(all(7), [("cora".to_owned(), 0)]);
    }
}
