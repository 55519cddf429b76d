//! The records of an encrypted connection: a reader gets only the data that the other side has encrypted, whatever else is sent to it.

use gossamer_proto::fuzz::decrypted;

use crate::wait;

/// The type of a record with data.
const DATA_RECORD_TYPE: u8 = 23;
/// Maximum number of records in a row that have no data.
const MAX_EMPTY_RECORDS: usize = 32;

/// The input is a list of record plaintexts, each preceded by its length; they are encrypted with the right key. The bytes after a length
/// of 0 are sent unencrypted.
pub fn run(mut bytes: &[u8]) {
    let mut insides = Vec::new();
    while let [length @ 1..=u8::MAX, rest @ ..] = bytes
        && let Some((inside, rest)) = rest.split_at_checked(usize::from(*length))
    {
        insides.push(inside);
        bytes = rest;
    }
    let (mut expected, mut empty) = (Vec::new(), 0);
    for inside in &insides {
        // The type is the last byte that is not padding. After a record of any type but data, no more data is read with the same key.
        match inside.iter().rposition(|byte| *byte != 0) {
            Some(0) if inside[0] == DATA_RECORD_TYPE && empty < MAX_EMPTY_RECORDS => empty += 1,
            Some(end @ 1..) if inside[end] == DATA_RECORD_TYPE => {
                expected.extend_from_slice(&inside[..end]);
                empty = 0;
            }
            _ => break,
        }
    }
    for room in [7, 1 << 16] {
        assert_eq!(wait(decrypted(&insides, bytes.get(1..).unwrap_or_default(), room)), expected);
    }
}
