//! Tells S3 gateways about users, their policies, and access keys. Only members may ask.

use std::collections::BTreeSet;

use bytes::Bytes;
use gossamer_proto::v1;

use crate::storage::catalogue::client_keys::ClientKeys;
use crate::storage::catalogue::provider::BoundPeople;
use crate::storage::catalogue::user_groups::UserGroups;
use crate::storage::catalogue::users::Users;

/// The key for which an id stands, with its secret and all that limits it.
pub(super) fn describe_credential(clients: &ClientKeys, id: &str, level: u32) -> v1::Keys {
    let access_key = clients.user_rows.access_keys.get(id).map(|key| v1::AccessKey::clone(key));
    let Some(key) = reveal_login(clients, access_key.as_ref().map_or(id, |key| &key.parent)) else {
        return v1::Keys::default();
    };
    let (policies, groups) =
        key.user.as_ref().map(|user| collect_policies(clients, &key.id, user)).unwrap_or_default();
    let users = v1::UserList {
        number: clients.named(&key.name).map_or(0, |(number, _)| number),
        policies,
        groups,
        access_keys: access_key.into_iter().collect(),
        level,
    };
    v1::Keys { keys: vec![key], next: None, users: Some(users) }
}

/// Returns the stored policies of a user and of its groups, and these groups without their members.
pub(super) fn collect_policies(
    clients: &ClientKeys,
    id: &String,
    user: &v1::S3User,
) -> (Vec<v1::NamedPolicy>, Vec<v1::UserGroup>) {
    let describe = |group: &v1::UserGroup| v1::UserGroup {
        name: group.name.clone(),
        members: Vec::new(),
        policies: group.policies.clone(),
        is_disabled: group.is_disabled,
    };
    let groups: Vec<v1::UserGroup> = UserGroups(clients).list_of(id).map(describe).collect();
    let names: BTreeSet<&String> =
        user.policies.iter().chain(groups.iter().flat_map(|group| &group.policies)).collect();
    let stored = names.into_iter().filter_map(|name| clients.user_rows.policies.get(name));
    (stored.map(|policy| v1::NamedPolicy::clone(policy)).collect(), groups)
}

/// The key with this id, or with this child key for S3. Its `id`, `secret` and `salt` are those of that login.
pub(super) fn reveal_login(clients: &ClientKeys, id: &str) -> Option<v1::AddKey> {
    let own = clients.with_id(id).map(|key| (&**key, &key.record.secret, key.record.salt.clone()));
    let child = || clients.s3_child(id).map(|(key, child)| (key, &child.secret, Bytes::new()));
    // A signature alone is enough for some policies and access control lists.
    let found = own.or_else(child).filter(|(key, ..)| !BoundPeople(clients).hold_back(key));
    found.map(|(key, secret, salt)| {
        let (id, secret) = (id.to_owned(), secret.clone());
        v1::AddKey {
            public_key: Bytes::new(),
            greeting: Bytes::new(),
            id,
            secret,
            salt,
            ..key.record.clone()
        }
    })
}

/// All users, policies and access keys, without secrets.
pub(super) fn list(clients: &ClientKeys) -> v1::Keys {
    let keys = Users(clients).list().map(|(_, key)| v1::AddKey {
        name: key.record.name.clone(),
        id: key.record.id.clone(),
        user: key.record.user.clone(),
        ..v1::AddKey::default()
    });
    let redact = |key: &v1::AccessKey| v1::AccessKey { secret: String::new(), ..key.clone() };
    let users = v1::UserList {
        policies: clients.user_rows.policies.values().map(|policy| v1::NamedPolicy::clone(policy)).collect(),
        access_keys: clients.user_rows.access_keys.values().map(|key| redact(key)).collect(),
        groups: clients.user_rows.groups.values().map(|group| v1::UserGroup::clone(group)).collect(),
        ..v1::UserList::default()
    };
    v1::Keys { keys: keys.collect(), next: None, users: Some(users) }
}
