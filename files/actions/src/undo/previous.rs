//! Finds the content that one file had before its last save, or before it was deleted.

use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::history::{self, HistorySelection, ListHistory};
use gossamer_client::{Client, Info};
use gossamer_world::known_bug::{self, KnownBug};

use super::{Restore, explain_nothing_retained};
use crate::Error;
use crate::names::{find_record, read_entry};

/// Returns what brings back `chosen`, an old version of the file under any of its names, or else its previous content.
pub async fn find_previous(client: &Client, name: &str, chosen: Option<Info>) -> Result<Restore, Error> {
    let current = find_record(client, name).await?;
    let old = match chosen {
        Some(chosen) => chosen,
        None => find_other_content(client, name, current.as_ref()).await?,
    };
    if current.is_none() {
        client.check_free(name).await?;
    }
    Ok(Restore { name: name.to_owned(), ..Restore::new(old, current.map(|current| current.version)) })
}

/// The newest old record whose content is not the current one. A part of a save counts only if no whole one is retained.
async fn find_other_content(client: &Client, name: &str, current: Option<&Info>) -> Result<Info, Error> {
    let saves = history::of(name, HistorySelection::All);
    let deletion = current.is_none().then(|| history::of(name, HistorySelection::Deleted));
    let parts = ListHistory { lists_unfinished: true, ..saves.clone() };
    for list in deletion.into_iter().chain([saves, parts]) {
        let mut entries = client.history(list).boxed();
        while let Some(entry) = entries.try_next().await? {
            let old = read_entry(&entry)?;
            let is_placeholder = entry.is_unfinished && old.size == 0 && current.is_some();
            if entry.ending.is_some()
                && (!is_placeholder || known_bug::is_back(KnownBug::UnfinishedSaveIsPrevious))
                && current.is_none_or(|current| current.blake3 != old.blake3)
            {
                return Ok(old);
            }
        }
    }
    Err(explain_nothing_retained(client, name).await)
}
