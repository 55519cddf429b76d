//! The transaction of a client: what the leader decodes is within the limits that it has measured before.

use bytes::Bytes;
use gossamer_proto::level;
use gossamer_proto::limits::TRANSACTION_PARTS;
use gossamer_proto::v1::{self, command::Kind};
use prost::Message;

/// The input is an encoded transaction.
pub fn run(bytes: &[u8]) {
    let Ok(read) = v1::Transaction::decode_within_limits(Bytes::copy_from_slice(bytes)) else { return };
    assert!(read.count_parts() <= TRANSACTION_PARTS);
    for change in &read.changes {
        assert!(matches!(change.kind, None | Some(Kind::Put(_) | Kind::Commit(_) | Kind::Remove(_))));
    }
    assert_eq!(v1::Transaction::decode_within_limits(read.encode_to_vec().into()).as_ref(), Ok(&read));
    match read.check(&level::newest().names) {
        Ok(()) => assert_eq!(read.names().count(), read.changes.len() + read.conditions.len()),
        Err(invalid) => assert!(!invalid.to_string().is_empty()),
    }
}
