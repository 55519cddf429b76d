//! Headers that a URL has as parameters. SDKs move them there when they sign a URL, so that its user need not send them.

use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};

use crate::body::checksum::Algorithm;
use crate::error::S3Error;
use crate::text::Query;

/// Headers that Signature 2 covers, besides those of Amazon.
const SIGNED_BY_V2: [&str; 2] = ["content-md5", "content-type"];
/// Further headers that count as parameters under Signature 4, which covers the whole query.
const SIGNED_BY_V4: [&str; 6] = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "if-match",
    "if-none-match",
];

/// Adds the headers before Signature 2 is checked, which covers them as headers.
pub(super) fn add_for_v2(query: &Query, headers: &mut HeaderMap) -> Result<(), S3Error> {
    for (name, value) in in_query(query, &[])? {
        headers.entry(name).or_insert(value);
    }
    Ok(())
}

/// Adds the headers after Signature 4 was checked. The user of the URL cannot replace them, except for the type, which browsers choose.
pub(super) fn add_for_v4(query: &Query, headers: &mut HeaderMap) -> Result<(), S3Error> {
    for (name, value) in in_query(query, &SIGNED_BY_V4)? {
        // SDKs sign the checksum of an empty content, because they do not know the right one yet.
        let is_placeholder = Algorithm::from_header(name.as_str()).is_some_and(|kind| value == kind.of(b""));
        let is_chosen = name == CONTENT_TYPE && headers.contains_key(&name);
        if !is_placeholder && !is_chosen {
            headers.insert(name, value);
        }
    }
    Ok(())
}

fn in_query(query: &Query, further: &[&str]) -> Result<Vec<(HeaderName, HeaderValue)>, S3Error> {
    let mut found = Vec::new();
    for (name, value) in query.pairs() {
        let name = name.to_ascii_lowercase();
        if name.starts_with("x-amz-") || SIGNED_BY_V2.iter().chain(further).any(|known| *known == name) {
            found.push(crate::text::as_header(&name, value)?);
        }
    }
    Ok(found)
}
