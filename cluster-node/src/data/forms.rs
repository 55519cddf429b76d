//! Serves pieces to other nodes, and takes those of uploads from the leader (ADR 146).
//!
//! A request for forms is a [`Question`] whose ticket is followed by one byte for each chunk: the wanted form. If the node lacks that one,
//! it sends four bytes in its place: the [`Forms`] that it has.
//!
//! `POST /piece` has one frame, with the piece's head, its body and the id of its upload.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::{Form, Forms};
use gossamer_proto::transport::read::Question;
use gossamer_world::Blocking;

use super::Port;
use super::frames::{FrameError, Frames, Header};
use super::http::Http;
use super::receive::cost;
use super::refusal::Refusal;
use super::sent_chunks::ChunkSender;
use super::slots::Slot;
use super::ticket::{Grant, TICKET_BYTES, TicketError};
use crate::fetch::ASK_FORMS_ONLY;
use crate::storage::extents::{Chunks, Payload, Pieces, Purpose};
use crate::storage::parity::{HEAD_BYTES, Piece};

/// The answer for one chunk.
pub(super) enum Stored {
    Wanted(Payload),
    Others(Forms),
}

impl Stored {
    pub(super) fn length(&self) -> u32 {
        match self {
            Stored::Wanted(payload) => payload.length,
            Stored::Others(_) => size_of::<u32>() as u32,
        }
    }
}

/// Whether a question is one for forms.
pub(super) fn is_for_forms(question: &Question) -> bool {
    question.ticket.len() > TICKET_BYTES
}

/// Finds the answers to such a question.
pub(super) async fn find(
    port: &Port,
    question: Question,
    blocking: Blocking,
) -> Result<Vec<(Hash, Stored)>, Refusal> {
    let hashes = Hash::list(&question.list)?;
    let wanted = question.ticket.slice(TICKET_BYTES..);
    if port.config.tickets.check(&question.ticket[..TICKET_BYTES])? != Grant::Forms
        || wanted.len() != hashes.len()
    {
        return Err(TicketError::Other.into());
    }
    let chunks = port.config.chunks.clone();
    let find_all =
        move || hashes.into_iter().zip(wanted).map(|(hash, form)| find_one(&chunks, hash, form)).collect();
    blocking.run(find_all).await
}

fn find_one(chunks: &Chunks, hash: Hash, wanted: u8) -> Result<(Hash, Stored), Refusal> {
    if let Some(form) = Form::decode(wanted).filter(|_| wanted != ASK_FORMS_ONLY) {
        match Pieces(chunks).payload(&hash, form) {
            Ok(Some(payload)) => return Ok((hash, Stored::Wanted(payload))),
            Ok(None) => {}
            Err(_) => chunks.suspect(&hash)?,
        }
    }
    Ok((hash, Stored::Others(Pieces(chunks).forms(&hash)?)))
}

/// Returns the parts of the body of `POST /piece`.
pub(super) fn encode_piece(hash: Hash, piece: &Piece, upload_id: [u8; 16]) -> [Bytes; 3] {
    let header =
        Header { length: HEAD_BYTES + piece.body().len() + upload_id.len(), hash, onward: Vec::new() };
    let start = [&header.encode()[..], &piece.head().encode()].concat();
    [start.into(), piece.body().clone(), Bytes::copy_from_slice(&upload_id)]
}

/// `POST /piece`: answers once the piece is stored.
pub(super) async fn take_piece(
    port: &Port,
    slot: &Slot,
    ticket: &str,
    http: &mut Http,
) -> Result<Bytes, Refusal> {
    if port.config.tickets.check_hex(ticket)? != Grant::Forms {
        return Err(TicketError::Other.into());
    }
    let mut frames = Frames(http);
    let header = frames.header().await?.ok_or(FrameError::Truncated)?;
    let hash = header.hash;
    frames.wait_for_bytes().await?;
    let arriving = slot.arriving().acquire_many(cost(header.length)).await.expect("it is never closed");
    let room = port.room.clone().acquire_many_owned(cost(header.length)).await.expect("it is never closed");
    let bytes = frames.bytes(&header).await?;
    drop(arriving);
    port.config.peers.count_received(bytes.len());
    let (stored, upload_id) = bytes.split_last_chunk().ok_or(Refusal::Mismatch(hash))?;
    let piece = Piece::parse(&bytes.slice(..stored.len())).ok_or(Refusal::Mismatch(hash))?;
    if frames.header().await?.is_some() {
        return Err(Refusal::Body("it has more than one piece".to_owned()));
    }
    // Until this node has applied such a placement, an older program may still open its folder.
    if !port.config.catalogue.placement().may_have_pieces {
        return Err(Refusal::CannotStore);
    }
    let index = &port.config.chunks.index;
    index.bulk_room().takes_bulk(bytes.len() as u64, index.surplus_bytes())?;
    let put = move |chunks: &Chunks| {
        let _room = room;
        if !piece.is_intact(&hash) {
            return Err(Refusal::Mismatch(hash));
        }
        Ok(Pieces(chunks).put(hash, &piece, Purpose::Upload)?)
    };
    port.chunks(put).await?;
    port.config.tickets.note(ChunkSender::Upload(*upload_id), &hash);
    Ok(Bytes::new())
}
