//! Finds out whether there is a folder.

use gossamer_proto::limits::NAME_BYTES;
use gossamer_proto::name;

use super::name::as_folder;
use crate::{Client, Kind, ListError};

impl Client {
    /// Whether there is a folder of this name, with a record or with anything in it. The name may lack its slash. A folder that this client
    /// may not read counts as missing.
    pub async fn has_folder(&self, name: &str) -> Result<bool, ListError> {
        let folder = as_folder(name);
        // A file's name can be so long that no folder can have it.
        if folder.len() > NAME_BYTES {
            return Ok(false);
        }
        match self.list(&folder, "", 1).await {
            Err(error) if error.kind() == Kind::Refused => Ok(false),
            listed => Ok(!listed?.0.is_empty()),
        }
    }

    /// Adds the slash to a prefix that names a folder without it. If there is a file of this name, or no such folder, the prefix
    /// stays as it is.
    pub async fn enter_folder(&self, prefix: String) -> Result<String, ListError> {
        if prefix.is_empty() || name::is_folder(&prefix) {
            return Ok(prefix);
        }
        // A file of exactly this name would come first.
        let (names, _) = self.list(&prefix, "", 1).await?;
        match names.first() {
            Some(first) if first.name != prefix && self.has_folder(&prefix).await? => Ok(as_folder(&prefix)),
            _ => Ok(prefix),
        }
    }
}
