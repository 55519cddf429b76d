//! `u` number -> [`v1::AddKey`] without its grants: the key of a person or program. `v` number, scope -> the key's rights in that scope,
//! and then a [`Sleep`] if it is a link that sleeps there. `l` number -> [`v1::Logins`]: its password and child keys, if it ever had any.

use bytes::Bytes;
use gossamer_records::rights::Rights;
use gossamer_records::v1;
use prost::Message;

use super::member;
use crate::kv::backend::BackendError;

/// First byte of the keys that contain only a number.
pub(in super::super) const KIND: u8 = b'u';
/// First byte of the keys that also contain a scope.
pub(in super::super) const GRANT_KIND: u8 = b'v';
/// First byte of the keys of [`v1::Logins`].
pub(in super::super) const LOGINS_KIND: u8 = b'l';

/// What wakes a link whose file has left its name.
#[derive(Clone, PartialEq, Message)]
pub struct Sleep {
    /// The content of that file. Empty if no content wakes it.
    #[prost(bytes = "bytes", tag = "1")]
    pub(in super::super) blake3: Bytes,
    /// The mount session that has vacated the name, or 0.
    #[prost(fixed64, tag = "2")]
    pub(in super::super) mount: u64,
    #[prost(uint64, tag = "3")]
    pub(in super::super) since_ms: u64,
}

/// Returns the key of the row with this number.
pub(in super::super) fn key(number: u64) -> Bytes {
    [&[KIND][..], &number.to_be_bytes()].concat().into()
}

/// Returns the key of the rights in a scope.
pub(in super::super) fn grant_key(number: u64, scope: &str) -> Bytes {
    [&[GRANT_KIND][..], &number.to_be_bytes(), scope.as_bytes()].concat().into()
}

/// Returns the key of the row with the password and the child keys.
pub(in super::super) fn logins_key(number: u64) -> Bytes {
    [&[LOGINS_KIND][..], &number.to_be_bytes()].concat().into()
}

/// Decodes a row of the kind [`LOGINS_KIND`]. The result shares no memory with `value`.
pub(in super::super) fn decode_logins(key: &[u8], value: &[u8]) -> Result<(u64, v1::Logins), BackendError> {
    let logins = v1::Logins::decode(value);
    let logins = logins.map_err(|error| BackendError::Row(format!("the logins of a key: {error}")))?;
    Ok((member::node(&key[1..])?, logins))
}

/// Encodes rights.
pub(in super::super) fn grant(rights: Rights, sleep: Option<&Sleep>) -> Bytes {
    let sleep = sleep.map(Message::encode_length_delimited_to_vec).unwrap_or_default();
    [&[rights.number()][..], &sleep].concat().into()
}

/// Decodes a row of the kind [`KIND`].
pub(in super::super) fn decode(key: &[u8], value: Bytes) -> Result<(u64, v1::AddKey), BackendError> {
    let record = v1::AddKey::decode(value);
    let record = record.map_err(|error| BackendError::Row(format!("the key of a client: {error}")))?;
    Ok((member::node(&key[1..])?, record))
}

/// Decodes a row of the kind [`GRANT_KIND`]: number, scope, rights, and why they sleep.
pub(in super::super) fn decode_grant(
    key: &[u8],
    value: &[u8],
) -> Result<(u64, String, Rights, Option<Sleep>), BackendError> {
    let wrong = || BackendError::Row("the rights of a key".to_owned());
    let (number, scope) = key[1..].split_first_chunk::<8>().ok_or_else(wrong)?;
    let scope = String::from_utf8(scope.to_vec()).map_err(|_| wrong())?;
    let (rights, rest) = value.split_first().ok_or_else(wrong)?;
    let rights = Rights::of_number(u32::from(*rights)).ok_or_else(wrong)?;
    let sleep =
        (!rest.is_empty()).then(|| Sleep::decode_length_delimited(rest)).transpose().map_err(|_| wrong())?;
    Ok((u64::from_be_bytes(*number), scope, rights, sleep))
}
