//! The format of a snapshot file. Numbers are little-endian.
//!
//! - header: [`MAGIC`], the level of the rows u32, length of meta u32, meta (a protobuf message), CRC-32 of all these
//! - blocks: length u32 (not 0), rows, CRC-32 of both; a row is length of key u32, length of value u32, key, value
//! - trailer: 0 u32, number of rows u64, BLAKE3 of the file up to here, CRC-32 of the trailer

use std::path::Path;

use gossamer_records::v1;

use super::SnapshotError;
use crate::catalogue::applied::AppliedState;
use crate::position::Position;

/// First bytes of the file.
pub(super) const MAGIC: &[u8; 8] = b"GOSSNAP\n";
/// Number of bytes before meta.
pub(super) const FIXED_BYTES: usize = 16;
/// Maximum length of meta in bytes: a membership of a hundred thousand nodes.
pub(super) const MAX_META_BYTES: usize = 1 << 20;
/// Length in bytes at which a block is closed: enough for one write, with little overhead for the frame.
pub(super) const BLOCK_BYTES: usize = 256 << 10;
/// Maximum length of a block in bytes: an almost full one plus the longest row, with some margin.
pub(super) const BLOCK_MAX_BYTES: usize = BLOCK_BYTES + (1 << 20);
/// Size of the trailer in bytes.
pub(super) const TRAILER_BYTES: usize = 4 + 8 + 32 + 4;

/// The description of a snapshot in its header.
#[derive(Clone, Debug, PartialEq)]
pub struct Meta {
    /// The last entry that the snapshot contains.
    pub at: Option<Position>,
    /// The last entry up to there that held a membership.
    pub membership_at: Option<Position>,
    /// The membership that this entry held.
    pub membership: Option<v1::Membership>,
    /// The digest of the snapshot's rows.
    pub digest: [u8; 32],
}

impl Meta {
    pub(super) fn of(applied: &AppliedState, digest: [u8; 32]) -> Self {
        let AppliedState { at, membership_at, membership } = applied.clone();
        Meta { at, membership_at, membership, digest }
    }

    pub(super) fn applied(&self) -> AppliedState {
        AppliedState { at: self.at, membership_at: self.membership_at, membership: self.membership.clone() }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        self.applied().encode(&self.digest)
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        AppliedState::decode(bytes).map(|(applied, digest)| Meta::of(&applied, digest))
    }
}

/// Returns the error for a damaged file.
pub(super) fn corrupt(path: &Path, what: impl Into<String>) -> SnapshotError {
    SnapshotError::Corrupt { file: path.display().to_string(), what: what.into() }
}
