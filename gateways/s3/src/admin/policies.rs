//! `mc admin policy`

use gossamer_proto::user::CANNED_POLICIES;
use gossamer_proto::v1::user_change::Kind;
use gossamer_proto::v1::{BindPolicies, NamedPolicy};
use gossamer_s3_policy::user::find_document;
use hyper::StatusCode;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::endpoint::no_groups;
use super::exchange::{Answer, Exchange, Missing, invalid, plain, read_json};
use super::users;
use crate::answer::ok;
use crate::body::{Content, document};
use crate::error::S3Error;
use crate::text::iso_time;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Binding {
    Attach,
    Detach,
}

#[derive(Deserialize)]
struct Association {
    policies: Vec<String>,
    #[serde(default)]
    user: String,
    #[serde(default)]
    group: String,
}

pub(super) async fn add(exchange: Exchange<'_>, content: Content) -> Answer {
    let name = exchange.parameter("name")?.to_owned();
    let read = |body: &[u8]| {
        let text = std::str::from_utf8(body).map_err(|_| invalid("the policy is not UTF-8"))?;
        Ok(text.trim_start_matches('\u{feff}').to_owned())
    };
    let text = document(exchange.gateway, exchange.call, content, read).await?;
    let policy = NamedPolicy { name, document: exchange.check_policy(text).await? };
    exchange.change(Kind::PutPolicy(policy), Missing::Policy).await.map(ok)
}

pub(super) async fn remove(exchange: Exchange<'_>) -> Answer {
    exchange.change(Kind::RemovePolicy(exchange.parameter("name")?.to_owned()), Missing::Policy).await.map(ok)
}

pub(super) async fn list(exchange: Exchange<'_>) -> Answer {
    let stored = exchange.directory().await?.policies;
    let read = move || {
        let names = CANNED_POLICIES.into_iter().chain(stored.iter().map(|policy| policy.name.as_str()));
        let all: Result<Map<_, _>, S3Error> =
            names.map(|name| Ok((name.to_owned(), find(&stored, name)?))).collect();
        Ok(plain(&Value::Object(all?)))
    };
    exchange.gateway.parse(exchange.call, read).await
}

pub(super) async fn show(exchange: Exchange<'_>) -> Answer {
    let name = exchange.parameter("name")?;
    let policy = find(&exchange.directory().await?.policies, name)?;
    Ok(plain(&if exchange.call.query.has("v") {
        json!({ "PolicyName": name, "Policy": policy })
    } else {
        policy
    }))
}

/// `mc admin policy set` of older clients, which replaces the policies of a user.
pub(super) async fn set(exchange: Exchange<'_>) -> Answer {
    if exchange.call.query.get("isGroup") == Some("true") {
        return Err(no_groups());
    }
    let id = exchange.parameter("userOrGroup")?.to_owned();
    users::find(&exchange.directory().await?, &id)?;
    let attached = split_names(&exchange.parameters("policyName"));
    let bind = BindPolicies { id, attached, detached: Vec::new(), detaches_others: true };
    exchange.change(Kind::Bind(bind), Missing::Policy).await.map(ok)
}

pub(super) async fn bind(exchange: Exchange<'_>, binding: Binding, content: Content) -> Answer {
    let asked: Association = exchange.open(content).await?;
    if !asked.group.is_empty() {
        return Err(no_groups());
    }
    let directory = exchange.directory().await?;
    let user = users::find(&directory, &asked.user)?;
    let mut names = split_names(&asked.policies);
    names.retain(|name| user.policies.contains(name) == (binding == Binding::Detach));
    if names.is_empty() {
        let why = "the policy change is already in effect";
        return Err(S3Error::new(StatusCode::BAD_REQUEST, "XMinioAdminPolicyChangeAlreadyApplied", why));
    }
    let unchanged = BindPolicies { id: asked.user, ..BindPolicies::default() };
    let (field, bind) = match binding {
        Binding::Attach => ("policiesAttached", BindPolicies { attached: names.clone(), ..unchanged }),
        Binding::Detach => ("policiesDetached", BindPolicies { detached: names.clone(), ..unchanged }),
    };
    exchange.change(Kind::Bind(bind), Missing::Policy).await?;
    exchange
        .seal(json!({ field: names, "updatedAt": iso_time(exchange.gateway.world.clock.unix_ms()) }))
        .await
}

/// `mc admin policy entities`: the policies of the named users, and the users of the named policies. Without names, those of all policies.
pub(super) async fn list_bindings(exchange: Exchange<'_>) -> Answer {
    let (ids, names) = (exchange.parameters("user"), exchange.parameters("policy"));
    let lists_all = ids.is_empty() && names.is_empty() && !exchange.call.query.has("group");
    let users = exchange.directory().await?.users;
    let named = users.iter().filter(|(id, user)| ids.contains(&id.as_str()) && !user.policies.is_empty());
    let by_user: Vec<_> = named.map(|(id, user)| json!({ "user": id, "policies": user.policies })).collect();
    let mut holders = std::collections::BTreeMap::<&str, Vec<&str>>::new();
    for (id, user) in &users {
        for name in user.policies.iter().filter(|name| lists_all || names.contains(&name.as_str())) {
            holders.entry(name).or_default().push(id);
        }
    }
    let by_policy: Vec<_> =
        holders.iter().map(|(name, ids)| json!({ "policy": name, "users": ids })).collect();
    let now = iso_time(exchange.gateway.world.clock.unix_ms());
    exchange.seal(json!({ "timestamp": now, "userMappings": by_user, "policyMappings": by_policy })).await
}

fn find(stored: &[NamedPolicy], name: &str) -> Result<Value, S3Error> {
    read_json(find_document(stored, name).ok_or_else(|| Missing::Policy.describe(name))?.as_bytes())
}

/// Each entry may have several names, with commas.
fn split_names(lists: &[impl AsRef<str>]) -> Vec<String> {
    let names = lists.iter().flat_map(|list| list.as_ref().split(',')).map(str::trim);
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}
