//! The rules for [groups](gossamer_records::group). Nodes apply changes by them, and the leader names the cause of a refusal by them.
//!
//! # Invariants
//! - Only the keys of people and programs are members, each of at most [`MAX_PER_KEY`] groups, all of which exist.
//! - A group has no credential and no maker, and makes nothing.
//! - A check of rights makes one look-up for each folder above the name, and stops at the first group that gives a right.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_records::group::{self, MAX_MEMBERS_AT_ONCE, MAX_PER_KEY};
use gossamer_records::provider;
use gossamer_records::rights::{GUESTS, KEYS, Rights};
use gossamer_records::v1::{self, GroupStep};

use super::client_keys::{ClientKey, ClientKeys};

/// Why a change of a group or of memberships is not carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Refusal {
    #[error("there is no group {0}; `gossamer group ls` lists them")]
    NoGroup(String),
    #[error("there is no key {0}")]
    NoKey(String),
    #[error("{key} is not in {group}")]
    NoMember { key: String, group: String },
    #[error("the provider decides whether {key} is in {group}; change it there")]
    Mapped { key: String, group: String },
    #[error("the value of a claim has 1 to {} bytes, and no control characters", provider::MAX_NAME_BYTES)]
    Claim,
    #[error("there is a group {0} already")]
    Exists(String),
    #[error(
        "{0:?} cannot name a group: use 1 to 32 characters (a-z, 0-9, '-', '_'), but not guests or anonymous"
    )]
    Name(String),
    #[error("{0} is not the key of a person or program, so it can be in no group")]
    CannotJoin(String),
    #[error("{0} would be in more than {MAX_PER_KEY} groups")]
    TooManyGroups(String),
    #[error("name 1 to {MAX_MEMBERS_AT_ONCE} members at once")]
    MemberCount,
    #[error("there are {KEYS} keys and groups already; end one first")]
    Full,
    #[error("the request is malformed")]
    Malformed,
}

/// What a change does to the rows.
pub struct Plan {
    /// The number of the group; `None` for a new one.
    pub group: Option<u64>,
    /// The keys that join or leave. When a group is mapped, these leave.
    pub members: BTreeSet<u64>,
}

/// The grants of all groups, by scope.
#[derive(Clone, Default, PartialEq)]
pub(super) struct GroupGrants(BTreeMap<String, Vec<Holders>>);

/// The groups that have the same rights in a scope. There are four kinds of rights, by which these are sorted.
#[derive(Clone, PartialEq)]
struct Holders {
    rights: Rights,
    /// Sorted, and not empty.
    groups: Vec<u64>,
}

impl Holders {
    /// Whether any of the sorted `groups` is among them.
    fn include_any(&self, groups: &[u64]) -> bool {
        let own = self.groups.as_slice();
        let (fewer, more) = if own.len() < groups.len() { (own, groups) } else { (groups, own) };
        fewer.iter().any(|group| more.binary_search(group).is_ok())
    }
}

impl GroupGrants {
    pub(super) fn insert(&mut self, number: u64, group: &ClientKey) {
        for (scope, rights) in &group.grants {
            let all = self.0.entry(scope.clone()).or_default();
            match all.binary_search_by_key(&rights.number(), |holders| holders.rights.number()) {
                Ok(at) => {
                    let groups = &mut all[at].groups;
                    groups.insert(groups.partition_point(|other| *other < number), number);
                }
                Err(at) => all.insert(at, Holders { rights: *rights, groups: vec![number] }),
            }
        }
    }

    pub(super) fn remove(&mut self, number: u64, group: &ClientKey) {
        for scope in group.grants.keys() {
            let Some(all) = self.0.get_mut(scope) else { continue };
            all.iter_mut().for_each(|holders| holders.groups.retain(|other| *other != number));
            all.retain(|holders| !holders.groups.is_empty());
            if all.is_empty() {
                self.0.remove(scope);
            }
        }
    }

    /// Adds to `rights` what the `groups` were granted for exactly this scope. Groups that would add nothing are not looked at.
    pub(super) fn add(&self, mut rights: Rights, scope: &str, groups: &[u64]) -> Rights {
        let Some(all) = self.0.get(scope) else { return rights };
        for holders in all {
            if !rights.has(holders.rights) && holders.include_any(groups) {
                rights = rights | holders.rights;
            }
        }
        rights
    }

    /// Returns those of the `groups` that have a grant for exactly this scope, with their rights.
    pub(super) fn find<'a>(
        &'a self,
        scope: &str,
        groups: &'a [u64],
    ) -> impl Iterator<Item = (u64, Rights)> + use<'a> {
        self.0.get(scope).into_iter().flatten().flat_map(move |holders| {
            let held = groups.iter().filter(|group| holders.groups.binary_search(group).is_ok());
            held.map(|group| (*group, holders.rights))
        })
    }
}

/// The groups among the keys of a cluster.
#[derive(Clone, Copy)]
pub struct Groups<'a>(pub &'a ClientKeys);

impl<'a> Groups<'a> {
    /// Returns the groups of a key.
    pub fn list_of(self, key: &'a ClientKey) -> impl Iterator<Item = &'a ClientKey> {
        key.record
            .group_numbers()
            .iter()
            .filter_map(move |number| self.0.keys.get(number))
            .map(|group| &**group)
    }

    /// Returns what the row of a key has for these groups.
    pub(super) fn describe_memberships(groups: BTreeSet<u64>) -> Option<Box<v1::Memberships>> {
        let numbers = Vec::from_iter(groups);
        (!numbers.is_empty()).then(|| Box::new(v1::Memberships { numbers, names: Vec::new() }))
    }

    /// Returns a key, and then its groups.
    pub(super) fn list_with(self, key: &'a ClientKey) -> impl Iterator<Item = &'a ClientKey> {
        std::iter::once(key).chain(self.list_of(key))
    }

    /// Returns the numbers of the members of a group.
    pub(super) fn list_members(self, group: u64) -> Vec<u64> {
        let members = self.0.keys.iter().filter(|(_, key)| key.record.group_numbers().contains(&group));
        members.map(|(number, _)| *number).collect()
    }

    /// Decides a change. A key may join a group again. It cannot leave one that it is not in, so that a mistyped name does not pass for a
    /// revocation.
    pub fn plan(self, change: &v1::ChangeGroup) -> Result<Plan, Refusal> {
        let group = match change.step() {
            GroupStep::Unspecified => return Err(Refusal::Malformed),
            GroupStep::Add => self.check_new(&change.name).map(|()| None)?,
            GroupStep::Join | GroupStep::Leave | GroupStep::Map => Some(self.find(&change.name)?),
        };
        if !change.claim.is_empty() && !provider::is_name(&change.claim) {
            return Err(Refusal::Claim);
        }
        let claim = group.map_or(&change.claim, |number| &self.0.keys[&number].record.claim);
        if let Some(number) = group.filter(|_| change.step() == GroupStep::Map) {
            let is_dropped =
                |member: &u64| *claim != change.claim && self.0.keys[member].record.binding.is_some();
            return Ok(Plan {
                group,
                members: self.list_members(number).into_iter().filter(is_dropped).collect(),
            });
        }
        if change.members.len() > MAX_MEMBERS_AT_ONCE || (change.members.is_empty() && group.is_some()) {
            return Err(Refusal::MemberCount);
        }
        let mut members = BTreeSet::new();
        for name in &change.members {
            let (number, key) = self.0.named(name).ok_or_else(|| Refusal::NoKey(name.clone()))?;
            if number == GUESTS || key.is_group() || key.is_link() || key.is_user() {
                return Err(Refusal::CannotJoin(name.clone()));
            }
            if key.record.binding.is_some() && !claim.is_empty() {
                return Err(Refusal::Mapped { key: name.clone(), group: change.name.clone() });
            }
            let joined = key.record.group_numbers();
            let is_member = group.is_some_and(|group| joined.contains(&group));
            let leaves = change.step() == GroupStep::Leave;
            if leaves && !is_member {
                return Err(Refusal::NoMember { key: name.clone(), group: change.name.clone() });
            }
            if !is_member && joined.len() >= MAX_PER_KEY {
                return Err(Refusal::TooManyGroups(name.clone()));
            }
            members.insert(number);
        }
        Ok(Plan { group, members })
    }

    /// Returns the numbers of the groups in which a new key begins.
    pub fn plan_first(self, add: &v1::AddKey) -> Result<BTreeSet<u64>, Refusal> {
        let names = add.group_names();
        if names.len() > MAX_PER_KEY {
            return Err(Refusal::TooManyGroups(add.name.clone()));
        }
        if !names.is_empty() && gossamer_records::link::id_of(&add.name).is_some() {
            return Err(Refusal::CannotJoin(add.name.clone()));
        }
        names.iter().map(|name| self.find(name)).collect()
    }

    fn find(self, name: &str) -> Result<u64, Refusal> {
        let found = self.0.named(name).filter(|(_, key)| key.is_group());
        found.map(|(number, _)| number).ok_or_else(|| Refusal::NoGroup(name.to_owned()))
    }

    fn check_new(self, name: &str) -> Result<(), Refusal> {
        if !group::is_name(name) {
            return Err(Refusal::Name(name.to_owned()));
        }
        if self.0.named(name).is_some() {
            return Err(Refusal::Exists(name.to_owned()));
        }
        if self.0.keys.len() >= KEYS { Err(Refusal::Full) } else { Ok(()) }
    }
}
