//! The checksum of an object that comes in parts. It follows from those of the parts.

use gossamer_client::Object;
use gossamer_proto::v1::{self, Property};
use hyper::HeaderMap;

use crate::body::checksum::{ALGORITHM_HEADER, Algorithm, TYPE_HEADER};
use crate::error::S3Error;
use crate::object::properties::{checksum, note_part_checksums};
use crate::text::value;

/// Headers that say which checksum the whole object gets. An upload keeps them under the same names.
pub(super) const HEADERS: [&str; 2] = [ALGORITHM_HEADER, TYPE_HEADER];
const COMPOSITE: &str = "COMPOSITE";

/// What a request that begins an upload asks for.
pub(super) fn requested(headers: &HeaderMap) -> Result<Vec<Property>, S3Error> {
    let algorithm = Algorithm::named_in(headers, ALGORITHM_HEADER)?;
    match (algorithm, value(headers, TYPE_HEADER)) {
        (Some(Algorithm::Sha1 | Algorithm::Sha256), Some(kind @ "FULL_OBJECT"))
        | (Some(Algorithm::Crc64Nvme), Some(kind @ COMPOSITE)) => {
            Err(S3Error::request(format!("this algorithm has no checksum of the type {kind}")))
        }
        _ => {
            let kept = |name: &str| {
                Some(Property { name: name.to_owned(), value: value(headers, name)?.to_owned() })
            };
            Ok(HEADERS.into_iter().filter_map(kept).collect())
        }
    }
}

/// The algorithm that was asked for when the upload began.
pub(super) fn algorithm(upload: &v1::Object) -> Option<Algorithm> {
    noted(upload, ALGORITHM_HEADER).and_then(Algorithm::from_name)
}

fn noted<'a>(upload: &'a v1::Object, name: &str) -> Option<&'a str> {
    upload.headers.iter().find(|header| header.name == name).map(|header| header.value.as_str())
}

/// Gives the properties of an upload the checksum of the whole, and compares it with the `headers` of the request that completes it.
pub(super) fn complete(
    object: &mut v1::Object,
    parts: &[Object],
    headers: &HeaderMap,
) -> Result<(), S3Error> {
    let (named, sent) = (algorithm(object), Algorithm::sent_in(headers)?);
    let (begun_as, ends_as) = (noted(object, TYPE_HEADER).map(str::to_owned), value(headers, TYPE_HEADER));
    if begun_as.as_deref().zip(ends_as).is_some_and(|(begun, ends)| begun != ends) {
        return Err(S3Error::digest("the upload has begun with another x-amz-checksum-type"));
    }
    object.headers.retain(|header| !HEADERS.contains(&header.name.as_str()));
    let algorithm = sent.map(|(algorithm, _)| algorithm).or(named).unwrap_or(Algorithm::Crc64Nvme);
    let of_part = |part: &Object| {
        let (_, checksum) = checksum(&part.given).filter(|(kind, _)| *kind == algorithm)?;
        Some((checksum.to_owned(), part.info.size))
    };
    let Some(checksums) = parts.iter().map(of_part).collect::<Option<Vec<_>>>() else {
        let why = format!("{} cannot be compared: a part has no such checksum", algorithm.header());
        return if sent.is_some() { Err(S3Error::request(why)) } else { Ok(()) };
    };
    let (whole, sent) = (algorithm.of_whole(&checksums), sent.map(|(_, checksum)| checksum));
    let is_composite = match begun_as.as_deref().or(ends_as) {
        Some(kind) => kind == COMPOSITE,
        None => algorithm != Algorithm::Crc64Nvme && sent != whole.as_deref(),
    };
    let Some(value) = whole.filter(|_| !is_composite).or_else(|| algorithm.of_parts(&checksums)) else {
        return Err(S3Error::digest("a part has an invalid checksum; upload the parts again"));
    };
    // A composite checksum ends with the number of parts, as in `12-3`. The client may leave that out.
    if sent.is_some_and(|sent| sent != value && value.split('-').next() != Some(sent)) {
        return Err(S3Error::digest(
            "the object does not have the checksum that was sent; upload the parts again",
        ));
    }
    object.headers.push(Property { name: algorithm.header().to_owned(), value });
    note_part_checksums(object, checksums.iter().map(|(checksum, _)| checksum.as_str()));
    Ok(())
}
