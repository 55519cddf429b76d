//! `a` -> what the log says about the token: its latest secrets, who else knows the current one, and what rests on it alone. There is no
//! row while there is nothing to say.

use std::collections::BTreeMap;

use bytes::Bytes;
use gossamer_records::v1;
use prost::Message;

use crate::kv::backend::BackendError;

/// The only key.
pub(in super::super) const KEY: Bytes = Bytes::from_static(b"a");
/// Length of a secret in bytes.
pub(in super::super) const SECRET_BYTES: usize = 16;
/// Number of secrets that are kept: the current one and those before it. The former ones let the cluster recognize a machine that was off
/// when the token changed. They also show a server that the token in its start script is old, not new.
pub(in super::super) const MAX_SECRETS: usize = 32;

/// The content of the row.
#[derive(Clone, PartialEq, Eq, Message)]
pub(in super::super) struct Token {
    /// Secrets of the token, the current one first. None if it was never replaced.
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub(in super::super) secrets: Vec<Bytes>,
    /// Public keys of the machines that were expelled and know the current secret. Empty for a machine whose key was not known.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(in super::super) expelled: Vec<Bytes>,
    /// The standalone queue servers that know the current secret.
    #[prost(message, repeated, tag = "3")]
    pub(in super::super) queue_servers: Vec<v1::QueueServer>,
    /// Whether a stolen machine knows the current secret.
    #[prost(bool, tag = "4")]
    pub(in super::super) is_stolen: bool,
    /// The latest secret that was replaced because it had leaked. Empty if there is none.
    #[prost(bytes = "bytes", tag = "5")]
    pub(in super::super) leaked: Bytes,
    /// The original keys of the members that have got another key by showing the token, by node.
    #[prost(btree_map = "uint64, bytes", tag = "6")]
    pub(in super::super) original_keys: BTreeMap<u64, Vec<u8>>,
}

/// Decodes the row.
pub(in super::super) fn decode(value: Option<Bytes>) -> Result<Token, BackendError> {
    Token::decode(value.unwrap_or_default()).map_err(|error| BackendError::Row(format!("the token: {error}")))
}
