//! `POST /suspect`: a client or node reports bytes that do not match their hash.

use bytes::Bytes;
use gossamer_proto::hash::Hash;

use super::Port;
use super::http::Http;
use super::refusal::Refusal;
use super::ticket::Grant;
use crate::storage::extents::Pieces;
use crate::storage::parity::{HEAD_BYTES, PieceHead};

/// Reads the chunk from disk again. If it is damaged, the node drops it, and repair fetches it from another node.
///
/// Any valid ticket is accepted: a client that may read or write here may also report a damaged chunk. Only a node may add the
/// head that a piece should have.
pub(super) async fn handle(port: &Port, ticket: &str, http: &mut Http) -> Result<Bytes, Refusal> {
    let is_node = port.config.tickets.check_hex(ticket)? == Grant::Forms;
    let body = http.read_body(Hash::BYTES + if is_node { HEAD_BYTES } else { 0 }).await?;
    let (hash, head) = body.split_at(body.len().min(Hash::BYTES));
    let hash = Hash::try_from(hash)?;
    tracing::warn!(%hash, "a chunk is suspected");
    match head.first_chunk().and_then(PieceHead::decode) {
        Some(right) => {
            port.chunks(move |chunks| Pieces(chunks).compare(&hash, right.id, right.checksum)).await?
        }
        None => port.chunks(move |chunks| chunks.suspect(&hash)).await?,
    }
    Ok(Bytes::new())
}
