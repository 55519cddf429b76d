//! Reads and changes single fields of an encoded [`Object`](crate::v1::Object).
//!
//! Nodes never decode an object and encode it again: a program that knows fewer fields would write other bytes than the other nodes.

use bytes::Bytes;
use prost::encoding::{decode_varint, message};

use crate::level::{Part, parts};
use crate::v1::Property;

/// Name of the property that says who may read an object.
pub const ACL: &str = "x-amz-acl";
/// Value of the property [`ACL`] if everybody may read the object.
pub const PUBLIC: &str = "public-read";
/// Value of the property [`ACL`] if the list of the bucket does not open the object.
pub const PRIVATE: &str = "private";

/// Numbers of an object's fields.
const ETAG_FIELD: u32 = 1;
const HEADERS_FIELD: u32 = 2;
const TAGS_FIELD: u32 = 3;
const STORED_MS_FIELD: u32 = 5;
const IMPORTED_MS_FIELD: u32 = 6;
/// Number of the field of a record that has the object.
const OBJECT_FIELD: u32 = 10;
/// Numbers of a property's fields.
const NAME_FIELD: u32 = 1;
const VALUE_FIELD: u32 = 2;

/// Whether an object has the property that makes it public.
pub fn is_public(object: &[u8]) -> bool {
    parts(object).any(|part| is_public_acl(&part))
}

/// Like [`is_public`], for an encoded [`FileRecord`](crate::v1::FileRecord). A search through many records need not decode them.
pub fn is_record_public(record: &[u8]) -> bool {
    parts(record)
        .find(|part| part.number() == OBJECT_FIELD)
        .and_then(|part| part.content)
        .is_some_and(is_public)
}

/// Whether an object has the property [`ACL`].
pub fn has_acl(object: &[u8]) -> bool {
    parts(object).any(|part| header_has(&part, NAME_FIELD, ACL))
}

/// Whether an object has a list of its own, which does not make it public.
pub fn is_private(object: &[u8]) -> bool {
    has_acl(object) && !is_public(object)
}

/// Returns an object without the property that makes it public.
pub fn closed(object: &Bytes) -> Bytes {
    if !is_public(object) {
        return object.clone();
    }
    without(object, is_public_acl).into()
}

/// Returns what a copy in another cluster gets: ETag, headers, tags and `private`. It is not public, and has times of its own.
pub fn for_copy(object: &[u8]) -> Bytes {
    let is_kept = |part: &Part<'_>| [ETAG_FIELD, HEADERS_FIELD, TAGS_FIELD].contains(&part.number());
    without(object, |part| !is_kept(part) || is_public_acl(part)).into()
}

/// Returns an object with these tags in place of its own.
pub fn with_tags(object: &[u8], tags: &[Property]) -> Bytes {
    let mut changed = without(object, |part| part.number() == TAGS_FIELD);
    message::encode_repeated(TAGS_FIELD, tags, &mut changed);
    changed.into()
}

/// Returns an object with this value of the property [`ACL`], or without that property if the value is empty.
pub fn with_acl(object: &[u8], acl: &str) -> Bytes {
    let mut changed = without(object, |part| header_has(part, NAME_FIELD, ACL));
    if !acl.is_empty() {
        message::encode(
            HEADERS_FIELD,
            &Property { name: ACL.to_owned(), value: acl.to_owned() },
            &mut changed,
        );
    }
    changed.into()
}

/// Returns what stays true of an object whose content is changed: tags and headers, without checksums, parts and times.
pub fn for_new_content(object: &[u8]) -> Bytes {
    const OUTDATED: [&str; 5] =
        ["x-amz-checksum-", "part", "x-amz-meta-mtime", "x-amz-meta-md5chksum", "x-amz-meta-s3cmd-attrs"];
    let is_outdated = |field: Part<'_>| {
        field.number() == NAME_FIELD
            && OUTDATED.iter().any(|prefix| field.content.unwrap_or_default().starts_with(prefix.as_bytes()))
    };
    let is_dropped = |part: &Part<'_>| match part.number() {
        HEADERS_FIELD => parts(part.content.unwrap_or_default()).any(is_outdated),
        number => number != TAGS_FIELD,
    };
    without(object, is_dropped).into()
}

fn without(object: &[u8], is_dropped: impl Fn(&Part<'_>) -> bool) -> Vec<u8> {
    parts(object).filter(|part| !is_dropped(part)).flat_map(|part| part.whole).copied().collect()
}

/// Returns the ETag of an object, if it has one.
pub fn etag(object: &[u8]) -> Option<&str> {
    str::from_utf8(parts(object).find(|part| part.number() == ETAG_FIELD)?.content?).ok()
}

/// Returns when the content was stored, if an object says so.
pub fn stored_ms(object: &[u8]) -> Option<u64> {
    number(object, STORED_MS_FIELD)
}

/// Returns when the content was stored in another store, if it was imported.
pub fn imported_ms(object: &[u8]) -> Option<u64> {
    number(object, IMPORTED_MS_FIELD)
}

fn number(object: &[u8], field: u32) -> Option<u64> {
    let mut field = parts(object).find(|part| part.number() == field)?.whole;
    decode_varint(&mut field).ok()?;
    decode_varint(&mut field).ok()
}

fn is_public_acl(part: &Part<'_>) -> bool {
    header_has(part, NAME_FIELD, ACL) && header_has(part, VALUE_FIELD, PUBLIC)
}

fn header_has(part: &Part<'_>, number: u32, text: &str) -> bool {
    let Some(property) = part.content.filter(|_| part.number() == HEADERS_FIELD) else { return false };
    parts(property).any(|field| field.number() == number && field.content == Some(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;
    use crate::v1;

    /// Only the property that makes an object public is removed. Everything else stays, even a field that only later programs know.
    #[test]
    fn closes() {
        let property = |name: &str, value: &str| v1::Property { name: name.into(), value: value.into() };
        let of = |headers: Vec<v1::Property>| {
            let object = v1::Object { etag: "e".into(), headers, ..v1::Object::default() };
            Bytes::from([&object.encode_to_vec()[..], b"\xc2\x3e\x01x".as_slice()].concat())
        };
        let others = [property("x-amz-meta-a", PUBLIC), property("b", ACL)];
        let open = of(vec![others[0].clone(), property(ACL, PUBLIC), others[1].clone()]);
        assert_eq!(closed(&open), of(others.to_vec()));
        let private = of(vec![property(ACL, "private")]);
        assert_eq!(closed(&private), private);
        assert_eq!(closed(&Bytes::new()), Bytes::new());
    }

    #[test]
    fn time_of_the_content() {
        let object = v1::Object { etag: "e".into(), stored_ms: 1 << 41, ..v1::Object::default() };
        assert_eq!(stored_ms(&object.encode_to_vec()), Some(1 << 41));
        assert_eq!(stored_ms(&v1::Object::default().encode_to_vec()), None);
    }
}
