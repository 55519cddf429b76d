//! The server's end of a connection whose answers go straight to the kernel, so that it can send them from a file. The kernel encrypts
//! them, or the user trusts the network and they stay [plain](super::plain_answers). Questions are decrypted as on any connection.
//!
//! # Invariants
//! - Once the user no longer trusts the network, no question is answered in plain.
//! - Older kernels cannot change a key. So no question is answered once the key is used up.
//!
//! In both cases the connection ends, and the client repeats its question on a new one.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use gossamer_world::network::BoxFuture;
use gossamer_world::{Blocking, Connection, File, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::Encrypted;
use super::cipher::{CONTENT_BYTES, RECORDS_PER_KEY};
use crate::trust::PlainChunks;

/// Decrypts what is read, and passes on what is written as it is.
pub(crate) struct DirectWriter {
    connection: Encrypted,
    answers: Answers,
}

enum Answers {
    Plain(PlainChunks),
    /// The kernel encrypts the answers. `records` estimates how many records it has made.
    Encrypted {
        records: u64,
    },
}

impl Answers {
    fn may_go_on(&self) -> bool {
        match self {
            Answers::Plain(plain) => plain.are_allowed(),
            Answers::Encrypted { records } => *records < RECORDS_PER_KEY,
        }
    }

    /// Counts the bytes that the kernel has taken with one call, and returns their number.
    fn count(&mut self, bytes: usize) -> usize {
        if let Answers::Encrypted { records } = self {
            *records += bytes.div_ceil(CONTENT_BYTES) as u64;
        }
        bytes
    }
}

impl DirectWriter {
    /// Answers in plain. The greeting has to be flushed.
    pub(crate) fn plain(connection: Encrypted, plain: PlainChunks) -> Self {
        assert!(connection.records.is_flushed());
        DirectWriter { connection, answers: Answers::Plain(plain) }
    }

    /// A writer whose answers the kernel encrypts, or else `connection` as it is. The greeting has to be flushed.
    pub(crate) fn if_kernel_encrypts(mut connection: Encrypted) -> Stream {
        if connection.records.leave_to_kernel() {
            Box::new(DirectWriter { connection, answers: Answers::Encrypted { records: 0 } })
        } else {
            Box::new(connection)
        }
    }
}

impl Connection for DirectWriter {
    fn send_file<'a>(
        &'a mut self,
        file: &'a Arc<dyn File>,
        offset: u64,
        length: usize,
        blocking: Blocking,
    ) -> BoxFuture<'a, io::Result<usize>> {
        let DirectWriter { connection: Encrypted { records, admission }, answers } = self;
        let mut sending = records.below().send_file(file, offset, length, blocking);
        Box::pin(poll_fn(move |cx| {
            admission.check_writer(cx)?;
            sending.as_mut().poll(cx).map_ok(|bytes| answers.count(bytes))
        }))
    }

    fn change_runtime(&mut self) {
        self.connection.change_runtime();
    }

    fn cork(&mut self, is_corked: bool) {
        self.connection.cork(is_corked);
    }
}

impl AsyncRead for DirectWriter {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.answers.may_go_on() {
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.connection).poll_read(cx, into)
    }
}

impl AsyncWrite for DirectWriter {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        self.connection.admission.check_writer(cx)?;
        let bytes = ready!(Pin::new(self.connection.records.below()).poll_write(cx, from))?;
        Poll::Ready(Ok(self.answers.count(bytes)))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(self.connection.records.below()).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(self.connection.records.below()).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The kernel's key is used up after 128 GiB of files, and sooner after short answers, each of which is a record.
    #[test]
    fn a_key_is_used_up() {
        for (bytes, calls) in [(1 << 20, 128 << 10), (1, RECORDS_PER_KEY)] {
            let mut answers = Answers::Encrypted { records: 0 };
            let allowed = (0..).take_while(|_| answers.may_go_on() && answers.count(bytes) == bytes).count();
            assert_eq!(allowed as u64, calls);
        }
    }
}
