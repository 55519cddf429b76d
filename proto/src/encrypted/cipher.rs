//! The records of TLS 1.3 and their keys (RFC 8446, sections 5.2 to 5.4, 7.2 and 7.3). The cipher and the derivation are ring's.
//!
//! ```text
//! header     5 bytes          23, 3, 3, and the length of the rest
//! content    at most 16 KiB   encrypted
//! type       1 byte           encrypted; zeros may follow
//! tag        16 bytes
//! ```
//!
//! # Invariants
//! - No nonce is used twice with a key: [`Keys`] cannot be cloned, and each record advances its number.

use std::io;

use gossamer_world::network::SendingKey;
use ring::aead::{self, AES_128_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{self, HKDF_SHA256, KeyType, Prk};

pub(crate) const HEADER_BYTES: usize = 5;
/// Maximum length of a record's content.
pub(crate) const CONTENT_BYTES: usize = 16 << 10;
const TAG_BYTES: usize = 16;
/// Bytes of a record besides its content, if it has no padding.
pub(crate) const OVERHEAD_BYTES: usize = HEADER_BYTES + 1 + TAG_BYTES;
/// Maximum length of a record.
pub(crate) const RECORD_BYTES: usize = CONTENT_BYTES + OVERHEAD_BYTES;
/// Records that one key encrypts: a third of what RFC 8446 allows for AES-GCM (section 5.5).
pub(super) const RECORDS_PER_KEY: u64 = 1 << 23;

/// The types of content.
const CHANGE_CIPHER_SPEC: u8 = 20;
pub(crate) const ALERT: u8 = 21;
pub(crate) const HANDSHAKE: u8 = 22;
pub(crate) const DATA: u8 = 23;

/// The alert that ends a direction.
pub(crate) const CLOSE_NOTIFY: [u8; 2] = [1, 0];
/// The handshake message that says: what follows has the next key.
pub(crate) const KEY_UPDATE: [u8; 5] = [24, 0, 0, 1, 0];
/// The handshake message that announces the next key, and asks the other side to change its key too.
pub(crate) const KEY_UPDATE_REQUESTED: [u8; 5] = [24, 0, 0, 1, 1];

/// Why no more records can be read from a session.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(crate) enum RecordError {
    #[error("received bytes that do not belong to the encrypted connection")]
    Bad,
    #[error("the other side has ended the encrypted connection with TLS alert {0}")]
    Alert(u8),
}

impl From<RecordError> for io::Error {
    fn from(error: RecordError) -> Self {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// The length of the record with which `bytes` begin, if all of it is there. Refuses a wrong header without waiting for more.
pub(crate) fn whole_record(bytes: &[u8]) -> Result<Option<usize>, RecordError> {
    if bytes.first().is_some_and(|kind| !(CHANGE_CIPHER_SPEC..=DATA).contains(kind)) {
        return Err(RecordError::Bad);
    }
    let Some(&[_, major, _, high, low]) = bytes.first_chunk() else { return Ok(None) };
    let length = HEADER_BYTES + usize::from(u16::from_be_bytes([high, low]));
    if major != 3 || length > RECORD_BYTES {
        return Err(RecordError::Bad);
    }
    Ok((length <= bytes.len()).then_some(length))
}

/// The keys of one direction.
pub(crate) struct Keys {
    secret: Prk,
    key: LessSafeKey,
    iv: [u8; NONCE_LEN],
    /// Number of records that this key has encrypted or decrypted.
    sequence: u64,
}

impl Keys {
    /// `secret` is a traffic secret that has not been used, of a cipher suite with SHA-256.
    pub(crate) fn new(cipher: &'static aead::Algorithm, secret: Prk) -> Self {
        let key: UnboundKey = expand(&secret, b"key", cipher, |key| key.into());
        let iv = expand_bytes(&secret, b"iv");
        Keys { secret, key: LessSafeKey::new(key), iv, sequence: 0 }
    }

    /// Changes to the keys that follow a [`KEY_UPDATE`].
    pub(crate) fn update(&mut self) {
        let secret = expand(&self.secret, b"traffic upd", HKDF_SHA256, |secret| secret.into());
        *self = Keys::new(self.key.algorithm(), secret);
    }

    /// The keys as the kernel takes them, if it has the cipher. Once it has taken them, nothing may be encrypted here any more.
    pub(super) fn for_kernel(&self) -> Option<SendingKey> {
        let key =
            || SendingKey { key: expand_bytes(&self.secret, b"key"), iv: self.iv, sequence: self.sequence };
        (*self.key.algorithm() == AES_128_GCM).then(key)
    }

    /// Whether the key has encrypted as much as it should.
    pub(crate) fn is_used_up(&self) -> bool {
        self.sequence >= RECORDS_PER_KEY
    }

    /// Encrypts a record in place. `record` has the content, with room for the header before it and for the type and the tag after it.
    pub(crate) fn seal(&mut self, kind: u8, record: &mut [u8]) {
        assert!((OVERHEAD_BYTES..=RECORD_BYTES).contains(&record.len()));
        let (header, rest) = record.split_at_mut(HEADER_BYTES);
        let [high, low] = (rest.len() as u16).to_be_bytes();
        header.copy_from_slice(&[DATA, 3, 3, high, low]);
        let (inner, tag) = rest.split_at_mut(rest.len() - TAG_BYTES);
        inner[inner.len() - 1] = kind;
        let nonce = self.next_nonce();
        let sealed = self.key.seal_in_place_separate_tag(nonce, Aad::from(header), inner);
        tag.copy_from_slice(sealed.expect("a record is not too long for the cipher").as_ref());
    }

    /// Decrypts the record that begins at `start` and ends with `bytes`, to the beginning of `bytes`. Returns its type and content.
    pub(crate) fn open<'a>(
        &mut self,
        bytes: &'a mut [u8],
        start: usize,
    ) -> Result<(u8, &'a [u8]), RecordError> {
        let header: [u8; HEADER_BYTES] = *bytes[start..].first_chunk().ok_or(RecordError::Bad)?;
        let nonce = self.next_nonce();
        let inner = self.key.open_within(nonce, Aad::from(header), bytes, start + HEADER_BYTES..);
        let inner = &*inner.map_err(|_| RecordError::Bad)?;
        let length = inner.iter().rposition(|byte| *byte != 0).ok_or(RecordError::Bad)?;
        if header[0] == DATA { Ok((inner[length], &inner[..length])) } else { Err(RecordError::Bad) }
    }

    fn next_nonce(&mut self) -> Nonce {
        let mut nonce = self.iv;
        for (byte, number) in nonce.iter_mut().rev().zip(self.sequence.to_le_bytes()) {
            *byte ^= number;
        }
        self.sequence = self.sequence.checked_add(1).expect("no connection lasts for 2^64 records");
        Nonce::assume_unique_for_key(nonce)
    }

    /// Skips records, until this many are left for the key.
    #[cfg(test)]
    pub(crate) fn leave(&mut self, records: u64) {
        self.sequence = RECORDS_PER_KEY - records;
    }
}

struct Length(usize);

impl KeyType for Length {
    fn len(&self) -> usize {
        self.0
    }
}

fn expand_bytes<const N: usize>(secret: &Prk, label: &[u8]) -> [u8; N] {
    let mut bytes = [0; N];
    expand(secret, label, Length(N), |result| result.fill(&mut bytes)).expect("the lengths are the same");
    bytes
}

/// HKDF-Expand-Label with an empty context (RFC 8446, section 7.1). `take` gets the result.
fn expand<L: KeyType, T>(
    secret: &Prk,
    label: &[u8],
    length: L,
    take: impl FnOnce(hkdf::Okm<'_, L>) -> T,
) -> T {
    const PREFIX: &[u8] = b"tls13 ";
    let lengths = [0, length.len() as u8, (PREFIX.len() + label.len()) as u8];
    take(secret.expand(&[&lengths, PREFIX, label, &[0]], length).expect("no key is too long for HKDF"))
}
