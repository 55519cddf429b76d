//! Changes in the form in which they are kept and sent: one after the other, as the fields `changes` and `finished` of a message for
//! watchers. Programs up to 0.3.0 skip the latter.

use bytes::{Bytes, BytesMut};
use gossamer_records::v1;
use prost::encoding::{decode_varint, message};

/// Number of the field `changes` in the message for watchers.
const CHANGES_FIELD: u32 = 1;
/// Number of its field `finished`.
const FINISHED_FIELD: u32 = 4;

/// The changes that some successive log entries have made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Piece {
    /// The last of these entries, which need not have changed anything.
    pub last: u64,
    /// The changes, encoded.
    pub changes: Bytes,
}

/// Appends a change.
pub(crate) fn put(into: &mut BytesMut, change: &v1::Change) {
    message::encode(CHANGES_FIELD, change, into);
}

/// Appends the end of a save that has changed no content.
pub(crate) fn put_finished(into: &mut BytesMut, change: &v1::Change) {
    message::encode(FINISHED_FIELD, change, into);
}

impl Piece {
    /// Returns the names that changed, in the order of the log.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        each(&self.changes).filter_map(|change| str::from_utf8(change.name).ok())
    }

    /// Keeps only changes of names that begin with `prefix`.
    pub fn of(self, prefix: &str) -> Self {
        if prefix.is_empty() { self } else { self.only(|name| name.starts_with(prefix)) }
    }

    /// Keeps only changes of names that are wanted.
    pub fn only(self, is_wanted: impl Fn(&str) -> bool) -> Self {
        let (mut kept, mut begin) = (BytesMut::new(), 0);
        for change in each(&self.changes) {
            if str::from_utf8(change.name).is_ok_and(&is_wanted) {
                kept.extend_from_slice(&self.changes[begin..change.end]);
            }
            begin = change.end;
        }
        Piece { last: self.last, changes: kept.freeze() }
    }

    /// Keeps only changes of entries after `index`.
    pub(super) fn after(&self, index: u64) -> Self {
        let known = each(&self.changes).take_while(|change| change.index <= index);
        let begin = known.last().map_or(0, |change| change.end);
        Piece { last: self.last, changes: self.changes.slice(begin..) }
    }
}

/// Joins successive pieces into one, which begins after the entry `after`.
pub(super) fn join(after: u64, pieces: &[Piece]) -> Piece {
    let Some((first, more)) = pieces.split_first() else {
        return Piece { last: after, changes: Bytes::new() };
    };
    let first = first.after(after);
    let Some(last) = more.last() else { return first };
    let mut changes = BytesMut::with_capacity(pieces.iter().map(|piece| piece.changes.len()).sum());
    changes.extend_from_slice(&first.changes);
    more.iter().for_each(|piece| changes.extend_from_slice(&piece.changes));
    Piece { last: last.last, changes: changes.freeze() }
}

/// What is known of an encoded change without decoding all of it.
struct EncodedChange<'a> {
    name: &'a [u8],
    index: u64,
    /// Offset in the piece at which this change ends.
    end: usize,
}

fn each(changes: &[u8]) -> impl Iterator<Item = EncodedChange<'_>> {
    let mut rest = changes;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let mut change = content(&mut rest)?;
        let name = content(&mut change)?;
        // Skips the tag of the field `index`.
        decode_varint(&mut change).ok()?;
        let index = decode_varint(&mut change).ok()?;
        Some(EncodedChange { name, index, end: changes.len() - rest.len() })
    })
}

/// Takes the next field, which must be length-delimited, and returns its content.
fn content<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    decode_varint(rest).ok()?;
    let length = usize::try_from(decode_varint(rest).ok()?).ok()?;
    let (content, after) = rest.split_at_checked(length)?;
    *rest = after;
    Some(content)
}
