//! Moves pieces over a connection at the least possible cost, plain or with the cipher work of TLS.
//!
//! # What it does not guarantee
//! - Any secrecy: the key is fixed. Only the time counts.

use std::io::{Read, Write};
use std::net::TcpStream;

use anyhow::{Result, anyhow};
use ring::aead::{AES_128_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, Tag, UnboundKey};

use crate::content::PIECE_BYTES;

/// Bytes that share a tag, as in a record of TLS.
const RECORD_BYTES: usize = 16 << 10;
const TAG_BYTES: usize = 16;
/// The tags of a piece, which are sent together.
const TAGS_BYTES: usize = PIECE_BYTES as usize / RECORD_BYTES * TAG_BYTES;

/// One end of a connection that carries pieces of [`PIECE_BYTES`].
pub struct Link {
    /// The connection.
    pub stream: TcpStream,
    key: Option<LessSafeKey>,
}

impl Link {
    /// Both ends have to agree on `encrypt`.
    pub fn new(stream: TcpStream, encrypt: bool) -> Self {
        let key = || LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &[1; 16]).expect("the length is right"));
        Link { stream, key: encrypt.then(key) }
    }

    /// Sends a piece. It is encrypted in place, and so its content is gone afterwards.
    pub fn send(&mut self, piece: &mut [u8]) -> Result<()> {
        let Some(key) = &self.key else { return Ok(self.stream.write_all(piece)?) };
        let mut tags = [0; TAGS_BYTES];
        for (record, tag) in piece.chunks_mut(RECORD_BYTES).zip(tags.chunks_mut(TAG_BYTES)) {
            let sealed = key.seal_in_place_separate_tag(nonce(), Aad::empty(), record);
            tag.copy_from_slice(sealed.map_err(|_| anyhow!("a record is too long"))?.as_ref());
        }
        // The tags go first, so that they do not wait for the acknowledgement of the piece (Nagle's algorithm).
        self.stream.write_all(&tags)?;
        Ok(self.stream.write_all(piece)?)
    }

    /// Fills `piece` with the next one.
    pub fn receive(&mut self, piece: &mut [u8]) -> Result<()> {
        let Some(key) = &self.key else { return Ok(self.stream.read_exact(piece)?) };
        let mut tags = [0; TAGS_BYTES];
        self.stream.read_exact(&mut tags)?;
        self.stream.read_exact(piece)?;
        for (record, tag) in piece.chunks_mut(RECORD_BYTES).zip(tags.as_chunks::<TAG_BYTES>().0) {
            let opened = key.open_in_place_separate_tag(nonce(), Aad::empty(), Tag::from(*tag), record, 0..);
            opened.map_err(|_| anyhow!("a record has arrived damaged"))?;
        }
        Ok(())
    }
}

fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}
