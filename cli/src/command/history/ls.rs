//! `gossamer ls --deleted` and `ls --versions`: old records, also of subfolders, page by page.

use futures_util::StreamExt;
use gossamer_actions::undo::hint_if_off;
use gossamer_actions::versions;
use gossamer_client::history::{self, Bucket, HistorySelection, ListHistory, ListedVersion};
use gossamer_client::json::File;
use gossamer_client::{Client, Info, Modified};
use gossamer_proto::history::bucket_of;
use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::v1::{EndingKind, Retainer};
use serde::Serialize;

use super::lock::ShownLock;
use super::{author, info, scopes};
use crate::args::{Common, Ls};
use crate::failure::Failure;
use crate::show::output::Output;
use crate::show::{size, tell};

/// Width of `undo until 2026-12-24 18:00Z`.
const RETAINER_WIDTH: usize = 28;
/// Width of the usual version, and of the usual name of a key.
const WORD_WIDTH: usize = 8;

/// A record in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    #[serde(flatten)]
    file: File<'a>,
    by: Option<&'a str>,
    /// `current`, `replaced`, `deleted` or `moved`.
    state: &'static str,
    /// A mount has stored it in the middle of a save.
    unfinished: bool,
    ended: Option<String>,
    ended_index: Option<u64>,
    ended_by: Option<&'a str>,
    /// `undo`, `snapshot` or `versioning`.
    retained_by: Option<&'static str>,
    snapshot: Option<&'a str>,
    kept_until: Option<String>,
    version_id: Option<String>,
    lock: Option<ShownLock>,
}

struct Record {
    info: Info,
    entry: ListedVersion,
    /// When undo releases it at the latest, if undo retains it.
    until_ms: Option<u64>,
    /// Whether it gives way before that when the disks are filling.
    may_end_sooner: bool,
}

pub(crate) async fn run(common: &Common, client: &Client, ls: &Ls, prefix: &str) -> Result<(), Failure> {
    let selection = if ls.deleted { HistorySelection::Deleted } else { HistorySelection::All };
    let mut lists: Vec<_> =
        scopes(client, prefix).await?.iter().map(|scope| history::of(scope, selection)).collect();
    if lists.is_empty() {
        lists.push(ListHistory { is_exact: false, ..history::of(prefix, selection) });
    }
    let mut found = false;
    for list in lists {
        found |= print(common, client, ls, ListHistory { lists_unfinished: true, ..list }).await?;
    }
    if !found && !common.quiet {
        let what = if ls.deleted { "deleted file" } else { "version" };
        let place = if prefix.is_empty() { String::new() } else { format!(" of {prefix}") };
        tell!("gossamer: no {what}{place} is retained{}", hint_if_off(client, prefix).await);
    }
    Ok(())
}

/// Returns whether there was anything.
async fn print(common: &Common, client: &Client, ls: &Ls, list: ListHistory) -> Result<bool, Failure> {
    let (mut out, mut last_bucket) = (Output::new(), None::<Bucket>);
    let mut pages = versions::list(client, list).ready_chunks(LIST_PAGE);
    while let Some(page) = pages.next().await {
        for entry in page {
            let entry = entry?;
            let info = info(&entry)?;
            if info.is_folder() {
                continue;
            }
            let bucket = match last_bucket.filter(|last| last.name == bucket_of(&info.name)) {
                Some(same) => same,
                None => client.bucket_history(bucket_of(&info.name)).await?,
            };
            let ending = entry.ending.as_ref().filter(|_| entry.retainer() == Retainer::Undo);
            let until_ms = ending.map(|ending| ending.unix_ms.saturating_add(bucket.keep_ms));
            let record =
                Record { info, entry, until_ms, may_end_sooner: bucket.min_keep_ms < bucket.keep_ms };
            if common.json { out.json(&record.row()) } else { out.line(&record.line(ls)) }?;
            last_bucket = Some(bucket);
        }
        out.flush()?;
    }
    Ok(last_bucket.is_some())
}

impl Record {
    fn row(&self) -> Row<'_> {
        let Record { info, entry, until_ms, .. } = self;
        let ending = entry.ending.as_ref();
        Row {
            file: info.into(),
            by: author(&entry.by),
            state: ending.map_or("current", |ending| match ending.kind() {
                EndingKind::Replaced => "replaced",
                EndingKind::Deleted => "deleted",
                EndingKind::Moved => "moved",
            }),
            unfinished: entry.is_unfinished,
            ended: ending.map(|ending| size::time(ending.unix_ms)),
            ended_index: ending.map(|ending| ending.index),
            ended_by: ending.and_then(|ending| author(&ending.by)),
            retained_by: match entry.retainer() {
                Retainer::None => None,
                Retainer::Versioning => Some("versioning"),
                Retainer::Snapshot => Some("snapshot"),
                Retainer::Undo => Some("undo"),
            },
            snapshot: Some(entry.snapshot.as_str()).filter(|name| !name.is_empty()),
            kept_until: until_ms.map(size::time),
            version_id: (entry.version_id > 0).then(|| entry.version_id.to_string()),
            lock: entry.lock.and_then(ShownLock::of),
        }
    }

    fn line(&self, ls: &Ls) -> String {
        let (row, Info { name, version, .. }) = (self.row(), &self.info);
        let latest = if self.may_end_sooner { " at most" } else { "" };
        let retainer = [
            row.retained_by.map(str::to_owned),
            row.snapshot.map(str::to_owned),
            match row.unfinished {
                true => Some("(unfinished)".to_owned()),
                false => self.until_ms.map(|until_ms| format!("until {}{latest}", size::minute(until_ms))),
            },
            row.lock.map(|lock| format!("({})", lock.text())),
        ];
        let retainer = retainer.into_iter().flatten().collect::<Vec<_>>().join(" ");
        let (unix_ms, by) = match &self.entry.ending {
            Some(ending) if ls.deleted => (ending.unix_ms, row.ended_by),
            _ => (self.info.modified_ms, row.by),
        };
        let (time, by, state) =
            (size::modified_short(Modified::of_ms(unix_ms)), by.unwrap_or("-"), row.state);
        let (size, width) = (size::of(self.info.size, ls.bytes), size::width(ls.bytes));
        let first = match ls.deleted {
            true => format!("{size:>width$}  {time}  {by:WORD_WIDTH$}"),
            false => format!(
                "{version:>WORD_WIDTH$}  {time}  {size:>width$}  {by:WORD_WIDTH$}  {state:WORD_WIDTH$}"
            ),
        };
        let retainer_width = RETAINER_WIDTH + latest.len();
        format!("{first}  {retainer:retainer_width$}  {name}")
    }
}
