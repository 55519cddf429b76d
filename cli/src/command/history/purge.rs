//! `gossamer purge NAME…`: counts first, asks, then drops what undo retains.

use gossamer_actions::purge::{Plan, Reach};
use gossamer_client::Client;
use gossamer_client::folders::as_folder;
use gossamer_client::history::Purged;
use serde::Serialize;

use super::scopes;
use crate::args::{Common, Purge};
use crate::command::consent::Consent;
use crate::command::{client, full_entry, uploads};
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
    let folders: Vec<String> = names.iter().map(|name| as_folder(name)).collect();
    Box::pin(uploads::tell_remaining(common, &client, &folders)).await;
    let mut found = Vec::new();
    for name in &names {
        // If a file and a folder have had this name, the folder has to be named with its slash.
        let missing = || {
            Failure::new(NOT_FOUND, format!("{name}: no such file or folder is retained; nothing was purged"))
        };
        found.push(scopes(&client, name).await?.into_iter().next().ok_or_else(missing)?);
    }
    let upto = client.last_index().await?;
    if !purge.yes && !purge.dry_run {
        let consequences = count(common, &client, found.clone(), upto).await?.consequences();
        Consent::Required.obtain(consequences).await?.tell(common);
    }
    let each = async |scope: &str| match purge.dry_run {
        true => count(common, &client, vec![scope.to_owned()], upto).await.map(|plan| plan.count()),
        false => purge_and_count(common, &client, scope, upto).await,
    };
    one_by_one(common, &found, each, |scope, purged| show::unless_closed(say(common, &purge, scope, purged)))
        .await
}

/// The purge itself counts only what passes from undo to another retainer, and not what has passed there before.
async fn purge_and_count(
    common: &Common,
    client: &Client,
    scope: &str,
    upto: u64,
) -> Result<Purged, Failure> {
    let mut purged = client.purge_upto(scope, upto).await?;
    purged.retained = count(common, client, vec![scope.to_owned()], upto).await?.count().retained;
    Ok(purged)
}

async fn count(common: &Common, client: &Client, scopes: Vec<String>, upto: u64) -> Result<Plan, Failure> {
    let _looking = Bar::looking(common.quiet);
    Ok(Plan::make(client, scopes, Reach::Undo, upto).await?)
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
