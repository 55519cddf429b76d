//! The rules for [users](gossamer_records::user), their policies, and access keys. Nodes apply changes by them, and the leader names the
//! cause of a refusal by them.
//!
//! # Invariants
//! - Every policy of a user exists, and so does the parent of every access key.
//! - An access key shares its id with no other credential.
//! - A user changes only users and their access keys, so it cannot get the credentials of any other key.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::group::{MAX_MEMBERS_AT_ONCE, MAX_PER_KEY};
use gossamer_records::name::is_label;
use gossamer_records::rights::{self, EVERYTHING, GREETING_BYTES, KEYS, PUBLIC_BYTES, Rights, SALT_BYTES};
use gossamer_records::user::{
    self, CANNED_POLICIES, MAX_ATTACHED, MAX_DOCUMENT_BYTES, MAX_TEXT_BYTES, MAX_TOTAL_BYTES,
};
use gossamer_records::v1::{self, user_change::Kind};
use prost::Message;

use super::client_keys::{ClientKey, ClientKeys, Missing};
use super::rows::{message, user as rows};
use super::user_groups::UserGroups;
use crate::kv::backend::{Backend, BackendError, prefix_end};

/// The stored policies by name, and the access keys by id.
#[derive(Clone, Default, PartialEq)]
pub struct UserRows {
    /// The canned ones are left out, unless they were replaced.
    pub policies: BTreeMap<String, Arc<v1::NamedPolicy>>,
    /// With their secrets.
    pub access_keys: BTreeMap<String, Arc<v1::AccessKey>>,
    /// The groups of users, by name.
    pub groups: BTreeMap<String, Arc<v1::UserGroup>>,
}

impl UserRows {
    pub(super) fn read(backend: &dyn Backend) -> Result<Self, BackendError> {
        let scan = |kind: &[u8]| backend.scan(kind, &prefix_end(kind), usize::MAX);
        let mut all = UserRows::default();
        for (_, value) in scan(rows::POLICY_KIND)? {
            let policy: v1::NamedPolicy = message(value, "a policy")?;
            all.policies.insert(policy.name.clone(), Arc::new(policy));
        }
        for (_, value) in scan(rows::ACCESS_KEY_KIND)? {
            let key: v1::AccessKey = message(value, "an access key")?;
            all.access_keys.insert(key.id.clone(), Arc::new(key));
        }
        for (_, value) in scan(rows::GROUP_KIND)? {
            let group: v1::UserGroup = message(value, "a group of users")?;
            all.groups.insert(group.name.clone(), Arc::new(group));
        }
        Ok(all)
    }

    /// Returns the policies that a user or group has after a change.
    pub(super) fn rebind(&self, former: &[String], bind: &v1::BindPolicies) -> Result<Vec<String>, Refusal> {
        if let Some(name) = bind.attached.iter().chain(&bind.detached).find(|it| !self.has_policy(it)) {
            return Err(Refusal::NoPolicy(name.clone()));
        }
        let kept = former.iter().filter(|name| !bind.detaches_others && !bind.detached.contains(name));
        let policies: BTreeSet<String> = kept.chain(&bind.attached).cloned().collect();
        require(
            policies.len().max(bind.attached.len() + bind.detached.len()) <= MAX_ATTACHED,
            Refusal::Attached,
        )?;
        Ok(Vec::from_iter(policies))
    }

    fn has_policy(&self, name: &str) -> bool {
        self.policies.contains_key(name) || CANNED_POLICIES.contains(&name)
    }
}

/// Why a [`v1::UserChange`] is not carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Refusal {
    #[error("there is no user {0}")]
    NoUser(String),
    #[error("there is no policy {0}")]
    NoPolicy(String),
    #[error("there is no group {0}")]
    NoGroup(String),
    #[error("the group {0} has members; remove them first")]
    GroupInUse(String),
    #[error("the policy is attached to the group {0}; detach it first")]
    PolicyOfGroup(String),
    #[error(
        "a user is in at most {MAX_PER_KEY} groups, and one change names at most {MAX_MEMBERS_AT_ONCE} users"
    )]
    Members,
    #[error("there is no access key {0}")]
    NoAccessKey(String),
    #[error("another key has the id {0}")]
    IdTaken(String),
    #[error("there is a key {0} already, and this user would need its name")]
    NameTaken(String),
    #[error("the policy is attached to the user {0}; detach it first")]
    PolicyInUse(String),
    #[error("the policy {0} is built in")]
    Canned(String),
    #[error("an id must have 3 to 128 visible ASCII characters, and none of / , = * ?")]
    Id,
    #[error("a secret must have 8 to 1024 bytes, and no control characters")]
    Secret,
    #[error("the name of a policy or group has 1 to {MAX_TEXT_BYTES} bytes, and no comma or space")]
    PolicyName,
    #[error("a policy has at most {MAX_DOCUMENT_BYTES} bytes, and a name or description {MAX_TEXT_BYTES}")]
    Length,
    #[error("a user or group has at most {MAX_ATTACHED} policies")]
    Attached,
    #[error(
        "a cluster has at most {KEYS} keys, and {MAX_TOTAL_BYTES} bytes of users, groups, policies and access keys"
    )]
    Full,
    #[error("the request is malformed")]
    Malformed,
}

/// What a change does to the rows.
pub enum Effect {
    /// Adds the key of a user.
    AddUser(v1::AddKey),
    /// Replaces the record of the user with this number.
    ChangeUser(u64, v1::AddKey),
    /// Ends the user with this number.
    RemoveUser(u64),
    /// Adds or replaces a policy.
    PutPolicy(v1::NamedPolicy),
    /// Removes the policy of this name, if there is one.
    RemovePolicy(String),
    /// Adds or replaces an access key.
    PutAccessKey(v1::AccessKey),
    /// Removes the access key with this id.
    RemoveAccessKey(String),
    /// Adds or replaces a group.
    PutGroup(v1::UserGroup),
    /// Removes the group of this name.
    RemoveGroup(String),
}

/// The users among the keys of a cluster.
#[derive(Clone, Copy)]
pub struct Users<'a>(pub &'a ClientKeys);

impl<'a> Users<'a> {
    /// Returns all of them, with their numbers.
    pub fn list(self) -> impl Iterator<Item = (u64, &'a ClientKey)> {
        self.0.keys.iter().filter(|(_, key)| key.is_user()).map(|(number, key)| (*number, &**key))
    }

    /// Whether this requester is one.
    pub(super) fn contain(self, by: u64) -> bool {
        self.0.keys.get(&by).is_some_and(|key| key.is_user())
    }

    /// Checks that a requester other than a member may make this change. For a user, its gateway has asked the policies.
    pub(super) fn judge(self, by: u64, change: &v1::UserChange) -> Result<(), Missing> {
        let find_parent = |id: &str| self.0.user_rows.access_keys.get(id).map(|key| key.parent.as_str());
        let parent = match &change.kind {
            Some(Kind::AddAccessKey(add)) => Some(add.parent.as_str()),
            Some(Kind::EditAccessKey(edit)) => find_parent(&edit.id),
            Some(Kind::RemoveAccessKey(id)) => find_parent(id),
            _ => None,
        };
        if self.contain(by) && parent.and_then(|id| self.0.with_id(id)).is_none_or(|key| key.is_user()) {
            return Ok(());
        }
        self.0.check(by, Rights::OWN, EVERYTHING)
    }

    /// Decides a change.
    pub fn plan(self, change: &v1::UserChange) -> Result<Effect, Refusal> {
        let effect = match change.kind.as_ref().ok_or(Refusal::Malformed)? {
            Kind::PutUser(put) => self.plan_user(put)?,
            // This needs no room, although the flag adds some bytes.
            Kind::SwitchUser(switch) => {
                return self.edit(&switch.id, |_, user| user.is_disabled = switch.is_disabled);
            }
            Kind::Bind(bind) => self.plan_binding(bind)?,
            Kind::ChangeGroup(change) => UserGroups(self.0).plan(change)?,
            Kind::BindGroup(bind) => UserGroups(self.0).plan_binding(bind)?,
            Kind::RemoveUser(id) => Effect::RemoveUser(self.find(id)?.0),
            Kind::PutPolicy(policy) => {
                require(user::is_policy_name(&policy.name), Refusal::PolicyName)?;
                require(policy.document.len() <= MAX_DOCUMENT_BYTES, Refusal::Length)?;
                Effect::PutPolicy(policy.clone())
            }
            Kind::RemovePolicy(name) => self.plan_policy_removal(name)?,
            Kind::AddAccessKey(add) => {
                self.0.with_id(&add.parent).ok_or_else(|| Refusal::NoUser(add.parent.clone()))?;
                require(!self.0.has_id(&add.id), Refusal::IdTaken(add.id.clone()))?;
                plan_access_key(add.clone())?
            }
            Kind::EditAccessKey(edit) => plan_access_key(self.find_access_key(&edit.id)?.edited(edit))?,
            Kind::RemoveAccessKey(id) => Effect::RemoveAccessKey(self.find_access_key(id)?.id.clone()),
        };
        require(self.has_room_for(&effect), Refusal::Full)?;
        Ok(effect)
    }

    fn plan_user(self, put: &v1::PutUser) -> Result<Effect, Refusal> {
        require(user::is_user_id(&put.id), Refusal::Id)?;
        require(rights::is_salted_secret(&put.secret), Refusal::Secret)?;
        if self.find(&put.id).is_ok() {
            return self.edit(&put.id, |secret, user| {
                secret.clone_from(&put.secret);
                user.is_disabled = put.is_disabled;
            });
        }
        require(!self.0.has_id(&put.id), Refusal::IdTaken(put.id.clone()))?;
        require(self.0.named(&put.name).is_none(), Refusal::NameTaken(put.name.clone()))?;
        require(self.0.keys.len() < KEYS, Refusal::Full)?;
        let lengths = [put.public_key.len(), put.greeting.len(), put.salt.len()];
        let is_valid = is_label(&put.name)
            && lengths == [PUBLIC_BYTES, GREETING_BYTES, SALT_BYTES]
            && !self.0.has_public_key(&put.public_key);
        require(is_valid, Refusal::Malformed)?;
        // Copied, because a slice of the command would keep the whole message in memory.
        Ok(Effect::AddUser(v1::AddKey {
            name: put.name.clone(),
            public_key: Bytes::copy_from_slice(&put.public_key),
            greeting: Bytes::copy_from_slice(&put.greeting),
            salt: Bytes::copy_from_slice(&put.salt),
            id: put.id.clone(),
            secret: put.secret.clone(),
            user: Some(Box::new(v1::S3User { policies: Vec::new(), is_disabled: put.is_disabled })),
            ..v1::AddKey::default()
        }))
    }

    fn plan_binding(self, bind: &v1::BindPolicies) -> Result<Effect, Refusal> {
        let former = self.find(&bind.id)?.1.record.user.as_ref().map_or(&[][..], |user| &user.policies);
        let policies = self.0.user_rows.rebind(former, bind)?;
        self.edit(&bind.id, |_, user| user.policies = policies)
    }

    fn plan_policy_removal(self, name: &String) -> Result<Effect, Refusal> {
        require(user::is_policy_name(name), Refusal::PolicyName)?;
        let has_it =
            |key: &ClientKey| key.record.user.as_ref().is_some_and(|user| user.policies.contains(name));
        if let Some((_, key)) = self.list().find(|(_, key)| has_it(key)) {
            return Err(Refusal::PolicyInUse(key.record.id.clone()));
        }
        if let Some(group) = self.0.user_rows.groups.values().find(|group| group.policies.contains(name)) {
            return Err(Refusal::PolicyOfGroup(group.name.clone()));
        }
        let is_canned =
            CANNED_POLICIES.contains(&name.as_str()) && !self.0.user_rows.policies.contains_key(name);
        require(!is_canned, Refusal::Canned(name.clone()))?;
        Ok(Effect::RemovePolicy(name.clone()))
    }

    /// `change` gets the secret of the user, too.
    fn edit(self, id: &str, change: impl FnOnce(&mut String, &mut v1::S3User)) -> Result<Effect, Refusal> {
        let (number, key) = self.find(id)?;
        let mut record = key.record.clone();
        change(&mut record.secret, record.user.get_or_insert_default());
        Ok(Effect::ChangeUser(number, record))
    }

    pub(super) fn find(self, id: &str) -> Result<(u64, &'a ClientKey), Refusal> {
        self.list().find(|(_, key)| key.record.id == id).ok_or_else(|| Refusal::NoUser(id.to_owned()))
    }

    fn find_access_key(self, id: &str) -> Result<&'a v1::AccessKey, Refusal> {
        self.0
            .user_rows
            .access_keys
            .get(id)
            .map(Arc::as_ref)
            .ok_or_else(|| Refusal::NoAccessKey(id.to_owned()))
    }

    fn has_room_for(self, effect: &Effect) -> bool {
        let UserRows { policies, access_keys, groups } = &self.0.user_rows;
        let (new, old) = match effect {
            Effect::AddUser(record) => (record.encoded_len(), None),
            Effect::ChangeUser(number, record) => {
                (record.encoded_len(), self.0.keys.get(number).map(|key| key.record.encoded_len()))
            }
            Effect::PutPolicy(policy) => {
                (policy.encoded_len(), policies.get(&policy.name).map(|it| it.encoded_len()))
            }
            Effect::PutAccessKey(key) => {
                (key.encoded_len(), access_keys.get(&key.id).map(|it| it.encoded_len()))
            }
            // Disabling needs no room, although the flag adds some bytes.
            Effect::PutGroup(group) => {
                let old = groups
                    .get(&group.name)
                    .map(|it| v1::UserGroup { is_disabled: group.is_disabled, ..(**it).clone() });
                (group.encoded_len(), old.map(|it| it.encoded_len()))
            }
            Effect::RemoveUser(_)
            | Effect::RemovePolicy(_)
            | Effect::RemoveAccessKey(_)
            | Effect::RemoveGroup(_) => return true,
        };
        let users = self.list().map(|(_, key)| key.record.encoded_len());
        let rows = policies
            .values()
            .map(|it| it.encoded_len())
            .chain(access_keys.values().map(|it| it.encoded_len()))
            .chain(groups.values().map(|it| it.encoded_len()));
        let old = old.unwrap_or(0);
        new <= old || users.chain(rows).sum::<usize>() + new - old <= MAX_TOTAL_BYTES
    }
}

fn plan_access_key(key: v1::AccessKey) -> Result<Effect, Refusal> {
    require(user::is_user_id(&key.id), Refusal::Id)?;
    require(rights::is_salted_secret(&key.secret), Refusal::Secret)?;
    let is_short =
        key.policy.len() <= MAX_DOCUMENT_BYTES && key.name.len().max(key.description.len()) <= MAX_TEXT_BYTES;
    require(is_short, Refusal::Length)?;
    Ok(Effect::PutAccessKey(key))
}

fn require(holds: bool, refusal: Refusal) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(refusal) }
}
