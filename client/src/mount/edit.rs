//! A change of a file, and the choice whether it is sent as patches.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::Bytes;
use gossamer_proto::limits::{FILE_BYTES, INLINE_BYTES};
use gossamer_proto::patch::{MAX_PATCHES, RANGE_HEAD_BYTES, chunk_range, chunks_in};
use gossamer_proto::v1;
use prost::Message;

use super::{CHUNK_BYTES, File, Metadata, MountError, Staged, XATTR_BYTES, Xattrs};

/// Several patches are sent only if whole chunks would take this many times their bytes.
const MIN_SAVING: u64 = 4;

/// The new state of a file. Its content is the `kept` bytes of the base, and zeros up to `size`, with `staged` and then `ranges` on top.
#[derive(Clone, Debug)]
pub struct Edit {
    /// The lowest size since the base; `u64::MAX` if nothing was cut off.
    pub kept: u64,
    /// The new size.
    pub size: u64,
    /// By the numbers for which they were staged. They end within the size.
    pub staged: BTreeMap<u64, Staged>,
    /// By their offsets. They do not overlap, and end within the size.
    pub ranges: BTreeMap<u64, Bytes>,
    /// The new metadata.
    pub metadata: Metadata,
    /// All extended attributes.
    pub xattrs: Xattrs,
}

impl File {
    /// Whether a change without a truncation or a hole is sure to be sent as patches. It writes `bytes`, with the heads of its ranges,
    /// into so many chunks, and leaves the file at `size`.
    pub fn takes_patches(&self, bytes: u64, chunks: u64, size: u64) -> bool {
        let count = bytes.div_ceil((INLINE_BYTES - 2 * RANGE_HEAD_BYTES) as u64);
        let earlier: u64 = self.record().patch_chunks().map(|patch| patch.length as u64).sum();
        let growth = size.saturating_sub(self.size());
        let saves_enough = bytes * MIN_SAVING < chunks.saturating_sub(1) * CHUNK_BYTES;
        self.size() > INLINE_BYTES as u64
            && self.record().patch_chunks().len() as u64 + count <= MAX_PATCHES as u64
            && earlier <= self.size() + CHUNK_BYTES
            && growth <= bytes
            && (count <= 1 || (saves_enough && growth <= INLINE_BYTES as u64 / 2))
    }
}

impl Edit {
    /// An empty file or folder.
    pub fn new(metadata: Metadata) -> Edit {
        Edit {
            kept: 0,
            size: 0,
            staged: BTreeMap::new(),
            ranges: BTreeMap::new(),
            metadata,
            xattrs: Xattrs::new(),
        }
    }

    /// Leaves a file as it is.
    pub fn of(file: &File) -> Edit {
        Edit {
            kept: u64::MAX,
            size: file.size(),
            xattrs: file.xattrs().clone(),
            ..Edit::new(file.entry().metadata)
        }
    }

    pub(super) fn check(&self) -> Result<(), MountError> {
        let end = self.written().try_fold(0, |end, range| (range.start >= end).then_some(range.end));
        let is_in_place =
            |(number, staged): (&u64, &Staged)| *number == staged.number && staged.range().end <= self.size;
        if self.size > FILE_BYTES {
            Err(MountError::TooLarge)
        } else if self.encoded_xattrs().len() > XATTR_BYTES {
            Err(MountError::XattrsTooLarge)
        } else if end.is_none_or(|end| end > self.size) || !self.staged.iter().all(is_in_place) {
            Err(MountError::Invalid("the parts of a write overlap, or lie outside the file".to_owned()))
        } else {
            Ok(())
        }
    }

    pub(super) fn encoded_xattrs(&self) -> Bytes {
        let all = self
            .xattrs
            .clone()
            .into_iter()
            .map(|(name, value)| v1::ExtendedAttribute { name, value })
            .collect();
        v1::ExtendedAttributes { all }.encode_to_vec().into()
    }

    /// How many bytes of the base stay.
    pub(super) fn kept_of(&self, base: &File) -> u64 {
        self.kept.min(self.size).min(base.size())
    }

    /// The number of the first chunk that a new size affects.
    pub(super) fn resized_from(&self, base: &File) -> Option<u64> {
        (self.size != base.size() || self.kept < self.size).then(|| self.kept_of(base) / CHUNK_BYTES)
    }

    pub(super) fn keeps_content(&self, base: &File) -> bool {
        self.resized_from(base).is_none() && self.ranges.is_empty() && self.staged.is_empty()
    }

    /// The numbers of the chunks in which ranges lie.
    pub(super) fn written_chunks(&self) -> BTreeSet<u64> {
        self.written().flat_map(chunks_in).collect()
    }

    /// The parts of the ranges that lie within these bytes.
    pub(super) fn ranges_in(&self, within: Range<u64>) -> BTreeMap<u64, Bytes> {
        let cut = |(offset, content): (&u64, &Bytes)| {
            let (start, end) = (within.start.max(*offset), within.end.min(offset + content.len() as u64));
            (start < end).then(|| (start, content.slice((start - offset) as usize..(end - offset) as usize)))
        };
        self.ranges
            .range(..within.start)
            .next_back()
            .into_iter()
            .chain(self.ranges.range(within.clone()))
            .filter_map(cut)
            .collect()
    }

    /// Splits the edit into ones that fit a patch each, if that is possible and worthwhile. Only the last one makes the file longer.
    pub(super) fn as_patches(&self, base: &File) -> Option<Vec<Edit>> {
        if base.size() <= INLINE_BYTES as u64 || self.kept_of(base) < base.size() || !self.staged.is_empty() {
            return None;
        }
        let starts = self.patch_starts(MAX_PATCHES.saturating_sub(base.record().patch_chunks().len()))?;
        let bytes_from =
            |start: u64| self.written().map(|it| it.end.saturating_sub(it.start.max(start))).sum::<u64>();
        let touched: u64 = self
            .written_chunks()
            .into_iter()
            .map(|it| chunk_range(it, self.size))
            .map(|it| it.end - it.start)
            .sum();
        let earlier: u64 = base.record().patch_chunks().map(|patch| patch.length as u64).sum();
        let last = *starts.last()?;
        let is_possible = last <= base.size() && self.size - base.size() <= bytes_from(last);
        // Every reader fetches all patches, so they should not outweigh the file by much.
        let is_worthwhile =
            earlier <= self.size + CHUNK_BYTES && (starts.len() == 1 || bytes_from(0) * MIN_SAVING < touched);
        let ends = starts.iter().skip(1).map(|end| (*end, base.size())).chain([(self.size, self.size)]);
        let patch = |(start, (end, size)): (&u64, _)| Edit {
            kept: u64::MAX,
            size,
            ranges: self.ranges_in(*start..end),
            xattrs: self.xattrs.clone(),
            ..Edit::new(self.metadata)
        };
        (is_possible && is_worthwhile).then(|| starts.iter().zip(ends).map(patch).collect())
    }

    /// The offsets at which the patches begin, if `most` of them are enough. They are filled from the end of the file.
    fn patch_starts(&self, most: usize) -> Option<Vec<u64>> {
        let (mut starts, mut room) = (Vec::new(), INLINE_BYTES as u64);
        for mut range in self.written().rev() {
            while !range.is_empty() && starts.len() < most {
                room = room.saturating_sub(RANGE_HEAD_BYTES as u64);
                let taken = room.min(range.end - range.start);
                (range.end, room) = (range.end - taken, room - taken);
                if !range.is_empty() {
                    starts.push(range.end);
                    room = INLINE_BYTES as u64;
                }
            }
        }
        (starts.len() < most).then(|| [0].into_iter().chain(starts.into_iter().rev()).collect())
    }

    pub(super) fn written(&self) -> impl DoubleEndedIterator<Item = Range<u64>> {
        self.ranges.iter().map(|(offset, content)| *offset..offset.saturating_add(content.len() as u64))
    }
}
