//! One key, as it is kept in memory.

use std::collections::BTreeMap;
use std::ops::Bound;

use gossamer_records::password::Protocol;
use gossamer_records::rights::{EVERYTHING, Rights};
use gossamer_records::{group, link, v1};

use super::Sleep;

/// The key of a person or program.
#[derive(Clone, Default, PartialEq)]
pub struct ClientKey {
    /// Name, public key, greeting and end date. The grants are left out.
    pub record: v1::AddKey,
    /// The key's rights, by scope.
    pub grants: BTreeMap<String, Rights>,
    /// Those of its scopes in which a link allows nothing, because its file or folder has left that name.
    pub asleep: BTreeMap<String, Sleep>,
    /// Its password and child keys.
    pub logins: v1::Logins,
    /// With this the leader confirms a bound person. It is not in `record`, so no listing or backup has it. Empty if there is none.
    pub refresh_token: String,
}

impl ClientKey {
    /// Whether it is the key of a link.
    pub fn is_link(&self) -> bool {
        link::id_of(&self.record.name).is_some()
    }

    /// Whether it is a [user](gossamer_records::user).
    pub fn is_user(&self) -> bool {
        self.record.user.is_some()
    }

    /// Whether it is a [group].
    pub fn is_group(&self) -> bool {
        group::is_name(&self.record.name)
    }

    /// Whether it belongs to a person who has signed in.
    pub fn is_person(&self) -> bool {
        self.logins.password.is_some() || self.record.binding.is_some()
    }

    /// Whether it is a bound person who has no rights now.
    pub fn is_suspended(&self) -> bool {
        self.record.binding.as_ref().is_some_and(|binding| binding.is_suspended())
    }

    /// Whether it is the root user of MinIO mode, whose secret is given at each start.
    pub fn is_root_user(&self) -> bool {
        !self.record.salt.is_empty() && !self.is_user()
    }

    /// Returns the number of the key with which it ends, or [`MEMBER`].
    pub fn maker(&self) -> u64 {
        self.record.link.as_ref().map_or(self.record.maker, |terms| terms.maker)
    }

    /// Returns its oldest password for a protocol.
    pub(in crate::catalogue) fn password(&self, protocol: Protocol) -> Option<&v1::ChildKey> {
        self.logins.children.iter().find(|child| child.kind() == protocol.kind())
    }

    /// Returns the files and folders that it reads as a link.
    pub(in crate::catalogue) fn linked_names(&self) -> impl Iterator<Item = &String> {
        let grants = self.grants.iter().take_while(|_| self.is_link());
        grants
            .filter(|(scope, rights)| *scope != EVERYTHING && **rights == Rights::READ)
            .map(|(scope, _)| scope)
    }

    /// Returns its own grant for exactly this scope, unless that sleeps.
    pub(in crate::catalogue) fn find_grant(&self, scope: &str) -> Option<Rights> {
        self.grants.get(scope).copied().filter(|_| !self.asleep.contains_key(scope))
    }

    /// Returns its own grants whose scopes begin with `prefix`, sorted. An administrator has one for everything.
    pub(super) fn list_grants_below<'a>(&'a self, prefix: &str) -> impl Iterator<Item = (&'a str, Rights)> {
        let from: (Bound<&str>, Bound<&str>) = (Bound::Included(prefix), Bound::Unbounded);
        let grants =
            self.grants.range::<str, _>(from).take_while(move |(scope, _)| scope.starts_with(prefix));
        let awake = grants.filter(|(scope, _)| !self.asleep.contains_key(*scope));
        let implied =
            (self.record.is_administrator && prefix.is_empty()).then_some((EVERYTHING, Rights::OWN));
        implied.into_iter().chain(awake.map(|(scope, rights)| (scope.as_str(), *rights)))
    }
}
