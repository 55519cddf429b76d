//! `gossamer purge NAME…`: counts first, asks, then drops what undo retains.

use futures_util::{StreamExt, TryStreamExt};
use gossamer_actions::retention::assess_purge;
use gossamer_client::Client;
use gossamer_client::history::{self, HistorySelection, ListHistory, Purged, Usage};
use gossamer_proto::v1::Retainer;
use serde::Serialize;

use super::{info, scopes};
use crate::args::{Common, Purge};
use crate::command::consent::Consent;
use crate::command::{client, full_entry, prefix};
use crate::failure::{Failure, NOT_FOUND};
use crate::failures::one_by_one;
use crate::show::progress::Bar;
use crate::show::size::versions;
use crate::show::{self, tell};

/// The result for one name in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    name: &'a str,
    dry_run: bool,
    versions: u64,
    bytes: u64,
    retained_versions: u64,
    retained_bytes: u64,
}

pub(super) async fn run(common: &Common, purge: Purge) -> Result<(), Failure> {
    let names = purge.names.iter().map(|given| full_entry(given)).collect::<Result<Vec<_>, _>>()?;
    let client = client(common).await?;
    let mut found = Vec::new();
    for name in &names {
        // If a file and a folder have had this name, the folder has to be named with its slash.
        let missing = || {
            Failure::new(NOT_FOUND, format!("{name}: no such file or folder is retained; nothing was purged"))
        };
        found.push(scopes(&client, name).await?.into_iter().next().ok_or_else(missing)?);
    }
    if !purge.yes && !purge.dry_run {
        let mut dropped = Usage::default();
        for scope in &found {
            dropped += count(common, &client, scope).await?.dropped;
        }
        Consent::Required.obtain(assess_purge(&prefix::first_of(&found), dropped)).await?.tell(common);
    }
    let each = async |scope: &str| match purge.dry_run {
        true => count(common, &client, scope).await,
        false => Ok(client.purge(scope).await?),
    };
    one_by_one(common, &found, each, |scope, purged| show::unless_closed(say(common, &purge, scope, purged)))
        .await
}

async fn count(common: &Common, client: &Client, scope: &str) -> Result<Purged, Failure> {
    let _looking = Bar::looking(common.quiet);
    let (mut entries, mut sums) = (
        client
            .history(ListHistory { lists_unfinished: true, ..history::of(scope, HistorySelection::All) })
            .boxed(),
        Purged::default(),
    );
    while let Some(entry) = entries.try_next().await? {
        let usage = Usage { records: 1, bytes: info(&entry)?.size };
        match entry.retainer() {
            Retainer::None => {}
            Retainer::Undo => sums.dropped += usage,
            Retainer::Snapshot | Retainer::Versioning => sums.retained += usage,
        }
    }
    Ok(sums)
}

fn say(
    common: &Common,
    purge: &Purge,
    name: &str,
    Purged { dropped, retained, .. }: Purged,
) -> Result<(), Failure> {
    if common.json {
        return show::json(&Row {
            name,
            dry_run: purge.dry_run,
            versions: dropped.records,
            bytes: dropped.bytes,
            retained_versions: retained.records,
            retained_bytes: retained.bytes,
        });
    }
    if !common.quiet {
        tell!(
            "gossamer: {} {} of {name}",
            if purge.dry_run { "would drop" } else { "dropped" },
            versions(dropped)
        );
        if dropped.records > 0 && !purge.dry_run {
            tell!("gossamer: their content stays on the machines' disks until its space is reused");
        }
        if retained.records > 0 {
            tell!(
                "gossamer: snapshots or S3 versioning still retain {}; `gossamer ls --versions` shows which",
                versions(retained)
            );
        }
    }
    Ok(())
}
