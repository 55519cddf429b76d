//! The policy of a bucket. None can be stored, but tools such as `mc` read it to learn whether a bucket is public, and delete it to make the
//! bucket private. So the policy shows the access control list.

use gossamer_proto::channel::{Body, full};
use hyper::{Response, StatusCode};
use serde_json::json;

use crate::answer::with_header;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::xml::Xml;

pub(crate) async fn show(gateway: &Gateway, call: &Call) -> Result<Response<Body>, S3Error> {
    if !is_public(gateway, call).await? {
        return Err(S3Error::new(StatusCode::NOT_FOUND, "NoSuchBucketPolicy", "the bucket has no policy"));
    }
    let allow = |actions: &[&str], within: &str| {
        let resource = format!("arn:aws:s3:::{}{within}", call.bucket);
        json!({ "Effect": "Allow", "Principal": { "AWS": ["*"] }, "Action": actions, "Resource": [resource] })
    };
    let statements = [allow(&["s3:GetBucketLocation", "s3:ListBucket"], ""), allow(&["s3:GetObject"], "/*")];
    let policy = json!({ "Version": "2012-10-17", "Statement": statements }).to_string();
    Ok(with_header(Response::new(full(policy.into())), "content-type", "application/json"))
}

pub(crate) async fn status(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let is_public = is_public(gateway, call).await?;
    Ok(Xml::document("PolicyStatus", true, |xml| {
        xml.text("IsPublic", is_public);
    }))
}

pub(crate) async fn delete(gateway: &Gateway, call: &Call) -> Result<(), S3Error> {
    if !is_public(gateway, call).await? {
        return Ok(());
    }
    gateway.buckets.change(call.client(), &call.bucket, |settings| settings.is_public = false).await
}

/// Asks the cluster, because another machine may just have published the bucket.
async fn is_public(gateway: &Gateway, call: &Call) -> Result<bool, S3Error> {
    match gateway.buckets.stored(&call.bucket).await? {
        Some((_, settings)) => Ok(settings.is_public),
        None => gateway.buckets.settings(&call.bucket).await.map(|_| false),
    }
}
