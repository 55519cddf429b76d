//! `mc admin group`

use gossamer_client::users::Directory;
use gossamer_proto::v1::user_change::Kind;
use gossamer_proto::v1::{ChangeUserGroup, UserGroup, UserGroupStep};
use serde::Deserialize;
use serde_json::{Value, json};

use super::exchange::{Answer, Exchange, Missing, plain, read_json};
use super::users::{describe_status, read_disabled};
use crate::access::limits::Authorizer;
use crate::answer::ok;
use crate::body::{Content, document};
use crate::error::S3Error;

/// What policies have to allow for taking members out of a group, and for removing it.
pub(super) const REMOVE_ACTION: &str = "admin:RemoveUserFromGroup";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct MemberChange {
    group: String,
    members: Option<Vec<String>>,
    #[serde(default)]
    is_remove: bool,
}

/// Adding members makes the group. Removing none removes the group.
pub(super) async fn change_members(exchange: Exchange<'_>, content: Content) -> Answer {
    let asked = document(exchange.gateway, exchange.call, content, read_json::<MemberChange>).await?;
    let members = asked.members.unwrap_or_default();
    let step = match asked.is_remove {
        false => UserGroupStep::Join,
        true if members.is_empty() => UserGroupStep::Remove,
        true => UserGroupStep::Leave,
    };
    if let Some(judge) = Authorizer::of(exchange.gateway, exchange.call) {
        let action =
            if asked.is_remove { REMOVE_ACTION } else { exchange.endpoint.action(&exchange.call.query) };
        judge.about_bucket("").require(action)?;
    }
    if asked.is_remove {
        find(&exchange.directory().await?, &asked.group)?;
    }
    let change = ChangeUserGroup { name: asked.group, step: step.into(), members };
    exchange.change(Kind::ChangeGroup(change), Missing::User).await.map(ok)
}

pub(super) async fn switch(exchange: Exchange<'_>) -> Answer {
    let is_disabled = read_disabled(exchange.parameter("status")?)?;
    let step = if is_disabled { UserGroupStep::Disable } else { UserGroupStep::Enable };
    let change = ChangeUserGroup {
        name: exchange.parameter("group")?.to_owned(),
        step: step.into(),
        members: Vec::new(),
    };
    exchange.change(Kind::ChangeGroup(change), Missing::Group).await.map(ok)
}

pub(super) async fn list(exchange: Exchange<'_>) -> Answer {
    let groups = exchange.directory().await?.groups;
    Ok(plain(&Value::from_iter(groups.into_iter().map(|group| group.name))))
}

pub(super) async fn show(exchange: Exchange<'_>) -> Answer {
    let directory = exchange.directory().await?;
    let UserGroup { name, members, policies, is_disabled } = find(&directory, exchange.parameter("group")?)?;
    let status = describe_status(*is_disabled);
    Ok(plain(&json!({ "name": name, "status": status, "members": members, "policy": policies.join(",") })))
}

pub(super) fn find<'a>(directory: &'a Directory, name: &str) -> Result<&'a UserGroup, S3Error> {
    directory.groups.iter().find(|group| group.name == name).ok_or_else(|| Missing::Group.describe(name))
}

/// Returns the groups of the user with this id.
pub(super) fn list_of<'a>(directory: &'a Directory, id: &'a str) -> impl Iterator<Item = &'a UserGroup> {
    directory
        .groups
        .iter()
        .filter(move |group| group.members.binary_search_by(|member| member.as_str().cmp(id)).is_ok())
}
