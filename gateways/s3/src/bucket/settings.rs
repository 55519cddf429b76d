//! Requests about the settings of a bucket.

use gossamer_proto::channel::Body;
use hyper::{HeaderMap, Response, StatusCode};

use super::Settings;
use crate::acl;
use crate::answer::{empty, with_header};
use crate::body::{Content, document};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::properties::{MAX_BUCKET_TAGS, checked_tags};
use crate::object::tags;
use crate::text::value;
use crate::xml::Xml;

/// Says that a bucket exists, and in which region.
pub(crate) async fn head(gateway: &Gateway, call: &Call) -> Result<Response<Body>, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    Ok(with_header(empty(StatusCode::OK), "x-amz-bucket-region", settings.region()))
}

pub(crate) async fn location(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    Ok(Xml::document("LocationConstraint", true, |xml| xml.content(&settings.location)))
}

/// Whether a request makes the bucket or object public: by a header, or else by a document.
pub(crate) async fn requested_acl(gateway: &Gateway, call: &Call, content: Content) -> Result<bool, S3Error> {
    let headers = &call.parts.headers;
    // A list like `bucket-owner-read` takes the place of a public one, too.
    let named = acl::is_public(headers)?.or_else(|| value(headers, acl::HEADER).map(|_| false));
    let settings = gateway.buckets.settings(&call.bucket).await?;
    let read = move |document: &[u8]| match (named, acl::read(document, display_name(&settings.owner))) {
        (Some(named), _) if document.is_empty() => Ok(named),
        (Some(named), Ok(sent)) if named != sent => {
            Err(S3Error::request("x-amz-acl and the document disagree"))
        }
        (_, sent) => sent,
    };
    let is_public = document(gateway, call, content, read).await?;
    acl::check_allowed(gateway, &call.bucket, Some(acl::name(is_public))).await?;
    Ok(is_public)
}

pub(crate) async fn put_acl(gateway: &Gateway, call: &Call, content: Content) -> Result<(), S3Error> {
    let is_public = requested_acl(gateway, call, content).await?;
    let change = |settings: &mut Settings| {
        if is_public && !settings.is_public {
            settings.public_by = Some(call.key_name().to_owned());
        }
        settings.is_public = is_public;
    };
    gateway.buckets.change(call.client(), &call.bucket, change).await
}

/// The access control list of a bucket or object. `is_public` is set for an object with a list of its own.
pub(crate) async fn acl(gateway: &Gateway, call: &Call, is_public: Option<bool>) -> Result<String, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    Ok(acl::to_xml(display_name(&settings.owner), is_public.unwrap_or(settings.is_public)))
}

pub(crate) async fn ownership(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    if !gateway.buckets.settings(&call.bucket).await?.forbids_acls {
        let why = "the bucket has no ownershipControls";
        return Err(S3Error::new(StatusCode::NOT_FOUND, "OwnershipControlsNotFoundError", why));
    }
    Ok(Xml::document("OwnershipControls", true, |xml| {
        xml.within("Rule", |xml| {
            xml.text("ObjectOwnership", acl::OWNER_ENFORCED);
        });
    }))
}

pub(crate) async fn delete_ownership(gateway: &Gateway, call: &Call) -> Result<(), S3Error> {
    gateway.buckets.change(call.client(), &call.bucket, |settings| settings.forbids_acls = false).await
}

/// Refuses a request if `header` names an expected owner, and the bucket belongs to somebody else.
pub(crate) async fn check_owner(
    gateway: &Gateway,
    headers: &HeaderMap,
    header: &str,
    bucket: &str,
) -> Result<(), S3Error> {
    let Some(expected) = headers.get(header).filter(|owner| !owner.is_empty()) else { return Ok(()) };
    let settings = gateway.buckets.settings(bucket).await?;
    if expected.as_bytes() == display_name(&settings.owner).as_bytes() {
        return Ok(());
    }
    Err(S3Error::denied(format!("the bucket does not belong to {header}")))
}

/// Writes the owner of a bucket or object.
pub(crate) fn owner(xml: &mut Xml, owner: &str) {
    xml.text("ID", display_name(owner)).text("DisplayName", display_name(owner));
}

/// The owner's name as clients see it. The token has no name, but clients expect one.
pub(crate) fn display_name(owner: &str) -> &str {
    if owner.is_empty() { "gossamer" } else { owner }
}

pub(crate) async fn put_tags(gateway: &Gateway, call: &Call, content: Content) -> Result<(), S3Error> {
    let tags = document(gateway, call, content, |document| tags::read(document, MAX_BUCKET_TAGS)).await?;
    let tags: Vec<_> = tags.into_iter().map(|tag| (tag.name, tag.value)).collect();
    let change = |settings: &mut Settings| settings.tags.clone_from(&tags);
    gateway.buckets.change(call.client(), &call.bucket, change).await
}

pub(crate) async fn tags(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    if settings.tags.is_empty() {
        return Err(S3Error::new(StatusCode::NOT_FOUND, "NoSuchTagSet", "the bucket has no tags"));
    }
    Ok(tags::to_xml(&checked_tags(settings.tags.clone(), MAX_BUCKET_TAGS)?))
}

pub(crate) async fn delete_tags(gateway: &Gateway, call: &Call) -> Result<(), S3Error> {
    let change = |settings: &mut Settings| settings.tags.clear();
    gateway.buckets.change(call.client(), &call.bucket, change).await
}
