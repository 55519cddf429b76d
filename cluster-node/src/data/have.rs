//! `POST /have`: tells a client which chunks it need not send.

use std::collections::BTreeSet;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::HAVE_HASHES;

use super::Port;
use super::http::Http;
use super::refusal::Refusal;
use super::ticket::{Grant, TicketError};
use crate::storage::extents::{ChunkError, Chunks};

/// Answers with one byte for each hash.
pub(super) async fn handle(port: &Port, ticket: &str, http: &mut Http) -> Result<Bytes, Refusal> {
    let grant = grant(port, ticket)?;
    let body = http.read_body(HAVE_HASHES * Hash::BYTES).await?;
    answer(port, grant, Hash::list(&body)?).await
}

/// Checks that the ticket is one for an upload.
pub(super) fn grant(port: &Port, ticket: &str) -> Result<Grant, TicketError> {
    match port.config.tickets.check_hex(ticket)? {
        Grant::Read { .. } | Grant::Watch { .. } => Err(TicketError::Other),
        grant => Ok(grant),
    }
}

pub(super) async fn answer(port: &Port, grant: Grant, hashes: Vec<Hash>) -> Result<Bytes, Refusal> {
    let tickets = port.config.tickets.clone();
    let may_know = move |hash: &Hash| match grant {
        Grant::Bring { upload_id, key } => tickets.was_sent(key, upload_id, hash),
        _ => true,
    };
    Ok(port.chunks(move |chunks| held(chunks, &hashes, may_know)).await?)
}

/// Returns one byte for each hash: 1 if this node holds the chunk and the client may know that. Such a chunk is protected from the next two
/// Collects. Blocks.
pub(crate) fn held(
    chunks: &Chunks,
    hashes: &[Hash],
    may_know: impl Fn(&Hash) -> bool,
) -> Result<Bytes, ChunkError> {
    let known: Vec<Hash> = hashes.iter().copied().filter(may_know).collect();
    let mut held: BTreeSet<Hash> = known.iter().copied().collect();
    for missing in chunks.pin(&known)? {
        held.remove(&missing);
    }
    Ok(hashes.iter().map(|hash| u8::from(held.contains(hash))).collect())
}
