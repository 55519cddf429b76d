//! Drops old versions before their time: counts first, and then drops them. This needs the right to own them.
//!
//! - [`Plan`]: all of a file or folder; [`S3Version`]: one that S3 versioning retains
//!
//! # Invariants
//! - No current file changes, and no deleted one comes back.
//! - Snapshots and locked versions stay.
//! - What is deleted or replaced after the log entry of the plan stays, so a purge drops only what its question has counted.

mod s3_version;

use std::future::ready;

use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::history::{self, Bucket, HistorySelection, ListHistory, ListedVersion, Purged, Usage};
use gossamer_client::{AskError, Client};
use gossamer_proto::v1::Retainer;

pub use self::s3_version::S3Version;
use crate::names::{is_file, read_entry};
use crate::retention::sum_undo;
use crate::text::name::first_of;
use crate::text::size;
use crate::{Consequences, Error, versions};

/// Which old versions are dropped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// Those that undo retains.
    Undo,
    /// S3 versions, too. Those under the former names of a file pass to undo.
    UndoAndVersioning,
}

/// The old versions of files and folders.
pub struct Plan {
    client: Client,
    scopes: Vec<String>,
    reach: Reach,
    upto: u64,
    count: Count,
}

#[derive(Default)]
struct Count {
    purged: Purged,
    /// Number of S3 versions among those that are dropped.
    s3_versions: u64,
    /// Number of those that have a lock, which may have run out.
    locked: u64,
    /// Number of dropped versions whose file still exists.
    of_current_files: u64,
    /// Number of dropped S3 versions that have a former name of their file.
    renamed_s3_versions: u64,
    /// What undo retains under the former names of a file. A purge does not reach it.
    renamed_in_undo: Usage,
}

impl Plan {
    /// Counts the old versions of these full names; `""` is everything. `upto` is the last log entry in which they may have ended: see
    /// [`Client::last_index`].
    pub async fn make(client: &Client, scopes: Vec<String>, reach: Reach, upto: u64) -> Result<Plan, Error> {
        let mut plan = Plan { client: client.clone(), scopes, reach, upto, count: Count::default() };
        for scope in &plan.scopes {
            let mut entries = plan.list_entries(scope);
            while let Some(entry) = entries.try_next().await? {
                let record = read_entry(&entry)?;
                if is_file(scope) && record.name != *scope {
                    plan.count.add_renamed(&entry, record.size, reach);
                } else {
                    plan.count.add(&entry, record.size, reach);
                }
            }
        }
        Ok(plan)
    }

    /// What would be dropped, and what would stay.
    pub fn count(&self) -> Purged {
        self.count.purged
    }

    /// Says what stays under the former names of a file, if anything does. Its list of versions goes on showing that.
    pub fn describe_renamed(&self) -> Option<String> {
        let held = self.count.renamed_in_undo;
        (held.records > 0).then(|| {
            format!(
                "undo goes on retaining {} under former names, until those are purged",
                size::versions(held)
            )
        })
    }

    /// What would be dropped and what would stay, in words.
    pub fn consequences(&self) -> Consequences {
        let Count { purged, s3_versions, locked, of_current_files, renamed_s3_versions, .. } = self.count;
        let mut lines = Vec::new();
        if of_current_files > 0 && self.scopes.iter().any(|scope| !is_file(scope)) {
            lines.push(format!(
                "old versions of files that still exist go, too: {}",
                size::count(of_current_files)
            ));
        }
        if locked > 0 {
            lines.push("versions that are still locked stay".to_owned());
        }
        if purged.retained.records > 0 {
            let retainers =
                if self.reach == Reach::Undo { "snapshots or S3 versioning" } else { "snapshots" };
            lines.push(format!("{retainers} go on retaining {}", size::versions(purged.retained)));
        }
        if renamed_s3_versions > 0 {
            let count = size::count(renamed_s3_versions);
            lines.push(format!("S3 versions under former names go, too, but undo may retain them: {count}"));
        }
        lines.extend(self.describe_renamed());
        let reached = if s3_versions > 0 { Reach::UndoAndVersioning } else { Reach::Undo };
        let question = word_question(purged.dropped, &first_of(&self.scopes), reached);
        Consequences { lines, question: Some(question) }
    }

    /// Drops them. Returns the number of S3 versions that a lock has kept.
    pub async fn run(&self) -> Result<u64, Error> {
        let mut locked = 0;
        for scope in &self.scopes {
            if self.count.s3_versions > 0 {
                locked += s3_version::remove_all(&self.client, self.list_entries(scope)).await?;
                s3_version::remove_markers(&self.client, scope).await?;
            }
            self.client.purge_upto(scope, self.upto).await?;
        }
        Ok(locked)
    }

    fn list_entries(&self, scope: &str) -> BoxStream<'static, Result<ListedVersion, AskError>> {
        let list = ListHistory { lists_unfinished: true, ..history::of(scope, HistorySelection::All) };
        let entries = match self.reach {
            Reach::Undo => self.client.history(list).boxed(),
            Reach::UndoAndVersioning => versions::list(&self.client, list),
        };
        let upto = self.upto;
        entries
            .try_filter(move |entry| ready(entry.ending.as_ref().is_none_or(|it| it.index <= upto)))
            .boxed()
    }
}

impl Count {
    /// For a record under a former name of its file.
    fn add_renamed(&mut self, entry: &ListedVersion, bytes: u64, reach: Reach) {
        if entry.retainer() == Retainer::Undo {
            self.renamed_in_undo += Usage { records: 1, bytes };
            return;
        }
        self.renamed_s3_versions += u64::from(is_s3_version(entry));
        self.add(entry, bytes, reach);
    }

    fn add(&mut self, entry: &ListedVersion, bytes: u64, reach: Reach) {
        let usage = Usage { records: 1, bytes };
        match entry.retainer() {
            Retainer::None => return,
            Retainer::Undo => {}
            Retainer::Versioning if reach == Reach::UndoAndVersioning => {
                self.s3_versions += 1;
                self.locked += u64::from(entry.lock.is_some());
            }
            Retainer::Snapshot | Retainer::Versioning => {
                self.purged.retained += usage;
                return;
            }
        }
        self.purged.dropped += usage;
        self.of_current_files += u64::from(entry.current_version > 0);
    }
}

fn is_s3_version(entry: &ListedVersion) -> bool {
    entry.retainer() == Retainer::Versioning
}

/// The consequences of purging a whole bucket, from its counters. A [`Plan`] would list all of its files.
pub fn assess_bucket(bucket: &Bucket) -> Consequences {
    Consequences {
        lines: vec![
            "these deleted and replaced files can never be restored by undo".to_owned(),
            "current files, snapshots, S3 versions and backups stay".to_owned(),
        ],
        question: Some(word_question(sum_undo([bucket]), &format!("{}/", bucket.name), Reach::Undo)),
    }
}

fn word_question(dropped: Usage, what: &str, reach: Reach) -> String {
    let how = match reach {
        Reach::Undo => "from undo",
        Reach::UndoAndVersioning => "for good",
    };
    format!("drop {} of {what} {how}", size::versions(dropped))
}
