//! The part of MinIO's API for administration that init jobs use. With a bucket named `minio`, its paths would otherwise pass for objects.
//!
//! # Layout
//! - `endpoint`: the calls, and the action that each needs; `exchange`: their bodies and answers
//! - `users`, `groups`, `policies`, `access_keys`, `cluster`, `config`: carry them out
//!
//! # Invariants
//! - A call needs a key that owns everything, or a user. Every policy that limits the sender has to allow it, too, except that a
//!   user manages its own access keys unless that is denied.
//! - Temporary credentials make no call, and access keys manage no access keys. So neither can shed its limits or outlast its expiry.
//! - When a change is answered, every machine obeys it.

mod access_keys;
mod cluster;
mod config;
mod endpoint;
mod exchange;
mod groups;
mod policies;
mod users;

use gossamer_proto::transport::channel::Body;
use hyper::Response;

pub(crate) use endpoint::Endpoint;

use crate::access::limits::Authorizer;
use crate::auth::{Account, Origin};
use crate::body::Content;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use exchange::Exchange;

pub(crate) async fn carry_out(
    gateway: &Gateway,
    call: &Call,
    endpoint: Endpoint,
    content: Content,
) -> Result<Response<Body>, S3Error> {
    use Endpoint::*;
    let bucket =
        call.query.get("bucket").filter(|_| matches!(endpoint, SetQuota | GetQuota)).unwrap_or_default();
    let account = authorize(gateway, call, endpoint, bucket).await?;
    let exchange = Exchange { gateway, call, account, endpoint };
    match endpoint {
        AddUser => users::add(exchange, content).await,
        RemoveUser => users::remove(exchange).await,
        ListUsers => users::list(exchange).await,
        ShowUser => users::show(exchange).await,
        SwitchUser => users::switch(exchange).await,
        ChangeMembers => groups::change_members(exchange, content).await,
        ListGroups => groups::list(exchange).await,
        ShowGroup => groups::show(exchange).await,
        SwitchGroup => groups::switch(exchange).await,
        AddPolicy => policies::add(exchange, content).await,
        RemovePolicy => policies::remove(exchange).await,
        ListPolicies => policies::list(exchange).await,
        ShowPolicy => policies::show(exchange).await,
        SetPolicies => policies::set(exchange).await,
        AttachPolicies => policies::bind(exchange, policies::Binding::Attach, content).await,
        DetachPolicies => policies::bind(exchange, policies::Binding::Detach, content).await,
        ListBindings => policies::list_bindings(exchange).await,
        AddAccessKey => access_keys::add(exchange, content).await,
        EditAccessKey => access_keys::edit(exchange, content).await,
        RemoveAccessKey => access_keys::remove(exchange).await,
        ListAccessKeys => access_keys::list(exchange).await,
        ListAccessKeysByUser => access_keys::list_by_user(exchange).await,
        ShowAccessKey => access_keys::show(exchange).await,
        ShowServers => cluster::show_servers(exchange).await,
        ControlService => cluster::control_service(exchange).await,
        SetConfig => config::set(exchange, content).await,
        SetQuota => cluster::set_quota(exchange, content).await,
        GetQuota => cluster::show_quota(exchange).await,
    }
}

/// Returns the sender, if it may do this. `bucket` is empty if the action concerns none.
async fn authorize<'a>(
    gateway: &Gateway,
    call: &'a Call,
    endpoint: Endpoint,
    bucket: &'a str,
) -> Result<&'a Account, S3Error> {
    let account = call.requester.account.as_deref().ok_or_else(S3Error::unsigned)?;
    if account.origin == Origin::Session {
        return Err(S3Error::denied("temporary credentials are only for buckets and objects"));
    }
    if account.origin == Origin::AccessKey && endpoint.is_about_access_keys() {
        return Err(S3Error::denied(
            "an access key cannot manage access keys: use the credentials of its user",
        ));
    }
    let action = endpoint.action(&call.query);
    match Authorizer::of(gateway, call).map(|judge| judge.about_bucket(bucket)) {
        // The handler asks again, once it knows whose keys they are.
        Some(judge) if endpoint.is_about_access_keys() => judge.tolerate(action)?,
        // The handler asks, once it knows whether members join or leave.
        Some(judge) if endpoint == Endpoint::ChangeMembers && judge.allows(groups::REMOVE_ACTION) => {}
        Some(judge) => judge.require(action)?,
        None => {}
    }
    if !account.owns_everything().await? {
        return Err(S3Error::denied(format!(
            "{action} requires a key that owns everything, or a user whose policy allows it"
        )));
    }
    Ok(account)
}
