//! The content of a request.
//!
//! # Layout
//! - `content`: takes it out of its framing, and checks what is signed
//! - `digests`: hashes and checksums of it; `checksum`: those that clients choose
//! - `source`: hands it to the client library, within the memory limit
//!
//! # Invariants
//! - Nothing is committed before length, signatures and checksums have been verified.

pub(crate) mod checksum;
mod content;
mod digests;
mod source;

use std::collections::BTreeSet;

use bytes::{Bytes, BytesMut};
use data_encoding::BASE64;
use hyper::StatusCode;
use ring::digest::{SHA512, digest};

pub(crate) use content::{Content, MAX_FIELDS_BYTES};
pub(crate) use digests::Sums;
pub(crate) use source::{BodySource, ExpectedContent};

use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::operation::Operation;
use checksum::Algorithm;

/// Largest XML document with settings or tags, in bytes. A bucket has 64 KiB for them, in a shorter form.
const MAX_DOCUMENT_BYTES: usize = 256 << 10;
/// Largest XML document with names, in bytes: a thousand keys to delete, or ten thousand parts to join.
const MAX_LONG_DOCUMENT_BYTES: usize = 4 << 20;

/// Reads a whole document, compares it with its checksums, and parses it by `read`.
pub(crate) async fn document<T: Send + 'static>(
    gateway: &Gateway,
    call: &Call,
    mut content: Content,
    read: impl FnOnce(&[u8]) -> Result<T, S3Error> + Send + 'static,
) -> Result<T, S3Error> {
    let completes = call.operation == Operation::CompleteMultipartUpload;
    // Only a limited number of long ones are in memory at a time.
    let (_permit, bytes) = if completes || call.operation == Operation::DeleteObjects {
        (Some(gateway.document(call).await?), MAX_LONG_DOCUMENT_BYTES)
    } else {
        (None, MAX_DOCUMENT_BYTES)
    };
    let document = read_up_to(bytes, &mut content).await?;
    let headers = call.parts.headers.iter();
    let headers =
        headers.filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.to_owned())));
    // The other checksums of a request that completes an upload describe the object.
    let is_of_document = |name: &str| name == "content-md5" || !completes;
    let sent: BTreeSet<_> = headers
        .chain(content.trailers)
        .filter(|(name, value)| is_of_document(name) && !value.is_empty())
        .collect();
    let parse = move || {
        sent.iter().try_for_each(|(name, value)| compare(&document, name, value))?;
        read(&document)
    };
    gateway.parse(call, parse).await
}

/// Refuses a document if this header or trailer has a checksum that is wrong, or cannot be compared.
fn compare(document: &[u8], name: &str, sent: &str) -> Result<(), S3Error> {
    let computed = match (name, Algorithm::from_header(name)) {
        (_, Some(algorithm)) => algorithm.of(document),
        ("content-md5" | "x-amz-checksum-md5", _) => BASE64.encode(&fast_md5::digest(document)),
        ("x-amz-checksum-sha512", _) => BASE64.encode(digest(&SHA512, document).as_ref()),
        _ => return Algorithm::check_header(name),
    };
    if computed == sent {
        return Ok(());
    }
    Err(S3Error::digest("the document does not have the checksum that was sent with it; send it again"))
}

/// Reads a whole body, unless it has more than this many bytes.
pub(crate) async fn read_up_to(bytes: usize, content: &mut Content) -> Result<Bytes, S3Error> {
    let mut document = BytesMut::new();
    while let Some(piece) = content.next().await? {
        if document.len() + piece.len() > bytes {
            return Err(S3Error::new(
                StatusCode::BAD_REQUEST,
                "MaxMessageLengthExceeded",
                "the request is too long",
            ));
        }
        document.extend_from_slice(&piece);
    }
    Ok(document.freeze())
}
