//! Requests about the policy of a bucket. Tools such as `mc` read it to learn whether a bucket is public, and delete it to make the bucket
//! private. So it also shows a public access control list, and is never read from the cache.

use gossamer_proto::transport::channel::Body;
use gossamer_s3_policy::{Acl, Action, Policy, PolicyError};
use hyper::{Response, StatusCode};
use serde_json::{Map, Value, json};

use super::Settings;
use crate::access::level;
use crate::answer::typed;
use crate::body::{Content, document};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::xml::Xml;

pub(crate) async fn show(gateway: &Gateway, call: &Call) -> Result<Response<Body>, S3Error> {
    let access = &gateway.buckets.current(&call.bucket).await?.access;
    let text = match (access.policy.as_ref().map(|policy| policy.document.text()), access.acl(None)) {
        (stored, acl) if acl.is_for_everybody() => with_acl(stored, acl, &call.bucket),
        (Some(stored), _) => stored.to_owned(),
        (None, _) => {
            return Err(S3Error::new(
                StatusCode::NOT_FOUND,
                "NoSuchBucketPolicy",
                "the bucket has no policy",
            ));
        }
    };
    Ok(typed("application/json", text.into()))
}

/// The stored document, and statements that allow what the list does.
fn with_acl(stored: Option<&str>, acl: Acl, bucket: &str) -> String {
    let mut policy: Map<String, Value> =
        stored.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    let mut statements = match policy.remove("Statement") {
        Some(Value::Array(all)) => all,
        one => Vec::from_iter(one),
    };
    let allowed = Action::ALL.iter().filter(|action| acl.allows(None, **action)).map(|action| action.name());
    let (on_bucket, on_objects): (Vec<_>, Vec<_>) = allowed.partition(|name| name.contains("Bucket"));
    statements.extend([(on_bucket, ""), (on_objects, "/*")].map(|(actions, within)| {
        let resource = format!("arn:aws:s3:::{bucket}{within}");
        json!({ "Effect": "Allow", "Principal": { "AWS": ["*"] }, "Action": actions, "Resource": [resource] })
    }));
    policy.extend([("Version".to_owned(), "2012-10-17".into()), ("Statement".to_owned(), statements.into())]);
    Value::Object(policy).to_string()
}

pub(crate) async fn status(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let is_public = gateway.buckets.current(&call.bucket).await?.access.is_public();
    Ok(Xml::document("PolicyStatus", true, |xml| {
        xml.text("IsPublic", is_public);
    }))
}

pub(crate) async fn put(gateway: &Gateway, call: &Call, content: Content) -> Result<(), S3Error> {
    gateway.buckets.settings(&call.bucket).await?;
    let bucket = call.bucket.clone();
    let read = move |document: &[u8]| {
        let text =
            std::str::from_utf8(document).map_err(|error| PolicyError::Malformed(error.to_string()))?;
        Ok(Policy::for_bucket(text, &bucket)?)
    };
    let policy = document(gateway, call, content, read).await?;
    level::require(gateway.accounts.member(), policy.level()).await?;
    let change = |settings: &mut Settings| {
        if policy.is_public() && settings.access.block.is_some_and(|block| block.blocks_policy) {
            return Err(S3Error::denied("the policy is public, and the bucket has BlockPublicPolicy"));
        }
        settings.access.set_policy(Some(policy.clone()), call.key_name());
        Ok(())
    };
    gateway.buckets.try_change(call.client(), &call.bucket, change).await
}

pub(crate) async fn delete(gateway: &Gateway, call: &Call) -> Result<(), S3Error> {
    let access = &gateway.buckets.current(&call.bucket).await?.access;
    if access.policy.is_none() && !access.stored_acl().is_for_everybody() {
        return Ok(());
    }
    let change = |settings: &mut Settings| settings.access.set_policy(None, call.key_name());
    gateway.buckets.change(call.client(), &call.bucket, change).await
}
