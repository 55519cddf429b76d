//! The parameters of a query.

use gossamer_proto::history::VersionId;
use hyper::Method;
use hyper::http::request::Parts;

use super::Operation::{self, *};
use crate::bucket::list::ListApi;
use crate::bucket::unset::Unset;
use crate::error::S3Error;
use crate::text::Query;
use crate::version::{PARAMETER as VERSION, read_id};

/// Parameters that name a part of a bucket or an object, besides the settings that are [`Unset`].
const SUBRESOURCES: &[&str] = &[
    "acl",
    "attributes",
    "cors",
    "delete",
    "legal-hold",
    "lifecycle",
    "location",
    "object-lock",
    "ownershipControls",
    "partNumber",
    "policy",
    "policyStatus",
    "publicAccessBlock",
    "retention",
    "tagging",
    "uploadId",
    "uploads",
    "versioning",
    "versions",
];
/// Parameters of operations that the gateway does not have.
const UNSUPPORTED: &[&str] = &[
    "abac",
    "annotation",
    "annotationName",
    "default-storage-class",
    "max-directory-buckets",
    "metadataAnnotationTable",
    "metadataConfiguration",
    "metadataInventoryTable",
    "metadataJournalTable",
    "metadataTable",
    "renameObject",
    "restore",
    "select",
    "select-type",
    "torrent",
    // Of Ceph.
    "append",
    // Of MinIO.
    "events",
    "lambdaArn",
    "replication-check",
    "replication-metrics",
    "replication-reset",
    "replication-reset-cancel",
    "replication-reset-status",
];
/// The same, but only without a value. With one, applications use these words in links for their own ends.
const UNSUPPORTED_WITHOUT_VALUE: &[&str] = &["part", "session"];
/// Parameters that say what a list has.
const OF_LISTS: &[&str] = &[
    "bucket-region",
    "continuation-token",
    "delimiter",
    "encoding-type",
    "fetch-owner",
    "key-marker",
    "list-type",
    "marker",
    "max-buckets",
    "max-keys",
    "max-parts",
    "max-uploads",
    "part-number-marker",
    "prefix",
    "start-after",
    "upload-id-marker",
    "version-id-marker",
];
/// Beginnings of parameters that stand for headers, or that AWS leaves to applications.
const HEADER_PREFIXES: &[&str] = &["x-", "response-", "content-", "cache-control"];

/// The subresources that a query names, sorted.
pub(super) fn subresources(query: &Query) -> Result<Vec<&str>, S3Error> {
    let mut found = Vec::new();
    for (name, value) in query.pairs() {
        if UNSUPPORTED.contains(&name) || (value.is_empty() && UNSUPPORTED_WITHOUT_VALUE.contains(&name)) {
            return Err(no_operation(name));
        }
        if is_subresource(name) && !found.contains(&name) {
            found.push(name);
        }
    }
    found.sort_unstable();
    Ok(found)
}

fn is_subresource(name: &str) -> bool {
    SUBRESOURCES.contains(&name) || Unset::named(name).is_some()
}

/// Refuses parameters which show that the sender means something else than the operation will do.
pub(super) fn check(operation: Operation, parts: &Parts, query: &Query) -> Result<(), S3Error> {
    let method = &parts.method;
    let is_bare = |name| parts.uri.query().unwrap_or_default().split('&').any(|sent| sent == name);
    for (name, value) in query.pairs() {
        let is_known = name == VERSION || is_subresource(name) || OF_LISTS.contains(&name);
        if is_known && query.get(name) != Some(value) {
            return Err(S3Error::invalid(format!("the parameter {name} has two values")));
        }
        match name {
            // Some clients send it with every read. In a change, a script may have lost the id of an old version.
            VERSION | "version-id-marker" if value.is_empty() && method.is_safe() => {}
            VERSION | "version-id-marker" => check_version(operation, name, value)?,
            "x-id" => check_name(operation, value)?,
            _ if OF_LISTS.contains(&name) => check_of_list(operation, method, name, value)?,
            _ if is_known => {}
            // Links to objects have all kinds of parameters, to get past caches or to be counted.
            _ if matches!(operation, GetObject | HeadObject) => {}
            // A change is refused even so, because some clients write each subresource with an equals sign.
            _ if method.is_safe() && value.is_empty() && !is_bare(name) => {}
            _ => check_unknown(name, value)?,
        }
    }
    Ok(())
}

/// Refuses an id that is invalid, or that the operation would ignore. Clients may send `null` with any request.
fn check_version(operation: Operation, name: &str, id: &str) -> Result<(), S3Error> {
    let is_obeyed =
        if name == VERSION { operation.takes_version() } else { operation == ListObjects(ListApi::Versions) };
    if read_id(id)? != VersionId::Null && !is_obeyed {
        return Err(S3Error::invalid(format!("{operation} has no parameter {name}")));
    }
    Ok(())
}

/// Some SDKs name the operation. It is another one if the request has lost its bucket, an empty `uploadId`, or the source of its copy.
fn check_name(operation: Operation, named: &str) -> Result<(), S3Error> {
    let is_mistaken = match operation {
        ListBuckets | CreateBucket | DeleteBucket | DeleteObject => named != operation.to_string(),
        ListObjects(_) => matches!(named, "GetObject" | "ListBuckets"),
        GetObject => named == "ListParts",
        PutObject => matches!(named, "CopyObject" | "UploadPart" | "UploadPartCopy"),
        UploadPart => named.contains("Copy"),
        _ => false,
    };
    if is_mistaken {
        return Err(S3Error::request(format!("x-id says {named}, but the request is {operation}")));
    }
    Ok(())
}

fn check_of_list(operation: Operation, method: &Method, name: &str, value: &str) -> Result<(), S3Error> {
    let is_misplaced = match operation {
        ListBuckets if ["bucket-region", "continuation-token", "max-buckets", "prefix"].contains(&name) => {
            false
        }
        // The client would take the list of buckets for an empty list of objects.
        ListBuckets => return Err(S3Error::no_bucket_named()),
        _ if value.is_empty() => false,
        // A list that ignored its start would never end.
        ListObjects(api) => match name {
            "marker" => api != ListApi::V1,
            "continuation-token" | "start-after" => api != ListApi::V2,
            "key-marker" => api != ListApi::Versions,
            _ => false,
        },
        GetObject | HeadObject => name == "list-type",
        _ => !method.is_safe() && name != "encoding-type",
    };
    if is_misplaced {
        return Err(S3Error::invalid(format!("{operation} has no parameter {name}")));
    }
    Ok(())
}

fn check_unknown(name: &str, value: &str) -> Result<(), S3Error> {
    // `DELETE /bucket/key?uploadid=…` must not delete the object.
    let mut selectors = [VERSION, "uploadId", "partNumber"].into_iter();
    if let Some(meant) = selectors.find(|known| known.eq_ignore_ascii_case(name)) {
        return Err(S3Error::invalid(format!("the parameter {name} is spelled {meant}")));
    }
    // S3 and its extensions name each new operation by a word without a value.
    let lower = name.to_ascii_lowercase();
    let is_word = name.starts_with(|letter: char| letter.is_ascii_alphabetic());
    if is_word && value.is_empty() && !HEADER_PREFIXES.iter().any(|prefix| lower.starts_with(prefix)) {
        return Err(no_operation(name));
    }
    Ok(())
}

fn no_operation(parameter: &str) -> S3Error {
    S3Error::unsupported(&format!("operation with the parameter {parameter}"))
}
