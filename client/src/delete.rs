//! Deletes files.

use gossamer_proto::name::{self, NameError, internal};
use gossamer_proto::v1::{Code, Delete, Queue, outcome, task};

use crate::kind::Kind;
use crate::retry::AskError;
use crate::{Client, Condition};

/// Why a file was not deleted.
#[derive(Debug, thiserror::Error)]
pub enum DeleteError {
    /// The name is invalid.
    #[error("{0}")]
    Name(#[from] NameError),
    /// There is no such file.
    #[error("{0}: no such file, nothing was deleted")]
    NotFound(String),
    /// The condition was not met: the file has another version.
    #[error("{name} was not deleted: {why}; check it with `gossamer stat`, then decide again")]
    Condition {
        /// Full name.
        name: String,
        /// What the cluster found instead.
        why: String,
    },
    /// The cluster did not answer, or answered with a failure.
    #[error(transparent)]
    Ask(AskError),
}

impl DeleteError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            DeleteError::Name(_) => Kind::Usage,
            DeleteError::NotFound(_) => Kind::NotFound,
            DeleteError::Condition { .. } => Kind::Condition,
            DeleteError::Ask(error) => error.kind(),
        }
    }
}

impl Client {
    /// Deletes a file, or the record of a folder, and returns the version that was removed. The deletion is applied once, however
    /// often it is sent.
    pub async fn delete(&self, name: &str, condition: Option<Condition>) -> Result<u64, DeleteError> {
        self.delete_record(name::complete_entry(name)?, condition, None).await
    }

    pub(crate) async fn delete_record(
        &self,
        name: String,
        condition: Option<Condition>,
        operation: Option<[u8; 16]>,
    ) -> Result<u64, DeleteError> {
        let mut budget = self.budget(&*self.0.progress, format!("delete {}", internal::owner(&name)));
        let operation = Some(self.named_operation(operation, &mut budget).await.map_err(DeleteError::Ask)?);
        let delete = Delete {
            operation,
            name: name.clone(),
            condition: condition.map(Into::into),
            ..Default::default()
        };
        match self.ask(Queue::LeaderQueue, task::Kind::Delete(delete), &mut budget).await {
            Ok(answered) => match answered.kind {
                outcome::Kind::Deleted(deleted) => Ok(deleted.version),
                _ => Err(DeleteError::Ask(budget.nonsense("it was not deleted and did not fail"))),
            },
            Err(AskError::Failure { failure, .. }) if failure.code() == Code::NotFound => {
                Err(DeleteError::NotFound(name))
            }
            Err(AskError::Failure { failure, .. }) if failure.code() == Code::Condition => {
                Err(DeleteError::Condition { name, why: failure.message })
            }
            Err(error) => Err(DeleteError::Ask(error)),
        }
    }
}
