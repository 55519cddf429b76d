//! For `testing/fuzz/` only: the proofs at the beginning of a connection, its encrypted records, and the heading before chunks.

use std::io;

use gossamer_world::{Random, Stream};
use ring::aead::AES_128_GCM;
use ring::hkdf::{HKDF_SHA256, Prk};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, duplex};

use crate::credentials::Credentials;
use crate::encrypted::cipher::{HEADER_BYTES, Keys, OVERHEAD_BYTES};
use crate::encrypted::{HandshakeBuffer, Records};
use crate::proof::{self, Protocol, bound, plain};
use crate::read::{self, Refusal};
use crate::trust::{Guests, PlainChunks, Trust};

/// Whether a server would accept the client at the other end.
pub async fn is_let_in(stream: Stream, trust: &Trust, random: &dyn Random) -> bool {
    proof::accept(stream, trust, Some(&Guests::default()), &PlainChunks::default(), random).await.is_ok()
}

/// Whether a client would accept the other end as part of its cluster, without encryption.
pub async fn is_believed(mut stream: Stream, trust: &Trust, random: &dyn Random) -> bool {
    plain::connect(&mut stream, trust, plain::Encryption::Preferred, Protocol::Http, random).await.is_ok()
}

/// Whether a client would accept the other end as part of its cluster, on an encrypted connection.
pub async fn is_believed_encrypted(stream: Stream, credentials: &Credentials) -> bool {
    let trust = Trust::Cluster(credentials.clone());
    bound::connect(stream, "server:1", &trust, credentials, Protocol::Http).await.is_ok()
}

/// Encrypts each of `insides` (content, type and padding) as a record, and appends the raw bytes `after`. Returns what a reader with a
/// buffer of `room` bytes gets.
pub async fn decrypted(insides: &[&[u8]], after: &[u8], room: usize) -> Vec<u8> {
    let keys = || Keys::new(&AES_128_GCM, Prk::new_less_safe(HKDF_SHA256, &[7; 32]));
    let (mut sender, mut sent) = (keys(), Vec::new());
    for (last, content) in insides.iter().filter_map(|inside| inside.split_last()) {
        let start = sent.len();
        sent.resize(start + content.len() + OVERHEAD_BYTES, 0);
        sent[start + HEADER_BYTES..][..content.len()].copy_from_slice(content);
        sender.seal(*last, &mut sent[start..]);
    }
    sent.extend_from_slice(after);
    let (here, mut there) = duplex(sent.len() + 1);
    there.write_all(&sent).await.expect("there is room for all of it");
    drop(there);
    let mut records = Records::new(Box::new(here), (keys(), HandshakeBuffer::new(&[])), (keys(), &[]));
    records.admit();
    let (mut all, mut piece) = (Vec::new(), vec![0; room]);
    while let Ok(count @ 1..) = records.read(&mut piece).await {
        all.extend_from_slice(&piece[..count]);
    }
    all
}

/// Reads the beginning of an answer to a request for chunks: their lengths.
pub async fn heading(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Result<Vec<u32>, Refusal>> {
    read::read_heading(stream).await
}
