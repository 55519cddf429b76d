//! Runs the handshake of rustls on a connection, and passes its keys on.
//!
//! # Invariants
//! - rustls gets whole records, and none after the last one of the handshake. It is given no data, sends no tickets, and is dropped
//!   before [`Records`] exists. So the traffic keys have not been used when they are passed on.

use std::io;
use std::sync::OnceLock;

use gossamer_world::Stream;
use ring::aead::{AES_128_GCM, CHACHA20_POLY1305};
use ring::hkdf::{HKDF_SHA256, Prk};
use rustls::{CipherSuite, Connection, KeyLog};
use tokio::io::AsyncWriteExt;

use crate::encrypted::cipher::Keys;
use crate::encrypted::{HandshakeBuffer, Records};

/// The traffic secrets of one session. rustls gives them out only to a key log; the keys alone could not be updated.
#[derive(Debug, Default)]
pub(super) struct Secrets {
    client: OnceLock<Prk>,
    server: OnceLock<Prk>,
}

impl KeyLog for Secrets {
    fn log(&self, label: &str, _: &[u8], secret: &[u8]) {
        let side = match label {
            "CLIENT_TRAFFIC_SECRET_0" => &self.client,
            "SERVER_TRAFFIC_SECRET_0" => &self.server,
            _ => return,
        };
        side.get_or_init(|| Prk::new_less_safe(HKDF_SHA256, secret));
    }
}

pub(super) struct Handshake {
    session: Connection,
    stream: Stream,
    received: HandshakeBuffer,
}

impl Handshake {
    /// `first` is what was already read from the connection.
    pub(super) fn new(session: Connection, stream: Stream, first: &[u8]) -> Self {
        Handshake { session, stream, received: HandshakeBuffer::new(first) }
    }

    pub(super) fn session(&self) -> &Connection {
        &self.session
    }

    /// Whether anything has arrived.
    pub(super) fn has_heard(&self) -> bool {
        self.received.has_begun()
    }

    /// Completes the handshake. The client's last messages are not sent yet: they go together with its proof.
    pub(super) async fn run(&mut self) -> io::Result<()> {
        while self.session.is_handshaking() {
            if self.received.needs_more() {
                self.send().await?;
            }
            let mut record = self.received.next(&mut self.stream).await?;
            while !record.is_empty() && self.session.read_tls(&mut record)? > 0 {}
            if let Err(error) = self.session.process_new_packets() {
                // The alert tells the other side why. Whether it arrives changes nothing here.
                let _ = self.send().await;
                return Err(io::Error::new(io::ErrorKind::InvalidData, error));
            }
        }
        Ok(())
    }

    async fn send(&mut self) -> io::Result<()> {
        let messages = self.take_messages()?;
        self.stream.write_all(&messages).await?;
        self.stream.flush().await
    }

    fn take_messages(&mut self) -> io::Result<Vec<u8>> {
        let mut messages = Vec::new();
        while self.session.wants_write() {
            self.session.write_tls(&mut messages)?;
        }
        Ok(messages)
    }

    /// The connection after [`run`](Self::run). `secrets` was the key log of this session alone.
    pub(super) fn into_records(mut self, secrets: &Secrets) -> io::Result<Records> {
        assert!(!self.session.is_handshaking());
        let cipher = match self.session.negotiated_cipher_suite().map(|suite| suite.suite()) {
            Some(CipherSuite::TLS13_AES_128_GCM_SHA256) => &AES_128_GCM,
            Some(CipherSuite::TLS13_CHACHA20_POLY1305_SHA256) => &CHACHA20_POLY1305,
            other => unreachable!("{other:?} is not offered"),
        };
        let keys = |side: &OnceLock<Prk>| {
            Keys::new(cipher, side.get().expect("a complete handshake has logged its secrets").clone())
        };
        let (incoming, outgoing) = match self.session {
            Connection::Client(_) => (keys(&secrets.server), keys(&secrets.client)),
            Connection::Server(_) => (keys(&secrets.client), keys(&secrets.server)),
        };
        let last = self.take_messages()?;
        Ok(Records::new(self.stream, (incoming, self.received), (outgoing, &last)))
    }
}
