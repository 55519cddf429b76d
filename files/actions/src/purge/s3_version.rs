//! Removes S3 versions that are not current, and the delete markers that they leave. A removed version passes to a snapshot or to undo.

use std::future::ready;

use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::history::{self, HistorySelection, ListHistory, ListedVersion};
use gossamer_client::{AskError, Client, Kind};
use gossamer_proto::v1::{RemoveVersion, VersionCondition, history_change};
use gossamer_sync::many::LOOKUP_CONCURRENCY;

use super::is_s3_version;
use crate::text::size;
use crate::{Consequences, Error};

/// An old version that S3 versioning retains.
pub struct S3Version {
    client: Client,
    entry: ListedVersion,
}

impl S3Version {
    /// Finds it by the name that it is stored under, and by the log index that wrote it.
    pub async fn find(client: &Client, name: &str, version: u64) -> Result<S3Version, Error> {
        let list = ListHistory { lists_unfinished: true, ..history::of(name, HistorySelection::All) };
        let mut entries = client.history(list).boxed();
        while let Some(entry) = entries.try_next().await? {
            if is_s3_version(&entry) && entry.file.as_ref().is_some_and(|file| file.version == version) {
                return Ok(S3Version { client: client.clone(), entry });
            }
        }
        Err(Error::new(Kind::NotFound, format!("versioning does not retain this version of {name}")))
    }

    /// What its removal means.
    pub fn consequences(&self) -> Consequences {
        let file = self.entry.file.clone().unwrap_or_default();
        let line = "it stops counting for a quota at once, but undo or a snapshot may retain it for a while";
        let question = format!("remove this version of {} ({})", file.name, size::bytes(file.size));
        Consequences { lines: vec![line.to_owned()], question: Some(question) }
    }

    /// Removes it, unless it is locked or has become current.
    pub async fn remove(self) -> Result<(), Error> {
        Ok(remove(self.client, self.entry, VersionCondition::Noncurrent).await?)
    }
}

/// Removes the S3 versions among the entries. Returns how many of them are locked.
pub(super) async fn remove_all(
    client: &Client,
    entries: BoxStream<'static, Result<ListedVersion, AskError>>,
) -> Result<u64, Error> {
    remove_each(
        client,
        entries.try_filter(|entry| ready(is_s3_version(entry))).boxed(),
        VersionCondition::Noncurrent,
    )
    .await
}

/// The latest marker of a name goes last, and only if it hides nothing.
pub(super) async fn remove_markers(client: &Client, scope: &str) -> Result<(), Error> {
    for (condition, is_latest) in
        [(VersionCondition::Noncurrent, false), (VersionCondition::LoneMarker, true)]
    {
        let markers = client
            .history(history::of(scope, HistorySelection::S3Versions))
            .try_filter(move |entry| ready(entry.is_marker && entry.ending.is_none() == is_latest))
            .boxed();
        remove_each(client, markers, condition).await?;
    }
    Ok(())
}

/// Skips those that are gone, or do not meet the condition. Returns how many are locked.
async fn remove_each(
    client: &Client,
    entries: BoxStream<'static, Result<ListedVersion, AskError>>,
    condition: VersionCondition,
) -> Result<u64, Error> {
    let client = client.clone();
    let mut removals = entries
        .map_ok(move |entry| remove(client.clone(), entry, condition))
        .try_buffer_unordered(LOOKUP_CONCURRENCY)
        .boxed();
    let mut locked = 0;
    while let Some(removed) = removals.next().await {
        match removed {
            Err(error) if error.refusal().is_some() => locked += 1,
            Err(error) if matches!(error.kind(), Kind::NotFound | Kind::Condition) => {}
            removed => removed?,
        }
    }
    Ok(locked)
}

async fn remove(client: Client, entry: ListedVersion, condition: VersionCondition) -> Result<(), AskError> {
    let file = entry.file.unwrap_or_default();
    let doing = format!("remove a version of {}", file.name);
    let remove = RemoveVersion {
        name: file.name,
        version_id: entry.version_id,
        condition: condition.into(),
        if_version: file.version,
        ..RemoveVersion::default()
    };
    Box::pin(client.change_history(doing, history_change::Kind::RemoveVersion(remove), None)).await.map(drop)
}
