//! An encrypted connection. For everything above it is a connection like any other.
//!
//! rustls makes the handshake (`tls`). The records that follow it are encrypted and decrypted here, where their bytes already are (ADR 39).
//!
//! - `records`: a connection with the keys of a session
//! - `incoming`, `outgoing`: its two directions
//! - `cipher`: the format of a record, and the keys of one direction
//! - `buffer`: memory for records, which a connection has only while bytes wait in it
//! - `direct_writer`: a server whose answers go straight to the kernel, which encrypts them or sends them plain
//! - `plain_answers`: a connection of which only what the client sends is encrypted
//!
//! # Invariants
//! - Bytes are encrypted only once the kernel has taken everything before them. So a connection holds at most one buffer for each
//!   direction.
//! - It fails as soon as its machine is no longer known ([`Admission`]).
//!
//! # What it does not guarantee
//! - That written bytes are on their way before they are flushed. A connection that is dropped before that loses the last ones.
//! - That the other side hears why a connection ends: a bad record is not answered with an alert.
//! - That the other side intended the end of the connection: a machine on the way can end it. So every protocol says how long its messages
//!   are.

mod buffer;
pub(crate) mod cipher;
mod direct_writer;
mod incoming;
mod outgoing;
mod plain_answers;
mod records;

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use gossamer_world::network::BoxFuture;
use gossamer_world::{Blocking, Connection, File};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

pub(crate) use self::direct_writer::DirectWriter;
pub(crate) use self::incoming::HandshakeBuffer;
pub(crate) use self::plain_answers::PlainReader;
pub(crate) use self::records::Records;
use crate::admission::Admission;

/// A connection that encrypts what is written and decrypts what is read.
pub(crate) struct Encrypted {
    records: Records,
    admission: Admission,
}

impl Encrypted {
    /// A connection to a machine that has proven what it has to.
    pub(crate) fn new(mut records: Records, admission: Admission) -> Self {
        records.admit();
        Encrypted { records, admission }
    }
}

impl Connection for Encrypted {
    fn send_file<'a>(
        &'a mut self,
        file: &'a Arc<dyn File>,
        offset: u64,
        length: usize,
        blocking: Blocking,
    ) -> BoxFuture<'a, io::Result<usize>> {
        Box::pin(async move {
            // A piece is read only when the one before it is on its way.
            self.flush().await?;
            let (file, piece) = (file.clone(), outgoing::Piece::new(length));
            let piece = blocking.run(move || piece.read(&*file, offset)).await?;
            self.records.put(piece)
        })
    }

    /// Counts encrypted bytes: each record of up to 16 KiB adds 22. The extra bytes stop counting once they are acknowledged, so the
    /// difference does not accumulate.
    fn unconfirmed(&self) -> usize {
        self.records.unconfirmed()
    }

    fn arrived(&self) -> u64 {
        self.records.arrived()
    }

    fn change_runtime(&mut self) {
        self.admission.forget_tasks();
        self.records.below().change_runtime();
    }

    fn set_low_water(&mut self, bytes: usize) -> bool {
        self.records.set_low_water(bytes)
    }

    fn cork(&mut self, is_corked: bool) {
        self.records.below().cork(is_corked);
    }
}

impl AsyncRead for Encrypted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.admission.check_reader(cx)?;
        Pin::new(&mut self.records).poll_read(cx, into)
    }
}

impl AsyncWrite for Encrypted {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[io::IoSlice::new(from)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        ready!(self.as_mut().poll_flush(cx))?;
        Pin::new(&mut self.records).poll_write_vectored(cx, from)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.admission.check_writer(cx)?;
        Pin::new(&mut self.records).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.admission.check_writer(cx)?;
        Pin::new(&mut self.records).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests;
