//! `gossamer uploads ls`, `resume` and `rm`, and the hint with which other commands point to them.

use std::path::Path;

use gossamer_actions::unfinished::{self, Upload};
use gossamer_client::folders::as_folder;
use gossamer_client::{Client, FileSource, World};
use gossamer_proto::name;

use super::put::show_stored;
use super::{client, full_entry};
use crate::args::{Common, UploadsAction};
use crate::failure::{FAILED, Failure, NOT_FOUND};
use crate::question;
use crate::show::progress::Bar;
use crate::show::{self, inform, size, table, tell};

pub(super) async fn run(common: &Common, action: UploadsAction) -> Result<(), Failure> {
    match action {
        UploadsAction::Ls { name } => {
            let name = name.as_deref().map(full_entry).transpose()?.unwrap_or_default();
            let client = client(common).await?;
            print(common, &find(&client, &name).await?)
        }
        UploadsAction::Resume { path, name } => Box::pin(resume(common, &path, &full_entry(&name)?)).await,
        UploadsAction::Rm { name, id, yes } => {
            let name = full_entry(&name)?;
            let client = client(common).await?;
            let mut uploads = find(&client, &name).await?;
            uploads.retain(|upload| id.as_ref().is_none_or(|id| *id == upload.id));
            if uploads.is_empty() {
                return Err(Failure::new(NOT_FOUND, format!("{name}: no such unfinished upload")));
            }
            if !yes {
                confirm(common, &uploads).await?;
            }
            discard(common, &client, &uploads).await
        }
    }
}

async fn resume(common: &Common, path: &Path, name: &str) -> Result<(), Failure> {
    let opened = FileSource::open(&World::real(), path).await;
    let file = opened.map_err(|error| Failure::new(FAILED, format!("{}: {error}", path.display())))?;
    let client = client(common).await?;
    let bar = Bar::new(name, common.quiet);
    let stored = Box::pin(unfinished::resume(&client, name, &file, &bar)).await;
    drop(bar);
    show_stored(common, stored?)
}

/// Says which uploads stay in these folders, whose files a command removes. The command does not depend on that, so errors are ignored.
pub(super) async fn tell_remaining(common: &Common, client: &Client, folders: &[String]) {
    if common.quiet {
        return;
    }
    for folder in folders {
        let Ok(uploads) = unfinished::list(client, folder, usize::MAX).await else { return };
        if !uploads.is_empty() {
            let remaining = unfinished::describe(&uploads);
            tell!("gossamer: {folder} still has {remaining}; `gossamer uploads rm` frees that room");
        }
    }
}

/// A name without a slash at its end stands for the file and for the folder.
async fn find(client: &Client, name: &str) -> Result<Vec<Upload>, Failure> {
    let mut uploads = unfinished::list(client, name, usize::MAX).await?;
    let folder = as_folder(name);
    if !name.is_empty() && folder != name && name::check_prefix(&folder).is_ok() {
        uploads.extend(unfinished::list(client, &folder, usize::MAX).await?);
    }
    Ok(uploads)
}

async fn confirm(common: &Common, uploads: &[Upload]) -> Result<(), Failure> {
    let consequences = unfinished::predict_discard(uploads);
    for line in &consequences.lines {
        inform!(common, "gossamer: {line}");
    }
    match consequences.question {
        Some(action) => question::confirm(&action).await,
        None => Ok(()),
    }
}

async fn discard(common: &Common, client: &Client, uploads: &[Upload]) -> Result<(), Failure> {
    for upload in uploads {
        upload.discard(client).await?;
        show::unless_closed(if common.json { show::json(upload) } else { show::line(&upload.name) })?;
    }
    inform!(common, "gossamer: discarded {}", unfinished::describe(uploads));
    Ok(())
}

fn print(common: &Common, uploads: &[Upload]) -> Result<(), Failure> {
    if uploads.is_empty() {
        inform!(common, "gossamer: there are no unfinished uploads");
        return Ok(());
    }
    if common.json {
        return uploads.iter().try_for_each(show::json);
    }
    let head = ["ID", "STORED", "LAST ACTIVE", "NAME"].map(str::to_owned).to_vec();
    let cells: Vec<_> = [head].into_iter().chain(uploads.iter().map(make_cells)).collect();
    table::lines(&cells, &[1]).iter().try_for_each(|line| show::line(line))
}

fn make_cells(upload: &Upload) -> Vec<String> {
    vec![
        upload.id.clone(),
        size::bytes(upload.stored_bytes),
        size::minute(upload.modified_ms),
        upload.name.clone(),
    ]
}
