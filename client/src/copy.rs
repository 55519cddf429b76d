//! Copies and moves files within the cluster. This writes one small record and transfers no content.

use gossamer_proto::level;
use gossamer_proto::name::{self, NameError};
use gossamer_proto::v1::{Code, Copy, Written, task};

use crate::kind::Kind;
use crate::retry::AskError;
use crate::{Client, Condition, StatError};

/// Why a file was not copied or moved.
#[derive(Debug, thiserror::Error)]
pub enum CopyError {
    /// One of the names is invalid, or the two cannot be combined.
    #[error("{0}")]
    Name(#[from] NameError),
    /// There is no such file.
    #[error("{0}: no such file; `gossamer ls` lists the existing files")]
    NotFound(String),
    /// The condition on the target (if-absent or if-version) was not met.
    #[error("{to} was not written: {why}; check it with `gossamer stat` before you retry")]
    Condition {
        /// Full name of the target.
        to: String,
        /// What the cluster found instead.
        why: String,
    },
    /// The cluster did not answer, or answered with a failure.
    #[error(transparent)]
    Ask(AskError),
}

impl CopyError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            CopyError::Name(_) => Kind::Usage,
            CopyError::NotFound(_) => Kind::NotFound,
            CopyError::Condition { .. } => Kind::Condition,
            CopyError::Ask(error) => error.kind(),
        }
    }
}

impl Client {
    /// Copies `from` to `to`, with its attributes, and returns the version of `to`. An existing `to` is replaced. A folder (a
    /// name that ends with a slash) is copied without its entries.
    pub async fn copy(&self, from: &str, to: &str, condition: Option<Condition>) -> Result<u64, CopyError> {
        self.copy_or_move(from, to, condition, false).await
    }

    /// Moves `from` to `to` in one step and returns the version of `to`. An existing `to` is replaced.
    pub async fn rename(&self, from: &str, to: &str, condition: Option<Condition>) -> Result<u64, CopyError> {
        self.copy_or_move(from, to, condition, true).await
    }

    /// Like [`Client::copy`], but of this version of `from`. Both names are full ones.
    pub async fn copy_version(
        &self,
        (from, version): (&str, u64),
        to: &str,
        condition: Option<Condition>,
    ) -> Result<u64, CopyError> {
        name::check_copy(from, to)?;
        self.copy_record(from.to_owned(), Some(version), to.to_owned(), condition, false).await
    }

    /// Like [`Client::rename`], but finds no file unless `from` still has this version.
    pub async fn rename_version(
        &self,
        (from, version): (&str, u64),
        to: &str,
        condition: Option<Condition>,
    ) -> Result<u64, CopyError> {
        name::check_copy(from, to)?;
        self.copy_record(from.to_owned(), Some(version), to.to_owned(), condition, true).await
    }

    async fn copy_or_move(
        &self,
        from: &str,
        to: &str,
        condition: Option<Condition>,
        remove: bool,
    ) -> Result<u64, CopyError> {
        let (from, to) = (name::complete_entry(from)?, name::complete_entry(to)?);
        if !self.reads_past() {
            name::check_copy(&from, &to)?;
            return self.copy_record(from, None, to, condition, remove).await;
        }
        level::newest().names.check_restore(&from, &to)?;
        let version = match self.stat(&from).await {
            Ok(info) => info.version,
            Err(StatError::Name(error)) => return Err(error.into()),
            Err(StatError::NotFound(name)) => return Err(CopyError::NotFound(name)),
            Err(StatError::Ask(error)) => return Err(CopyError::Ask(error)),
        };
        self.copy_record(from, Some(version), to, condition, remove).await
    }

    pub(crate) async fn copy_record(
        &self,
        from: String,
        version: Option<u64>,
        to: String,
        condition: Option<Condition>,
        remove: bool,
    ) -> Result<u64, CopyError> {
        let doing = if remove { "move" } else { "copy" };
        let mut budget = self.budget(&*self.0.progress, format!("{doing} {from} to {to}"));
        let operation = Some(self.operation(&mut budget).await.map_err(CopyError::Ask)?);
        let condition = condition.map(Into::into);
        let copy = Copy {
            operation,
            from: from.clone(),
            to: to.clone(),
            condition,
            remove,
            from_version: version.unwrap_or(0),
            follow_up: None,
        };
        match self.ask_for::<Written>(task::Kind::Copy(copy), &mut budget).await {
            Ok(written) => Ok(written.version),
            Err(AskError::Failure { failure, .. }) if failure.code() == Code::NotFound => {
                Err(CopyError::NotFound(from))
            }
            Err(AskError::Failure { failure, .. }) if failure.code() == Code::Condition => {
                Err(CopyError::Condition { to, why: failure.message })
            }
            Err(error) => Err(CopyError::Ask(error)),
        }
    }
}
