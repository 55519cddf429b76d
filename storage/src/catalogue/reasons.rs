//! The grants from which the rights of a key follow. Requests are decided by their sum, and `gossamer access` lists them (ADR 148).
//!
//! # Invariants
//! - A [`Reason`] never has more than [`ClientKeys::rights`] allows, and those for one name add up to exactly that.

use std::collections::BTreeSet;

use gossamer_records::rights::{self, EVERYTHING, Rights};

use super::client_keys::{ClientKey, ClientKeys};

/// Why a key has rights in a place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reason<'a> {
    /// A file or scope.
    pub place: &'a str,
    /// What the grant allows there, within the limits of the key's makers.
    pub rights: Rights,
    /// The scope of the grant, which contains `place`.
    pub scope: &'a str,
    /// Who has the grant.
    pub origin: Origin,
}

/// Where a key has a grant from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// It was granted to the key itself.
    Grant,
    /// It was granted to the group with this number.
    Group(u64),
    /// An administrator owns everything.
    Administrator,
}

/// The reasons for the rights of the keys of a cluster.
#[derive(Clone, Copy)]
pub struct Reasons<'a>(pub &'a ClientKeys);

impl<'a> Reasons<'a> {
    /// Returns what a key and its groups were granted for a file, or everywhere in a scope. Its maker may allow less.
    pub fn sum(self, key: &ClientKey, name: &str) -> Rights {
        if key.is_user() && name != EVERYTHING && rights::topics_of(name).is_none() {
            return Rights::OWN;
        }
        if key.record.is_administrator {
            return Rights::OWN;
        }
        let groups = key.record.group_numbers();
        let mut sum = Rights::NONE;
        for scope in rights::scopes_of(name) {
            sum = sum | key.find_grant(scope).unwrap_or_default();
            if !groups.is_empty() {
                sum = self.0.group_grants.add(sum, scope, groups);
            }
        }
        sum
    }

    /// Returns the reasons for all that a key may do in a scope and below it, sorted by place. A user has none, because policies decide.
    pub fn list(self, number: u64, scope: &'a str) -> Vec<Reason<'a>> {
        let Some(key) = self.0.find_granted(number) else { return Vec::new() };
        let inner = self.0.find_scopes(number, Rights::NONE, scope);
        let places: BTreeSet<&str> = inner.filter(|it| rights::contains(scope, it)).chain([scope]).collect();
        let mut reasons = Vec::new();
        for place in places {
            let allowed = self.0.rights(number, place);
            let outer = rights::scopes_of(place).filter(|outer| *outer != place && place != scope).last();
            let allowed_outside = outer.map_or(Rights::NONE, |outer| self.0.rights(number, outer));
            for granted in list_granted(self.0, key, place) {
                let rights = granted.rights & allowed;
                // A wider grant is listed again only where a maker lets more of it through.
                let is_listed = granted.scope != place && granted.rights & allowed_outside == rights;
                if rights != Rights::NONE && !is_listed {
                    reasons.push(Reason { rights, ..granted });
                }
            }
        }
        reasons
    }
}

/// Returns the grants of a key and of its groups that hold in `place`, whatever its makers allow.
fn list_granted<'a>(
    clients: &'a ClientKeys,
    key: &'a ClientKey,
    place: &'a str,
) -> impl Iterator<Item = Reason<'a>> {
    let implied = Reason { place, rights: Rights::OWN, scope: EVERYTHING, origin: Origin::Administrator };
    let granted = rights::scopes_of(place).flat_map(move |scope| {
        let own = key.find_grant(scope).map(|rights| (Origin::Grant, rights));
        let shared = clients.group_grants.find(scope, key.record.group_numbers());
        let all = own.into_iter().chain(shared.map(|(group, rights)| (Origin::Group(group), rights)));
        all.map(move |(origin, rights)| Reason { place, rights, scope, origin })
    });
    key.record.is_administrator.then_some(implied).into_iter().chain(granted)
}
