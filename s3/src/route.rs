//! Finds out what a request asks for.

use gossamer_proto::channel::{Body, full};
use hyper::header::{CONTENT_TYPE, HeaderValue, LOCATION};
use hyper::{Method, Response, StatusCode};

use crate::body::Content;
use crate::bucket::list::{self, ListApi};
use crate::bucket::{cors, make, settings};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::properties::own_acl;
use crate::object::{copy, delete, describe, get, post, put, tags};
use crate::xml::Xml;
use crate::{lifecycle, upload};

/// Settings of buckets that the gateway does not have, and what AWS answers if they are not set.
const UNSUPPORTED_SETTINGS: [(&str, &str); 7] = [
    ("encryption", "ServerSideEncryptionConfigurationNotFoundError"),
    ("object-lock", "ObjectLockConfigurationNotFoundError"),
    ("ownershipControls", "OwnershipControlsNotFoundError"),
    ("policy", "NoSuchBucketPolicy"),
    ("publicAccessBlock", "NoSuchPublicAccessBlockConfiguration"),
    ("replication", "ReplicationConfigurationNotFoundError"),
    ("website", "NoSuchWebsiteConfiguration"),
];
/// Parameters of operations that the gateway does not support. Without this list, many such requests would be taken for a plain PUT or
/// DELETE of the object or bucket. `append` is an extension of Ceph.
const UNSUPPORTED_PARAMETERS: [&str; 21] = [
    "abac",
    "accelerate",
    "analytics",
    "annotation",
    "append",
    "default-storage-class",
    "intelligent-tiering",
    "inventory",
    "logging",
    "metadataAnnotationTable",
    "metadataConfiguration",
    "metadataInventoryTable",
    "metadataJournalTable",
    "metadataTable",
    "metrics",
    "notification",
    "renameObject",
    "requestPayment",
    "restore",
    "select",
    "torrent",
];

/// Parameters that name a part of a bucket or an object, besides [`UNSUPPORTED_SETTINGS`].
const SUBRESOURCES: [&str; 13] = [
    "acl",
    "attributes",
    "cors",
    "delete",
    "lifecycle",
    "location",
    "partNumber",
    "policyStatus",
    "tagging",
    "uploadId",
    "uploads",
    "versioning",
    "versions",
];

/// The region of buckets that were created without one.
const DEFAULT_REGION: &str = "us-east-1";

/// Parameters of object locks. AWS has them only for buckets that were created with locks.
const LOCK_PARAMETERS: [&str; 2] = ["legal-hold", "retention"];
/// What AWS answers for a bucket without object locks.
const NO_LOCK_MESSAGE: &str = "the bucket has no object lock";

/// Parameters of operations on objects that always need a signature, also in public buckets.
const SIGNED_ONLY_PARAMETERS: [&str; 5] = ["acl", "attributes", "tagging", "uploadId", "uploads"];

/// Carries out a request.
pub(crate) async fn carry_out(
    gateway: &Gateway,
    call: &Call,
    content: Content,
) -> Result<Response<Body>, S3Error> {
    let is_read = matches!(call.parts.method, Method::GET | Method::HEAD);
    let is_inner = !call.key.is_empty() && SIGNED_ONLY_PARAMETERS.iter().any(|name| call.query.has(name));
    if call.requester.account.is_none() && (!is_read || is_inner) {
        let makes_bucket = call.parts.method == Method::PUT && call.key.is_empty();
        if !call.bucket.is_empty() && !makes_bucket {
            gateway.buckets.settings(&call.bucket).await?;
        }
        // Only buckets take forms.
        if !is_inner && post::boundary(&call.parts).is_some() {
            return Err(not_allowed());
        }
        return Err(S3Error::denied("the request is not signed"));
    }
    settings::check_owner(gateway, call, "x-amz-expected-bucket-owner", &call.bucket).await?;
    if let Some(missing) = UNSUPPORTED_PARAMETERS.into_iter().find(|name| call.query.has(name)) {
        return Err(S3Error::unsupported(missing));
    }
    if LOCK_PARAMETERS.iter().any(|name| call.query.has(name)) {
        return Err(S3Error::request(NO_LOCK_MESSAGE));
    }
    if call.query.get("versionId").is_some_and(|version| version != "null") {
        return Err(S3Error::unsupported("versions of objects"));
    }
    if call.bucket.is_empty() {
        return match call.parts.method {
            Method::GET => Ok(document(list::buckets(gateway, call).await?)),
            _ => Err(not_allowed()),
        };
    }
    if call.key.is_empty() {
        of_bucket(gateway, call, content).await
    } else {
        of_object(gateway, call, content).await
    }
}

async fn of_bucket(gateway: &Gateway, call: &Call, content: Content) -> Result<Response<Body>, S3Error> {
    let has = |name: &str| call.query.has(name);
    let inner = ["acl", "cors", "lifecycle", "location", "policyStatus", "tagging", "uploads", "versioning"];
    if call.requester.account.is_none() && inner.into_iter().any(has) {
        return Err(S3Error::denied("the request is not signed"));
    }
    // The gateway reads settings with its own rights, so it checks those of the key here.
    let is_head = call.parts.method == Method::HEAD;
    if call.requester.account.is_some() && (is_head || inner.into_iter().any(has)) {
        let is_public = gateway.buckets.settings(&call.bucket).await?.is_public;
        if !(is_head && is_public) {
            list::check_bucket_access(call).await?;
        }
    }
    if let Some((name, code)) = UNSUPPORTED_SETTINGS.into_iter().find(|(name, _)| has(name)) {
        gateway.buckets.settings(&call.bucket).await?;
        return match call.parts.method {
            Method::GET => {
                Err(S3Error::new(StatusCode::NOT_FOUND, code, format!("the bucket has no {name}")))
            }
            // The bucket has no such setting, which is what the client asks for.
            Method::DELETE => Ok(empty_response(StatusCode::NO_CONTENT)),
            _ if name == "object-lock" => {
                Err(S3Error::new(StatusCode::CONFLICT, "InvalidBucketState", NO_LOCK_MESSAGE))
            }
            _ => Err(S3Error::unsupported(name)),
        };
    }
    match call.parts.method {
        Method::HEAD => {
            gateway.check_public(call, &call.bucket).await?;
            gateway.buckets.settings(&call.bucket).await.map(|settings| bucket_exists(&settings.location))
        }
        Method::GET if has("acl") => settings::acl(gateway, call, None).await.map(document),
        Method::GET if has("policyStatus") => settings::policy_status(gateway, call).await.map(document),
        Method::GET if has("cors") => cors::show(gateway, call).await.map(document),
        Method::GET if has("lifecycle") => {
            lifecycle::show(gateway, call).await.map(document).map(lifecycle::with_transition_size)
        }
        Method::GET if has("tagging") => settings::tags(gateway, call).await.map(document),
        Method::GET if has("uploads") => upload::list::uploads(gateway, call).await.map(document),
        Method::GET if has("location") || has("versioning") => {
            let settings = gateway.buckets.settings(&call.bucket).await?;
            let root = if has("location") { "LocationConstraint" } else { "VersioningConfiguration" };
            let text = if has("location") { settings.location.as_str() } else { "" };
            Ok(document(Xml::document(root, true, |xml| xml.content(text))))
        }
        Method::GET => {
            let api = match call.query.get("list-type") {
                _ if has("versions") => ListApi::Versions,
                Some("2") => ListApi::V2,
                _ => ListApi::V1,
            };
            list::objects(gateway, call, api).await.map(document)
        }
        Method::PUT if has("acl") => {
            settings::put_acl(gateway, call, content).await.map(|()| empty_response(StatusCode::OK))
        }
        Method::PUT if has("cors") => {
            cors::put(gateway, call, content).await.map(|()| empty_response(StatusCode::OK))
        }
        Method::PUT if has("lifecycle") => {
            lifecycle::put(gateway, call, content).await.map(|()| empty_response(StatusCode::OK))
        }
        Method::PUT if has("tagging") => {
            settings::put_tags(gateway, call, content).await.map(|()| empty_response(StatusCode::NO_CONTENT))
        }
        Method::PUT if has("versioning") => Err(S3Error::unsupported("versions of objects")),
        Method::PUT if names_no_part(call) => {
            make::create(gateway, call, content).await?;
            let mut response = empty_response(StatusCode::OK);
            if let Ok(location) = HeaderValue::from_str(&format!("/{}", call.bucket)) {
                response.headers_mut().insert(LOCATION, location);
            }
            Ok(response)
        }
        Method::DELETE if has("cors") => {
            cors::delete(gateway, call).await.map(|()| empty_response(StatusCode::NO_CONTENT))
        }
        Method::DELETE if has("lifecycle") => {
            lifecycle::delete(gateway, call).await.map(|()| empty_response(StatusCode::NO_CONTENT))
        }
        Method::DELETE if has("tagging") => {
            settings::delete_tags(gateway, call).await.map(|()| empty_response(StatusCode::NO_CONTENT))
        }
        Method::DELETE if names_no_part(call) => {
            make::delete(gateway, call).await.map(|()| empty_response(StatusCode::NO_CONTENT))
        }
        Method::POST if has("delete") => delete::many(gateway, call, content).await.map(document),
        _ => Err(not_allowed()),
    }
}

async fn of_object(gateway: &Gateway, call: &Call, content: Content) -> Result<Response<Body>, S3Error> {
    let has = |name: &str| call.query.has(name);
    let is_copy = copy::is_copy(&call.parts.headers);
    match call.parts.method {
        Method::GET if has("acl") => {
            let object = get::look_up(gateway, call, false).await?;
            settings::acl(gateway, call, own_acl(&object.given)).await.map(document)
        }
        Method::GET if has("attributes") => describe::describe(gateway, call).await,
        Method::GET if has("tagging") => tags::show(gateway, call).await.map(document),
        Method::GET if has("uploadId") && has("part") => Err(S3Error::unsupported("reads of single parts")),
        Method::GET if has("uploadId") => upload::list::parts(call).await.map(document),
        Method::GET | Method::HEAD => get::get(gateway, call).await,
        Method::PUT if has("acl") => {
            tags::put_acl(gateway, call, content).await.map(|()| empty_response(StatusCode::OK))
        }
        Method::PUT if has("tagging") => {
            tags::put(gateway, call, content).await.map(|()| empty_response(StatusCode::OK))
        }
        Method::PUT if has("encryption") => Err(S3Error::unsupported("encryption by the server")),
        Method::PUT if has("uploadId") && is_copy => upload::part::copy(gateway, call).await.map(document),
        Method::PUT if has("uploadId") => upload::part::put(gateway, call, content).await,
        Method::PUT if names_no_part(call) && is_copy => copy::copy(gateway, call).await.map(document),
        Method::PUT if names_no_part(call) => put::put(gateway, call, content).await,
        Method::DELETE if has("tagging") => {
            tags::set(gateway, call, Vec::new()).await.map(|()| empty_response(StatusCode::NO_CONTENT))
        }
        Method::DELETE if has("uploadId") => {
            upload::abort::abort(call).await.map(|()| empty_response(StatusCode::NO_CONTENT))
        }
        Method::DELETE if names_no_part(call) => delete::one(gateway, call).await,
        Method::POST if has("uploads") => {
            let begun = document(upload::begin::begin(gateway, call).await?);
            Ok(upload::begin::with_checksum(call, begun))
        }
        Method::POST if has("uploadId") => {
            upload::complete::complete(gateway, call, content).await.map(document)
        }
        _ => Err(not_allowed()),
    }
}

/// Whether a request is for the whole bucket or object. One that names a part, such as `DELETE /bucket/key?acl`, must never replace or
/// delete the whole.
fn names_no_part(call: &Call) -> bool {
    let settings = UNSUPPORTED_SETTINGS.map(|(name, _)| name);
    !SUBRESOURCES.into_iter().chain(settings).any(|name| call.query.has(name))
}

fn not_allowed() -> S3Error {
    S3Error::new(StatusCode::METHOD_NOT_ALLOWED, "MethodNotAllowed", "the method is not allowed here")
}

fn document(xml: String) -> Response<Body> {
    let mut response = Response::new(full(xml.into()));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/xml"));
    response
}

/// Says that a bucket exists, and in which region.
fn bucket_exists(location: &str) -> Response<Body> {
    let mut response = empty_response(StatusCode::OK);
    if let Ok(region) = HeaderValue::from_str(if location.is_empty() { DEFAULT_REGION } else { location }) {
        response.headers_mut().insert("x-amz-bucket-region", region);
    }
    response
}

fn empty_response(status: StatusCode) -> Response<Body> {
    let mut response = Response::new(full(Default::default()));
    *response.status_mut() = status;
    response
}
