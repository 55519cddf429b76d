//! Tickets: permission to transfer the bytes of one upload or read at this node's data port for a limited time.
//!
//! A ticket is `kind | subject | expiry | MAC`, opaque to its bearer. The MAC is keyed BLAKE3 with a key drawn
//! when the process starts, so only the node that issued a ticket can check it, and a restart voids all tickets.
//!
//! The module `sent_chunks` remembers who has sent which chunks.

use bytes::{BufMut, Bytes, BytesMut};
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::TICKET;
use gossamer_proto::unhex;
use gossamer_world::World;
use tokio::time::{Duration, Instant};

use super::sent_chunks::{self, ChunkSender, SentChunks};
use crate::storage::extents::Purpose;

/// What a ticket permits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Grant {
    /// Upload the chunks of this upload. The node forwards them to all others.
    Upload {
        /// Random id drawn by the client.
        upload_id: [u8; 16],
    },
    /// Upload the chunks of this upload, for a client that may not read everything. It learns nothing about chunks that it has not sent
    /// itself.
    Bring {
        /// Random id drawn by the client.
        upload_id: [u8; 16],
        /// Number of the client's key.
        key: u64,
    },
    /// Send forwarded chunks of this upload.
    Receive {
        /// Random id drawn by the client.
        upload_id: [u8; 16],
    },
    /// Read exactly this list of chunks.
    Read {
        /// BLAKE3 of the concatenated hashes.
        list: Hash,
    },
    /// The same, and the node gets from others what it lacks. Nodes never get this from each other, so there are no loops.
    Proxy {
        /// BLAKE3 of the concatenated hashes.
        list: Hash,
    },
    /// Read any form of any chunk, and send pieces. Only nodes get this.
    Forms,
    /// Follow the changes of files with this prefix.
    Watch {
        /// BLAKE3 of the prefix.
        prefix: Hash,
    },
}

/// Why a ticket is refused.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum TicketError {
    /// The MAC does not match.
    #[error("the ticket is forged, damaged, or of another node or an earlier run of this one")]
    Forged,
    /// The ticket is older than [`TICKET`].
    #[error("the ticket has expired")]
    Expired,
    /// The ticket permits something else.
    #[error("the ticket is for something else")]
    Other,
}

/// Issues and checks this node's tickets, with a random key drawn at the start.
pub struct Tickets {
    key: [u8; 32],
    start: Instant,
    sent: SentChunks,
}

const UPLOAD_KIND: u8 = 1;
const RECEIVE_KIND: u8 = 2;
const READ_KIND: u8 = 3;
const BRING_KIND: u8 = 4;
const WATCH_KIND: u8 = 5;
const PROXY_KIND: u8 = 6;
const FORMS_KIND: u8 = 7;
/// Length of the signed part: kind, subject (padded with zeros), expiry.
const SIGNED_BYTES: usize = 1 + 32 + 8;
const MAC_BYTES: usize = 32;
/// Length of every ticket.
pub(super) const TICKET_BYTES: usize = SIGNED_BYTES + MAC_BYTES;
/// Set in the kind of a ticket for an upload whose room is reserved.
const RESERVED_BIT: u8 = 0x80;

impl Tickets {
    /// Draws a new random key.
    pub fn new(world: &World) -> Self {
        let mut key = [0; 32];
        world.random.fill(&mut key);
        Tickets { key, start: Instant::now(), sent: SentChunks::default() }
    }

    /// Issues a ticket that is valid for [`TICKET`] from now.
    pub fn issue(&self, grant: &Grant) -> Bytes {
        self.issue_for(grant, Purpose::Upload)
    }

    /// The same, for chunks that are stored for this purpose.
    pub(crate) fn issue_for(&self, grant: &Grant, purpose: Purpose) -> Bytes {
        let mut subject = [0; 32];
        let kind = match grant {
            Grant::Upload { upload_id } => {
                subject[..16].copy_from_slice(upload_id);
                UPLOAD_KIND
            }
            Grant::Bring { upload_id, key } => {
                subject[..16].copy_from_slice(upload_id);
                subject[16..24].copy_from_slice(&key.to_be_bytes());
                BRING_KIND
            }
            Grant::Receive { upload_id } => {
                subject[..16].copy_from_slice(upload_id);
                RECEIVE_KIND
            }
            Grant::Read { list } => {
                subject = *list.as_bytes();
                READ_KIND
            }
            Grant::Proxy { list } => {
                subject = *list.as_bytes();
                PROXY_KIND
            }
            Grant::Forms => FORMS_KIND,
            Grant::Watch { prefix } => {
                subject = *prefix.as_bytes();
                WATCH_KIND
            }
        };
        let expiry = self.start.elapsed() + TICKET;
        let mut ticket = BytesMut::with_capacity(TICKET_BYTES);
        ticket.put_u8(if purpose == Purpose::Reserved { kind | RESERVED_BIT } else { kind });
        ticket.put_slice(&subject);
        ticket.put_u64(expiry.as_millis() as u64);
        let mac = blake3::keyed_hash(&self.key, &ticket);
        ticket.put_slice(mac.as_bytes());
        ticket.freeze()
    }

    /// Returns what the ticket permits, if this node issued it and it is still valid.
    pub fn check(&self, ticket: &[u8]) -> Result<Grant, TicketError> {
        let (signed, mac) = ticket.split_first_chunk::<SIGNED_BYTES>().ok_or(TicketError::Forged)?;
        let mac: [u8; MAC_BYTES] = mac.try_into().map_err(|_| TicketError::Forged)?;
        // The comparison of `blake3::Hash` values takes constant time.
        if blake3::keyed_hash(&self.key, signed) != blake3::Hash::from_bytes(mac) {
            return Err(TicketError::Forged);
        }
        let (kind, rest) = signed.split_first().ok_or(TicketError::Forged)?;
        let (subject, expiry) = rest.split_first_chunk::<32>().ok_or(TicketError::Forged)?;
        let expiry = u64::from_be_bytes(expiry.try_into().map_err(|_| TicketError::Forged)?);
        if self.start.elapsed() >= Duration::from_millis(expiry) {
            return Err(TicketError::Expired);
        }
        let upload_id = *subject.first_chunk().ok_or(TicketError::Forged)?;
        match kind & !RESERVED_BIT {
            UPLOAD_KIND => Ok(Grant::Upload { upload_id }),
            RECEIVE_KIND => Ok(Grant::Receive { upload_id }),
            READ_KIND => Ok(Grant::Read { list: Hash::from(*subject) }),
            PROXY_KIND => Ok(Grant::Proxy { list: Hash::from(*subject) }),
            FORMS_KIND => Ok(Grant::Forms),
            WATCH_KIND => Ok(Grant::Watch { prefix: Hash::from(*subject) }),
            BRING_KIND => {
                let key = subject[16..].first_chunk().ok_or(TicketError::Forged)?;
                Ok(Grant::Bring { upload_id, key: u64::from_be_bytes(*key) })
            }
            _ => Err(TicketError::Forged),
        }
    }

    /// Remembers that `sender` has sent this chunk.
    pub(super) fn note(&self, sender: ChunkSender, chunk: &Hash) {
        self.sent.note(sent_chunks::mark(&self.key, sender, chunk));
    }

    /// Whether a client with this key has sent the chunk, or another node has forwarded it as part of this upload.
    pub(crate) fn was_sent(&self, key: u64, upload_id: [u8; 16], chunk: &Hash) -> bool {
        let by = |sender| self.sent.has(sent_chunks::mark(&self.key, sender, chunk));
        by(ChunkSender::Key(key)) || by(ChunkSender::Upload(upload_id))
    }

    /// Checks a ticket in the hexadecimal form that headers carry.
    pub(crate) fn check_hex(&self, text: &str) -> Result<Grant, TicketError> {
        self.check(&unhex(text).ok_or(TicketError::Forged)?)
    }

    /// The same, and returns the purpose for which chunks are stored.
    pub(super) fn check_upload(&self, text: &str) -> Result<(Grant, Purpose), TicketError> {
        let ticket = unhex(text).ok_or(TicketError::Forged)?;
        let is_reserved = ticket.first().is_some_and(|kind| kind & RESERVED_BIT != 0);
        Ok((self.check(&ticket)?, Purpose::of_upload(is_reserved)))
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::hex;

    use super::*;

    /// A ticket yields the grant it was issued for, in binary and in hexadecimal, and only at the node that issued it.
    #[test]
    fn only_ours() {
        let world = World::real();
        let (ours, others) = (Tickets::new(&world), Tickets::new(&world));
        for grant in [
            Grant::Upload { upload_id: [7; 16] },
            Grant::Bring { upload_id: [7; 16], key: 1 << 40 },
            Grant::Receive { upload_id: [8; 16] },
            Grant::Read { list: Hash::of(b"list") },
            Grant::Forms,
            Grant::Watch { prefix: Hash::of(b"list") },
        ] {
            let ticket = ours.issue(&grant);
            assert_eq!(ours.check(&ticket), Ok(grant.clone()));
            assert_eq!(ours.check_hex(&hex(&ticket)), Ok(grant));
            assert_eq!(others.check(&ticket), Err(TicketError::Forged));
            for place in 0..ticket.len() {
                let mut forged = ticket.to_vec();
                forged[place] ^= 1;
                assert_eq!(ours.check(&forged), Err(TicketError::Forged), "byte {place}");
            }
            assert_eq!(ours.check(&ticket[1..]), Err(TicketError::Forged));
            assert_eq!(ours.check_hex(&hex(&ticket)[2..]), Err(TicketError::Forged));
        }
        assert_eq!(ours.check(b""), Err(TicketError::Forged));
        assert_eq!(ours.check_hex(&"é".repeat(SIGNED_BYTES + MAC_BYTES)), Err(TicketError::Forged));
    }

    /// A ticket is valid until it expires, and no longer.
    #[test]
    fn expires() {
        let tickets = Tickets::new(&World::real());
        let ticket = tickets.issue(&Grant::Upload { upload_id: [1; 16] });
        // The same node at a later time.
        let later = |by| Tickets { key: tickets.key, start: tickets.start - by, sent: SentChunks::default() };
        assert!(later(TICKET / 2).check(&ticket).is_ok());
        assert_eq!(later(TICKET + Duration::from_secs(1)).check(&ticket), Err(TicketError::Expired));
    }
}
