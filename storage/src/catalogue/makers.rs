//! The keys that have made other keys and links (ADR 126).
//!
//! # Invariants
//! - A key never has more than its maker has now, and ends with it.
//! - No key is among its own makers, and none has more than [`MAX_MAKERS`], not counting a guarded link, which makes nothing.

use std::collections::BTreeSet;

use gossamer_records::rights::{GUESTS, MAX_MAKERS, MEMBER, Rights};
use gossamer_records::v1::{self, ChildKind};

use super::client_keys::{ClientKey, ClientKeys};
use super::links;

/// Why a [`v1::AdoptKey`] is not carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Refusal {
    #[error("there is no key {0}")]
    NoKey(String),
    #[error("{0} is not the key of a program or link, so it has no maker")]
    HasNoMaker(String),
    #[error("{0} can make no keys")]
    MakesNothing(String),
    #[error("{0} would be among its own makers")]
    Cycle(String),
    #[error("a key would have more than {MAX_MAKERS} makers above it")]
    TooDeep,
}

/// Who has made which key of a cluster.
#[derive(Clone, Copy)]
pub struct Makers<'a>(pub &'a ClientKeys);

impl<'a> Makers<'a> {
    /// Returns the maker of a key, then the maker of that, and so on.
    pub(super) fn list_above(self, key: &ClientKey) -> impl Iterator<Item = &'a ClientKey> + use<'a> {
        let find_maker = move |key: &ClientKey| self.0.keys.get(&key.maker()).map(|maker| &**maker);
        std::iter::successors(find_maker(key), move |key| find_maker(key)).take(MAX_MAKERS + 1)
    }

    /// Returns the number of makers above the keys that this requester makes.
    pub fn count_above_made(self, by: u64) -> usize {
        self.0.keys.get(&by).map_or(0, |key| 1 + self.list_above(key).count())
    }

    /// Returns the keys and links that a key has made, then those that these have made, and so on.
    pub(super) fn list_generations(self, number: u64) -> Vec<BTreeSet<u64>> {
        let list_made = |makers: &BTreeSet<u64>| {
            let made = self.0.keys.iter().filter(|(_, key)| makers.contains(&key.maker()));
            Some(made.map(|(number, _)| *number).collect::<BTreeSet<u64>>()).filter(|made| !made.is_empty())
        };
        std::iter::successors(list_made(&BTreeSet::from([number])), list_made).take(MAX_MAKERS + 1).collect()
    }

    /// Returns the most that its maker allows a key for a file, or everywhere in a scope. A guarded link is suspended as a whole instead.
    pub(super) fn find_limit(self, key: &ClientKey, name: &str) -> Rights {
        let maker = key.record.maker;
        if maker == MEMBER {
            return Rights::OWN;
        }
        let limit = self.0.rights(maker, name);
        if key.is_link() && !limit.has(links::find_needed(self.0, maker)) { Rights::NONE } else { limit }
    }

    /// Whether its maker allows a key less than these rights in a scope.
    pub fn withholds(self, key: &ClientKey, scope: &str, rights: Rights) -> bool {
        !self.find_limit(key, scope).has(rights)
    }

    /// Returns the numbers of the adopted key and of its new maker.
    pub fn plan_adoption(self, by: u64, adopt: &v1::AdoptKey) -> Result<(u64, u64), Refusal> {
        let find = |name: &String| self.0.named(name).ok_or_else(|| Refusal::NoKey(name.clone()));
        let (number, key) = find(&adopt.name)?;
        let is_invited = key.logins.children.iter().any(|child| child.kind() == ChildKind::Invitation);
        let is_person = is_invited || key.is_person();
        let maker = if adopt.maker.is_empty() { by } else { find(&adopt.maker)?.0 };
        if number == GUESTS || key.is_user() || key.is_group() || (is_person && maker != MEMBER) {
            return Err(Refusal::HasNoMaker(adopt.name.clone()));
        }
        let makes_nothing = |key: &ClientKey| key.is_user() || key.is_link() || key.is_group();
        if maker == GUESTS || self.0.keys.get(&maker).is_some_and(|key| makes_nothing(key)) {
            return Err(Refusal::MakesNothing(self.0.name(maker).to_owned()));
        }
        let below = self.list_generations(number);
        if maker == number || below.iter().any(|made| made.contains(&maker)) {
            return Err(Refusal::Cycle(adopt.name.clone()));
        }
        if maker != MEMBER && self.count_above_made(maker) + below.len() > MAX_MAKERS {
            return Err(Refusal::TooDeep);
        }
        Ok((number, maker))
    }
}
