//! `i` -> the certificate authorities of the cluster. There is no row before the first one.

use bytes::Bytes;
use gossamer_records::v1;
use prost::Message;

use crate::kv::backend::BackendError;

/// The only key.
pub(in super::super) const KEY: Bytes = Bytes::from_static(b"i");

/// The certificate authorities of a cluster, with their keys.
#[derive(Clone, PartialEq, Message)]
pub struct Authorities {
    /// Those that sign the certificates of the machines, the oldest first.
    #[prost(message, repeated, tag = "1")]
    pub in_use: Vec<v1::Authority>,
    /// Those that are to replace them.
    #[prost(message, repeated, tag = "2")]
    pub next: Vec<v1::Authority>,
    /// Whether somebody outside the cluster may know the keys of the latest ones.
    #[prost(bool, tag = "3")]
    pub is_exposed: bool,
}

impl Authorities {
    /// Maximum length of each list. Apply depends on it, so it never changes.
    pub const MAX: usize = 32;
}

/// Decodes the row.
pub(in super::super) fn decode(value: Option<Bytes>) -> Result<Authorities, BackendError> {
    Authorities::decode(value.as_deref().unwrap_or_default())
        .map_err(|error| BackendError::Row(format!("the authorities: {error}")))
}
