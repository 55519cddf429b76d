//! Lists files in the order of their names.

use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::name::{self, NameError};
use gossamer_proto::v1::List;

use crate::kind::Kind;
use crate::mount::is_symlink;
use crate::retry::AskError;
use crate::{Client, Info};

/// Why files cannot be listed.
#[derive(Debug, thiserror::Error)]
pub enum ListError {
    /// The prefix is invalid.
    #[error("{0}")]
    Prefix(#[from] NameError),
    /// The cluster did not answer, or answered with a failure.
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl ListError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            ListError::Prefix(_) => Kind::Usage,
            ListError::Ask(error) => error.kind(),
        }
    }
}

/// Has what [`Info`] cannot take, because programs build that from its fields.
pub(crate) struct ListedName {
    pub(crate) info: Info,
    pub(crate) is_symlink: bool,
}

impl Client {
    /// Lists up to `limit` (at most 1000) files and folders whose full names begin with `prefix` and come after `after` (exclusive), and
    /// says whether there are more. The list includes every change acknowledged before the call. If changes are made while the list is put
    /// together, it may show a later change but miss an earlier one.
    pub async fn list(
        &self,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<(Vec<Info>, bool), ListError> {
        let (names, more) = self.list_names(prefix, after, limit).await?;
        Ok((names.into_iter().map(|name| name.info).collect(), more))
    }

    pub(crate) async fn list_names(
        &self,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<(Vec<ListedName>, bool), ListError> {
        name::check_prefix(prefix)?;
        let mut budget = self.budget(&*self.0.progress, format!("list {prefix:?}"));
        let (prefix, after, limit) = (prefix.to_owned(), after.to_owned(), limit.min(LIST_PAGE) as u32);
        let list = List { prefix, after, limit, ..List::default() };
        let (files, more) = self.list_in_view(list, &mut budget).await?;
        let convert =
            |listed| Some(ListedName { is_symlink: is_symlink(&listed), info: Info::of_listed(listed)? });
        let files: Option<Vec<_>> = files.into_iter().map(convert).collect();
        Ok((files.ok_or_else(|| budget.nonsense("a hash is not 32 bytes long"))?, more))
    }
}
