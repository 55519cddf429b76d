//! Imports the access keys. Each has the rights of its parent, so it is imported only if that is here as it is in MinIO.

use std::collections::BTreeSet;

use gossamer_proto::input::date::read_rfc3339;
use gossamer_proto::user::is_user_id;
use gossamer_proto::v1::user_change::Kind;
use gossamer_proto::v1::{AccessKey, EditAccessKey};
use serde_json::Value;

use super::document::{narrow, normalize};
use super::export::ServiceAccount;
use super::item::{Item, ItemKind, Obstacle, Outcome, Report, list_differences};
use super::target::Target;
use super::users::check_credentials;
use super::{Existing, IamImport};
use crate::Error;

/// How Go writes a time that is not set. MinIO also writes the start of 1970.
const NO_TIME: &str = "0001-01-01T00:00:00Z";
/// The claim that says whether a key has a policy of its own, and its value if not.
const INHERITED: (&str, &str) = ("sa-policy", "inherited-policy");
/// Claims that only the keys of users of LDAP or OpenID have. Their rights do not come from a parent in the export.
const EXTERNAL_CLAIMS: [&str; 4] = ["ldapUser", "sub", "iss", "roleArn"];

/// `users` are the ids of those that are here as in MinIO.
pub(super) async fn import_all(
    import: &IamImport,
    users: &BTreeSet<String>,
    target: &Target<'_>,
    report: &mut Report,
) -> Result<(), Error> {
    let exported = &import.export.access_keys;
    for (id, account) in exported {
        let mut item = Item::new(ItemKind::AccessKey, id);
        let imported = match check_parent(import, account, users, target).await {
            Ok(()) => import_key(account, import.existing, target, &mut item).await,
            Err(obstacle) => Err(obstacle),
        };
        report.record(item, imported)?;
    }
    for key in target.before.access_keys.iter().filter(|key| !exported.contains_key(&key.id)) {
        report.record_only_here(ItemKind::AccessKey, &key.id);
    }
    Ok(())
}

async fn check_parent(
    import: &IamImport,
    account: &ServiceAccount,
    users: &BTreeSet<String>,
    target: &Target<'_>,
) -> Result<(), Obstacle> {
    let parent = &account.parent;
    let has_external_claim = EXTERNAL_CLAIMS.iter().any(|name| find_claim(account, name).is_some());
    if has_external_claim || account.groups.as_ref().is_some_and(|groups| !groups.is_empty()) {
        return Err(Obstacle::ExternalParent);
    }
    if users.contains(parent) {
        return Ok(());
    }
    if import.export.users.contains_key(parent) {
        return Err(Obstacle::Lacks(ItemKind::User, parent.clone()));
    }
    // The keys of a former root user stay in the export, but may do nothing.
    if import.root_user.as_ref() != Some(parent) {
        return Err(Obstacle::UnknownParent(parent.clone()));
    }
    if !is_user_id(parent) {
        return Err(Obstacle::Lacks(ItemKind::User, parent.clone()));
    }
    // Under another id, `${aws:username}` in the key's policy would stand for other objects.
    match target.find(parent).await? {
        Some(root) if root.user.is_none() && root.access_key.is_none() => Ok(()),
        _ => Err(Obstacle::NoRootKey(parent.clone())),
    }
}

async fn import_key(
    account: &ServiceAccount,
    existing: Existing,
    target: &Target<'_>,
    item: &mut Item,
) -> Result<Outcome, Obstacle> {
    check_credentials(&item.name, &account.secret_key)?;
    let narrowed = find_policy(account)?.map(narrow).unwrap_or_default();
    target.require_level(narrowed.level).await?;
    item.problems = narrowed.losses;
    let wanted = AccessKey {
        id: item.name.clone(),
        secret: account.secret_key.clone(),
        parent: account.parent.clone(),
        policy: narrowed.text,
        is_disabled: account.status.is_disabled(),
        until_ms: read_expiry(account)?,
        name: account.name.clone(),
        description: account.description.clone(),
    };
    let Some(found) = target.find(&wanted.id).await? else {
        target.change(Kind::AddAccessKey(wanted)).await?;
        return Ok(Outcome::Added);
    };
    let here = found.access_key.filter(|here| here.parent == wanted.parent).ok_or(Obstacle::IdTaken)?;
    let differences = list_differences(&[
        ("secret", here.secret == wanted.secret),
        ("status", here.is_disabled == wanted.is_disabled),
        ("policy", normalize(&here.policy) == normalize(&wanted.policy)),
        ("expiry", here.until_ms == wanted.until_ms),
    ]);
    if differences.is_empty() {
        return Ok(Outcome::Unchanged);
    }
    if existing == Existing::Keep {
        return Err(Obstacle::Differs(differences));
    }
    target.change(Kind::EditAccessKey(describe_edit(wanted))).await?;
    Ok(Outcome::Replaced)
}

fn find_claim<'a>(account: &'a ServiceAccount, name: &str) -> Option<&'a Value> {
    account.claims.as_ref()?.get(name)
}

/// None if the key has all rights of its parent.
fn find_policy(account: &ServiceAccount) -> Result<Option<&Value>, Obstacle> {
    let (claim, inherited) = INHERITED;
    match &account.session_policy {
        // MinIO takes a blank document for none. One with a version and no statements allows nothing.
        Some(policy) if policy["Version"] == "" && policy["Statement"].is_null() => Ok(None),
        Some(policy) => Ok(Some(policy)),
        None if find_claim(account, claim).and_then(Value::as_str) == Some(inherited) => Ok(None),
        None => Err(Obstacle::PolicyMissing),
    }
}

/// As Unix time in milliseconds; 0 if there is none.
fn read_expiry(account: &ServiceAccount) -> Result<u64, Obstacle> {
    match account.expiration.as_deref() {
        None | Some(NO_TIME) => Ok(0),
        Some(text) => read_rfc3339(text).ok_or(Obstacle::Expiry),
    }
}

fn describe_edit(key: AccessKey) -> EditAccessKey {
    EditAccessKey {
        id: key.id,
        secret: Some(key.secret),
        policy: Some(key.policy),
        is_disabled: Some(key.is_disabled),
        until_ms: Some(key.until_ms),
        name: Some(key.name),
        description: Some(key.description),
    }
}
