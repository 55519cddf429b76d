//! The files of the feed. They cover successive ranges of the log, and each is named after the index of the last entry before its range.
//!
//! A file is a sequence of frames, each with the changes of successive entries. Numbers are little-endian.
//! ```text
//! u32 length of the changes | u32 CRC of the rest | u64 last entry before | u64 last entry | changes
//! ```

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};
use gossamer_world::files::{Files, Mode};

use super::piece::{self, Piece};

const HEADER_BYTES: usize = 24;
/// Offset in a frame of the first byte that the CRC covers.
const CRC_INPUT_OFFSET: usize = 8;

/// One file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Segment {
    /// The last entry before those that the file covers.
    pub(super) after: u64,
    /// Length of the frames in it.
    pub(super) bytes: u64,
}

/// The folder with the files.
pub(super) struct Folder {
    files: Arc<dyn Files>,
    dir: PathBuf,
}

impl Folder {
    /// Opens the folder, or creates it. Returns its files, and the last entry that they cover.
    pub(super) fn open(files: Arc<dyn Files>, dir: &Path) -> io::Result<(Self, Vec<Segment>, u64)> {
        files.create_dir_all(dir)?;
        let folder = Folder { files, dir: dir.to_owned() };
        let mut segments = Vec::new();
        for after in folder.files.list(dir)?.iter().filter_map(|name| name.parse().ok()) {
            let bytes = folder.files.open(&folder.path(after), Mode::Read)?.len()?;
            segments.push(Segment { after, bytes });
        }
        segments.sort_unstable_by_key(|segment| segment.after);
        // Only the newest file can end within a frame. The others are examined when they are read.
        while let Some(newest) = segments.last_mut() {
            let pieces = folder.read(newest)?;
            if let Some(last) = pieces.last() {
                newest.bytes = pieces.iter().map(frame_bytes).sum();
                return Ok((folder, segments, last.last));
            }
            folder.remove(&segments.split_off(segments.len() - 1));
        }
        Ok((folder, segments, 0))
    }

    /// Appends a frame with these pieces, which follow the entry `after`. Creates the file if it is empty.
    pub(super) fn append(&self, segment: &mut Segment, after: u64, pieces: &[Piece]) -> io::Result<()> {
        let piece = piece::join(after, pieces);
        let mut frame = Vec::with_capacity(HEADER_BYTES + piece.changes.len());
        // A piece has at most some MiB.
        frame.put_u32_le(piece.changes.len() as u32);
        frame.put_u32_le(0);
        frame.put_u64_le(after);
        frame.put_u64_le(piece.last);
        frame.put_slice(&piece.changes);
        let crc = crc32fast::hash(&frame[CRC_INPUT_OFFSET..]);
        frame[4..CRC_INPUT_OFFSET].copy_from_slice(&crc.to_le_bytes());
        let file = self.files.open(&self.path(segment.after), Mode::CreateOrWrite)?;
        if segment.bytes == 0 {
            // An old file of this name may still exist, and its frames could be taken for new ones.
            file.set_len(0)?;
        }
        file.write_all_at(&frame, segment.bytes)?;
        segment.bytes += frame.len() as u64;
        Ok(())
    }

    /// Returns the pieces in a file, up to the first frame that is damaged or does not follow the one before.
    pub(super) fn read(&self, segment: &Segment) -> io::Result<Vec<Piece>> {
        let file = self.files.open(&self.path(segment.after), Mode::Read)?;
        let length = usize::try_from(segment.bytes).map_err(io::Error::other)?;
        let (mut rest, mut after, mut pieces) =
            (Bytes::from(file.read_new(length, 0)?), segment.after, Vec::new());
        while let Some(piece) = next(&mut rest, after) {
            after = piece.last;
            pieces.push(piece);
        }
        Ok(pieces)
    }

    /// Removes files. If one cannot be removed, the next start removes or ignores it.
    pub(super) fn remove(&self, segments: &[Segment]) {
        for segment in segments {
            if let Err(error) = self.files.remove(&self.path(segment.after)) {
                tracing::debug!(%error, after = segment.after, "a file with old changes stays");
            }
        }
    }

    fn path(&self, after: u64) -> PathBuf {
        self.dir.join(after.to_string())
    }
}

/// Length of the frame of a piece that was read.
fn frame_bytes(piece: &Piece) -> u64 {
    (HEADER_BYTES + piece.changes.len()) as u64
}

/// Takes the next frame, if it is intact and follows the entry `after`.
fn next(rest: &mut Bytes, after: u64) -> Option<Piece> {
    let mut header = rest.get(..HEADER_BYTES)?;
    let (length, crc) = (HEADER_BYTES + header.get_u32_le() as usize, header.get_u32_le());
    let (before, last) = (header.get_u64_le(), header.get_u64_le());
    let covered = rest.get(CRC_INPUT_OFFSET..length)?;
    if before != after || last <= after || crc32fast::hash(covered) != crc {
        return None;
    }
    let frame = rest.split_to(length);
    Some(Piece { last, changes: frame.slice(HEADER_BYTES..) })
}
