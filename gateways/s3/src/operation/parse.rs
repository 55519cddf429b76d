//! Recognizes the operation of a request.

use hyper::http::request::Parts;

use super::Operation::{self, *};
use super::parameters;
use crate::address::Address;
use crate::bucket::list::ListApi;
use crate::bucket::unset::Unset;
use crate::error::S3Error;
use crate::form;
use crate::object::copy::SOURCE_HEADER;
use crate::text::Query;

/// The operation of a request, if the gateway has it and obeys all of its parameters.
pub(crate) fn parse(parts: &Parts, address: &Address, query: &Query) -> Result<Operation, S3Error> {
    let method = parts.method.as_str();
    // Its parameters are those of the request that will follow.
    if method == "OPTIONS" {
        return Ok(Preflight);
    }
    let subresources = parameters::subresources(query)?;
    let operation = match (address.bucket.as_str(), address.key.as_str()) {
        ("", "") if method == "GET" && subresources.is_empty() => ListBuckets,
        ("", _) => return Err(S3Error::no_bucket_named()),
        (_, "") => of_bucket(parts, &subresources, query)?,
        _ => of_object(parts, &subresources, query)?,
    };
    parameters::check(operation, parts, query)?;
    Ok(operation)
}

fn of_bucket(parts: &Parts, subresources: &[&str], query: &Query) -> Result<Operation, S3Error> {
    Ok(match (parts.method.as_str(), subresources) {
        ("HEAD", []) => HeadBucket,
        ("PUT", []) => CreateBucket,
        ("DELETE", []) => DeleteBucket,
        ("POST", []) if form::boundary(parts).is_some() => PostObject,
        ("GET", []) => match query.value("list-type") {
            None | Some("1") => ListObjects(ListApi::V1),
            Some("2") => ListObjects(ListApi::V2),
            Some(_) => return Err(S3Error::invalid("list-type has to be 2")),
        },
        ("GET", ["versions"]) => ListObjects(ListApi::Versions),
        ("GET", ["uploads"]) => ListMultipartUploads,
        ("POST", ["delete"]) => DeleteObjects,
        ("GET", ["location"]) => GetBucketLocation,
        ("GET", ["acl"]) => GetBucketAcl,
        ("PUT", ["acl"]) => PutBucketAcl,
        ("GET", ["policy"]) => GetBucketPolicy,
        ("PUT", ["policy"]) => PutBucketPolicy,
        ("DELETE", ["policy"]) => DeleteBucketPolicy,
        ("GET", ["policyStatus"]) => GetBucketPolicyStatus,
        ("GET", ["publicAccessBlock"]) => GetPublicAccessBlock,
        ("PUT", ["publicAccessBlock"]) => PutPublicAccessBlock,
        ("DELETE", ["publicAccessBlock"]) => DeletePublicAccessBlock,
        ("GET", ["ownershipControls"]) => GetBucketOwnershipControls,
        ("PUT", ["ownershipControls"]) => PutBucketOwnershipControls,
        ("DELETE", ["ownershipControls"]) => DeleteBucketOwnershipControls,
        ("GET", ["cors"]) => GetBucketCors,
        ("PUT", ["cors"]) => PutBucketCors,
        ("DELETE", ["cors"]) => DeleteBucketCors,
        ("GET", ["lifecycle"]) => GetBucketLifecycle,
        ("PUT", ["lifecycle"]) => PutBucketLifecycle,
        ("DELETE", ["lifecycle"]) => DeleteBucketLifecycle,
        ("GET", ["tagging"]) => GetBucketTagging,
        ("PUT", ["tagging"]) => PutBucketTagging,
        ("DELETE", ["tagging"]) => DeleteBucketTagging,
        ("GET", ["versioning"]) => GetBucketVersioning,
        ("PUT", ["versioning"]) => PutBucketVersioning,
        ("GET", ["object-lock"]) => GetObjectLockConfiguration,
        ("PUT", ["object-lock"]) => PutObjectLockConfiguration,
        (method, [name]) => match (method, Unset::named(name)) {
            ("GET", Some(setting)) => GetUnset(setting),
            ("PUT", Some(setting)) => PutUnset(setting),
            ("DELETE", Some(setting)) => DeleteUnset(setting),
            _ => return Err(S3Error::not_allowed()),
        },
        _ => return Err(unmatched(subresources)),
    })
}

fn of_object(parts: &Parts, subresources: &[&str], query: &Query) -> Result<Operation, S3Error> {
    // A URL may have headers as parameters.
    let is_copy = parts.headers.contains_key(SOURCE_HEADER)
        || query.0.iter().any(|(name, _)| name.eq_ignore_ascii_case(SOURCE_HEADER));
    Ok(match (parts.method.as_str(), subresources) {
        ("GET", [] | ["partNumber"]) => GetObject,
        ("HEAD", [] | ["partNumber"]) => HeadObject,
        ("PUT", []) if is_copy => CopyObject,
        ("PUT", []) => PutObject,
        ("DELETE", []) => DeleteObject,
        ("GET", ["attributes"]) => GetObjectAttributes,
        ("GET", ["acl"]) => GetObjectAcl,
        ("PUT", ["acl"]) => PutObjectAcl,
        ("GET", ["tagging"]) => GetObjectTagging,
        ("PUT", ["tagging"]) => PutObjectTagging,
        ("DELETE", ["tagging"]) => DeleteObjectTagging,
        ("PUT", ["encryption"]) => return Err(S3Error::no_encryption()),
        ("GET", ["retention"]) => GetObjectRetention,
        ("PUT", ["retention"]) => PutObjectRetention,
        ("GET", ["legal-hold"]) => GetObjectLegalHold,
        ("PUT", ["legal-hold"]) => PutObjectLegalHold,
        ("POST", ["uploads"]) => CreateMultipartUpload,
        ("PUT", ["partNumber", "uploadId"]) if is_copy => UploadPartCopy,
        ("PUT", ["partNumber", "uploadId"]) => UploadPart,
        ("PUT", ["uploadId"]) => return Err(S3Error::invalid("partNumber is missing")),
        ("POST", ["uploadId"]) => CompleteMultipartUpload,
        ("DELETE", ["uploadId"]) => AbortMultipartUpload,
        ("GET", ["uploadId"]) => ListParts,
        _ => return Err(unmatched(subresources)),
    })
}

fn unmatched(subresources: &[&str]) -> S3Error {
    match subresources {
        [] | [_] | ["partNumber", "uploadId"] => S3Error::not_allowed(),
        _ => S3Error::invalid(format!("these parameters conflict: {}", subresources.join(", "))),
    }
}
