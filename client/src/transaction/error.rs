//! The error of a transaction.

use gossamer_proto::level;
use gossamer_proto::name::NameError;
use gossamer_proto::transaction::Invalid;
use gossamer_proto::v1::Code;

use crate::{AskError, Kind, PutError};

/// Why a transaction was not applied. Nothing has changed, except after [`Kind::Unknown`], when all of it or nothing has.
#[derive(Debug, thiserror::Error)]
pub enum TransactionError {
    /// A name is invalid.
    #[error("{0}")]
    Name(#[from] NameError),
    /// It exceeds a limit, or its parts do not fit together.
    #[error("the transaction is invalid: {0}")]
    Invalid(Invalid),
    /// The cluster has no transactions yet.
    #[error(
        "transactions need level {}, and the cluster is at level {level}; upgrade all its machines to {}, and check `gossamer status`",
        level::TRANSACTIONS,
        level::program(level::TRANSACTIONS)
    )]
    Unsupported {
        /// The level of the cluster.
        level: u32,
    },
    /// A condition was not met, or a file to be deleted does not exist.
    #[error("the transaction was not applied, because a condition on {name} does not hold: {why}")]
    Condition {
        /// Full name. For a condition on a folder, it is a name that should not be there.
        name: String,
        /// What the cluster found instead.
        why: String,
    },
    /// The nodes' disks are full, or the bucket has no room for what the transaction adds.
    #[error("the transaction was not applied, because there is no space for {name}: {why}")]
    NoSpace {
        /// Full name of a put; that of the bucket if no single one is the cause.
        name: String,
        /// Which node or quota is full, and what would help.
        why: String,
    },
    /// A missing right, a lock or a mount forbids a part.
    #[error("the transaction was not applied, because {name} was refused: {why}")]
    Refused {
        /// Full name.
        name: String,
        /// What forbids it.
        why: String,
    },
    /// The source of a put cannot be read, has changed or is too large.
    #[error("the transaction was not applied: {0}")]
    Content(PutError),
    /// The cluster did not answer, or answered with another failure.
    #[error(transparent)]
    Ask(AskError),
}

impl TransactionError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            TransactionError::Name(_) | TransactionError::Invalid(_) => Kind::Usage,
            TransactionError::Unsupported { .. } | TransactionError::NoSpace { .. } => Kind::Failed,
            TransactionError::Condition { .. } => Kind::Condition,
            TransactionError::Refused { .. } => Kind::Refused,
            TransactionError::Content(error) => error.kind(),
            TransactionError::Ask(error) => error.kind(),
        }
    }

    /// Converts an error about `subject`, unless the cluster names another part.
    pub(super) fn of_request(error: AskError, subject: &str) -> Self {
        let AskError::Failure { failure, .. } = &error else { return TransactionError::Ask(error) };
        let name = failure.part.as_ref().map_or(subject, |part| &part.name).to_owned();
        let why = failure.message.clone();
        match failure.code() {
            Code::Condition | Code::NotFound => TransactionError::Condition { name, why },
            Code::NoSpace => TransactionError::NoSpace { name, why },
            Code::Refused => TransactionError::Refused { name, why },
            _ => TransactionError::Ask(error),
        }
    }

    /// Converts an error of the upload of `subject`.
    pub(super) fn of_upload(error: PutError, subject: &str) -> Self {
        match error {
            PutError::Condition { name, why } => TransactionError::Condition { name, why },
            PutError::NoSpace { name, why } => TransactionError::NoSpace { name, why },
            PutError::Ask(error) => TransactionError::of_request(error, subject),
            other => TransactionError::Content(other),
        }
    }
}

impl From<Invalid> for TransactionError {
    fn from(invalid: Invalid) -> Self {
        match invalid {
            Invalid::Name(error) => TransactionError::Name(error),
            other => TransactionError::Invalid(other),
        }
    }
}
