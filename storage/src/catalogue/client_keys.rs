//! The keys of people and programs, and what each may do. These rows are also kept in memory, because every request with such a key is
//! checked against them: writes when they are applied, reads after the read barrier.
//!
//! The cost of a check grows with the depth of the name, but hardly with the number of keys and grants.
//!
//! # Layout
//! - this file: all keys, and their rights for a name; `key`: one key; `requester`: which commands a requester may have applied

mod key;
mod requester;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gossamer_records::name::internal;
use gossamer_records::password::{self, Protocol};
use gossamer_records::rights::{ANONYMOUS, ANONYMOUS_NAME, EVERYTHING, GUESTS, GUESTS_NAME, MEMBER, Rights};
use gossamer_records::v1::{self, command::Kind, subscription::Target};
use gossamer_records::{level, subscription};

pub use self::key::ClientKey;
use self::requester::Requester;
use super::key_groups::{GroupGrants, Groups};
use super::links::GuardedLink;
use super::makers::Makers;
use super::provider::ProviderRows;
use super::reasons::Reasons;
pub use super::rows::client_key::Sleep;
use super::rows::{client_key, globals, member, provider};
use super::users::UserRows;
use crate::kv::backend::{Backend, BackendError, prefix_end};

/// What is missing for a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Missing {
    /// Rights in a scope, or for a file.
    Rights(Rights, String),
    /// The token: no key may do this.
    Token,
    /// The token, or to be an administrator.
    Administrator,
}

/// All keys of people and programs, by number.
#[derive(Clone, Default, PartialEq)]
pub struct ClientKeys {
    /// There is a record for [`GUESTS`] once their rights have been changed.
    pub keys: BTreeMap<u64, Arc<ClientKey>>,
    /// The policies of users, and access keys.
    pub user_rows: UserRows,
    /// The OpenID Connect provider.
    pub provider_rows: ProviderRows,
    /// The numbers of the links to each file and folder, which every write looks up.
    links: BTreeMap<String, BTreeSet<u64>>,
    /// Shared, because every change of a key copies this struct.
    pub(super) group_grants: Arc<GroupGrants>,
    /// Whether the cluster is below [`level::CLOSED_DEFAULTS`].
    pub(super) has_open_defaults: bool,
}

impl FromIterator<(u64, ClientKey)> for ClientKeys {
    fn from_iter<T: IntoIterator<Item = (u64, ClientKey)>>(keys: T) -> Self {
        let mut all = ClientKeys::default();
        keys.into_iter().for_each(|(number, key)| all.insert(number, key));
        all
    }
}

impl ClientKeys {
    /// Reads all rows.
    pub(super) fn read(backend: &dyn Backend) -> Result<Self, BackendError> {
        let rows = |kind: u8| backend.scan(&[kind], &prefix_end(&[kind]), usize::MAX);
        let mut keys: BTreeMap<u64, ClientKey> = BTreeMap::new();
        for (key, value) in rows(client_key::KIND)? {
            let (number, record) = client_key::decode(&key, value)?;
            keys.insert(number, ClientKey { record, ..Default::default() });
        }
        for (key, value) in rows(client_key::GRANT_KIND)? {
            let (number, scope, rights, sleep) = client_key::decode_grant(&key, &value)?;
            let key = keys.entry(number).or_default();
            key.asleep.extend(sleep.map(|sleep| (scope.clone(), sleep)));
            key.grants.insert(scope, rights);
        }
        for (key, value) in rows(client_key::LOGINS_KIND)? {
            let (number, logins) = client_key::decode_logins(&key, &value)?;
            keys.entry(number).or_default().logins = logins;
        }
        for (key, value) in
            backend.scan(provider::TOKEN_KIND, &prefix_end(provider::TOKEN_KIND), usize::MAX)?
        {
            let number = member::node(&key[provider::TOKEN_KIND.len()..])?;
            keys.entry(number).or_default().refresh_token = String::from_utf8_lossy(&value).into_owned();
        }
        let mut all = ClientKeys {
            user_rows: UserRows::read(backend)?,
            provider_rows: ProviderRows::read(backend)?,
            ..keys.into_iter().collect()
        };
        all.follow_level(globals::decode(backend.get(&globals::KEY)?)?.level());
        Ok(all)
    }

    /// Judges by the rules of this level from now on.
    pub(super) fn follow_level(&mut self, level: u32) {
        self.has_open_defaults = level < level::CLOSED_DEFAULTS;
    }

    /// Whether guests read and write everything, because the level is low and nobody has decided about them.
    pub fn has_open_guests(&self) -> bool {
        self.has_open_defaults && !self.keys.contains_key(&GUESTS)
    }

    /// Adds a key, or replaces it.
    pub(super) fn insert(&mut self, number: u64, key: ClientKey) {
        self.remove(number);
        for name in key.linked_names() {
            self.links.entry(name.clone()).or_default().insert(number);
        }
        if key.is_group() {
            Arc::make_mut(&mut self.group_grants).insert(number, &key);
        }
        self.keys.insert(number, Arc::new(key));
    }

    pub(super) fn remove(&mut self, number: u64) {
        let Some(key) = self.keys.remove(&number) else { return };
        if key.is_group() {
            Arc::make_mut(&mut self.group_grants).remove(number, &key);
        }
        for name in key.linked_names() {
            if self.links.get_mut(name).is_some_and(|links| links.remove(&number) && links.is_empty()) {
                self.links.remove(name);
            }
        }
    }

    /// Returns the links to a file or folder, asleep or not, with their numbers.
    pub(super) fn links_to(&self, name: &str) -> impl Iterator<Item = (u64, &ClientKey)> {
        let numbers = self.links.get(name).into_iter().flatten();
        numbers.filter_map(|number| Some((*number, &**self.keys.get(number)?)))
    }

    /// Returns the key for which a requester acts. A password that has ended acts for none.
    fn of_requester(&self, by: u64) -> Option<&Arc<ClientKey>> {
        let key = self.keys.get(&password::key_of(by))?;
        Protocol::of_requester(by).is_none_or(|protocol| key.password(protocol).is_some()).then_some(key)
    }

    /// Returns the key whose grants a requester has. That of an upload link allows less than it says, and that of a suspended link or
    /// person nothing.
    pub(super) fn find_granted(&self, by: u64) -> Option<&Arc<ClientKey>> {
        let is_withheld = |link: GuardedLink<'_>| link.takes_uploads() || link.is_suspended();
        self.of_requester(by)
            .filter(|key| !key.is_suspended())
            .filter(|key| key.record.link.is_none() || !GuardedLink::find(self, by).is_some_and(is_withheld))
    }

    /// Returns what a requester may do with a file, or everywhere in a scope.
    pub fn rights(&self, by: u64, name: &str) -> Rights {
        let of_key = |key: &ClientKey| Reasons(self).sum(key, name) & Makers(self).find_limit(key, name);
        match self.find_granted(by) {
            _ if by == MEMBER => Rights::OWN,
            Some(key) if Protocol::of_requester(by).is_some() => of_key(key).without_owning(),
            Some(key) => of_key(key),
            None if by == ANONYMOUS || (by == GUESTS && self.has_open_guests()) => {
                Rights::READ | Rights::WRITE
            }
            None if GuardedLink::find(self, by).is_some_and(|link| link.has_upload(name)) => Rights::READ,
            None => Rights::NONE,
        }
    }

    /// Returns the scopes that begin with `prefix` and in which a requester has these rights, in no order. A maker that has only a part of
    /// a scope leaves that part.
    pub(super) fn find_scopes<'a>(
        &'a self,
        by: u64,
        needed: Rights,
        prefix: &str,
    ) -> impl Iterator<Item = &'a str> {
        let key = self.find_granted(by).map(Arc::as_ref);
        let limited = key.filter(|key| key.record.maker != MEMBER);
        let makers = limited.into_iter().flat_map(|key| Makers(self).list_above(key));
        let is_allowed = move |scope: &&str| {
            let has_rights = |rights: Rights| rights != Rights::NONE && rights.has(needed);
            limited.is_none() || has_rights(self.rights(by, scope))
        };
        let list_granted = move |key: &'a ClientKey| {
            let grants = Groups(self).list_with(key).flat_map(move |holder| holder.list_grants_below(prefix));
            let suffices = move |(scope, rights): &(&str, Rights)| {
                rights.has(needed) || Reasons(self).sum(key, scope).has(needed)
            };
            grants.filter(suffices).map(|(scope, _)| scope)
        };
        key.into_iter().chain(makers).flat_map(list_granted).filter(is_allowed)
    }

    /// Returns what a key may do now, by scope.
    pub fn list_rights(&self, number: u64) -> BTreeMap<String, Rights> {
        let scopes = self.find_scopes(number, Rights::NONE, EVERYTHING);
        scopes.map(|scope| (scope.to_owned(), self.rights(number, scope))).collect()
    }

    /// Checks that a requester has the `needed` rights for a file, or everywhere in a scope.
    pub fn check(&self, by: u64, needed: Rights, name: &str) -> Result<(), Missing> {
        let has = self.rights(by, name).has(needed);
        if has { Ok(()) } else { Err(Missing::Rights(needed, internal::owner(name).to_owned())) }
    }

    /// Returns whether a requester may read everything that lies in the same folder as the names with this prefix.
    pub(super) fn reads_all(&self, by: u64, prefix: &str) -> bool {
        self.has_all(by, Rights::READ, prefix)
    }

    /// Like [`ClientKeys::reads_all`], for any rights.
    pub(super) fn has_all(&self, by: u64, needed: Rights, prefix: &str) -> bool {
        let folder = &prefix[..prefix.rfind('/').map_or(0, |slash| slash + 1)];
        self.rights(by, folder).has(needed)
    }

    /// Returns whether a requester may see more than the current files. Guests and links may not.
    pub fn sees_history(&self, by: u64) -> bool {
        by != GUESTS && !self.of_requester(by).is_some_and(|key| key.is_link())
    }

    /// Returns whether a requester may read or write anything in a folder.
    pub fn has_any(&self, by: u64, folder: &str) -> bool {
        self.rights(by, folder) != Rights::NONE || self.find_scopes(by, Rights::NONE, folder).next().is_some()
    }

    /// Checks that a requester may read some of the names that begin with `prefix`. Names that it may not read are left out of listings and
    /// of the changes sent to watchers.
    pub fn check_prefix(&self, by: u64, prefix: &str) -> Result<(), Missing> {
        if self.reads_all(by, prefix) || self.find_scopes(by, Rights::READ, prefix).next().is_some() {
            return Ok(());
        }
        Err(Missing::Rights(Rights::READ, internal::owner(prefix).to_owned()))
    }

    /// Checks that a requester may copy a file, or move it if `removes` is set.
    pub fn check_copy(&self, by: u64, from: &str, to: &str, removes: bool) -> Result<(), Missing> {
        let of_source = if removes { Rights::READ | Rights::WRITE } else { Rights::READ };
        self.check(by, of_source, from)?;
        self.check(by, Rights::WRITE, to)
    }

    /// Checks that a requester may add this hook or mirror. Another cluster cannot tell the clients of this one apart, so a mirror also
    /// needs the right to read and write everything here.
    pub fn check_subscription(&self, by: u64, subscription: &v1::Subscription) -> Result<(), Missing> {
        if matches!(subscription.target, Some(Target::Mirror(_))) {
            self.check(by, Rights::READ | Rights::WRITE, EVERYTHING)?;
        }
        self.check(by, Rights::OWN, subscription::scope(&subscription.prefix))
    }

    /// Checks that a requester may have this command applied.
    pub fn judge(&self, by: u64, kind: &Kind) -> Result<(), Missing> {
        Requester { clients: self, by }.check_command(kind)
    }

    /// Checks that a requester may make this change of history. Apply decides about locks, and about temporary snapshots of others.
    pub fn judge_history(&self, by: u64, change: &v1::HistoryChange) -> Result<(), Missing> {
        Requester { clients: self, by }.check_history(change)
    }

    /// Returns the key with this name, and its number.
    pub fn named(&self, name: &str) -> Option<(u64, &Arc<ClientKey>)> {
        let (number, key) = self.keys.iter().find(|(_, key)| key.record.name == name)?;
        Some((*number, key))
    }

    /// Returns the key that has this login id.
    pub fn with_id(&self, id: &str) -> Option<&Arc<ClientKey>> {
        self.keys.values().find(|key| !id.is_empty() && key.record.id == id)
    }

    /// Whether a key, a child key or an access key has this id.
    pub fn has_id(&self, id: &str) -> bool {
        self.with_id(id).is_some()
            || self.s3_child(id).is_some()
            || self.user_rows.access_keys.contains_key(id)
    }

    /// Returns the name of the requester with this number. Empty for the token and machines.
    pub fn name(&self, by: u64) -> &str {
        match self.of_requester(by) {
            Some(key) => &key.record.name,
            None if by == GUESTS => GUESTS_NAME,
            None if by == ANONYMOUS => ANONYMOUS_NAME,
            None => "",
        }
    }

    /// Returns the scopes under a prefix in which a requester has these rights. They are sorted, and none contains another.
    pub fn scopes_with(&self, by: u64, needed: Rights, prefix: &str) -> Vec<&str> {
        let mut scopes: Vec<&str> = Vec::new();
        let may_have = Protocol::of_requester(by).is_none() || needed == needed.without_owning();
        if !may_have {
            return scopes;
        }
        for scope in self.find_scopes(by, needed, prefix).collect::<BTreeSet<_>>() {
            let is_within = scopes.last().is_some_and(|last| last.ends_with('/') && scope.starts_with(last));
            if !is_within {
                scopes.push(scope);
            }
        }
        scopes
    }

    /// Returns the names of the keys that may grant and revoke rights in a scope.
    pub fn owners(&self, scope: &str) -> impl Iterator<Item = &str> {
        let owns = move |number: u64| self.rights(number, scope).has(Rights::OWN);
        let owners =
            self.keys.iter().filter(move |(number, key)| !key.is_user() && !key.is_group() && owns(**number));
        owners.map(|(_, key)| key.record.name.as_str())
    }

    /// Returns the number of scopes in which keys have rights.
    pub(super) fn grants(&self) -> usize {
        self.keys.values().map(|key| key.grants.len()).sum()
    }
}
