//! Lists, resumes and discards uploads in parts that were not completed: those of the web UI, of guests and of S3 clients (ADR 158).
//!
//! # Invariants
//! - A client sees the uploads in the folders that it may read, and discards those in which it may write.
//! - Only an upload that was listed can be discarded, so no other internal record is ever removed.
//!
//! # What it does not guarantee
//! - An upload that is still running looks like one that was interrupted.

use std::cmp::Reverse;

use gossamer_client::parts::{self, ResumeError, Resumption};
use gossamer_client::{Client, FileSource, Kind, Progress, Stored};
use gossamer_proto::name::internal::{self, MARK};
use gossamer_proto::name::{self, is_folder};
use gossamer_proto::rights::{self, Rights};
use gossamer_proto::v1::{List, Listed};
use serde::Serialize;

use crate::names::{find_record, is_file};
use crate::text::size;
use crate::{Consequences, Error, usage};

/// Gateways keep records of their own in this bucket, such as sign-outs, whose names look like those of uploads.
pub const GATEWAY_BUCKET: &str = "0.0.0.0";

/// Maximum number of uploads of one name among which one to resume is looked for.
const MAX_CANDIDATES: usize = 32;

/// An upload, or the parts that one has left behind. In JSON, fields are only ever added.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Upload {
    /// The file that it is to become. A guest's upload gets its name last, and has that of its folder.
    pub name: String,
    /// The same as in S3.
    pub id: String,
    /// The size of the parts that are stored.
    pub stored_bytes: u64,
    /// When it was begun, or has last got a part, as Unix time in milliseconds.
    pub modified_ms: u64,
}

impl Upload {
    /// What one record says about its upload. `None` if it belongs to none.
    fn of_record(record: &Listed) -> Option<Upload> {
        let (name, rest) = internal::upload_parts(&record.name)?;
        if name.split_once('/').is_some_and(|(bucket, _)| bucket == GATEWAY_BUCKET) {
            return None;
        }
        let id = rest.split_once(MARK).map_or(rest, |(id, _)| id);
        Some(Upload {
            name: name.to_owned(),
            id: id.to_owned(),
            stored_bytes: record.size,
            modified_ms: record.modified_ms,
        })
    }

    /// Ends the upload and removes its parts. They have no history, so their room in a quota and in a link's limit is free at once.
    pub async fn discard(&self, client: &Client) -> Result<(), Error> {
        let record = internal::upload(&self.name, &self.id);
        let mut list = Some(List { prefix: format!("{record}{MARK}"), ..List::default() });
        // The upload is removed first, so that no part can be added later and left behind.
        parts::remove(client.clone(), vec![record]).await?;
        while let Some(page) = client.next_page(&mut list).await? {
            parts::remove(client.clone(), page.into_iter().map(|part| part.name).collect()).await?;
        }
        Ok(())
    }
}

/// Lists the first `limit` uploads of a file, or in a folder and below it. The empty scope stands for everything.
pub async fn list(client: &Client, scope: &str, limit: usize) -> Result<Vec<Upload>, Error> {
    name::check_prefix(scope).map_err(|error| usage(format!("{scope}: {error}")))?;
    match list_readable(client, scope, limit).await {
        Err(error) if error.kind == Kind::Refused => {}
        listed => return listed,
    }
    // The cluster lists internal names only for a client that may read the whole folder.
    let mut uploads = Vec::new();
    for folder in find_readable_folders(client, scope).await? {
        let room = limit - uploads.len();
        uploads.extend(list_readable(client, &folder, room).await?);
    }
    Ok(uploads)
}

/// Lists the uploads of a file in the order in which they are tried for resuming: the one that was last active first.
pub async fn list_candidates(client: &Client, name: &str) -> Result<Vec<Upload>, Error> {
    let mut candidates = list(client, name, MAX_CANDIDATES).await?;
    candidates.sort_by_key(|candidate| Reverse(candidate.modified_ms));
    Ok(candidates)
}

/// Completes an upload of `name` that the web UI has begun with the same content as `file` has.
pub async fn resume(
    client: &Client,
    name: &str,
    file: &FileSource,
    progress: &impl Progress,
) -> Result<Stored, Error> {
    name::check(name).map_err(usage)?;
    let convert = |error: ResumeError| Error::new(error.kind(), error);
    let candidates = list_candidates(client, name).await?;
    if candidates.is_empty() {
        return Err(Error::new(Kind::NotFound, format!("{name}: no such unfinished upload")));
    }
    for candidate in &candidates {
        let found = Box::pin(Resumption::find(client, name, &candidate.id, file)).await.map_err(convert)?;
        let Some(resumption) = found else { continue };
        if !resumption.plan().replace && find_record(client, name).await?.is_some() {
            return Err(Error::new(
                Kind::Condition,
                format!("{name} exists, and this upload was not meant to replace it"),
            ));
        }
        client.check_free(name).await?;
        return Box::pin(resumption.complete(progress)).await.map_err(convert);
    }
    let why = "its unfinished upload has other content than this file, or was not begun in the web UI";
    Err(Error::new(Kind::Failed, format!("{name}: {why}")))
}

async fn list_readable(client: &Client, scope: &str, limit: usize) -> Result<Vec<Upload>, Error> {
    let prefix = if is_file(scope) { internal::upload(scope, "") } else { format!("{MARK}{scope}") };
    let mut list = Some(List { prefix, ..List::default() });
    let mut uploads: Vec<Upload> = Vec::new();
    while let Some(page) = client.next_page(&mut list).await? {
        // The parts of an upload follow it directly.
        for next in page.iter().filter_map(Upload::of_record) {
            if let Some(last) = uploads.last_mut().filter(|last| last.id == next.id && last.name == next.name)
            {
                last.stored_bytes += next.stored_bytes;
                last.modified_ms = last.modified_ms.max(next.modified_ms);
            } else if uploads.len() == limit {
                return Ok(uploads);
            } else {
                uploads.push(next);
            }
        }
    }
    Ok(uploads)
}

/// The outermost folders within a scope that the client's key may read.
async fn find_readable_folders(client: &Client, scope: &str) -> Result<Vec<String>, Error> {
    let grants = client.find_own_key().await?.map(|key| key.grants).unwrap_or_default();
    let mut folders: Vec<String> = Vec::new();
    for (granted, held) in grants {
        let is_readable =
            held.has(Rights::READ) && is_folder(&granted) && rights::topics_of(&granted).is_none();
        // Grants are sorted, so those within a folder follow it.
        let is_inner = folders.last().is_some_and(|outer| granted.starts_with(outer.as_str()));
        if is_readable && !is_inner && rights::contains(scope, &granted) {
            folders.push(granted);
        }
    }
    Ok(folders)
}

/// What discarding these uploads would do.
pub fn predict_discard(uploads: &[Upload]) -> Consequences {
    let target = match uploads {
        [] => return Consequences::default(),
        [upload] => format!("the unfinished upload to {}", upload.name),
        _ => count(uploads),
    };
    Consequences {
        lines: vec![
            "what has been sent is lost, and an upload that is still running has to begin again".to_owned(),
        ],
        question: Some(format!("discard {target}")),
    }
}

/// Their number and size, such as `2 unfinished uploads (56.0 MiB)`.
pub fn describe(uploads: &[Upload]) -> String {
    format!("{} ({})", count(uploads), size::bytes(uploads.iter().map(|upload| upload.stored_bytes).sum()))
}

fn count(uploads: &[Upload]) -> String {
    let noun = if uploads.len() == 1 { "upload" } else { "uploads" };
    format!("{} unfinished {noun}", size::count(uploads.len() as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Discarding a sign-out would revive its session.
    #[test]
    fn other_internal_records_are_no_uploads() {
        let read =
            |name: String| Upload::of_record(&Listed { name, ..Listed::default() }).map(|upload| upload.id);
        assert_eq!(read(internal::part("films/a", "0f", 2)).as_deref(), Some("0f"));
        for name in [
            internal::settings("films"),
            internal::temporary("films/a", 1, 2),
            internal::upload("0.0.0.0/sign-outs", "0f"),
        ] {
            assert_eq!(read(name), None);
        }
    }
}
