//! The error of a put.

use std::io;

use gossamer_proto::limits::FILE_BYTES;
use gossamer_proto::name::NameError;
use gossamer_proto::v1::Code;

use super::Put;
use crate::kind::Kind;
use crate::retry::AskError;
use crate::source::SourceError;

/// Why a file was not stored.
#[derive(Debug, thiserror::Error)]
pub enum PutError {
    /// The name is invalid.
    #[error("{0}")]
    Name(#[from] NameError),
    /// The content is larger than a file may be.
    #[error("{name} was not stored: files may have at most {FILE_BYTES} bytes; store it in pieces")]
    TooLarge {
        /// Full name.
        name: String,
    },
    /// The source cannot be read.
    #[error("{name} was not stored: its source cannot be read: {error}")]
    Source {
        /// Full name.
        name: String,
        /// The system's error.
        error: io::Error,
    },
    /// The source changed while it was read.
    #[error(
        "{name} was not stored: the source changed while it was read ({how}); put it again when it no longer changes"
    )]
    Changed {
        /// Full name.
        name: String,
        /// What changed.
        how: &'static str,
    },
    /// The cluster lost a part of a stream that cannot be read again.
    #[error(
        "{name} was not stored: {bytes} bytes of the stream must be sent again, but a stream cannot be read twice; \
         repeat the command, or put a file"
    )]
    Stream {
        /// Full name.
        name: String,
        /// How many bytes would have to be sent again.
        bytes: u64,
    },
    /// The condition (if-absent or if-version) was not met.
    #[error("{name} was not stored: {why}; check it with `gossamer stat` before you retry")]
    Condition {
        /// Full name.
        name: String,
        /// What the cluster found instead.
        why: String,
    },
    /// The nodes' disks are full, or the bucket has reached its quota.
    #[error("{name} was not stored, there is no space: {why}; put it again when there is room")]
    NoSpace {
        /// Full name.
        name: String,
        /// Which node is full, how full it is, and what would help.
        why: String,
    },
    /// The cluster did not answer, or answered with a failure.
    #[error(transparent)]
    Ask(AskError),
}

impl PutError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            PutError::Name(_) => Kind::Usage,
            PutError::Condition { .. } => Kind::Condition,
            PutError::Ask(error) => error.kind(),
            _ => Kind::Failed,
        }
    }

    /// Returns what this error means after a commit that may have been carried out.
    pub(crate) fn in_doubt(self, doing: String) -> PutError {
        let last = match self {
            PutError::NoSpace { why, .. } => why,
            PutError::Changed { how, .. } => format!("the source changed before it was read again ({how})"),
            PutError::Source { error, .. } => format!("the source cannot be read again: {error}"),
            PutError::Stream { .. } => {
                "parts of the stream must be sent again, but a stream cannot be read twice".to_owned()
            }
            PutError::Ask(AskError::Nonsense { what, .. }) => what.to_owned(),
            other => return other,
        };
        PutError::Ask(AskError::Unknown { doing, last })
    }
}

impl Put<'_> {
    pub(super) fn too_large(&self) -> PutError {
        PutError::TooLarge { name: self.display_name() }
    }

    pub(super) fn unreadable(&self, error: SourceError) -> PutError {
        let name = self.display_name();
        match error {
            SourceError::Io(error) => PutError::Source { name, error },
            SourceError::Changed(how) => PutError::Changed { name, how },
            SourceError::Stream => PutError::Stream { name, bytes: 0 },
        }
    }

    pub(super) fn failed(&self, error: AskError) -> PutError {
        let name = self.display_name();
        match error {
            AskError::Failure { failure, .. } if failure.code() == Code::Condition => {
                PutError::Condition { name, why: failure.message }
            }
            AskError::Failure { failure, .. } if failure.code() == Code::NoSpace => {
                PutError::NoSpace { name, why: failure.message }
            }
            error => PutError::Ask(error),
        }
    }
}
