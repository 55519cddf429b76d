//! Says what people and programs will lose by a change of keys or groups. What they keep against its intention shows only afterwards.

use gossamer_client::logins::{Child, Protocol, Purpose};
use gossamer_client::{KeyInfo, link};
use gossamer_proto::group;
use gossamer_proto::rights::{EVERYTHING, Rights, contains, topics_of};

use super::ending::list_dependents;
use super::groups::list_members;
use super::links::ListedLink;
use crate::Consequences;

/// Of the end of a key, a link or a group.
pub fn describe_end(keys: &[KeyInfo], name: &str) -> Consequences {
    if group::is_name(name) {
        let members = list_members(keys, name);
        let line = if members.is_empty() {
            format!("{name} has no members")
        } else {
            format!("these members lose the rights of {name}: {}", members.join(", "))
        };
        return Consequences { lines: vec![line], question: Some(format!("end the group {name}")) };
    }
    if name.starts_with(link::KEY_PREFIX) {
        let line = "the link stops working at once; the files stay".to_owned();
        return Consequences { lines: vec![line], question: Some("end the link".to_owned()) };
    }
    let mut lines = vec![format!("everybody who uses {name} is signed out at once; the files stay")];
    let dependents = describe_keys(keys, &list_dependents(keys, name));
    if dependents.is_empty() {
        return Consequences { lines, question: Some(format!("end the key {name} for good")) };
    }
    lines.push(format!("these keys and links end with {name}, unless they are adopted first: {dependents}"));
    Consequences { lines, question: Some("end them all".to_owned()) }
}

/// Of a change that removes the rights of `name` in the `revoked` scopes, and adds the `granted` ones. It can be taken back, so there is
/// no question.
pub fn describe_revocation(
    keys: &[KeyInfo],
    name: &str,
    granted: &[(String, Rights)],
    revoked: &[String],
) -> Consequences {
    let mut lines = Vec::new();
    for (scope, rights) in keys.iter().filter(|key| key.name == name).flat_map(|key| &key.grants) {
        let around = granted.iter().filter(|(outer, _)| contains(outer, scope));
        let kept = around.fold(Rights::NONE, |all, (_, some)| all | *some);
        if kept.has(*rights) || !revoked.iter().any(|place| contains(place, scope)) {
            continue;
        }
        let place = describe_scope(scope);
        if kept == Rights::NONE {
            lines.push(format!("the right of {name} to {rights} {place} ends"));
        } else {
            lines.push(format!("the right of {name} to {rights} {place} becomes one to {kept}"));
        }
    }
    let mut affected = list_members(keys, name);
    affected.extend(list_dependents(keys, name));
    if !lines.is_empty() && !affected.is_empty() {
        lines.push(format!("this also limits {}", describe_keys(keys, &affected)));
    }
    Consequences { lines, question: None }
}

/// Of `members` that leave a group.
pub fn describe_leaving(keys: &[KeyInfo], group: &str, members: &[String]) -> Consequences {
    let grants = keys.iter().filter(|key| key.name == group).flat_map(|key| &key.grants);
    let rights: Vec<_> =
        grants.map(|(scope, rights)| format!("{rights} {}", describe_scope(scope))).collect();
    if rights.is_empty() || members.is_empty() {
        return Consequences::default();
    }
    let line = format!("the group {group} no longer lets {} {}", members.join(", "), rights.join("; "));
    Consequences { lines: vec![line], question: None }
}

/// Of making a person an administrator. `children` are those of all keys.
pub fn describe_promotion(children: &[Child], name: &str) -> Consequences {
    let mut lines = vec![
        format!(
            "as an administrator, {name} owns all files, manages people, and changes settings and alerts"
        ),
        format!("this holds for all sessions and S3 keys of {name}"),
        "if the account began as a key for a program, that key stops working".to_owned(),
    ];
    for child in children.iter().filter(|child| child.name == name) {
        if matches!(child.purpose, Purpose::Invitation | Purpose::Password(_)) {
            let what = format!("{} {}", name_purpose(child.purpose), child.device);
            lines.push(format!(
                "this ends, because somebody else may have made it: {name}'s {}",
                what.trim_end()
            ));
        }
    }
    Consequences { lines, question: Some(format!("make {name} an administrator")) }
}

/// Of a person who is to be an administrator no longer.
pub fn describe_demotion(keys: &[KeyInfo], name: &str) -> Consequences {
    let mut lines = vec![format!("only the rights that were granted to {name} and their groups stay")];
    let dependents = list_dependents(keys, name);
    if !dependents.is_empty() {
        lines.push(format!("this also limits {}", describe_keys(keys, &dependents)));
    }
    Consequences { lines, question: None }
}

/// What people call a child key.
pub fn name_purpose(purpose: Purpose) -> &'static str {
    match purpose {
        Purpose::Session => "session",
        Purpose::Invitation => "invitation",
        Purpose::S3 => "S3 key",
        Purpose::Password(Protocol::Smb) => "SMB password",
        Purpose::Password(Protocol::WebDav) => "WebDAV password",
        Purpose::Password(Protocol::Pair) => "pair key",
    }
}

/// The name of a link tells nothing, so it follows the place to which the link leads.
fn describe_keys(keys: &[KeyInfo], names: &[String]) -> String {
    let describe = |name: &String| match keys.iter().find(|key| key.name == *name).and_then(ListedLink::of) {
        Some(link) => format!("the link to {} ({name})", link.name),
        None => name.clone(),
    };
    names.iter().map(describe).collect::<Vec<_>>().join(", ")
}

fn describe_scope(scope: &str) -> String {
    match topics_of(scope) {
        Some(filter) => format!("the topics {filter}"),
        None if scope == EVERYTHING => "everything".to_owned(),
        None => scope.to_owned(),
    }
}
