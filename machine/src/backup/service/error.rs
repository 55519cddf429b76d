//! Why a request of the web UI fails. The messages are shown to the user, and have no secret.

use gossamer_client::{AskError, Kind};
use gossamer_proto::v1::{Code, Failure};
use tonic::Status;

use super::new_target::Unfit;
use crate::backup::JobError;

#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Busy(&'static str),
    #[error("this backup job has been removed")]
    NoJob,
    #[error("this backup has no {0}")]
    NoFile(String),
    #[error("the machine has failed while it worked on this; its log says why")]
    Crashed,
    #[error(transparent)]
    Unfit(#[from] Unfit),
    #[error(transparent)]
    Job(#[from] JobError),
    #[error(transparent)]
    Target(#[from] gossamer_backup::Error),
    #[error(transparent)]
    Machine(#[from] crate::Error),
    #[error(transparent)]
    Cluster(#[from] AskError),
}

impl RequestError {
    pub(super) fn invalid(why: impl std::fmt::Display) -> Self {
        RequestError::Invalid(why.to_string())
    }
}

impl From<RequestError> for Status {
    fn from(error: RequestError) -> Status {
        let code = match &error {
            RequestError::Busy(_) => Code::Full,
            RequestError::NoJob | RequestError::NoFile(_) => Code::NotFound,
            RequestError::Crashed | RequestError::Machine(_) => Code::Internal,
            RequestError::Cluster(cause) | RequestError::Job(JobError::Cluster(cause))
                if matches!(cause.kind(), Kind::Unavailable | Kind::Unknown) =>
            {
                Code::Unavailable
            }
            _ => Code::Invalid,
        };
        Failure::new(code, error.to_string()).into()
    }
}
