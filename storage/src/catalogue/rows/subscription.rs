//! `h` number -> [`v1::Subscription`]: a hook or mirror. `p` number -> [`v1::Progress`]: how far changes have been passed on to it. The two
//! rows are separate, because the progress changes often.

use bytes::Bytes;
use gossamer_records::v1;
use prost::Message;

use super::member;
use crate::kv::backend::BackendError;

/// First byte of the keys of subscriptions.
pub(in super::super) const KIND: u8 = b'h';
/// First byte of the keys of progress rows.
const PROGRESS_KIND: u8 = b'p';

/// Returns the key of the subscription with this number.
pub(in super::super) fn key(number: u64) -> Bytes {
    [&[KIND][..], &number.to_be_bytes()].concat().into()
}

/// Returns the key of the progress row of the subscription with this number.
pub(in super::super) fn progress_key(number: u64) -> Bytes {
    [&[PROGRESS_KIND][..], &number.to_be_bytes()].concat().into()
}

/// Encodes progress without the subscription's number, which is in the key.
pub(in super::super) fn progress(progress: &v1::Progress) -> Bytes {
    v1::Progress { number: 0, ..progress.clone() }.encode_to_vec().into()
}

/// Decodes progress, and adds the subscription's number.
pub(in super::super) fn decode_progress(number: u64, value: Bytes) -> Result<v1::Progress, BackendError> {
    let progress = v1::Progress::decode(value);
    let progress = progress.map_err(|error| BackendError::Row(format!("progress: {error}")))?;
    Ok(v1::Progress { number, ..progress })
}

/// Decodes a subscription: its number and its content.
pub(in super::super) fn decode(key: &[u8], value: Bytes) -> Result<(u64, v1::Subscription), BackendError> {
    let subscription = v1::Subscription::decode(value);
    let subscription = subscription.map_err(|error| BackendError::Row(format!("a subscription: {error}")))?;
    Ok((member::node(&key[1..])?, subscription))
}
