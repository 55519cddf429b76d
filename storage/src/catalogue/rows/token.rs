//! `a` -> what the log says about the token: its latest secrets, and the keys of expelled machines that know the current one. There is no
//! row before the token is replaced or a machine is expelled.

use bytes::Bytes;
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
}

/// Decodes the row.
pub(in super::super) fn decode(value: Option<Bytes>) -> Result<Token, BackendError> {
    Token::decode(value.unwrap_or_default()).map_err(|error| BackendError::Row(format!("the token: {error}")))
}
