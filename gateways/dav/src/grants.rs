//! Where a person has rights. That shows the way to a folder that is still empty, and decides about locks, which are no files.

use std::collections::BTreeSet;

use gossamer_client::Client;
use gossamer_proto::name;
use gossamer_proto::rights::{EVERYTHING, Rights, scopes_of, topics_of};

use crate::refusal::Refusal;

/// The rights of a key to files, by scope.
pub(crate) struct Grants(Vec<(String, Rights)>);

impl Grants {
    /// A password cannot list keys, not even its own, so this takes a member.
    pub(crate) async fn read(member: &Client, person: Option<&str>) -> Result<Grants, Refusal> {
        let Some(person) = person else { return Ok(Grants(vec![(EVERYTHING.to_owned(), Rights::OWN)])) };
        let key = Box::pin(member.find_holder(person)).await?;
        let all = key.into_iter().flat_map(|key| key.grants);
        Ok(Grants(all.filter(|(scope, _)| topics_of(scope).is_none()).collect()))
    }

    /// Whether they have these rights for a file, or everywhere in a folder.
    pub(crate) fn allow(&self, needed: Rights, name: &str) -> bool {
        let around = self.0.iter().filter(|(scope, _)| scopes_of(name).any(|outer| outer == scope));
        around.fold(Rights::NONE, |all, (_, some)| all | *some).has(needed)
    }

    /// Refuses unless they [allow](Grants::allow) it.
    pub(crate) fn check(&self, needed: Rights, name: &str) -> Result<(), Refusal> {
        match self.allow(needed, name) {
            true => Ok(()),
            false if name.is_empty() => Err(Refusal::denied(format!("you may not {needed} everything"))),
            false => Err(Refusal::denied(format!("you may not {needed} {name}"))),
        }
    }

    /// Whether a scope is this folder, or lies in it.
    pub(crate) fn lead_through(&self, folder: &str) -> bool {
        self.0.iter().any(|(scope, _)| scope.starts_with(folder))
    }

    /// Whether they may read anything in this folder.
    pub(crate) fn read_within(&self, folder: &str) -> bool {
        let is_inside =
            |(scope, rights): &(String, Rights)| scope.starts_with(folder) && rights.has(Rights::READ);
        self.allow(Rights::READ, folder) || self.0.iter().any(is_inside)
    }

    /// The folders directly in this one through which they lead.
    pub(crate) fn list_subfolders(&self, folder: &str) -> BTreeSet<String> {
        self.0.iter().filter_map(|(scope, _)| name::subfolder(scope, folder)).map(str::to_owned).collect()
    }
}
