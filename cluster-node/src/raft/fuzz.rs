//! For `testing/fuzz/` only: passes bytes from the wire and the disk through the conversions.

use bytes::Bytes;
use gossamer_proto::v1;
use prost::Message;

use super::convert;

/// Returns whether each message of Raft that can be decoded from these bytes survives the conversion to openraft's types and
/// back. Refusing the bytes is fine, too.
pub fn is_kept(bytes: &Bytes) -> bool {
    entry(bytes)
        && kept(bytes, |request| Some(convert::from_append(convert::to_append(request).ok()?)))
        && kept(bytes, |request| {
            Some(convert::from_vote_request(
                convert::to_vote_request(request, super::types::Vote::new_committed(1, 1)).ok()?,
            ))
        })
        && kept(bytes, |answer| Some(convert::from_vote_answer(convert::to_vote_answer(answer).ok()?)))
        && kept(bytes, |answer: v1::AppendAnswer| {
            Some(convert::from_appended(convert::to_appended(answer, None, None).ok()?))
        })
        && kept(bytes, |membership: v1::Membership| {
            Some(convert::from_membership(&convert::to_membership(&membership).ok()?))
        })
}

fn entry(bytes: &Bytes) -> bool {
    let Ok(entry) = convert::decode_entry(bytes.clone()) else { return true };
    convert::decode_entry(convert::encode_entry(entry.clone())).is_ok_and(|again| again == entry)
}

/// The first round trip makes the message canonical; the second must change nothing.
fn kept<M: Message + Default + PartialEq + Clone>(bytes: &Bytes, convert: impl Fn(M) -> Option<M>) -> bool {
    let Some(once) = M::decode(bytes.clone()).ok().and_then(&convert) else { return true };
    convert(once.clone()).is_some_and(|twice| twice == once)
}
