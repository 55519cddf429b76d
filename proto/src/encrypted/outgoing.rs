//! Encrypts records and writes them.
//!
//! Content is put into a buffer with gaps for each record's header, type and tag, and is encrypted there. The kernel reads a file straight
//! into the slots between the gaps.
//!
//! # Invariants
//! - Nothing is added while earlier records wait, except after the last messages of the handshake.
//! - Only records that were encrypted are sent: the rest of the buffer may have content of other connections.

use std::io::{self, IoSlice, IoSliceMut};
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use gossamer_world::{File, Stream};
use tokio::io::AsyncWrite;

use super::buffer::{self, Buffer};
use super::cipher::{
    ALERT, CLOSE_NOTIFY, CONTENT_BYTES, DATA, HANDSHAKE, HEADER_BYTES, KEY_UPDATE, Keys, OVERHEAD_BYTES,
    RECORD_BYTES,
};
use crate::limits::{FRAME_BYTES, STALL, carried};

/// Bytes that are encrypted at a time, and then sent with one system call: an HTTP/2 frame with its head fits.
pub(super) const MAX_WRITE_BYTES: usize = 128 << 10;
/// Bytes of a file that are read at a time: more than are written at a time, because each piece costs a switch to another thread and back.
const PIECE_BYTES: usize = buffer::BUFFER_RECORDS * CONTENT_BYTES;

const _: () = assert!(MAX_WRITE_BYTES > FRAME_BYTES as usize && MAX_WRITE_BYTES < PIECE_BYTES);
const _: () = assert!(carried(PIECE_BYTES).as_millis() < STALL.as_millis());

/// The total length of the records that carry `content` bytes.
fn sealed_bytes(content: usize) -> usize {
    content + content.div_ceil(CONTENT_BYTES) * OVERHEAD_BYTES
}

/// The slots for `content` bytes of content, one in each record at the beginning of `buffer`.
fn content_slots(buffer: &mut [u8], content: usize) -> impl Iterator<Item = &mut [u8]> {
    let records = buffer[..sealed_bytes(content)].chunks_mut(RECORD_BYTES);
    records.map(|record| {
        let length = record.len() - OVERHEAD_BYTES;
        &mut record[HEADER_BYTES..][..length]
    })
}

/// A piece of a file, laid out as records that are not encrypted yet.
pub(super) struct Piece {
    buffer: Buffer,
    length: usize,
}

impl Piece {
    /// Room for `length` bytes, or for [`PIECE_BYTES`] if that is less. Call it on the thread that will send them, which also gets the
    /// buffer back.
    pub(super) fn new(length: usize) -> Self {
        Piece { buffer: Buffer::large(), length: length.min(PIECE_BYTES) }
    }

    /// Fills the piece from `offset`. Blocks.
    pub(super) fn read(mut self, file: &dyn File, offset: u64) -> io::Result<Self> {
        let mut parts: Vec<_> = content_slots(&mut self.buffer, self.length).map(IoSliceMut::new).collect();
        file.read_parts_at(&mut parts, offset)?;
        Ok(self)
    }
}

/// The direction of a connection that is written.
pub(super) struct Outgoing {
    keys: Keys,
    buffer: Buffer,
    /// The part of `buffer` that the kernel has not taken yet.
    held: Range<usize>,
    /// `buffer` has the last messages of the handshake, which are sent together with the first data.
    ends_handshake: bool,
    is_update_requested: bool,
    is_closed: bool,
}

impl Outgoing {
    /// `last` is what the handshake has left to send.
    pub(super) fn new(keys: Keys, last: &[u8]) -> Self {
        let (buffer, held, ends_handshake) = (Buffer::from(last), 0..last.len(), !last.is_empty());
        Outgoing { keys, buffer, held, ends_handshake, is_update_requested: false, is_closed: false }
    }

    /// Bytes that are encrypted and that the kernel has not taken yet.
    pub(super) fn held_bytes(&self) -> usize {
        self.held.len()
    }

    /// The key changes before the next data.
    pub(super) fn request_update(&mut self) {
        self.is_update_requested = true;
    }

    /// Encrypts the first bytes of `from`, and sends as much of them as the kernel takes.
    pub(super) fn poll_write(
        &mut self,
        stream: &mut Stream,
        cx: &mut Context<'_>,
        from: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if !self.ends_handshake {
            ready!(self.poll_flush(stream, cx))?;
        }
        self.check_open()?;
        let length = from.iter().map(|part| part.len()).sum::<usize>().min(MAX_WRITE_BYTES);
        self.add(DATA, from, length);
        match self.poll_flush(stream, cx) {
            Poll::Ready(Err(error)) => Poll::Ready(Err(error)),
            _ => Poll::Ready(Ok(length)),
        }
    }

    /// Encrypts a piece, and returns its length. Everything before it has to be flushed.
    pub(super) fn put(&mut self, Piece { buffer, length }: Piece) -> io::Result<usize> {
        assert!(self.held.is_empty(), "the records before a piece are flushed");
        self.check_open()?;
        (self.buffer, self.held) = (buffer, 0..0);
        self.seal(DATA, length);
        Ok(length)
    }

    /// Sends everything that waits. Changes the key afterwards, if that is due.
    pub(super) fn poll_flush(&mut self, stream: &mut Stream, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.ends_handshake = false;
        loop {
            while !self.held.is_empty() {
                let held = &self.buffer[self.held.clone()];
                match Pin::new(&mut *stream).poll_write(cx, held)? {
                    Poll::Ready(0) => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                    Poll::Ready(count) => self.held.start += count,
                    Poll::Pending => {
                        // The other side may never read again, so a few remaining bytes must not hold on to a large buffer.
                        if held.len() <= RECORD_BYTES && self.buffer.is_large() {
                            (self.held, self.buffer) = (0..held.len(), Buffer::from(held));
                        }
                        return Poll::Pending;
                    }
                }
            }
            (self.buffer, self.held) = (Buffer::default(), 0..0);
            if self.is_closed || !(self.is_update_requested || self.keys.is_used_up()) {
                return Pin::new(stream).poll_flush(cx);
            }
            self.add(HANDSHAKE, &[IoSlice::new(&KEY_UPDATE)], KEY_UPDATE.len());
            self.keys.update();
            self.is_update_requested = false;
        }
    }

    /// Announces the end by TLS, and then ends this direction of `stream`.
    pub(super) fn poll_shutdown(
        &mut self,
        stream: &mut Stream,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.is_closed {
            ready!(self.poll_flush(stream, cx))?;
            self.add(ALERT, &[IoSlice::new(&CLOSE_NOTIFY)], CLOSE_NOTIFY.len());
            self.is_closed = true;
        }
        ready!(self.poll_flush(stream, cx))?;
        match ready!(Pin::new(stream).poll_shutdown(cx)) {
            // The other side has closed the connection first.
            Err(error) if error.kind() == io::ErrorKind::NotConnected => Poll::Ready(Ok(())),
            ended => Poll::Ready(ended),
        }
    }

    /// Passes the key to the kernel, if it can encrypt. Nothing is written here afterwards. Everything before has to be flushed.
    pub(super) fn leave_to_kernel(&mut self, stream: &mut Stream) -> bool {
        assert!(self.held.is_empty() && !self.is_closed, "the kernel would encrypt these records again");
        self.is_closed = self.keys.for_kernel().is_some_and(|key| stream.encrypt_in_kernel(&key));
        self.is_closed
    }

    fn check_open(&self) -> io::Result<()> {
        if self.is_closed { Err(io::ErrorKind::BrokenPipe.into()) } else { Ok(()) }
    }

    /// Adds records with the first `length` bytes of `from`.
    fn add(&mut self, kind: u8, from: &[IoSlice<'_>], length: usize) {
        let mut parts = from.iter();
        let mut part: &[u8] = &[];
        for mut slot in content_slots(self.room(sealed_bytes(length)), length) {
            while !slot.is_empty() {
                if part.is_empty() {
                    part = parts.next().expect("`from` has `length` bytes");
                }
                let (now, later) = part.split_at(part.len().min(slot.len()));
                let filled;
                (filled, slot) = slot.split_at_mut(now.len());
                filled.copy_from_slice(now);
                part = later;
            }
        }
        self.seal(kind, length);
    }

    /// The next `length` bytes after those that are held.
    fn room(&mut self, length: usize) -> &mut [u8] {
        let needed = self.held.end + length;
        if self.buffer.len() < needed {
            let mut buffer = Buffer::large();
            buffer[self.held.clone()].copy_from_slice(&self.buffer[self.held.clone()]);
            self.buffer = buffer;
        }
        &mut self.buffer[self.held.end..needed]
    }

    /// Encrypts `length` bytes that are in their [`content_slots`] after what is held.
    fn seal(&mut self, kind: u8, length: usize) {
        let records = &mut self.buffer[self.held.end..][..sealed_bytes(length)];
        for record in records.chunks_mut(RECORD_BYTES) {
            self.keys.seal(kind, record);
        }
        self.held.end += records.len();
    }
}
