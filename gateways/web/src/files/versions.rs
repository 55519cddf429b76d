//! Lists deleted files and the versions of a file, brings them back, and locks them.

use std::num::NonZeroU64;

use futures_util::{StreamExt, TryStreamExt};
use gossamer_actions::undo::{Changes, Plan, Request, ShortLived, Source};
use gossamer_client::history::{self, HistorySelection, ListHistory, ListedVersion};
use gossamer_client::{Client, Condition, Silent};
use gossamer_proto::history::bucket_of;
use gossamer_proto::name;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{self, EndingKind, LockMode, Retainer, Versioning};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use super::get::guess_type;
use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::refusal::Refusal;
use crate::route::Call;

/// Number of entries in a page.
const PAGE_ENTRIES: u32 = 200;

#[derive(Serialize)]
struct Retained {
    keep_ms: u64,
    /// What stays of that when the disks near 80 %.
    min_keep_ms: u64,
    versioning: bool,
    locking: bool,
    /// The present log index, as a text.
    index: String,
}

#[derive(Serialize)]
struct Versions {
    entries: Vec<Version>,
    /// Parameters for the next page.
    next: Option<Next>,
}

#[derive(Serialize)]
struct Next {
    after: String,
    below: Option<String>,
}

/// Log indexes are texts, because JavaScript would round large ones.
#[derive(Serialize)]
struct Version {
    name: String,
    #[serde(rename = "type")]
    kind: &'static str,
    version: String,
    size: u64,
    modified_ms: u64,
    by: String,
    ending: Option<Ending>,
    snapshot: String,
    /// Only for S3 versions.
    version_id: Option<String>,
    locked_until_ms: Option<u64>,
    legal_hold: bool,
}

#[derive(Serialize)]
struct Ending {
    how: &'static str,
    unix_ms: u64,
    by: String,
}

#[derive(Deserialize)]
pub(crate) struct Undo {
    #[serde(deserialize_with = "crate::body::names")]
    names: Vec<String>,
    since: Option<String>,
}

#[derive(Deserialize)]
pub(crate) struct Undelete {
    name: String,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Serialize)]
struct Undone {
    restored: u64,
    /// How many of them a mount had removed soon after writing them, as it does with journals.
    short_lived: u64,
    /// How many journals and lock files stay deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    left_out: Option<NonZeroU64>,
}

#[derive(Deserialize)]
pub(crate) struct Restore {
    name: String,
    /// The present name of a file that was renamed since.
    to: Option<String>,
    #[serde(default)]
    replace: bool,
}

#[derive(Deserialize)]
pub(crate) struct Lock {
    name: String,
    version_id: String,
    mode: Mode,
    until_ms: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Mode {
    Governance,
    Compliance,
}

impl From<ListedVersion> for Version {
    fn from(entry: ListedVersion) -> Self {
        let is_s3_version = matches!(entry.retainer(), Retainer::None | Retainer::Versioning);
        let (file, lock) = (entry.file.unwrap_or_default(), entry.lock.unwrap_or_default());
        let ending = entry.ending.map(|ending| {
            let how = match ending.kind() {
                EndingKind::Replaced => "replaced",
                EndingKind::Deleted => "deleted",
                EndingKind::Moved => "moved",
            };
            Ending { how, unix_ms: ending.unix_ms, by: ending.by }
        });
        Version {
            kind: guess_type(&file.name),
            name: file.name,
            version: file.version.to_string(),
            size: file.size,
            modified_ms: file.modified_ms,
            by: entry.by,
            ending,
            snapshot: entry.snapshot,
            version_id: is_s3_version.then(|| entry.version_id.to_string()),
            locked_until_ms: lock.retention.map(|retention| retention.until_ms),
            legal_hold: lock.legal_hold(),
        }
    }
}

/// `GET /api/retained`: what becomes of a name when it is deleted.
pub(crate) async fn retained(client: &Client, name: &str) -> Result<Response<Body>, Refusal> {
    name::check_scope(name)?;
    let bucket = client.bucket_history(bucket_of(name)).await?;
    let (versioning, locking) =
        (bucket.history.versioning() == Versioning::Enabled, bucket.history.locking.is_some());
    Ok(json(&Retained {
        keep_ms: bucket.keep_ms,
        min_keep_ms: bucket.min_keep_ms,
        versioning,
        locking,
        index: bucket.index.to_string(),
    }))
}

/// `GET /api/deleted`: the deleted files of a folder, and its folders that have some.
pub(crate) async fn deleted(client: &Client, call: &Call) -> Result<Response<Body>, Refusal> {
    name::check_scope(call.query("prefix"))?;
    let after = v1::HistoryCursor { name: call.query("after").to_owned(), version: call.number("below")? };
    let list = ListHistory {
        delimiter: "/".to_owned(),
        after: Some(after),
        limit: PAGE_ENTRIES,
        ..history::of(call.query("prefix"), HistorySelection::Deleted)
    };
    let page = client.history_page(list).await?;
    let next = page
        .next
        .map(|next| Next { after: next.name, below: next.version.map(|version| version.to_string()) });
    Ok(json(&Versions { entries: page.entries.into_iter().map(Into::into).collect(), next }))
}

/// `GET /api/versions`: those of a file, also under its former names. Each page walks there from the newest version.
pub(crate) async fn versions(client: &Client, call: &Call) -> Result<Response<Body>, Refusal> {
    name::check(call.query("name"))?;
    let list = history::of(call.query("name"), HistorySelection::All);
    let mut all = gossamer_actions::versions::list(client, list).map_ok(Version::from).boxed();
    let mut has_begun = call.query("after").is_empty();
    let mut entries: Vec<Version> = Vec::new();
    while let Some(entry) = all.try_next().await? {
        if !has_begun {
            has_begun = entry.name == call.query("after") && entry.version == call.query("below");
        } else if entries.len() < PAGE_ENTRIES as usize {
            entries.push(entry);
        } else {
            let next = entries
                .last()
                .map(|last| Next { after: last.name.clone(), below: Some(last.version.clone()) });
            return Ok(json(&Versions { entries, next }));
        }
    }
    Ok(json(&Versions { entries, next: None }))
}

/// `POST /api/undo`: brings back deleted files, and those of folders. It replaces nothing.
pub(crate) async fn undo(client: &Client, undo: Undo) -> Result<Response<Body>, Refusal> {
    let since = undo.since.as_deref().map(index).transpose()?;
    run_undo(&plan_undo(client, undo.names, since).await?).await
}

/// `POST /api/deleted`: brings back a deleted file, or all those of a folder. Unlike `/api/undo`, it may be more than the user expects.
pub(crate) async fn undelete(client: &Client, request: Undelete) -> Result<Response<Body>, Refusal> {
    let plan = plan_undo(client, vec![request.name], None).await?;
    let consequences = plan.consequences().await;
    request.confirmation.run(consequences, Box::pin(run_undo(&plan))).await
}

async fn plan_undo(client: &Client, names: Vec<String>, since: Option<u64>) -> Result<Plan, Refusal> {
    for name in &names {
        if name.is_empty() {
            return Err(Refusal::invalid("a name is empty"));
        }
        name::check_scope(name)?;
    }
    let source = Source::History(since);
    let request =
        Request { scopes: names, source, changes: Changes::Deletions, short_lived: ShortLived::LeaveOut };
    Ok(Plan::make(client, request).await?)
}

async fn run_undo(plan: &Plan) -> Result<Response<Body>, Refusal> {
    let restored = plan.run(&Silent).await.into_result()?.files;
    let count = plan.count();
    Ok(json(&Undone { restored, short_lived: count.short_lived, left_out: NonZeroU64::new(count.left_out) }))
}

/// `POST /api/restore`: makes the file that the `viewer` sees the current one.
pub(crate) async fn restore(
    viewer: &Client,
    Restore { name, to, replace }: Restore,
) -> Result<Response<Body>, Refusal> {
    name::check(&name)?;
    let to = to.as_deref().unwrap_or(&name);
    name::check(to)?;
    viewer.at_present().check_free(to).await?;
    viewer.copy(&name, to, (!replace).then_some(Condition::IfAbsent)).await?;
    Ok(status(StatusCode::NO_CONTENT))
}

/// `POST /api/lock`: sets or extends the retention of an S3 version.
pub(crate) async fn lock(client: &Client, lock: Lock) -> Result<Response<Body>, Refusal> {
    let mode = match lock.mode {
        Mode::Governance => LockMode::Governance,
        Mode::Compliance => LockMode::Compliance,
    };
    let change =
        Some(v1::amend::Change::Retention(v1::Retention { mode: mode.into(), until_ms: lock.until_ms }));
    let amend = v1::Amend {
        name: lock.name,
        version_id: Some(index(&lock.version_id)?),
        change,
        ..Default::default()
    };
    client
        .change_history(format!("lock {}", amend.name), v1::history_change::Kind::Amend(amend), None)
        .await?;
    Ok(status(StatusCode::NO_CONTENT))
}

pub(super) fn index(text: &str) -> Result<u64, Refusal> {
    text.parse().map_err(|_| Refusal::invalid("a log index is a whole number"))
}
