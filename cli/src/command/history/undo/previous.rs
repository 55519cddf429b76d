//! `gossamer undo FILE`: brings back its previous content, or the version that was named.

use futures_util::{StreamExt, TryStreamExt};
use gossamer_client::history::{self, HistorySelection};
use gossamer_client::{Client, Info};

use super::changes::record;
use super::{Restore, is_off, not_retained};
use crate::args::{Common, Undo, time};
use crate::command::history::{info, view};
use crate::failure::Failure;
use crate::show::{size, tell};
use crate::{question, undo_line};

pub(super) async fn run(common: &Common, client: &Client, undo: &Undo, name: &str) -> Result<(), Failure> {
    let current = record(client, name).await?;
    let old = match undo.version {
        Some(version) => view::find_version(client, name, version).await?,
        None => previous(client, name, current.as_ref()).await?,
    };
    if current.is_none() {
        client.check_free(name).await?;
    }
    let is_final = current.is_some() && is_off(client, name).await;
    if is_final && !undo.yes && !undo.dry_run {
        question::confirm(&format!("overwrite {name} for good, as undo is off there")).await?;
    }
    let restore = Restore { old, current: current.map(|current| current.version) };
    let written = restore.run(client, undo).await?;
    restore.say(common, written)?;
    if common.quiet {
        return Ok(());
    }
    let (did, old) = (if undo.dry_run { "would bring" } else { "brought" }, &restore.old);
    tell!(
        "gossamer: {did} back version {} of {} ({})",
        old.version,
        time::shown(old.modified_ms),
        size::bytes(old.size)
    );
    match (written, restore.current) {
        (Some(_), Some(replaced)) if !is_final => {
            undo_line::tell_command(common, "undo", &[name], &format!("--version {replaced}"))
        }
        (Some(written), None) => {
            undo_line::tell_command(common, "rm", &[name], &format!("--if-version {written}"))
        }
        _ => {}
    }
    Ok(())
}

/// The newest old record whose content is not the current one.
async fn previous(client: &Client, name: &str, current: Option<&Info>) -> Result<Info, Failure> {
    let mut entries = client.history(history::of(name, HistorySelection::All)).boxed();
    while let Some(entry) = entries.try_next().await? {
        let old = info(&entry)?;
        if entry.ending.is_some() && current.is_none_or(|current| current.blake3 != old.blake3) {
            return Ok(old);
        }
    }
    Err(not_retained(client, name).await)
}
