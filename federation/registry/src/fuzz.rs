//! For `testing/fuzz/` only: any bytes, sealed with the right key.

use bytes::Bytes;

use crate::key::RegistryKey;

/// `said`, followed by its seal.
pub fn sealed(said: &[u8], key: &RegistryKey) -> Bytes {
    [said, key.seal(said).as_bytes()].concat().into()
}
