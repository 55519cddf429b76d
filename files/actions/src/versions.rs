//! Lists the versions of a file, with those that it has under its former names (ADR 159).
//!
//! # Invariants
//! - Of a former name, only the versions of this file are listed, and not those of files that had the name earlier or later.
//! - The list ends at a name that the client may not read, because the cluster does not tell it.

use std::future::ready;

use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::history::{self, HistorySelection, ListHistory, ListedVersion};
use gossamer_client::{AskError, Client, Info};
use gossamer_proto::save::SETTLED_AFTER;
use gossamer_proto::v1::{EndingKind, HistoryCursor};

use crate::Error;
use crate::names::read_entry;

type Entries = BoxStream<'static, Result<ListedVersion, AskError>>;

/// As [`Client::history`]. If `list` asks for all records of one file, those under its former names follow, the latest name first.
pub fn list(client: &Client, list: ListHistory) -> Entries {
    let entries = client.history(list.clone()).boxed();
    if !list.is_exact || list.selection() != HistorySelection::All {
        return entries;
    }
    let walk =
        Walk { client: client.clone(), list, entries, left_at: None, oldest: None, is_same_file: true };
    let next =
        |mut walk: Walk| async move { Ok::<_, AskError>(walk.next().await?.map(|entry| (entry, walk))) };
    stream::try_unfold(walk, next).boxed()
}

/// Finds a version of a file, under whichever name it has.
pub async fn find(client: &Client, name: &str, version: u64) -> Result<Option<Info>, Error> {
    let all = ListHistory { lists_unfinished: true, ..history::of(name, HistorySelection::All) };
    let mut matching = list(client, all)
        .try_filter(move |entry| ready(entry.file.as_ref().is_some_and(|file| file.version == version)))
        .boxed();
    matching.try_next().await?.as_ref().map(read_entry).transpose()
}

/// Goes back through the names of a file.
struct Walk {
    client: Client,
    /// The request for its present name.
    list: ListHistory,
    /// The rest of the records of the name that is being read.
    entries: Entries,
    /// If that is a former name: the log entry in which the file has left it.
    left_at: Option<u64>,
    /// The oldest record of the file under that name so far.
    oldest: Option<ListedVersion>,
    /// Whether all records of that name so far belong to the file.
    is_same_file: bool,
}

impl Walk {
    async fn next(&mut self) -> Result<Option<ListedVersion>, AskError> {
        loop {
            if let Some(entry) = self.entries.try_next().await? {
                self.note(&entry);
                // The present name shows all that it has held, so a file that has returned to it would be listed twice.
                let is_repeated = entry.file.as_ref().is_some_and(|file| file.name == self.list.prefix);
                if self.left_at.is_none() || (self.is_same_file && !is_repeated) {
                    return Ok(Some(entry));
                }
                if self.is_same_file {
                    continue;
                }
            }
            let Some(former) = self.oldest.take().and_then(|oldest| oldest.moved_from) else {
                return Ok(None);
            };
            self.enter(former);
        }
    }

    fn note(&mut self, entry: &ListedVersion) {
        self.is_same_file &= match (&self.oldest, self.left_at) {
            (Some(newer), _) => is_predecessor(entry, newer),
            // The record that was moved may have been removed since.
            (None, Some(left_at)) => entry
                .ending
                .as_ref()
                .is_some_and(|ending| ending.index == left_at || ending.kind() == EndingKind::Replaced),
            (None, None) => true,
        };
        if self.is_same_file {
            self.oldest = Some(entry.clone());
        }
    }

    fn enter(&mut self, former: HistoryCursor) {
        self.left_at = Some(former.version());
        self.is_same_file = true;
        let prefix = former.name.clone();
        let list = ListHistory { prefix, after: Some(former), ..self.list.clone() };
        self.entries = self.client.history(list).boxed();
    }
}

/// Whether two consecutive records of a name belong to the same file.
fn is_predecessor(older: &ListedVersion, newer: &ListedVersion) -> bool {
    let (Some(ending), Some(old), Some(new)) = (&older.ending, &older.file, &newer.file) else {
        return false;
    };
    if ending.kind() == EndingKind::Replaced {
        return older.moved_from == newer.moved_from;
    }
    // Editors save by moving a file away, or deleting it, and creating it anew.
    let pause_ms = u128::from(new.modified_ms.abs_diff(ending.unix_ms));
    let is_save = ending.by_mount() && pause_ms < SETTLED_AFTER.as_millis();
    let is_undone =
        ending.kind() == EndingKind::Deleted && newer.moved_from.is_none() && old.blake3 == new.blake3;
    is_save || is_undone
}
