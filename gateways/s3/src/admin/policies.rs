//! `mc admin policy`

use std::collections::BTreeMap;

use gossamer_client::users::Directory;
use gossamer_proto::user::CANNED_POLICIES;
use gossamer_proto::v1::user_change::Kind;
use gossamer_proto::v1::{BindPolicies, NamedPolicy, UserGroup};
use gossamer_s3_policy::user::find_document;
use hyper::StatusCode;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::exchange::{Answer, Exchange, Missing, invalid, plain, read_json};
use super::{groups, users};
use crate::answer::ok;
use crate::body::{Content, document};
use crate::error::S3Error;
use crate::text::iso_time;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Binding {
    Attach,
    Detach,
}

/// What policies are attached to.
#[derive(Clone, Copy)]
enum Holder {
    User,
    Group,
}

impl Holder {
    fn find_policies<'a>(self, directory: &'a Directory, id: &str) -> Result<&'a [String], S3Error> {
        Ok(match self {
            Holder::User => &users::find(directory, id)?.policies,
            Holder::Group => &groups::find(directory, id)?.policies,
        })
    }

    fn describe_change(self, bind: BindPolicies) -> Kind {
        match self {
            Holder::User => Kind::Bind(bind),
            Holder::Group => Kind::BindGroup(bind),
        }
    }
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

/// `mc admin policy set` of older clients, which replaces the policies of a user or group.
pub(super) async fn set(exchange: Exchange<'_>) -> Answer {
    let holder =
        if exchange.call.query.get("isGroup") == Some("true") { Holder::Group } else { Holder::User };
    let id = exchange.parameter("userOrGroup")?.to_owned();
    holder.find_policies(&exchange.directory().await?, &id)?;
    let attached = split_names(&exchange.parameters("policyName"));
    let bind = BindPolicies { id, attached, detached: Vec::new(), detaches_others: true };
    exchange.change(holder.describe_change(bind), Missing::Policy).await.map(ok)
}

pub(super) async fn bind(exchange: Exchange<'_>, binding: Binding, content: Content) -> Answer {
    let asked: Association = exchange.open(content).await?;
    let (holder, id) = match (asked.user.is_empty(), asked.group.is_empty()) {
        (false, true) => (Holder::User, asked.user),
        (true, false) => (Holder::Group, asked.group),
        _ => return Err(invalid("name either a user or a group")),
    };
    let directory = exchange.directory().await?;
    let present = holder.find_policies(&directory, &id)?;
    let mut names = split_names(&asked.policies);
    names.retain(|name| present.contains(name) == (binding == Binding::Detach));
    if names.is_empty() {
        let why = "the policy change is already in effect";
        return Err(S3Error::new(StatusCode::BAD_REQUEST, "XMinioAdminPolicyChangeAlreadyApplied", why));
    }
    let unchanged = BindPolicies { id, ..BindPolicies::default() };
    let (field, bind) = match binding {
        Binding::Attach => ("policiesAttached", BindPolicies { attached: names.clone(), ..unchanged }),
        Binding::Detach => ("policiesDetached", BindPolicies { detached: names.clone(), ..unchanged }),
    };
    exchange.change(holder.describe_change(bind), Missing::Policy).await?;
    exchange
        .seal(json!({ field: names, "updatedAt": iso_time(exchange.gateway.world.clock.unix_ms()) }))
        .await
}

/// `mc admin policy entities`: the policies of the named users and groups, and the holders of the named policies. Without names, those of
/// all policies.
pub(super) async fn list_bindings(exchange: Exchange<'_>) -> Answer {
    let ids = exchange.parameters("user");
    let group_names = exchange.parameters("group");
    let names = exchange.parameters("policy");
    let lists_all = ids.is_empty() && names.is_empty() && group_names.is_empty();
    let directory = exchange.directory().await?;
    let describe_group = |group: &UserGroup| json!({ "group": group.name, "policies": group.policies });
    let mut by_user = Vec::new();
    for (id, user) in directory.users.iter().filter(|(id, _)| ids.contains(&id.as_str())) {
        let joined = groups::list_of(&directory, id).filter(|group| !group.policies.is_empty());
        let joined: Vec<Value> = joined.map(describe_group).collect();
        if !user.policies.is_empty() || !joined.is_empty() {
            by_user.push(json!({ "user": id, "policies": user.policies, "memberOfMappings": joined }));
        }
    }
    let named = directory.groups.iter().filter(|group| group_names.contains(&group.name.as_str()));
    let by_group: Vec<Value> = named.filter(|group| !group.policies.is_empty()).map(describe_group).collect();
    let is_wanted = |name: &&String| lists_all || names.contains(&name.as_str());
    let mut holders = BTreeMap::<&str, (Vec<&str>, Vec<&str>)>::new();
    for (id, user) in &directory.users {
        user.policies.iter().filter(is_wanted).for_each(|name| holders.entry(name).or_default().0.push(id));
    }
    for group in &directory.groups {
        group
            .policies
            .iter()
            .filter(is_wanted)
            .for_each(|name| holders.entry(name).or_default().1.push(&group.name));
    }
    let by_policy: Vec<Value> = holders
        .iter()
        .map(|(name, (ids, groups))| json!({ "policy": name, "users": ids, "groups": groups }))
        .collect();
    let now = iso_time(exchange.gateway.world.clock.unix_ms());
    let all = json!({ "timestamp": now, "userMappings": by_user, "groupMappings": by_group, "policyMappings": by_policy });
    exchange.seal(all).await
}

fn find(stored: &[NamedPolicy], name: &str) -> Result<Value, S3Error> {
    read_json(find_document(stored, name).ok_or_else(|| Missing::Policy.describe(name))?.as_bytes())
}

/// Each entry may have several names, with commas.
fn split_names(lists: &[impl AsRef<str>]) -> Vec<String> {
    let names = lists.iter().flat_map(|list| list.as_ref().split(',')).map(str::trim);
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}
