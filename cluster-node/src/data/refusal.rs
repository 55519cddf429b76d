//! Answers to requests that cannot be served: a status and one line of text for people.

use bytes::Bytes;
use gossamer_proto::hash::{Hash, NotHashes};
use gossamer_proto::limits::STALL;
use gossamer_proto::transport::read;
use hyper::StatusCode;

use super::frames::FrameError;
use super::ticket::TicketError;
use crate::storage::extents::{BulkRefusal, ChunkError};

/// Why a request is refused.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    /// The route does not exist.
    #[error("the data port knows POST /have, /upload, /piece and /suspect")]
    Route,
    /// The ticket does not permit the request.
    #[error(transparent)]
    Ticket(#[from] TicketError),
    /// The body is not a valid sequence of frames.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The body is not a valid list of hashes.
    #[error(transparent)]
    Hashes(#[from] NotHashes),
    /// The body is too long for this route, or broke off.
    #[error("the body cannot be read: {0}")]
    Body(String),
    /// The requested range is not within the list.
    #[error("chunks {from} to {to} of a list of {count} were asked for")]
    Range { from: usize, to: usize, count: usize },
    /// The bytes of a frame do not match its hash.
    #[error("the bytes sent for chunk {0} do not match it; nothing of it was stored")]
    Mismatch(Hash),
    /// The chunk is no longer held.
    #[error("chunk {0} is not here")]
    Gone(Hash),
    /// The node has reached its limit of watchers.
    #[error("this node has enough watchers")]
    Watchers,
    /// The leader may be able to.
    #[error("this node cannot store now, and does not lead")]
    CannotStore,
    /// A call has taken as long as a connection may be silent.
    #[error("nothing moved for {STALL:?}")]
    Late,
    /// The node takes no more pieces.
    #[error(transparent)]
    Bulk(#[from] BulkRefusal),
    /// The disk or the index failed.
    #[error(transparent)]
    Chunks(#[from] ChunkError),
}

impl Refusal {
    /// The status of the answer by HTTP.
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Refusal::Route | Refusal::Gone(_) => StatusCode::NOT_FOUND,
            Refusal::Ticket(_) => StatusCode::FORBIDDEN,
            Refusal::Frame(FrameError::Stalled) => StatusCode::REQUEST_TIMEOUT,
            Refusal::Frame(_) | Refusal::Hashes(_) | Refusal::Body(_) | Refusal::Range { .. } => {
                StatusCode::BAD_REQUEST
            }
            Refusal::Mismatch(_) => StatusCode::UNPROCESSABLE_ENTITY,
            Refusal::Watchers | Refusal::CannotStore | Refusal::Late => StatusCode::SERVICE_UNAVAILABLE,
            // Clients try again after this status, and give up after the next.
            Refusal::Chunks(ChunkError::Freeing { .. }) => StatusCode::SERVICE_UNAVAILABLE,
            Refusal::Chunks(error) if error.is_lack_of_room() => StatusCode::INSUFFICIENT_STORAGE,
            Refusal::Bulk(_) => StatusCode::INSUFFICIENT_STORAGE,
            Refusal::Chunks(_) => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    /// Encodes the refusal for a reader.
    pub(super) fn into_answer(self) -> Bytes {
        read::Refusal { is_gone: matches!(self, Refusal::Gone(_)), text: self.to_string() }.encode()
    }
}
