//! The names that were typed, and where each of them goes.

use gossamer_client::folders::{as_folder, last_part};
use gossamer_client::{Client, StatError};
use gossamer_proto::name;

use super::Pair;
use crate::args::Cp;
use crate::command::full_entry;
use crate::failure::{Failure, NOT_FOUND, USAGE};
use crate::look_alike;

/// The sources and the target, as full names.
pub(super) struct TypedNames {
    pub(super) sources: Vec<String>,
    /// A folder if it ends with a slash.
    pub(super) target: String,
}

/// A file or folder that exists, and where it goes.
#[derive(Debug)]
pub(super) enum Item {
    /// A single file.
    File { from: String, to: String, size: u64 },
    /// Everything whose name begins with `from`; both names end with a slash.
    Folder { from: String, to: String },
}

impl Item {
    /// The name of the source.
    pub(super) fn from(&self) -> &str {
        match self {
            Item::File { from, .. } | Item::Folder { from, .. } => from,
        }
    }

    /// The name of the target.
    pub(super) fn to(&self) -> &str {
        match self {
            Item::File { to, .. } | Item::Folder { to, .. } => to,
        }
    }

    /// The item as one name to copy: the file itself or, for a folder, its own record.
    pub(super) fn single(&self) -> Pair {
        let size = if let Item::File { size, .. } = self { *size } else { 0 };
        Pair { from: self.from().to_owned(), to: self.to().to_owned(), size }
    }
}

/// Checks all names before anything is asked of the cluster.
pub(super) fn typed(cp: &Cp) -> Result<TypedNames, Failure> {
    let mut names = cp.names.iter().map(|given| full_entry(given)).collect::<Result<Vec<_>, _>>()?;
    // The definition of the arguments requires at least two names.
    let target = names.pop().unwrap_or_default();
    if names.len() > 1 && !name::is_folder(&target) {
        let why = format!("{target}: several names can only go to a folder; add a slash: {target}/");
        return Err(Failure::new(USAGE, why));
    }
    if let Some(source) = names.iter().find(|source| name::is_folder(source) && !cp.recursive) {
        return Err(is_folder(USAGE, source));
    }
    Ok(TypedNames { sources: names, target })
}

fn is_folder(code: u8, name: &str) -> Failure {
    Failure::new(code, format!("{name} is a folder; add -r to include everything in it"))
}

/// Finds out whether a source is a file or a folder.
pub(super) async fn find(
    client: &Client,
    source: &str,
    target: &str,
    recursive: bool,
) -> Result<Item, Failure> {
    let not_found = match name::is_folder(source) {
        true => {
            Failure::new(NOT_FOUND, format!("{source}: no such folder; `gossamer ls` shows what there is"))
        }
        false => match client.stat(source).await {
            Ok(info) => {
                return Ok(Item::File { from: info.name, to: file_target(source, target), size: info.size });
            }
            Err(error @ StatError::NotFound(_)) => error.into(),
            Err(error) => return Err(error.into()),
        },
    };
    let from = as_folder(source);
    match client.has_folder(&from).await? {
        true if recursive => Ok(Item::Folder { from, to: folder_target(source, target) }),
        true => Err(is_folder(NOT_FOUND, source)),
        false => Err(look_alike::explain(client, source, not_found).await),
    }
}

/// The target name of a file. A target that is a folder gets the last part of the source's name.
fn file_target(source: &str, target: &str) -> String {
    if name::is_folder(target) { format!("{target}{}", last_part(source)) } else { target.to_owned() }
}

/// The target name of a folder. A target with a slash at its end takes the folder itself or, if the source was typed
/// with a slash too, only its content.
fn folder_target(source: &str, target: &str) -> String {
    match name::is_folder(target) && !name::is_folder(source) {
        true => format!("{target}{}/", last_part(source)),
        false => as_folder(target),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Slashes at the end mean what they mean to `rsync`.
    #[test]
    fn targets() {
        assert_eq!(file_target("abc/d/e", "xyz/"), "xyz/e");
        assert_eq!(file_target("abc/d/e", "xyz/f"), "xyz/f");
        assert_eq!(folder_target("abc/d", "xyz/"), "xyz/d/");
        assert_eq!(folder_target("abc/d/", "xyz/"), "xyz/");
        assert_eq!(folder_target("abc/d", "xyz/f"), "xyz/f/");
        assert_eq!(folder_target("abc/", "xyz/f"), "xyz/f/");
    }
}
