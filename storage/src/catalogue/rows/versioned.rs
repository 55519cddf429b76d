//! Keys of the form kind, name, NUL, inverted number. They are ordered by name, and then from the highest number to the lowest.

use bytes::Bytes;

use crate::kv::backend::BackendError;

pub(in super::super) fn key(kind: u8, name: &str, number: u64) -> Bytes {
    [&[kind], name.as_bytes(), &[0], &(!number).to_be_bytes()].concat().into()
}

/// Returns the first key after all those of a name.
pub(in super::super) fn end(kind: u8, name: &str) -> Bytes {
    [&[kind], name.as_bytes(), &[1]].concat().into()
}

/// Returns the name and the number in a key.
pub(in super::super) fn parts(key: &[u8]) -> Result<(&str, u64), BackendError> {
    let wrong = || BackendError::Row("the key of a version".to_owned());
    let Some(([_, name @ .., 0], number)) = key.split_last_chunk::<8>() else { return Err(wrong()) };
    Ok((std::str::from_utf8(name).map_err(|_| wrong())?, !u64::from_be_bytes(*number)))
}
