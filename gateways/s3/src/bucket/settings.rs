//! Requests about the settings of a bucket.

use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1;
use gossamer_s3_policy::Acl;
use hyper::{HeaderMap, Response, StatusCode};

use super::{Settings, region};
use crate::acl;
use crate::answer::{status, with_header};
use crate::body::{Content, document};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::properties::{MAX_BUCKET_TAGS, checked_tags};
use crate::object::tags;
use crate::text::value;
use crate::xml::{self, Xml};

/// Says that a bucket exists, and in which region.
pub(crate) async fn head(gateway: &Gateway, call: &Call) -> Result<Response<Body>, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    Ok(with_header(status(StatusCode::OK), "x-amz-bucket-region", &region::find(gateway, &settings)))
}

pub(crate) async fn location(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    let location = region::find_location(gateway, &settings);
    Ok(Xml::document("LocationConstraint", true, |xml| xml.content(&location)))
}

/// The list that a request gives the bucket or object: by a header, or else by a document.
pub(crate) async fn requested_acl(gateway: &Gateway, call: &Call, content: Content) -> Result<Acl, S3Error> {
    let headers = &call.parts.headers;
    // A list like `bucket-owner-read` takes the place of a public one, too.
    let named = acl::named(headers)?.or_else(|| value(headers, acl::HEADER).map(|_| Acl::Private));
    let settings = gateway.buckets.settings(&call.bucket).await?;
    let read = move |document: &[u8]| match (named, acl::read(document, display_name(&settings.owner))) {
        (Some(named), _) if document.is_empty() => Ok(named),
        (Some(named), Ok(sent)) if named != sent => {
            Err(S3Error::request("x-amz-acl and the document disagree"))
        }
        (_, sent) => sent,
    };
    let acl = document(gateway, call, content, read).await?;
    let access = &gateway.buckets.current(&call.bucket).await?.access;
    acl::check_allowed(access, acl)?;
    acl::check_obeyed(access, acl).map(|()| acl)
}

pub(crate) async fn put_acl(gateway: &Gateway, call: &Call, content: Content) -> Result<(), S3Error> {
    let acl = requested_acl(gateway, call, content).await?;
    let change = |settings: &mut Settings| {
        acl::check_allowed(&settings.access, acl).map(|()| settings.access.set_acl(acl, call.key_name()))
    };
    gateway.buckets.try_change(call.client(), &call.bucket, change).await
}

/// The access control list in effect for a bucket or object.
pub(crate) async fn acl(
    gateway: &Gateway,
    call: &Call,
    object: Option<&v1::Object>,
) -> Result<String, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    Ok(acl::to_xml(display_name(&settings.owner), settings.access.acl(object)))
}

pub(crate) async fn ownership(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    if !gateway.buckets.settings(&call.bucket).await?.access.forbids_acls {
        let why = "the bucket has no ownershipControls";
        return Err(S3Error::new(StatusCode::NOT_FOUND, "OwnershipControlsNotFoundError", why));
    }
    Ok(Xml::document("OwnershipControls", true, |xml| {
        xml.within("Rule", |xml| {
            xml.text("ObjectOwnership", acl::OWNER_ENFORCED);
        });
    }))
}

pub(crate) async fn put_ownership(gateway: &Gateway, call: &Call, content: Content) -> Result<(), S3Error> {
    let read = |document: &[u8]| {
        xml::read(document, "OwnershipControls", |root| {
            xml::check_elements(root, &["Rule"], &[])?;
            xml::all(root, "Rule")
                .find_map(|rule| xml::text(rule, "ObjectOwnership"))
                .ok_or_else(S3Error::xml)
        })
    };
    if document(gateway, call, content, read).await? != acl::OWNER_ENFORCED {
        return Err(S3Error::unsupported(
            "ownership but BucketOwnerEnforced: delete the controls to allow lists",
        ));
    }
    gateway.buckets.try_change(call.client(), &call.bucket, forbid_acls).await
}

pub(super) fn forbid_acls(settings: &mut Settings) -> Result<(), S3Error> {
    if settings.access.stored_acl() != Acl::Private {
        let why = "a bucket with BucketOwnerEnforced cannot have a public access control list";
        return Err(S3Error::new(StatusCode::BAD_REQUEST, "InvalidBucketAclWithObjectOwnership", why));
    }
    settings.access.forbids_acls = true;
    Ok(())
}

pub(crate) async fn delete_ownership(gateway: &Gateway, call: &Call) -> Result<(), S3Error> {
    gateway.buckets.change(call.client(), &call.bucket, |settings| settings.access.forbids_acls = false).await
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
