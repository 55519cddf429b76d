//! What a [guarded link](gossamer_records::link) may do, and who may make, move and end one.
//!
//! # Invariants
//! - It has at most one grant, and never a password or child key of its own.
//! - It allows nothing while its maker lacks the rights to make it. Below level 5, the rights of its grant are enough.
//! - An upload link reads nothing but its own unfinished uploads, and removes nothing else.

use gossamer_records::link;
use gossamer_records::login::{HASH_BYTES, SALT_BYTES};
use gossamer_records::name::{self, internal};
use gossamer_records::rights::{self, EVERYTHING, MEMBER, Rights};
use gossamer_records::v1::{self, command::Kind};

use super::Catalogue;
use super::client_keys::{ClientKey, ClientKeys, Missing};
use super::reasons::Reasons;
use super::rows::link_use;
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// A guarded link among the keys of a cluster.
#[derive(Clone, Copy)]
pub struct GuardedLink<'a> {
    clients: &'a ClientKeys,
    pub(super) key: &'a ClientKey,
    pub(super) terms: &'a v1::LinkTerms,
}

impl<'a> GuardedLink<'a> {
    /// Returns the link that has this number, if it is a guarded one.
    pub fn find(clients: &'a ClientKeys, number: u64) -> Option<Self> {
        let key = clients.keys.get(&number)?;
        Some(GuardedLink { clients, key, terms: key.record.link.as_deref()? })
    }

    /// Returns the numbers of the links that a key has made.
    pub fn list_made_by(clients: &ClientKeys, maker: u64) -> impl Iterator<Item = u64> {
        let is_made =
            move |key: &ClientKey| key.record.link.as_ref().is_some_and(|terms| terms.maker == maker);
        clients.keys.iter().filter(move |(_, key)| maker != MEMBER && is_made(key)).map(|(number, _)| *number)
    }

    /// Whether this requester has made it.
    pub fn is_made_by(self, by: u64) -> bool {
        self.terms.maker == by
    }

    /// Whether its maker could make it now.
    pub fn could_be_made(self) -> bool {
        let needed = find_needed(self.clients, self.terms.maker);
        self.key.grants.keys().all(|scope| self.clients.rights(self.terms.maker, scope).has(needed))
    }

    /// Whether it allows nothing, because its maker lacks rights.
    pub fn is_suspended(self) -> bool {
        if !self.clients.has_open_defaults {
            return !self.could_be_made();
        }
        let maker = self.clients.keys.get(&self.terms.maker);
        let is_backed = |(scope, rights): (&String, &Rights)| {
            maker.is_some_and(|maker| Reasons(self.clients).sum(maker, scope).has(*rights))
        };
        self.terms.maker != MEMBER && !self.key.grants.iter().all(is_backed)
    }

    /// Whether guests upload through it.
    pub fn takes_uploads(self) -> bool {
        self.terms.limit.is_some()
    }

    /// Returns the folder in which it may create names now.
    pub fn upload_folder(self) -> Option<&'a str> {
        let folder = self.key.grants.keys().next().map(String::as_str);
        folder.filter(|_| self.takes_uploads() && !self.is_suspended())
    }

    /// Whether this is the name of one of its uploads, or of a part of that. They belong to its folder, and their ids begin with its own.
    pub(super) fn has_upload(self, name: &str) -> bool {
        let named = internal::upload_parts(name).zip(link::id_of(&self.key.record.name));
        named.is_some_and(|((owner, rest), id)| Some(owner) == self.upload_folder() && rest.starts_with(id))
    }

    /// Checks that it may store this name. Apply also checks that the name is free, and that the limit holds.
    pub fn check_store(self, name: &str) -> Result<(), Missing> {
        let within = self.upload_folder().and_then(|folder| name.strip_prefix(folder));
        let is_allowed =
            within.is_some_and(|rest| !rest.is_empty() && !rest.contains('/')) || self.has_upload(name);
        if is_allowed { Ok(()) } else { Err(lacks_write(name)) }
    }

    /// Checks that it may remove this name.
    pub fn check_remove(self, name: &str) -> Result<(), Missing> {
        if self.has_upload(name) { Ok(()) } else { Err(lacks_write(name)) }
    }

    /// Checks that it may have this command applied.
    pub(super) fn judge(self, kind: &Kind) -> Result<(), Missing> {
        match kind {
            Kind::Put(v1::PutSmall { name, revision: None, lock: None, .. })
            | Kind::Commit(v1::Commit { name, revision: None, lock: None, .. }) => self.check_store(name),
            Kind::Remove(remove) => self.check_remove(&remove.name),
            _ => Err(Missing::Token),
        }
    }
}

fn lacks_write(name: &str) -> Missing {
    Missing::Rights(Rights::WRITE, internal::owner(name).to_owned())
}

/// Returns what the maker of a link needs at its place. A person has to read and write there, and any other key to own it.
pub(super) fn find_needed(clients: &ClientKeys, maker: u64) -> Rights {
    let is_person = clients.keys.get(&maker).is_some_and(|key| key.is_person());
    if is_person { Rights::READ | Rights::WRITE } else { Rights::OWN }
}

/// Checks that a requester may give a guarded link these grants.
pub(super) fn check_maker(clients: &ClientKeys, by: u64, grants: &[v1::Grant]) -> Result<(), Missing> {
    let needed = find_needed(clients, by);
    grants.iter().try_for_each(|grant| clients.check(by, needed, &grant.scope))
}

/// Whether a link with these terms can have this grant.
pub(super) fn can_have(terms: &v1::LinkTerms, scope: &str, rights: Rights) -> bool {
    let is_place = scope != EVERYTHING && rights::topics_of(scope).is_none();
    match terms.limit {
        Some(_) => is_place && rights == Rights::WRITE && name::is_folder(scope),
        None => is_place && rights == Rights::READ,
    }
}

/// Whether a command adds a guarded link that is well formed.
pub(super) fn is_valid(add: &v1::AddKey, terms: &v1::LinkTerms, grants: &[(&str, Rights)]) -> bool {
    link::id_of(&add.name).is_some()
        && add.id.is_empty()
        && terms.salt.len() == rights::SALT_BYTES
        && terms.password.as_ref().is_none_or(|it| it.salt.len() == SALT_BYTES && it.hash.len() == HASH_BYTES)
        && terms.limit.is_none_or(|limit| limit.files > 0 && limit.bytes > 0)
        && matches!(grants, [(scope, rights)] if can_have(terms, scope, *rights))
}

/// Returns what has come through the upload link with this number.
pub fn read_use(catalogue: &Catalogue, number: u64) -> Result<v1::LinkUse, BackendError> {
    let _whole = catalogue.whole()?;
    link_use::get(&Transaction::new(&*catalogue.backend), number)
}
