//! `CopyObject`. The new object consists of the chunks of the old one.

use gossamer_client::{Attributes, Object, ObjectOptions, Stored};
use gossamer_proto::v1::{self, Property, Written};
use hyper::HeaderMap;

use super::properties::{attributes, etag_of, given, is_hidden, own_acl, set_acl};
use super::{class, conditions, get, stored};
use crate::body::checksum::Algorithm;
use crate::bucket::settings;
use crate::call::{Call, names};
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::text::iso_time;
use crate::xml::Xml;

pub(crate) async fn copy(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let name = call.name();
    gateway.buckets.settings(&call.bucket).await?;
    let (mut etag, written) = match source(gateway, call).await {
        Ok(object) => {
            let etag = etag_of(&object);
            let Stored { version, modified_ms, .. } = store(gateway, call, object).await?;
            (etag, Written { version, modified_ms })
        }
        Err(error) => (String::new(), call.first_outcome(&name, error).await?),
    };
    if !call.is_first() {
        // An earlier attempt may have copied what the source had then.
        let copied = gateway.accounts.member().find_object(&name).await?;
        let copied = copied.filter(|copied| copied.info.version == written.version);
        etag = copied.map_or_else(String::new, |copied| etag_of(&copied));
    }
    Ok(result("CopyObjectResult", &etag, written.modified_ms))
}

async fn store(gateway: &Gateway, call: &Call, object: Object) -> Result<Stored, S3Error> {
    let (headers, name) = (&call.parts.headers, call.name());
    let is =
        |name: &str, value: &str| headers.get(name).is_some_and(|given| given.as_bytes() == value.as_bytes());
    let replaces = is("x-amz-metadata-directive", "REPLACE");
    let replaces_tags = is("x-amz-tagging-directive", "REPLACE");
    let is_changed = replaces || replaces_tags || headers.contains_key(class::HEADER);
    if object.info.name == name && !is_changed {
        let why = "an object can be copied to itself only if its metadata, tags or storage class change";
        return Err(S3Error::request(why));
    }
    let now = given(headers)?;
    let all = if replaces {
        with_checksum(now.headers, &object)
    } else {
        let kept = object.given.headers.iter().filter(|property| !is_own(property)).cloned();
        kept.chain(now.headers.into_iter().filter(is_own)).collect()
    };
    let mut new = v1::Object {
        headers: all,
        tags: if replaces_tags { now.tags } else { object.given.tags.clone() },
        etag: object.given.etag.clone(),
        ..Default::default()
    };
    // In a public bucket, the copy of a private object would otherwise be public.
    if own_acl(&new).is_none() && own_acl(&object.given) == Some(false) {
        set_acl(&mut new, false);
    }
    // Metadata can set the time, but has no executable bit.
    let executable = object.info.attributes.is_some_and(|old| old.executable);
    let attributes = attributes(&new).map(|set| Attributes { executable, ..set }).or(object.info.attributes);
    let condition = conditions::of_write(call.client(), &name, headers, call.is_first()).await?;
    let options = ObjectOptions { condition, attributes, operation: call.operation(&name) };
    stored::store_again(gateway, call, object, &new, options).await
}

/// What was copied, and when. The ETag is empty if the copy was replaced since.
pub(crate) fn result(root: &str, etag: &str, modified_ms: u64) -> String {
    Xml::document(root, true, |xml| {
        if !etag.is_empty() {
            xml.text("ETag", format!("\"{etag}\""));
        }
        xml.text("LastModified", iso_time(modified_ms));
    })
}

/// The object that `x-amz-copy-source` names, if the request's conditions on it hold.
pub(crate) async fn source(gateway: &Gateway, call: &Call) -> Result<Object, S3Error> {
    let headers = &call.parts.headers;
    let source =
        headers.get("x-amz-copy-source").map_or(Ok(""), |source| std::str::from_utf8(source.as_bytes()));
    let source = source.map_err(|_| S3Error::invalid("the header x-amz-copy-source is not UTF-8"))?;
    let (path, version) = source.split_once("?versionId=").unwrap_or((source, "null"));
    if version != "null" {
        return Err(S3Error::unsupported("versions of objects"));
    }
    let (bucket, key) = names(path)?;
    if key.is_empty() {
        return Err(S3Error::invalid("x-amz-copy-source has to be BUCKET/KEY"));
    }
    settings::check_owner(gateway, call, "x-amz-source-expected-bucket-owner", &bucket).await?;
    let object = get::look_up_at(gateway, call, (&bucket, &key), true).await?;
    conditions::check_read(headers, "x-amz-copy-source-", &object)?;
    Ok(object)
}

/// Whether a property belongs to one object only and is not copied, like the access control list and the storage class.
fn is_own(property: &Property) -> bool {
    is_hidden(property) || class::is_class(property)
}

/// Adds the object's checksum to the new headers: the content keeps it even if its metadata is replaced.
fn with_checksum(mut headers: Vec<Property>, object: &Object) -> Vec<Property> {
    let is_checksum = |header: &&Property| Algorithm::from_name(&header.name).is_some();
    headers.extend(object.given.headers.iter().filter(is_checksum).cloned());
    headers
}

/// Whether a request copies instead of bringing content.
pub(crate) fn is_copy(headers: &HeaderMap) -> bool {
    headers.contains_key("x-amz-copy-source")
}
