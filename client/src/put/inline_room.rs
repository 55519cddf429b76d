//! Decides which small files of a transaction travel in its request. The smallest do, so that the fewest are uploaded.

use gossamer_proto::limits::INLINE_BYTES;

/// The bytes that a request has for content.
pub(super) struct InlineRoom {
    /// The room of all files that have announced a length below this is set aside.
    reserved_below: u64,
    /// For the others, in the order in which they come.
    spare: u64,
}

impl InlineRoom {
    /// `lengths` are those that the sources have announced.
    pub(super) fn new(bytes: usize, lengths: &[Option<u64>]) -> Self {
        let mut small: Vec<u64> =
            lengths.iter().flatten().copied().filter(|length| *length <= INLINE_BYTES as u64).collect();
        small.sort_unstable();
        let mut room = InlineRoom { reserved_below: 0, spare: bytes as u64 };
        for equal in small.chunk_by(|one, other| one == other) {
            let Some(spare) = room.spare.checked_sub(equal.iter().sum()) else { break };
            room = InlineRoom { reserved_below: equal[0] + 1, spare };
        }
        room
    }

    /// Takes the room for a source whose first piece has so many bytes. Returns false if it has to be uploaded.
    pub(super) fn take(&mut self, announced: Option<u64>, bytes: usize) -> bool {
        let bytes = bytes as u64;
        if announced.is_some_and(|length| bytes <= length && length < self.reserved_below) {
            return true;
        }
        let fits = bytes <= self.spare.min(INLINE_BYTES as u64);
        if fits {
            self.spare -= bytes;
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn early_large_files_do_not_crowd_out_small_ones() {
        let lengths = [70_000, 40, 40, 40, 10, 10, 0].map(Some);
        let mut room = InlineRoom::new(105, &lengths);
        let inline = lengths.map(|length| room.take(length, length.unwrap() as usize));
        assert_eq!(inline, [false, true, true, false, true, true, true]);
        assert_eq!([6, 5, 0].map(|bytes| room.take(None, bytes)), [false, true, true]);
    }
}
