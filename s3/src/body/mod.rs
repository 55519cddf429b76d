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

use bytes::{Bytes, BytesMut};
use data_encoding::BASE64;
use hyper::{HeaderMap, StatusCode};
use md5::{Digest, Md5};

pub(crate) use content::Content;
pub(crate) use digests::Sums;
pub(crate) use source::{BodySource, ExpectedContent};

use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::text::header;
use checksum::Algorithm;

/// Largest XML document with settings or tags, in bytes. A bucket has 64 KiB for them, in a shorter form.
const MAX_DOCUMENT_BYTES: usize = 256 << 10;
/// Largest XML document with names, in bytes: a thousand keys to delete, or ten thousand parts to join.
const MAX_LONG_DOCUMENT_BYTES: usize = 4 << 20;

/// Reads a whole document, and compares it with its checksums.
pub(crate) async fn document(headers: &HeaderMap, mut content: Content) -> Result<Bytes, S3Error> {
    let document = read_up_to(MAX_DOCUMENT_BYTES, &mut content).await?;
    compare(&document, headers, &content.trailers)?;
    Ok(document)
}

/// Reads a whole document that may be long. Only a limited number are read at a time. `headers` is none if the checksums of the request
/// do not describe the document.
pub(crate) async fn long_document(
    gateway: &Gateway,
    headers: Option<&HeaderMap>,
    mut content: Content,
) -> Result<Bytes, S3Error> {
    let _permit = gateway.document().await?;
    let document = read_up_to(MAX_LONG_DOCUMENT_BYTES, &mut content).await?;
    if let Some(headers) = headers {
        compare(&document, headers, &content.trailers)?;
    }
    Ok(document)
}

/// Refuses a document that does not have the MD5 or a checksum that was sent with it. Checksums of unknown kinds are not compared.
fn compare(document: &[u8], headers: &HeaderMap, trailers: &[(String, String)]) -> Result<(), S3Error> {
    let md5 = header(headers, "content-md5").filter(|sent| !sent.is_empty());
    let has_checksum = |algorithm: Algorithm| {
        let trailer = trailers.iter().find(|(name, _)| name == algorithm.header());
        let trailer = trailer.map(|(_, value)| value.as_str());
        let sent = header(headers, algorithm.header()).or(trailer);
        sent.filter(|sent| !sent.is_empty()).is_none_or(|sent| {
            let mut running = algorithm.begin();
            running.update(document);
            running.finish() == sent
        })
    };
    let has_md5 = md5.is_none_or(|sent| BASE64.encode(&Md5::digest(document)) == sent);
    if has_md5 && checksum::ALL.into_iter().all(has_checksum) {
        return Ok(());
    }
    let why = "the document does not have the checksum that was sent with it; send it again";
    Err(S3Error::new(StatusCode::BAD_REQUEST, "BadDigest", why))
}

async fn read_up_to(bytes: usize, content: &mut Content) -> Result<Bytes, S3Error> {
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
