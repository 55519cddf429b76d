//! Finds the files that were deleted or changed since a moment, in the order of their names.

use futures_util::future::ready;
use futures_util::stream::{self, LocalBoxStream};
use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::history::{self, FolderSnapshot, HistorySelection, ListHistory};
use gossamer_client::{Client, Info, Listing, StatError};

use super::{Restore, is_file};
use crate::args::{Common, Since};
use crate::command::history::{info, view};
use crate::failure::Failure;
use crate::show::tell;

pub(super) type Restores<'a> = LocalBoxStream<'a, Result<Restore, Failure>>;

/// Where the old records come from.
pub(super) enum Source {
    /// Those that have ended after this log entry, or at any time.
    History(Option<u64>),
    /// A snapshot may be older than undo reaches back, so it is compared with the present.
    Snapshot(FolderSnapshot),
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Changes {
    Deletions,
    /// Overwrites and moves, except of files that were deleted in the end.
    Others,
    All,
}

impl Source {
    /// Finds the moment, and says which one it is.
    pub(super) async fn of(
        common: &Common,
        client: &Client,
        since: Option<&Since>,
    ) -> Result<Source, Failure> {
        let (source, understood) = match since {
            None => return Ok(Source::History(None)),
            Some(Since::Index(index)) => (Source::History(Some(*index)), format!("log index {index}")),
            Some(Since::Time { unix_ms }) => {
                let (moment, understood) = view::described(*unix_ms, client.moment_since(*unix_ms).await)?;
                (Source::History(Some(moment.index)), understood)
            }
            Some(Since::Snapshot(name)) => {
                let (snapshot, understood) = view::find_snapshot(client, name).await?;
                (Source::Snapshot(snapshot), understood)
            }
        };
        if !common.quiet {
            tell!("gossamer: since {understood}");
        }
        Ok(source)
    }

    /// What undoes these changes of a file or folder.
    pub(super) fn restores<'a>(
        &'a self,
        client: &'a Client,
        scope: &'a str,
        changes: Changes,
    ) -> Restores<'a> {
        match self {
            Source::History(since) => from_history(client, scope, *since, changes),
            Source::Snapshot(snapshot) => {
                let scope = if scope.is_empty() { &snapshot.folder } else { scope };
                let differing = move |(old, current): (Info, Option<Info>)| {
                    let is_wanted = match &current {
                        None => changes != Changes::Others,
                        Some(current) => changes != Changes::Deletions && !is_same(&old, current),
                    };
                    ready(Ok(
                        is_wanted.then(|| Restore { old, current: current.map(|current| current.version) })
                    ))
                };
                with_current(client.at(snapshot.moment()), client, scope)
                    .try_filter_map(differing)
                    .boxed_local()
            }
        }
    }
}

fn from_history(client: &Client, scope: &str, since: Option<u64>, changes: Changes) -> Restores<'static> {
    let listed = |selection: HistorySelection| -> Restores<'static> {
        let entries = client.history(ListHistory { since, ..history::of(scope, selection) }).err_into();
        let restores = entries.and_then(|entry| {
            let current = Some(entry.current_version).filter(|version| *version > 0);
            ready(info(&entry).map(|old| Restore { old, current }))
        });
        restores.boxed_local()
    };
    match changes {
        Changes::Deletions => listed(HistorySelection::Deleted),
        Changes::Others => without(listed(HistorySelection::Changed), listed(HistorySelection::Deleted)),
        Changes::All => listed(HistorySelection::Changed),
    }
}

/// Those of `all` whose names are not among the `excluded`.
fn without(all: Restores<'static>, excluded: Restores<'static>) -> Restores<'static> {
    let lists = (all, excluded.fuse(), None::<String>);
    let rest = stream::try_unfold(lists, |(mut all, mut excluded, mut ahead)| async move {
        while let Some(restore) = all.try_next().await? {
            while ahead.as_ref().is_none_or(|ahead| *ahead < restore.old.name)
                && let Some(next) = excluded.try_next().await?
            {
                ahead = Some(next.old.name);
            }
            if ahead.as_ref() != Some(&restore.old.name) {
                return Ok(Some((restore, (all, excluded, ahead))));
            }
        }
        Ok(None)
    });
    rest.boxed_local()
}

/// Each past record, with the current one of its name.
fn with_current<'a>(
    past: Client,
    present: &'a Client,
    scope: &'a str,
) -> LocalBoxStream<'a, Result<(Info, Option<Info>), Failure>> {
    if is_file(scope) {
        let both = async move { Ok(record(&past, scope).await?.zip(Some(record(present, scope).await?))) };
        return stream::once(both).try_filter_map(|both| ready(Ok(both))).boxed_local();
    }
    let listings = (Listing::new(&past, scope), Listing::new(present, scope), None::<Info>);
    let merged = stream::try_unfold(listings, |(mut past, mut present, mut ahead)| async move {
        let Some(old) = past.next().await? else { return Ok(None) };
        while ahead.as_ref().is_none_or(|ahead| ahead.name < old.name)
            && let Some(next) = present.next().await?
        {
            ahead = Some(next);
        }
        let current = ahead.take_if(|ahead| ahead.name == old.name);
        Ok(Some(((old, current), (past, present, ahead))))
    });
    merged.boxed_local()
}

/// The copy of a stream has attributes although its source has none.
fn is_same(old: &Info, current: &Info) -> bool {
    old.blake3 == current.blake3 && (old.attributes.is_none() || old.attributes == current.attributes)
}

/// The record of exactly this name, if there is one.
pub(super) async fn record(client: &Client, name: &str) -> Result<Option<Info>, Failure> {
    match client.stat(name).await {
        Err(StatError::NotFound(_)) => Ok(None),
        found => Ok(Some(found?)),
    }
}
