//! What the caller is told about each policy, group, user and access key.

use std::fmt;

use gossamer_proto::group::MAX_PER_KEY;
use gossamer_proto::user::MAX_ATTACHED;
use serde::Serialize;

use crate::Error;

/// What an [`Item`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ItemKind {
    /// A named policy.
    Policy,
    /// A group of users.
    Group,
    /// A user that MinIO stores itself.
    User,
    /// Also called a service account.
    AccessKey,
    /// The policies of a user or group of LDAP or OpenID.
    Mapping,
}

/// What has become of an [`Item`], or would in a dry run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It is new here.
    Added,
    /// It has differed here, and was overwritten.
    Replaced,
    /// It was here already.
    Unchanged,
    /// It was not imported.
    Skipped,
    /// MinIO does not have it.
    OnlyHere,
}

/// A policy, group, user or access key.
#[derive(Debug, Serialize)]
pub struct Item {
    /// What it is.
    pub kind: ItemKind,
    /// Its name or id in MinIO.
    pub name: String,
    /// What has become of it.
    pub outcome: Outcome,
    /// Its name here, if that is another one.
    pub stored_as: Option<String>,
    /// Why it was skipped, or how it differs from MinIO's.
    pub problems: Vec<String>,
}

/// Why an item is skipped.
#[derive(Debug, thiserror::Error)]
pub(super) enum Obstacle {
    #[error("an id must have 3 to 128 visible ASCII characters, and none of / , = * ?")]
    Id,
    #[error("a secret must have 8 to 1024 bytes, and no control characters")]
    Secret,
    #[error("a user or group has at most {MAX_ATTACHED} policies")]
    TooManyPolicies,
    #[error("a user is in at most {MAX_PER_KEY} groups")]
    TooManyGroups,
    #[error("another key has this id here")]
    IdTaken,
    #[error("this name is taken here, and so is {0}")]
    NameTaken(String),
    #[error("it exists here, and differs in its {}; --overwrite replaces it", .0.join(", "))]
    Differs(Vec<&'static str>),
    #[error("its {0} {1} is not imported")]
    Lacks(ItemKind, String),
    #[error("S3 users cannot sign in with LDAP or OpenID here")]
    ExternalMapping,
    #[error("it belongs to a user of LDAP or OpenID")]
    ExternalParent,
    #[error("its parent {0} is no user; if that is MinIO's root user, name it with --root-user")]
    UnknownParent(String),
    #[error(
        "it needs a key with the id of MinIO's root user: `gossamer key add NAME --id {0} --own /` creates one"
    )]
    NoRootKey(String),
    #[error("the export lacks its policy")]
    PolicyMissing,
    #[error("its expiry is not understood")]
    Expiry,
    #[error(transparent)]
    Cluster(#[from] Error),
}

/// The items so far.
#[derive(Default)]
pub(super) struct Report(Vec<Item>);

impl Item {
    pub(super) fn new(kind: ItemKind, name: &str) -> Item {
        Item { kind, name: name.to_owned(), outcome: Outcome::Skipped, stored_as: None, problems: Vec::new() }
    }

    pub(super) fn set_stored_name(&mut self, name: &str) {
        self.stored_as = (name != self.name).then(|| name.to_owned());
    }
}

impl Report {
    /// Adds an item, and returns its name here unless it was skipped. Fails if all further items would.
    pub(super) fn record(
        &mut self,
        mut item: Item,
        imported: Result<Outcome, Obstacle>,
    ) -> Result<Option<String>, Error> {
        match imported {
            Ok(outcome) => item.outcome = outcome,
            Err(Obstacle::Cluster(error)) if error.ends_import() => return Err(error),
            Err(obstacle) => {
                item.stored_as = None;
                item.problems = vec![format!("skipped: {obstacle}")];
            }
        }
        let name = item.stored_as.as_ref().unwrap_or(&item.name);
        let stored = (item.outcome != Outcome::Skipped).then(|| name.clone());
        self.0.push(item);
        Ok(stored)
    }

    pub(super) fn record_only_here(&mut self, kind: ItemKind, name: &str) {
        self.0.push(Item { outcome: Outcome::OnlyHere, ..Item::new(kind, name) });
    }

    pub(super) fn into_items(self) -> Vec<Item> {
        self.0
    }
}

/// The aspects that are not equal.
pub(super) fn list_differences(aspects: &[(&'static str, bool)]) -> Vec<&'static str> {
    aspects.iter().filter(|(_, is_equal)| !is_equal).map(|(aspect, _)| *aspect).collect()
}

impl fmt::Display for ItemKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            ItemKind::Policy => "policy",
            ItemKind::Group => "group",
            ItemKind::User => "user",
            ItemKind::AccessKey => "access key",
            ItemKind::Mapping => "policy mapping",
        })
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Outcome::Added => "added",
            Outcome::Replaced => "replaced",
            Outcome::Unchanged => "unchanged",
            Outcome::Skipped => "skipped",
            Outcome::OnlyHere => "only here",
        })
    }
}
