//! What can fail: for one object, or for the whole import.

use gossamer_client::{AskError, DeleteError, GetError, Kind, ListError, PutError, StatError};
use gossamer_s3_client::{Code, StatusCode};

/// Codes by which a store refuses every request.
const BAD_LOGIN_CODES: [Code; 4] =
    [Code::ExpiredToken, Code::InvalidAccessKeyId, Code::RequestTimeTooSkewed, Code::SignatureDoesNotMatch];

/// Why something was not imported.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A request to the source has failed.
    #[error("the source: {0}")]
    Source(#[from] gossamer_s3_client::Error),
    /// The cluster has failed or refused.
    #[error("{1}")]
    Cluster(Kind, String),
    /// The cluster has no room.
    #[error("{0}")]
    Full(String),
    /// Two keys stand for one name.
    #[error("it would be stored as {0:?}, and so would another key of the source")]
    Collision(String),
    /// A copy would replace what exists only here.
    #[error("other content was written here under this name; --overwrite replaces it")]
    WrittenHere,
    /// The source or the network has changed the content.
    #[error("the content from the source does not have the MD5 in its ETag")]
    Damaged,
    /// The object or bucket is only in the source.
    #[error("it is missing here")]
    Missing,
    /// The two sides disagree.
    #[error("{0}")]
    Differs(&'static str),
}

impl Error {
    /// What a caller can do about it.
    pub fn kind(&self) -> Kind {
        match self {
            Error::Source(error) if error.is_transient() => Kind::Unavailable,
            Error::Source(error) if error.code() == Code::NoSuchBucket => Kind::NotFound,
            Error::Source(error) if error.status() == Some(StatusCode::FORBIDDEN) => Kind::Refused,
            Error::Source(gossamer_s3_client::Error::Certificate(..)) => Kind::Refused,
            Error::Source(gossamer_s3_client::Error::Invalid(_)) => Kind::Usage,
            Error::Cluster(kind, _) => *kind,
            _ => Kind::Failed,
        }
    }

    /// Whether all other objects would fail in the same way.
    pub fn ends_import(&self) -> bool {
        match self {
            Error::Source(error) => error.is_transient() || BAD_LOGIN_CODES.contains(&error.code()),
            Error::Cluster(kind, _) => matches!(kind, Kind::Unavailable | Kind::Unknown),
            other => matches!(other, Error::Full(_)),
        }
    }

    /// Whether the source has removed the object since it was listed.
    pub(crate) fn is_gone(&self) -> bool {
        matches!(self, Error::Source(error) if error.code() == Code::NoSuchKey)
    }
}

impl From<PutError> for Error {
    fn from(error: PutError) -> Self {
        match error {
            PutError::NoSpace { .. } => Error::Full(error.to_string()),
            error => Error::Cluster(error.kind(), error.to_string()),
        }
    }
}

macro_rules! of_cluster {
    ($($error:ty),*) => {$(
        impl From<$error> for Error {
            fn from(error: $error) -> Self {
                Error::Cluster(error.kind(), error.to_string())
            }
        }
    )*};
}

of_cluster!(AskError, DeleteError, GetError, ListError, StatError, gossamer_s3::import::Error);
