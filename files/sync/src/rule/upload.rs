//! Stores a local file or folder with its mode, if that is private.
//!
//! # What it does not guarantee
//! - A key that may not read cannot keep the owner, the extended attributes or a stricter mode of the private file that it replaces.

use gossamer_client::{
    AskError, Client, Condition, Kind, Progress, PutError, PutOptions, Source, StatError, Stored,
};
use gossamer_proto::mount::{FOLDER, REGULAR, TYPE_BITS};
use gossamer_proto::name::is_folder;
use gossamer_proto::v1::{FileRecord, Posix};

use super::Mode;

/// What is stored beside the content.
#[derive(Clone, Copy)]
pub struct Upload<'a> {
    /// The full name. That of a folder ends with a slash, and its source is empty.
    pub name: &'a str,
    /// As for any put.
    pub options: PutOptions,
    /// The mode of the local file or folder.
    pub mode: Mode,
}

/// Stores a file or folder. It gives group and others no more than the one that it replaces, whose owner it keeps.
pub async fn put_within_mode(
    client: &Client,
    upload: Upload<'_>,
    source: impl Source,
    progress: &dyn Progress,
) -> Result<Stored, PutError> {
    let replaced = find_replaced(client, upload).await.map_err(PutError::Ask)?;
    put_over(client, upload, replaced, source, progress).await
}

/// The metadata that [`put_within_mode`] would send, for a put in a transaction. `None` if a plain put will do.
pub async fn describe_within_mode(
    client: &Client,
    upload: Upload<'_>,
) -> Result<Option<FileRecord>, AskError> {
    let kind = if is_folder(upload.name) { FOLDER } else { REGULAR };
    Ok(describe_private(kind, upload.mode, find_replaced(client, upload).await?.unwrap_or_default()))
}

/// It matters only for a private file.
async fn find_replaced(client: &Client, upload: Upload<'_>) -> Result<Option<FileRecord>, AskError> {
    if !upload.mode.is_private() || upload.options.condition == Some(Condition::IfAbsent) {
        return Ok(None);
    }
    match Box::pin(client.stat_object(upload.name)).await {
        Ok(object) => Ok(Some(object.into_record())),
        Err(StatError::Ask(error)) if error.kind() != Kind::Refused => Err(error),
        Err(_) => Ok(None),
    }
}

/// The same for a caller that knows the record that is replaced.
pub(crate) async fn put_over(
    client: &Client,
    Upload { name, options, mode }: Upload<'_>,
    replaced: Option<FileRecord>,
    source: impl Source,
    progress: &dyn Progress,
) -> Result<Stored, PutError> {
    let kind = if is_folder(name) { FOLDER } else { REGULAR };
    match describe_private(kind, mode, replaced.unwrap_or_default()) {
        Some(like) => Box::pin(client.put_like(name, source, options, &like, progress)).await,
        None if kind == FOLDER => client.put_folder(name, options).await,
        None => client.put(name, source, options, progress).await,
    }
}

/// The metadata to send. `None` if a plain put will do, which takes over the mode of what it replaces.
fn describe_private(kind: u32, mode: Mode, replaced: FileRecord) -> Option<FileRecord> {
    let former = replaced.posix.filter(|posix| posix.mode & TYPE_BITS == kind);
    let restricted = mode.within(Mode::stored(former));
    if !mode.is_private() || restricted == Mode::stored(former) {
        return None;
    }
    let posix = Posix {
        mode: kind | restricted.bits(),
        uid: former.and_then(|posix| posix.uid),
        gid: former.and_then(|posix| posix.gid),
        ..Posix::default()
    };
    Some(FileRecord { posix: Some(posix), xattrs: replaced.xattrs, ..FileRecord::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owner_and_stricter_mode_stay() {
        let describe = |mode: u32, former: u32| {
            let posix = Some(Posix { mode: REGULAR | former, uid: Some(7), ..Posix::default() });
            let replaced = FileRecord { posix, xattrs: "a".into(), ..FileRecord::default() };
            let like = describe_private(REGULAR, Mode::new(mode), replaced)?;
            like.posix.map(|posix| (posix.mode, posix.uid, like.xattrs))
        };
        assert_eq!(describe(0o660, 0o644), Some((REGULAR | 0o640, Some(7), "a".into())));
        assert_eq!([describe(0o640, 0o600), describe(0o644, 0o600)], [None, None]);
    }
}
