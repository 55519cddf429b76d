//! The rules for administrators: people who own everything, and change settings and alerts (ADR 150).
//!
//! # Invariants
//! - Only the token makes an administrator, invites one, or gives one a password for programs. An administrator makes its own such passwords.
//! - Only the token ends an administrator's key. Only the token and the administrator end its child keys.
//! - An administrator has no maker, and its key has no secret of its own, which somebody else could have kept. Nor does it keep
//!   an invitation or a password for programs from before.
//! - Neither a password for programs nor a key that an administrator has made is an administrator.

use gossamer_records::v1;

use super::client_keys::{ClientKeys, Missing};

/// Why a [`v1::SetAdministrator`] is not carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Refusal {
    #[error("there is no key {0}")]
    NoKey(String),
    #[error("{0} is not a person who has signed in; `gossamer invite` makes one")]
    NoPerson(String),
    #[error("{0} is not an administrator")]
    NoAdministrator(String),
}

/// The administrators among the keys of a cluster.
#[derive(Clone, Copy)]
pub struct Administrators<'a>(pub &'a ClientKeys);

impl Administrators<'_> {
    /// Checks that a requester other than a member is one.
    pub fn check(self, by: u64) -> Result<(), Missing> {
        let is_one = self.0.keys.contains_key(&by)
            && self.0.find_granted(by).is_some_and(|key| key.record.is_administrator);
        if is_one { Ok(()) } else { Err(Missing::Administrator) }
    }

    /// Returns the number of the person. Demoting somebody who is no administrator fails, so that a mistyped name does not pass for it.
    pub fn plan(self, set: &v1::SetAdministrator) -> Result<u64, Refusal> {
        let (number, key) = self.0.named(&set.name).ok_or_else(|| Refusal::NoKey(set.name.clone()))?;
        if !set.is_administrator && !key.record.is_administrator {
            return Err(Refusal::NoAdministrator(set.name.clone()));
        }
        if !key.is_person() || key.is_root_user() {
            return Err(Refusal::NoPerson(set.name.clone()));
        }
        Ok(number)
    }
}
