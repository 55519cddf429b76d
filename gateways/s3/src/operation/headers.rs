//! Headers that change the meaning of a request. The parameters of a URL and the fields of a form that stand for headers are checked here,
//! too.

use hyper::{HeaderMap, Method};

use super::Operation::{self, *};
use crate::acl;
use crate::error::S3Error;
use crate::lock::headers::{BUCKET_ENABLED, BYPASS, LEGAL_HOLD, MODE, UNTIL};

/// Beginnings of headers by which a change asks for a feature that the gateway lacks, and the name of the feature.
const MISSING_FEATURES: &[(&str, &str)] = &[
    ("x-amz-confirm-remove-self-bucket-access", "policies that an owner cannot change"),
    ("x-amz-rename-source", "renaming by S3: copy and delete"),
    ("x-amz-write-offset-bytes", "writes that append to an object"),
    ("x-amz-meta-snowball-auto-extract", "unpacking of archives"),
    ("x-minio-force-delete", "forced deletion: delete each object"),
    ("x-minio-source-", "replication from MinIO"),
];
/// Beginnings of headers that a change obeys, and that have one value in ASCII.
const SINGLE_VALUED: &[&str] = &[
    "content-md5",
    "x-amz-acl",
    "x-amz-bucket-object-lock-",
    "x-amz-checksum-",
    "x-amz-mp-object-size",
    "x-amz-object-lock-",
    "x-amz-storage-class",
    "x-amz-trailer",
];
/// Headers that a change must not send empty: without them, it would do more than was meant.
const NEVER_EMPTY: &[&str] = &[
    "content-range",
    "x-amz-copy-source-range",
    "x-amz-expected-bucket-owner",
    "x-amz-rename-source",
    "x-amz-source-expected-bucket-owner",
    "x-amz-write-offset-bytes",
];

/// Refuses headers that the operation would not obey.
pub(crate) fn check(operation: Operation, method: &Method, headers: &HeaderMap) -> Result<(), S3Error> {
    for (name, sent) in headers {
        let (name, value) = (name.as_str(), String::from_utf8_lossy(sent.as_bytes()));
        let is_change = !method.is_safe();
        if is_change {
            check_condition(operation, name)?;
            let is_single = SINGLE_VALUED.iter().any(|begin| name.starts_with(begin));
            if is_single && !value.is_ascii() {
                return Err(S3Error::invalid(format!("the header {name} is not ASCII")));
            }
            let is_single = is_single || name.starts_with("if-") || name.starts_with("x-amz-copy-source");
            if is_single && headers.get(name) != Some(sent) {
                return Err(S3Error::invalid(format!("the header {name} has two values")));
            }
        }
        let needs_value = is_change && NEVER_EMPTY.contains(&name);
        if needs_value && value.is_empty() {
            return Err(S3Error::invalid(format!("the header {name} is empty")));
        }
        // Clients also send the options that are turned off.
        if !needs_value && (value.is_empty() || value.eq_ignore_ascii_case("false")) {
            continue;
        }
        check_encryption(operation, name)?;
        check_value(operation, name, &value)?;
        if is_change {
            check_lock(operation, name)?;
        }
        let missing = MISSING_FEATURES.iter().find(|(begin, _)| is_change && name.starts_with(begin));
        if let Some((_, feature)) = missing {
            return Err(S3Error::unsupported(feature));
        }
    }
    Ok(())
}

/// Refuses a change with a condition that it would not check.
fn check_condition(operation: Operation, name: &str) -> Result<(), S3Error> {
    let writes = matches!(
        operation,
        PutObject | CopyObject | CreateMultipartUpload | UploadPart | CompleteMultipartUpload
    );
    let is_obeyed = match name {
        "if-match" => writes || operation == DeleteObject,
        "if-none-match" => writes,
        "x-amz-if-match-size" | "x-amz-if-match-last-modified-time" => operation == DeleteObject,
        "x-amz-if-match-initiated-time" => operation == AbortMultipartUpload,
        "if-modified-since" | "if-unmodified-since" | "x-amz-object-if-match" => false,
        _ => !name.starts_with("x-amz-if-"),
    };
    if is_obeyed { Ok(()) } else { Err(S3Error::unsupported(&format!("condition {name} for {operation}"))) }
}

/// Refuses a change that asks for a lock which it would not set.
fn check_lock(operation: Operation, name: &str) -> Result<(), S3Error> {
    let is_obeyed = match name {
        MODE | UNTIL | LEGAL_HOLD => {
            matches!(operation, PutObject | PostObject | CopyObject | CreateMultipartUpload)
                || matches!(operation, UploadPart | UploadPartCopy | CompleteMultipartUpload)
        }
        BUCKET_ENABLED => operation == CreateBucket,
        _ => !name.starts_with("x-amz-object-lock-"),
    };
    if is_obeyed { Ok(()) } else { Err(S3Error::unsupported(&format!("header {name} for {operation}"))) }
}

fn check_encryption(operation: Operation, name: &str) -> Result<(), S3Error> {
    let is_of_source = name.starts_with("x-amz-copy-source-server-side-encryption");
    if !is_of_source && !name.starts_with("x-amz-server-side-encryption") {
        return Ok(());
    }
    match operation {
        PutObject | PostObject | CopyObject | CreateMultipartUpload | CreateBucket if !is_of_source => {
            Err(S3Error::no_encryption())
        }
        GetObject
        | HeadObject
        | GetObjectAttributes
        | CopyObject
        | UploadPart
        | UploadPartCopy
        | ListParts
        | CompleteMultipartUpload => {
            Err(S3Error::request(format!("{name} does not apply: the object is not encrypted by the server")))
        }
        _ => Ok(()),
    }
}

fn check_value(operation: Operation, name: &str, value: &str) -> Result<(), S3Error> {
    let one_of = |known: &[&str]| {
        if known.contains(&value) {
            return Ok(());
        }
        Err(S3Error::invalid(format!("{name} has to be {}", known.join(" or "))))
    };
    match (operation, name) {
        (_, "x-minio-extract") => Err(S3Error::unsupported("reads within archives")),
        (_, "transfer-encoding") if !value.eq_ignore_ascii_case("chunked") => {
            Err(S3Error::unsupported("transfer encoding but chunked"))
        }
        // The piece would replace the whole object.
        (PutObject | PostObject, "content-range") if is_whole(value) => Ok(()),
        (PutObject | PostObject | CopyObject | DeleteObject, "content-range" | "range") => {
            Err(S3Error::unsupported("changes to a range of an object: upload in parts"))
        }
        (CopyObject, "x-amz-copy-source-range") => {
            Err(S3Error::invalid("only a part of an upload can be copied from a range"))
        }
        (PutObject | PostObject | UploadPart | CreateBucket, _) if name.starts_with("x-amz-copy-source") => {
            Err(S3Error::invalid(format!("{name} belongs to a copy, but the request is {operation}")))
        }
        (CopyObject, "x-amz-metadata-directive" | "x-amz-tagging-directive") => one_of(&["COPY", "REPLACE"]),
        (CopyObject, "x-amz-object-annotation-directive") => one_of(&["COPY", "EXCLUDE"]),
        (_, BUCKET_ENABLED | BYPASS) if !value.eq_ignore_ascii_case("true") => one_of(&["true", "false"]),
        (_, "x-amz-checksum-type") => one_of(&["COMPOSITE", "FULL_OBJECT"]),
        (CreateBucket, acl::OWNERSHIP_HEADER) => {
            one_of(&[acl::OWNER_ENFORCED, "BucketOwnerPreferred", "ObjectWriter"])
        }
        (CreateBucket, "x-amz-bucket-namespace") if value != "global" => {
            Err(S3Error::unsupported("namespaces of buckets"))
        }
        _ => Ok(()),
    }
}

/// Whether a range like `bytes 0-9/10` covers everything.
fn is_whole(range: &str) -> bool {
    let ends = range.strip_prefix("bytes 0-").and_then(|rest| rest.split_once('/'));
    let ends = ends.and_then(|(last, size)| last.parse::<u64>().ok().zip(size.parse::<u64>().ok()));
    ends.is_some_and(|(last, size)| last.checked_add(1) == Some(size))
}
