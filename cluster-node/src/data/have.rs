//! `POST /have`: tells a client which chunks it need not send.

use std::collections::BTreeSet;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::HAVE_HASHES;

use super::Port;
use super::http::Http;
use super::refusal::Refusal;
use super::sent_chunks::plain_mark;
use super::ticket::{Grant, TicketError};
use crate::fetch::{Holders, Reach};
use crate::storage::extents::{ChunkError, Chunks, Pieces};

/// Answers with one byte for each hash.
pub(super) async fn handle(port: &Port, ticket: &str, http: &mut Http) -> Result<Bytes, Refusal> {
    let grant = grant(port, ticket)?;
    let body = http.read_body(HAVE_HASHES * Hash::BYTES).await?;
    answer(port, grant, Hash::list(&body)?).await
}

/// Checks that the ticket is one for an upload.
pub(super) fn grant(port: &Port, ticket: &str) -> Result<Grant, TicketError> {
    match port.config.tickets.check_hex(ticket)? {
        Grant::Read { .. } | Grant::Proxy { .. } | Grant::Forms | Grant::Watch { .. } => {
            Err(TicketError::Other)
        }
        grant => Ok(grant),
    }
}

pub(super) async fn answer(port: &Port, grant: Grant, hashes: Vec<Hash>) -> Result<Bytes, Refusal> {
    let tickets = port.config.tickets.clone();
    let may_know = move |hash: &Hash| match grant {
        Grant::Bring { upload_id, key } => tickets.was_sent(key, upload_id, hash),
        _ => true,
    };
    Ok(port
        .chunks(move |chunks| Held::look(chunks, hashes, may_know))
        .await?
        .answer(&port.config.holders)
        .await)
}

/// The chunks that a client need not send. Each is protected from the next two Collects on some node.
#[derive(Default)]
pub(crate) struct Held {
    asked: Vec<Hash>,
    here: BTreeSet<Hash>,
    /// Named and assigned to other nodes, or cut under a former placement. That does not prove that they have them.
    elsewhere: Vec<Hash>,
    /// Not named, but their assignees may have pieces of them from an upload.
    striped: Vec<Hash>,
    /// Nothing on this node's disk shows that the cluster has them.
    unknown: Vec<Hash>,
}

impl Held {
    /// Looks up those of the chunks of which the client may know. Blocks.
    pub(crate) fn look(
        chunks: &Chunks,
        asked: Vec<Hash>,
        may_know: impl Fn(&Hash) -> bool,
    ) -> Result<Held, ChunkError> {
        let known: Vec<Hash> = asked.iter().copied().filter(may_know).collect();
        let here = known.iter().copied().collect();
        let mut held = Held { asked, here, ..Held::default() };
        for missing in chunks.pin(&known)? {
            if !held.here.remove(&missing) {
                continue;
            }
            if chunks.index.is_elsewhere(&missing)? || Pieces(chunks).has_former_piece(&missing)? {
                held.elsewhere.push(missing);
            } else if Pieces(chunks).may_be_striped(&missing)? {
                held.striped.push(missing);
            } else {
                held.unknown.push(missing);
            }
        }
        Ok(held)
    }

    /// Returns one byte for each hash: 1 if the chunk need not be sent.
    pub(crate) async fn answer(mut self, holders: &Holders) -> Bytes {
        self.here.extend(self.striped.extract_if(.., |hash| holders.in_flight.contains(hash)));
        let was_sent = |hash: &mut Hash| holders.striped.has(plain_mark(hash));
        let mut sent: Vec<Hash> = self.striped.extract_if(.., was_sent).collect();
        sent.extend(self.unknown.extract_if(.., was_sent));
        if !sent.is_empty() {
            // They are remembered for as long as their upload asks.
            sent.iter().for_each(|hash| holders.striped.note(plain_mark(hash)));
            self.here.extend(Box::pin(holders.pin(&sent, Reach::Responsive)).await);
        }
        if !self.elsewhere.is_empty() {
            self.here.extend(Box::pin(holders.pin(&self.elsewhere, Reach::Everybody)).await);
        }
        if !self.striped.is_empty() {
            self.here.extend(Box::pin(holders.pin(&self.striped, Reach::Assignees)).await);
        }
        self.asked.iter().map(|hash| u8::from(self.here.contains(hash))).collect()
    }
}
