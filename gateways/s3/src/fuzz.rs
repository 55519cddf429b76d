//! For `testing/fuzz/` only: reads bodies, documents and texts of requests, and writes what it has read.

use bytes::Bytes;
use futures_util::stream;
use http_body_util::StreamBody;
use hyper::body::{Body, Frame};

use crate::address::Address;
use crate::address::hosts::{Host, Hosts, dotted_name};
use crate::auth::Payload;
use crate::body::Content;
use crate::bucket::{block, cors};
use crate::lock::documents as lock;
use crate::object::properties::MAX_BUCKET_TAGS;
use crate::object::tags;
use crate::operation::{self, Operation};
use crate::rights::Need;
use crate::text::{Query, encode, encode_path, read_http_date, signed_time, signing_time};
use crate::upload::complete;
use crate::version::{self, configuration as versioning};
use crate::xml::{self, Xml};
use crate::{acl, lifecycle};

/// Names with their values.
pub type Pairs = Vec<(String, String)>;

/// The content and the trailers of a body in chunks, as SDKs send it. None if it is refused.
pub async fn chunked(pieces: Vec<Bytes>) -> Option<(Vec<u8>, Pairs)> {
    let mut content = Content::new(body(pieces), Payload::Chunked(None));
    let all = rest(&mut content).await?;
    Some((all, content.trailers))
}

/// The fields of a form, as browsers send it, the name of its file and the content. None if it is refused.
pub async fn form(pieces: Vec<Bytes>, boundary: &str) -> Option<(Pairs, String, Vec<u8>)> {
    let mut content = Content::new(body(pieces), Payload::Unsigned);
    let (fields, name) = content.fields(boundary).await.ok()?;
    Some((fields, name, rest(&mut content).await?))
}

fn body(pieces: Vec<Bytes>) -> impl Body<Data = Bytes> + Unpin {
    StreamBody::new(stream::iter(pieces.into_iter().map(|piece| Ok::<_, !>(Frame::data(piece)))))
}

async fn rest(content: &mut Content<impl Body<Data = Bytes> + Unpin>) -> Option<Vec<u8>> {
    let mut rest = Vec::new();
    while let Some(piece) = content.next().await.ok()? {
        rest.extend_from_slice(&piece);
    }
    Some(rest)
}

/// Reads a document and writes what it says. None if it is refused.
type Rewrite = fn(&[u8]) -> Option<String>;

/// Returns whether tags, access control lists, locks and the settings of buckets are the same after they were written and read again, and
/// whether the parts of an upload are in order. Refusing the document is fine, too.
pub fn is_document_kept(document: &[u8]) -> bool {
    // The first round trip makes the document canonical; the second must change nothing.
    let rewrites: [Rewrite; 9] = [
        |document| block::read(document).ok().map(block::to_xml),
        |document| versioning::read(document).ok().map(versioning::to_xml),
        |document| lock::read_configuration(document).ok().map(lock::configuration),
        |document| lock::read_retention(document).ok().map(lock::retention),
        |document| lock::read_legal_hold(document).ok().map(lock::legal_hold),
        |document| Some(tags::to_xml(&tags::read(document, MAX_BUCKET_TAGS).ok()?)),
        |document| Some(acl::to_xml("anna", acl::read(document, "anna").ok()?)),
        |document| Some(cors::to_xml(&cors::read(document).ok()?)),
        |document| Some(lifecycle::to_xml(&lifecycle::read(document).ok()?)),
    ];
    let parts = complete::read(document).unwrap_or_default();
    rewrites.iter().all(|rewrite| rewrite(document).is_none_or(|once| rewrite(once.as_bytes()) == Some(once)))
        && parts.windows(2).all(|two| two[0].number < two[1].number)
}

/// The key that a client reads after it was written into a document. None if XML cannot have it.
pub fn key_in_document(key: &str) -> Option<String> {
    let document = Xml::document("Object", true, |xml| {
        xml.text("Key", key);
    });
    let read = xml::read(document.as_bytes(), "Object", |object| Ok(xml::text(object, "Key")));
    assert!(read.is_ok(), "the document is not valid");
    read.ok()?.filter(|_| key.chars().all(xml::can_have))
}

/// Returns whether, with any method, this path and query change nothing without a key, and never replace or delete a whole bucket or
/// object once a subresource is added.
pub fn is_operation_safe(target: &str) -> bool {
    use Operation::*;
    let parse = |method: &str, added: Option<&str>| {
        let parts = hyper::Request::builder().method(method).uri(target).body(()).ok()?.into_parts().0;
        let mut query = Query::parse(parts.uri.query().unwrap_or_default()).ok()?;
        query.0.extend(added.map(|name| (name.to_owned(), String::new())));
        operation::parse(&parts, &Address::in_path(parts.uri.path()).ok()?, &query).ok()
    };
    ["PUT", "POST", "DELETE"].into_iter().all(|method| {
        let need = parse(method, None).map(Operation::need);
        let is_whole = |added| {
            matches!(
                parse(method, Some(added)),
                Some(PutObject | CopyObject | DeleteObject | CreateBucket | DeleteBucket)
            )
        };
        need != Some(Need::Nothing) && !["acl", "website", "partNumber", "invented"].into_iter().any(is_whole)
    })
}

/// The bucket that a `Host` header names below `domain`.
pub fn bucket_in_host(header: &str, domain: &str) -> Option<String> {
    match Hosts::new(domain, Default::default()).classify(&dotted_name(header)?) {
        Host::Bucket(bucket) => Some(bucket.to_owned()),
        _ => None,
    }
}

/// Returns whether a path, a query, a date and a version id are the same after they were written and read again, or are refused.
pub fn is_text_kept(text: &str) -> bool {
    let path = Address::in_path(text).ok().is_none_or(|address| {
        let path = format!("/{}/{}", encode(&address.bucket), encode_path(&address.key));
        Address::in_path(&path).is_ok_and(|again| again == address)
    });
    let query = Query::parse(text).ok().is_none_or(|Query(pairs)| {
        let written: Vec<String> =
            pairs.iter().map(|(name, value)| format!("{}={}", encode(name), encode(value))).collect();
        Query::parse(&written.join("&")).is_ok_and(|again| again.0 == pairs)
    });
    let date = read_http_date(text).is_none_or(|date| {
        let seconds = signing_time(text).and_then(|signed| signed_time(&signed));
        seconds.is_some_and(|seconds| 1000 * seconds == date)
    });
    path && query && date && version::read_id(text).ok().is_none_or(|id| version::id_text(id) == text)
}
