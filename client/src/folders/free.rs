//! Checks whether a name may be used: files `a` and `a/b` could not be fetched into the same folder.

use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_proto::name;

use super::name::{ancestors, as_folder};
use crate::{Client, Kind, ListError, StatError};

/// How many folders above a name are looked up at a time: a name can have hundreds.
const CONCURRENT_LOOKUPS: usize = 16;

/// Why a name may not be used.
#[derive(Debug, thiserror::Error)]
pub enum TakenError {
    /// There is a folder with the name of the file.
    #[error("{name} was not stored: {folder} is a folder there; choose another name, or move that one")]
    Folder {
        /// Full name.
        name: String,
        /// The folder.
        folder: String,
    },
    /// There is a file with the name of a folder that the name needs.
    #[error("{name} was not stored: {file} is a file there; choose another name, or move that one")]
    File {
        /// Full name.
        name: String,
        /// The file.
        file: String,
    },
    /// The check for a conflicting file failed.
    #[error("{name} was not stored: {error}")]
    Stat {
        /// Full name.
        name: String,
        /// Why not.
        error: Box<StatError>,
    },
    /// The check for a conflicting folder failed.
    #[error(transparent)]
    List(#[from] ListError),
}

impl TakenError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            TakenError::Folder { .. } | TakenError::File { .. } => Kind::Failed,
            TakenError::Stat { error, .. } => error.kind(),
            TakenError::List(error) => error.kind(),
        }
    }
}

impl Client {
    /// Checks whether a new file or, if `name` ends with a slash, a folder may have this full name. Fails if a file has the name of a
    /// folder that `name` needs, or if a folder has the name of the new file. The check does not stop other clients from creating a
    /// conflict later, and does not see names that this client may not read.
    pub async fn check_free(&self, name: &str) -> Result<(), TakenError> {
        let checks: Vec<_> = ancestors(name).map(|folder| self.check_no_file(folder, name)).collect();
        let no_files = stream::iter(checks).buffered(CONCURRENT_LOOKUPS).try_collect::<()>();
        if name::is_folder(name) {
            return no_files.await;
        }
        let (no_files, has_folder) = tokio::join!(no_files, self.has_folder(name));
        no_files?;
        match has_folder? {
            true => Err(TakenError::Folder { name: name.to_owned(), folder: as_folder(name) }),
            false => Ok(()),
        }
    }

    /// Fails if there is a file with the name of `folder`, which `name` needs.
    async fn check_no_file(&self, folder: &str, name: &str) -> Result<(), TakenError> {
        match self.stat(folder).await {
            Ok(_) => Err(TakenError::File { name: name.to_owned(), file: folder.to_owned() }),
            Err(error) if matches!(error.kind(), Kind::NotFound | Kind::Refused) => Ok(()),
            Err(error) => Err(TakenError::Stat { name: name.to_owned(), error: Box::new(error) }),
        }
    }
}
