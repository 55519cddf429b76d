//! Results of commands, and how far the catalogue has applied the log.

use bytes::Bytes;
use gossamer_records::history::VersionId;
use gossamer_records::quota::Limit;
use gossamer_records::v1;
use prost::Message;

use crate::kv::backend::BackendError;
use crate::position::Position;

/// Result of one command of a batch. Deterministic: the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applied {
    /// The file was written.
    Written {
        /// Index of the log entry that wrote it.
        version: u64,
        /// The leader's Unix time in milliseconds.
        modified_ms: u64,
    },
    /// The file was removed.
    Removed {
        /// The file's last version.
        version: u64,
    },
    /// The file was written in a bucket with S3 versioning.
    VersionWritten {
        /// Index of the log entry that wrote it.
        version: u64,
        /// The leader's Unix time in milliseconds.
        modified_ms: u64,
        /// Its S3 version id.
        id: VersionId,
    },
    /// The file was removed in a bucket with S3 versioning.
    MarkerAdded {
        /// The file's last version, or 0 if it did not exist.
        version: u64,
        /// The marker's S3 version id.
        id: VersionId,
    },
    /// The transaction was applied.
    Transacted {
        /// Index of the log entry, which is the version of every file that it wrote.
        version: u64,
        /// The leader's Unix time in milliseconds.
        modified_ms: u64,
        /// The S3 version id of these files, if their bucket has versioning.
        version_id: Option<VersionId>,
    },
    /// Nothing of a transaction was done. The result is remembered if its cause is.
    PartRefused(Box<RefusedPart>),
    /// The records that a transaction replaces or deletes are too large together.
    TooLarge,
    /// The S3 version was amended or removed.
    VersionChanged {
        /// Its id.
        id: VersionId,
        /// Whether it was a delete marker.
        is_marker: bool,
    },
    /// The snapshot was taken.
    SnapshotAdded(v1::Moment),
    /// Old records were purged or trimmed.
    Released(Box<v1::Released>),
    /// A lock, the state of the bucket or a limit forbids the change.
    Refused(v1::HistoryRefusal),
    /// A lease, the end of a mount session or a rule of file systems forbids the change.
    MountRefused(Box<v1::MountRefused>),
    /// The folder of this command is being moved in steps. The last one remembers the result for a repetition of the command.
    Moving {
        /// Index of the entry with the latest step.
        stepped_at: u64,
    },
    /// Nothing was done, and the command may be repeated when a folder has been moved.
    AwaitsMove {
        /// Index of the entry with the latest step of that move.
        stepped_at: u64,
    },
    /// Nothing was done, because the command needs a time on which most voters agree.
    NoAgreedTime,
    /// The node was admitted.
    Admitted {
        /// The node's id: the entry's index, or the id that this storage id already had.
        node: u64,
    },
    /// The node is removed, by this command or an earlier one. Its id and its folder never come back.
    Retired {
        /// The node's id.
        node: u64,
    },
    /// The node was not removed, because no other node would remain.
    LastNode,
    /// The setting was changed.
    Configured,
    /// The hook or mirror was added.
    Subscribed {
        /// Its number: the entry's index.
        number: u64,
    },
    /// The digest was noted.
    Marked {
        /// Index of the entry.
        index: u64,
    },
    /// The Collect with this number is applied, by this command or an earlier one.
    Collected,
    /// The generation is open, by this command or an earlier one.
    Expired,
    /// The condition if-absent or if-version did not hold.
    Condition {
        /// The file's actual version, if it exists.
        found: Option<u64>,
    },
    /// The file or node does not exist.
    NotFound,
    /// Nothing was done, and the command has to be proposed again: a Commit was sealed under another membership, or
    /// before a Collect that may have freed its chunks; or an Admit, AddKey or Subscribe was not the first of its kind in its entry; or a
    /// ChangeToken replaces a secret that is no longer the current one.
    SealAgain,
    /// Nothing was done, and the command has to be proposed in an entry of its own: it changes a file with several names.
    NeedsOwnEntry,
    /// The operation's known_index lies before the oldest remembered operation, so it is not executed.
    TooOld,
    /// According to the entries before this one, the requester has no right to do this. The result is not remembered, because the same
    /// operation may succeed once the right is granted.
    Denied,
    /// The upload link has no room for this. The result is not remembered, because room comes back when an upload is aborted.
    LinkFull,
    /// The bucket has no room for this. The result is not remembered, because room comes back when files are deleted.
    OverQuota(Limit),
    /// The command can never succeed: a name, hash, number, setting or list of chunks is invalid.
    Invalid,
}

/// Why a transaction was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RefusedPart {
    /// The name of a change or condition, or one that a condition on its folder does not allow.
    pub name: String,
    /// The result that this part would have had alone.
    pub cause: Applied,
}

impl From<v1::MountRefused> for Applied {
    fn from(refused: v1::MountRefused) -> Self {
        Applied::MountRefused(Box::new(refused))
    }
}

impl From<v1::MountRefusal> for Applied {
    fn from(reason: v1::MountRefusal) -> Self {
        v1::MountRefused::from(reason).into()
    }
}

/// The kind of [`Applied::MountRefused`] in an operation's row. A message follows it, where other kinds have numbers.
const MOUNT_REFUSED: u8 = 50;
/// The kind of [`Applied::PartRefused`]. Two bytes with the length of the name follow it, then the name and the row of the cause.
const PART_REFUSED: u8 = 51;

impl Applied {
    /// Returns the result of a transaction in which this is the result for a name.
    pub fn for_part(self, name: &str) -> Self {
        Applied::PartRefused(Box::new(RefusedPart { name: name.to_owned(), cause: self }))
    }

    /// Whether a file was written or removed.
    pub(super) fn has_changed_file(&self) -> bool {
        matches!(
            self,
            Self::Written { .. }
                | Self::VersionWritten { .. }
                | Self::Removed { .. }
                | Self::MarkerAdded { .. }
        )
    }

    /// Encodes the result for an operation's row. `None` for results that are not remembered, because repeating the command may succeed or
    /// has no further effect.
    pub(super) fn encode(&self) -> Option<Bytes> {
        let (kind, numbers): (u8, &[u64]) = match self {
            Applied::Written { version, modified_ms } => (1, &[*version, *modified_ms]),
            Applied::Removed { version } => (2, &[*version]),
            Applied::Condition { found: Some(version) } => (3, &[*version]),
            Applied::Condition { found: None } => (4, &[]),
            Applied::NotFound => (5, &[]),
            Applied::Configured => (6, &[]),
            Applied::Retired { node } => (7, &[*node]),
            Applied::LastNode => (8, &[]),
            Applied::Subscribed { number } => (9, &[*number]),
            Applied::VersionWritten { version, modified_ms, id } => {
                (10, &[*version, *modified_ms, (*id).into()])
            }
            Applied::MarkerAdded { version, id } => (11, &[*version, (*id).into()]),
            Applied::VersionChanged { id, is_marker } => (12, &[(*id).into(), (*is_marker).into()]),
            Applied::SnapshotAdded(moment) => (13, &[moment.index, moment.unix_ms, moment.snapshot]),
            Applied::Refused(refusal) => (14, &[*refusal as u64]),
            Applied::Transacted { version, modified_ms, version_id: None } => (15, &[*version, *modified_ms]),
            Applied::Transacted { version, modified_ms, version_id: Some(id) } => {
                (15, &[*version, *modified_ms, (*id).into()])
            }
            Applied::PartRefused(part) => {
                let (length, cause) = (u16::try_from(part.name.len()).ok()?, part.cause.encode()?);
                return Some(
                    [&[PART_REFUSED][..], &length.to_be_bytes(), part.name.as_bytes(), &cause]
                        .concat()
                        .into(),
                );
            }
            Applied::MountRefused(refused) => {
                return Some([vec![MOUNT_REFUSED], refused.encode_to_vec()].concat().into());
            }
            _ => return None,
        };
        let numbers = numbers.iter().flat_map(|number| number.to_be_bytes());
        Some(std::iter::once(kind).chain(numbers).collect())
    }

    /// Decodes what [`Applied::encode`] wrote.
    pub(super) fn decode(row: &[u8]) -> Result<Self, BackendError> {
        let wrong = || BackendError::Row(format!("an operation's outcome: {row:02x?}"));
        let (kind, rest) = row.split_first().ok_or_else(wrong)?;
        let (numbers, tail) = rest.as_chunks::<8>();
        let numbers: Vec<u64> = numbers.iter().copied().map(u64::from_be_bytes).collect();
        match (kind, &numbers[..], tail) {
            (1, [version, modified_ms], []) => {
                Ok(Applied::Written { version: *version, modified_ms: *modified_ms })
            }
            (2, [version], []) => Ok(Applied::Removed { version: *version }),
            (3, [version], []) => Ok(Applied::Condition { found: Some(*version) }),
            (4, [], []) => Ok(Applied::Condition { found: None }),
            (5, [], []) => Ok(Applied::NotFound),
            (6, [], []) => Ok(Applied::Configured),
            (7, [node], []) => Ok(Applied::Retired { node: *node }),
            (8, [], []) => Ok(Applied::LastNode),
            (9, [number], []) => Ok(Applied::Subscribed { number: *number }),
            (10, &[version, modified_ms, id], []) => {
                Ok(Applied::VersionWritten { version, modified_ms, id: id.into() })
            }
            (11, &[version, id], []) => Ok(Applied::MarkerAdded { version, id: id.into() }),
            (12, &[id, marker], []) => Ok(Applied::VersionChanged { id: id.into(), is_marker: marker != 0 }),
            (13, &[index, unix_ms, snapshot], []) => {
                Ok(Applied::SnapshotAdded(v1::Moment { index, unix_ms, snapshot }))
            }
            (14, &[refusal], []) => (refusal as i32).try_into().map(Applied::Refused).map_err(|_| wrong()),
            (15, &[version, modified_ms], []) => {
                Ok(Applied::Transacted { version, modified_ms, version_id: None })
            }
            (15, &[version, modified_ms, id], []) => {
                Ok(Applied::Transacted { version, modified_ms, version_id: Some(id.into()) })
            }
            (&PART_REFUSED, ..) => {
                let (length, rest) = rest.split_first_chunk().ok_or_else(wrong)?;
                let (name, cause) =
                    rest.split_at_checked(u16::from_be_bytes(*length).into()).ok_or_else(wrong)?;
                Ok(Applied::decode(cause)?.for_part(str::from_utf8(name).map_err(|_| wrong())?))
            }
            (&MOUNT_REFUSED, ..) => v1::MountRefused::decode(rest).map(Applied::from).map_err(|_| wrong()),
            _ => Err(wrong()),
        }
    }
}

/// How far the catalogue has applied the log.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AppliedState {
    /// The last applied entry.
    pub at: Option<Position>,
    /// The last applied entry that held a membership.
    pub membership_at: Option<Position>,
    /// The membership that this entry held.
    pub membership: Option<v1::Membership>,
}

#[derive(Clone, PartialEq, Message)]
struct EncodedState {
    #[prost(message, optional, tag = "1")]
    at: Option<v1::LogId>,
    #[prost(message, optional, tag = "2")]
    membership_at: Option<v1::LogId>,
    #[prost(message, optional, tag = "3")]
    membership: Option<v1::Membership>,
    #[prost(bytes = "bytes", tag = "4")]
    digest: Bytes,
}

impl AppliedState {
    /// Encodes the state and the digest of its rows, for the catalogue's store and for the header of a snapshot.
    pub(crate) fn encode(&self, digest: &[u8; 32]) -> Vec<u8> {
        let encoded = EncodedState {
            at: self.at.map(Into::into),
            membership_at: self.membership_at.map(Into::into),
            membership: self.membership.clone(),
            digest: Bytes::copy_from_slice(digest),
        };
        encoded.encode_to_vec()
    }

    /// Decodes what [`AppliedState::encode`] wrote.
    pub(crate) fn decode(bytes: &[u8]) -> Option<(Self, [u8; 32])> {
        let encoded = EncodedState::decode(bytes).ok()?;
        let applied = AppliedState {
            at: encoded.at.map(Into::into),
            membership_at: encoded.membership_at.map(Into::into),
            membership: encoded.membership,
        };
        Some((applied, encoded.digest[..].try_into().ok()?))
    }

    /// Returns the node that votes alone, if one does.
    pub(super) fn only_voter(&self) -> Option<u64> {
        let mut voters = self.membership.iter().flat_map(|it| &it.configs).flat_map(|config| &config.ids);
        let first = *voters.next()?;
        voters.all(|voter| *voter == first).then_some(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The encoding of each remembered result never changes, and can be decoded again. The other results have no encoding, and invalid
    /// bytes are an error.
    #[test]
    fn rows() {
        for (outcome, expected) in [
            (Applied::Written { version: 7, modified_ms: 1 << 41 }, "0100000000000000070000020000000000"),
            (Applied::Removed { version: 8 }, "020000000000000008"),
            (Applied::Condition { found: Some(9) }, "030000000000000009"),
            (Applied::Condition { found: None }, "04"),
            (Applied::NotFound, "05"),
            (Applied::Configured, "06"),
            (Applied::Retired { node: 10 }, "07000000000000000a"),
            (Applied::LastNode, "08"),
            (Applied::Subscribed { number: 11 }, "09000000000000000b"),
            (
                Applied::VersionWritten { version: 1, modified_ms: 2, id: VersionId::Null },
                "0a000000000000000100000000000000020000000000000000",
            ),
            (
                Applied::MarkerAdded { version: 1, id: VersionId::Index(2) },
                "0b00000000000000010000000000000002",
            ),
            (
                Applied::VersionChanged { id: VersionId::Index(2), is_marker: true },
                "0c00000000000000020000000000000001",
            ),
            (
                Applied::SnapshotAdded(v1::Moment { index: 1, unix_ms: 2, snapshot: 3 }),
                "0d000000000000000100000000000000020000000000000003",
            ),
            (Applied::Refused(v1::HistoryRefusal::Compliance), "0e0000000000000002"),
            (
                Applied::Transacted { version: 1, modified_ms: 2, version_id: None },
                "0f00000000000000010000000000000002",
            ),
            (
                Applied::Transacted { version: 1, modified_ms: 2, version_id: Some(VersionId::Index(1)) },
                "0f000000000000000100000000000000020000000000000001",
            ),
            (Applied::NotFound.for_part("a/b"), "330003612f6205"),
        ] {
            let row = outcome.encode().unwrap();
            assert_eq!(gossamer_records::hex(&row), expected);
            assert_eq!(Applied::decode(&row).unwrap(), outcome);
            assert!(Applied::decode(&[&row[..], b"x"].concat()).is_err());
        }
        assert_eq!(Applied::SealAgain.encode(), None);
        assert_eq!(Applied::TooOld.encode(), None);
        assert_eq!(Applied::Denied.for_part("a/b").encode(), None);
        assert!(Applied::decode(b"").is_err());
    }
}
