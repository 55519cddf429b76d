//! `mc admin user`

use gossamer_client::users::{Directory, describe_user};
use gossamer_proto::v1::user_change::Kind;
use gossamer_proto::v1::{PutUser, S3User, SwitchUser};
use serde::Deserialize;
use serde_json::{Value, json};

use super::exchange::{Answer, Exchange, Missing, invalid, plain};
use super::groups;
use crate::answer::ok;
use crate::body::Content;
use crate::error::S3Error;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct NewUser {
    #[serde(default)]
    secret_key: String,
    #[serde(default)]
    policy: String,
    status: Option<String>,
}

pub(super) async fn add(exchange: Exchange<'_>, content: Content) -> Answer {
    let id = exchange.parameter("accessKey")?;
    let new: NewUser = exchange.open(content).await?;
    if !new.policy.is_empty() {
        return Err(invalid("a new user has no policy; attach one afterwards"));
    }
    let is_disabled = new.status.as_deref().map_or(Ok(false), read_disabled)?;
    let token = exchange.gateway.accounts.token();
    let token = token.ok_or_else(|| S3Error::unsupported("users in a cluster without a token"))?;
    let user = describe_user(&token, id, &new.secret_key, &*exchange.gateway.world.random);
    let put = PutUser { is_disabled, ..user.map_err(S3Error::internal)? };
    exchange.change(Kind::PutUser(put), Missing::User).await.map(ok)
}

pub(super) async fn remove(exchange: Exchange<'_>) -> Answer {
    exchange.change(Kind::RemoveUser(name_other(exchange)?), Missing::User).await.map(ok)
}

pub(super) async fn switch(exchange: Exchange<'_>) -> Answer {
    let switch =
        SwitchUser { id: name_other(exchange)?, is_disabled: read_disabled(exchange.parameter("status")?)? };
    exchange.change(Kind::SwitchUser(switch), Missing::User).await.map(ok)
}

pub(super) async fn list(exchange: Exchange<'_>) -> Answer {
    let directory = exchange.directory().await?;
    let users =
        directory.users.iter().map(|(id, user)| (id.clone(), describe(&directory, id, user))).collect();
    exchange.seal(Value::Object(users)).await
}

pub(super) async fn show(exchange: Exchange<'_>) -> Answer {
    let id = exchange.parameter("accessKey")?;
    let directory = exchange.directory().await?;
    Ok(plain(&describe(&directory, id, find(&directory, id)?)))
}

pub(super) fn find<'a>(directory: &'a Directory, id: &str) -> Result<&'a S3User, S3Error> {
    let found = directory.users.iter().find(|(known, _)| known == id);
    found.map(|(_, user)| user).ok_or_else(|| Missing::User.describe(id))
}

/// The user that a call names. Nobody locks themselves out.
fn name_other(exchange: Exchange<'_>) -> Result<String, S3Error> {
    let id = exchange.parameter("accessKey")?;
    if id == exchange.account.owner() {
        return Err(invalid("a user cannot remove or disable itself"));
    }
    Ok(id.to_owned())
}

/// Users are `enabled` or `disabled`, and access keys `on` or `off`.
pub(super) fn read_disabled(status: &str) -> Result<bool, S3Error> {
    match status {
        "enabled" | "on" => Ok(false),
        "disabled" | "off" => Ok(true),
        other => Err(invalid(format!("the status is {other}, not enabled or disabled"))),
    }
}

pub(super) fn describe_status(is_disabled: bool) -> &'static str {
    if is_disabled { "disabled" } else { "enabled" }
}

fn describe(directory: &Directory, id: &str, user: &S3User) -> Value {
    let mut described =
        json!({ "policyName": user.policies.join(","), "status": describe_status(user.is_disabled) });
    let joined: Vec<&str> = groups::list_of(directory, id).map(|group| group.name.as_str()).collect();
    if !joined.is_empty() {
        described["memberOf"] = joined.into();
    }
    described
}
