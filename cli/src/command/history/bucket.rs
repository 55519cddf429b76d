//! `gossamer bucket [BUCKET]`: shows and sets what buckets retain.

use std::collections::BTreeMap;

use gossamer_actions::retention::assess_bucket_period;
use gossamer_actions::text::history::versioning;
use gossamer_client::folders::{Entries, Entry};
use gossamer_client::history::{Bucket, SetBucket, Usage};
use gossamer_client::{Client, Kind};
use gossamer_proto::history::bucket_of;
use gossamer_proto::v1::{DefaultRetention, LockMode, Versioning};
use serde::Serialize;

use super::lock;
use crate::args::{self, Common, Keep, Lock};
use crate::command::consent::Consent;
use crate::command::{bucket_name, client};
use crate::failure::Failure;
use crate::question;
use crate::show::{self, size, table, tell};

/// A bucket in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row {
    bucket: String,
    keep_ms: u64,
    /// What stays of that when the disks near 80 %.
    min_keep_ms: u64,
    keep_is_default: bool,
    versioning: &'static str,
    lock: String,
    undo_bytes: u64,
    snapshot_bytes: u64,
    version_bytes: u64,
}

pub(super) async fn run(common: &Common, args: args::Bucket) -> Result<(), Failure> {
    let Some(given) = &args.bucket else { return print(common, all(&client(common).await?).await?) };
    let name = &bucket_name(given, "these settings apply")?;
    let folder = format!("{name}/");
    let client = client(common).await?;
    let before = client.bucket_history(name).await?;
    if before.history == Default::default()
        && !common.quiet
        && client.has_folder(&folder).await.is_ok_and(|has| !has)
    {
        tell!("gossamer: there are no files in {folder} yet");
    }
    if args.keep.is_none() && args.versioning.is_none() && args.lock.is_none() {
        return print(common, [before]);
    }
    if let Some(Lock::Default(default)) = args.lock
        && default.mode() == LockMode::Compliance
        && !args.yes
    {
        let time = lock::duration(default);
        question::confirm(&format!("lock each new version in {folder} for {time}, so that nobody can destroy it, not even with the token or on a full disk")).await?;
    }
    let keep_ms = match args.keep {
        Some(Keep::Ms(keep_ms)) => keep_ms,
        Some(Keep::Default) => before.default_keep_ms,
        None => before.keep_ms,
    };
    let untold =
        Consent::OnTerminal.unless_given(args.yes).obtain(assess_bucket_period(&before, keep_ms)).await?;
    client.set_bucket(change(&args, &before)).await?;
    untold.tell(common);
    let after = client.bucket_history(name).await?;
    if args.lock == Some(Lock::Off) && after.history.locking.is_some() && !common.quiet {
        tell!(
            "gossamer: new versions get no lock by default; existing locks stay, and S3 clients can still set them"
        );
    }
    show::unless_closed(print(common, [after]))
}

fn change(args: &args::Bucket, before: &Bucket) -> SetBucket {
    let versioning = args.versioning.map(|versioning| match versioning {
        args::Versioning::On => Versioning::Enabled,
        args::Versioning::Suspended => Versioning::Suspended,
        args::Versioning::Off => Versioning::Off,
    });
    // The end of versioning is also that of locking.
    let can_lock = before.history.locking.is_some() && versioning != Some(Versioning::Off);
    SetBucket {
        bucket: before.name.clone(),
        keep_ms: if let Some(Keep::Ms(ms)) = args.keep { Some(ms) } else { None },
        resets_keep: args.keep == Some(Keep::Default),
        versioning: versioning.map(Into::into),
        locking: args.lock.and_then(|lock| match lock {
            Lock::Default(default) => Some(default),
            Lock::On => (!can_lock).then(DefaultRetention::default),
            Lock::Off => can_lock.then(DefaultRetention::default),
        }),
    }
}

/// The buckets that have files, settings or history.
async fn all(client: &Client) -> Result<Vec<Bucket>, Failure> {
    let with_history = client.bucket_histories().await?.into_iter();
    let mut all: BTreeMap<_, _> = with_history.map(|bucket| (bucket.name.clone(), bucket)).collect();
    let mut with_files = Entries::new(client, "");
    loop {
        match with_files.next().await {
            Ok(Some(Entry::Folder(folder, _))) if !all.contains_key(bucket_of(&folder)) => {
                let bucket = client.bucket_history(bucket_of(&folder)).await?;
                all.insert(bucket.name.clone(), bucket);
            }
            Ok(Some(_)) => {}
            Err(error) if error.kind() != Kind::Refused => return Err(error.into()),
            Ok(None) | Err(_) => return Ok(all.into_values().collect()),
        }
    }
}

fn print(common: &Common, buckets: impl IntoIterator<Item = Bucket>) -> Result<(), Failure> {
    let mut rows = buckets.into_iter().map(Row::of);
    if common.json {
        return rows.try_for_each(|row| show::json(&row));
    }
    let head =
        ["BUCKET", "KEEP", "VERSIONING", "LOCK", "UNDO", "SNAPSHOTS", "VERSIONS"].map(str::to_owned).to_vec();
    let cells: Vec<_> = [head].into_iter().chain(rows.map(Row::cells)).collect();
    table::lines(&cells, &[4, 5, 6]).iter().try_for_each(|line| show::line(line))
}

impl Row {
    fn of(Bucket { name, history, keep_ms, min_keep_ms, .. }: Bucket) -> Row {
        let (retained, bytes) =
            (history.retained.unwrap_or_default(), |usage: Option<Usage>| usage.unwrap_or_default().bytes);
        Row {
            bucket: name,
            keep_ms,
            min_keep_ms,
            keep_is_default: history.keep_ms.is_none(),
            versioning: versioning(history.versioning()),
            lock: lock::of_bucket(history.locking),
            undo_bytes: bytes(retained.undo),
            snapshot_bytes: bytes(retained.snapshots),
            version_bytes: bytes(retained.versions),
        }
    }

    fn cells(self) -> Vec<String> {
        let mut keep = size::retention(self.keep_ms);
        if self.min_keep_ms < self.keep_ms {
            keep = format!("{} to {keep}", size::retention(self.min_keep_ms));
        }
        if self.keep_is_default {
            keep += " (default)";
        }
        let sizes = [self.undo_bytes, self.snapshot_bytes, self.version_bytes].map(size::bytes);
        [self.bucket + "/", keep, self.versioning.to_owned(), self.lock].into_iter().chain(sizes).collect()
    }
}
