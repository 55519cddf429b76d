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

pub(crate) use content::Content;
pub(crate) use digests::Sums;
pub(crate) use source::{BodySource, ExpectedContent};

use crate::error::S3Error;
use crate::gateway::Gateway;

/// Largest XML document with settings or tags, in bytes. A bucket has 64 KiB for them, in a shorter form.
const MAX_DOCUMENT_BYTES: usize = 256 << 10;
/// Largest XML document with names, in bytes: a thousand keys to delete, or ten thousand parts to join.
const MAX_LONG_DOCUMENT_BYTES: usize = 4 << 20;

/// Reads a whole document.
pub(crate) async fn document(content: Content) -> Result<Bytes, S3Error> {
    read_up_to(MAX_DOCUMENT_BYTES, content).await
}

/// Reads a whole document that may be long. Only a limited number are read at a time.
pub(crate) async fn long_document(gateway: &Gateway, content: Content) -> Result<Bytes, S3Error> {
    let _permit = gateway.document().await?;
    read_up_to(MAX_LONG_DOCUMENT_BYTES, content).await
}

async fn read_up_to(bytes: usize, mut content: Content) -> Result<Bytes, S3Error> {
    let mut document = BytesMut::new();
    while let Some(piece) = content.next().await? {
        if document.len() + piece.len() > bytes {
            return Err(S3Error::new(
                hyper::StatusCode::BAD_REQUEST,
                "MaxMessageLengthExceeded",
                "the request is too long",
            ));
        }
        document.extend_from_slice(&piece);
    }
    Ok(document.freeze())
}
