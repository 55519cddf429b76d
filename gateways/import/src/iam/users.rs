//! Imports the users, with their policies and memberships.
//!
//! # Invariants
//! - A user takes several changes. Until the last one, it is disabled and has a placeholder for its secret. So it never works with only
//!   a part of its policies, and the next run tells it from a user that an administrator has disabled.

use std::collections::BTreeSet;

use gossamer_client::users::{Credential, describe_user};
use gossamer_client::{Kind as ErrorKind, Token};
use gossamer_proto::group::MAX_PER_KEY;
use gossamer_proto::rights::is_salted_secret;
use gossamer_proto::user::{MAX_ATTACHED, is_user_id};
use gossamer_proto::v1::user_change::Kind;
use gossamer_proto::v1::{EditAccessKey, PutUser, UserGroupStep};
use gossamer_world::random::Kernel;

use super::export::{Export, User};
use super::item::{Item, ItemKind, Obstacle, Outcome, Report, list_differences};
use super::names::Names;
use super::target::{Target, describe_binding};
use super::{Existing, IamImport};
use crate::Error;

/// Derives the placeholder from the token, so that nobody else knows it.
const PLACEHOLDER_CONTEXT: &str = "gossamer 2027-01 secret of a user that is being imported";

/// The policies and groups that were imported.
#[derive(Clone, Copy)]
pub(super) struct StoredNames<'a> {
    pub(super) policies: &'a Names,
    pub(super) groups: &'a Names,
}

/// A user as it should be here.
struct Wanted<'a> {
    id: &'a str,
    secret: &'a str,
    is_disabled: bool,
    /// Sorted.
    policies: Vec<String>,
    /// Sorted.
    groups: Vec<String>,
}

/// Returns the ids of those that are now as in MinIO.
pub(super) async fn import_all(
    import: &IamImport,
    names: StoredNames<'_>,
    target: &Target<'_>,
    report: &mut Report,
) -> Result<BTreeSet<String>, Error> {
    let export = &import.export;
    let uses_ldap = export.uses_ldap();
    let mut ids = BTreeSet::new();
    for (id, user) in &export.users {
        let mut item = Item::new(ItemKind::User, id);
        let lockout = if uses_ldap {
            Some("MinIO allows nothing to its own users while it uses LDAP".to_owned())
        } else {
            find_disabled_group(export, id)
                .map(|group| format!("MinIO allows nothing to a member of the disabled group {group}"))
        };
        let imported = match describe_wanted(export, id, user, names) {
            Ok(mut wanted) => {
                if let Some(why) = lockout.filter(|_| !wanted.is_disabled) {
                    wanted.is_disabled = true;
                    item.problems.push(format!("disabled here, because {why}"));
                }
                import_user(import, &wanted, target).await
            }
            Err(obstacle) => Err(obstacle),
        };
        ids.extend(report.record(item, imported)?);
    }
    for (id, _) in target.before.users.iter().filter(|(id, _)| !export.users.contains_key(id)) {
        report.record_only_here(ItemKind::User, id);
    }
    Ok(ids)
}

/// Here, such a group would only withhold its own policies.
fn find_disabled_group<'a>(export: &'a Export, id: &str) -> Option<&'a str> {
    export.list_groups(id).into_iter().find(|(_, group)| group.status.is_disabled()).map(|(name, _)| name)
}

fn describe_wanted<'a>(
    export: &Export,
    id: &'a str,
    user: &'a User,
    names: StoredNames<'_>,
) -> Result<Wanted<'a>, Obstacle> {
    check_credentials(id, &user.secret_key)?;
    let policies = names.policies.translate(&export.list_user_policies(id))?;
    let joined: Vec<&str> = export.list_groups(id).into_iter().map(|(name, _)| name).collect();
    let groups = names.groups.translate(&joined)?;
    if policies.len() > MAX_ATTACHED {
        return Err(Obstacle::TooManyPolicies);
    }
    if groups.len() > MAX_PER_KEY {
        return Err(Obstacle::TooManyGroups);
    }
    Ok(Wanted { id, secret: &user.secret_key, is_disabled: user.status.is_disabled(), policies, groups })
}

/// Refuses what the cluster would, so that a dry run names it.
pub(super) fn check_credentials(id: &str, secret: &str) -> Result<(), Obstacle> {
    if !is_user_id(id) {
        return Err(Obstacle::Id);
    }
    if !is_salted_secret(secret) {
        return Err(Obstacle::Secret);
    }
    Ok(())
}

async fn import_user(
    import: &IamImport,
    wanted: &Wanted<'_>,
    target: &Target<'_>,
) -> Result<Outcome, Obstacle> {
    let Some(here) = target.find(wanted.id).await? else {
        store_user(&import.token, wanted, &[], target).await?;
        return Ok(Outcome::Added);
    };
    let Credential { user: Some(user), access_key: None, .. } = &here else { return Err(Obstacle::IdTaken) };
    let groups: Vec<String> = here.groups.iter().map(|group| group.name.clone()).collect();
    let differences = list_differences(&[
        ("secret", here.secret == wanted.secret),
        ("status", user.is_disabled == wanted.is_disabled),
        ("policies", user.policies == wanted.policies),
        ("groups", groups == wanted.groups),
    ]);
    if differences.is_empty() {
        return Ok(Outcome::Unchanged);
    }
    let is_unfinished = here.secret == derive_placeholder(&import.token);
    if !is_unfinished && import.existing == Existing::Keep {
        return Err(Obstacle::Differs(differences));
    }
    disable_access_keys(wanted.id, target).await?;
    store_user(&import.token, wanted, &groups, target).await?;
    Ok(if is_unfinished { Outcome::Added } else { Outcome::Replaced })
}

/// They would get the new rights of their parent. Those that MinIO has, too, are replaced afterwards.
async fn disable_access_keys(parent: &str, target: &Target<'_>) -> Result<(), Error> {
    for key in target.before.access_keys.iter().filter(|key| key.parent == parent && !key.is_disabled) {
        let edit = EditAccessKey { id: key.id.clone(), is_disabled: Some(true), ..EditAccessKey::default() };
        target.change(Kind::EditAccessKey(edit)).await?;
    }
    Ok(())
}

async fn store_user(
    token: &Token,
    wanted: &Wanted<'_>,
    former_groups: &[String],
    target: &Target<'_>,
) -> Result<(), Error> {
    let id = wanted.id;
    let complete = describe_user(token, id, wanted.secret, &Kernel)
        .map_err(|error| Error::Cluster(ErrorKind::Failed, error.to_string()))?;
    let unfinished = PutUser { secret: derive_placeholder(token), is_disabled: true, ..complete.clone() };
    target.change(Kind::PutUser(unfinished)).await?;
    target.change(Kind::Bind(describe_binding(id, wanted.policies.clone()))).await?;
    for group in former_groups.iter().filter(|group| !wanted.groups.contains(group)) {
        target.change_group(group, UserGroupStep::Leave, Some(id)).await?;
    }
    for group in &wanted.groups {
        target.change_group(group, UserGroupStep::Join, Some(id)).await?;
    }
    target.change(Kind::PutUser(PutUser { is_disabled: wanted.is_disabled, ..complete })).await
}

fn derive_placeholder(token: &Token) -> String {
    gossamer_proto::hex(&token.key(PLACEHOLDER_CONTEXT))
}
