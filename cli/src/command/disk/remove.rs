//! `gossamer disk remove`.

use std::path::Path;

use gossamer_actions::machines::disks::{ask_about_locked, ask_about_needless_loss, count_bytes_to_move};
use gossamer_cluster_node::storage::disks::own_dir;
use gossamer_machine::Error;
use gossamer_machine::folders::{check_unlocked, disks};
use gossamer_proto::report::disk::{is_out, use_name};
use gossamer_proto::v1::{DiskReport, DiskReports, DiskUse};

use super::DataFolder;
use crate::args::Common;
use crate::command::rows::Disk;
use crate::failure::{FAILED, Failure, REFUSED};
use crate::question;
use crate::show::progress::Bar;
use crate::show::{self, size};
use crate::unit;

/// Lets the node empty a disk, and waits for that.
pub(super) async fn drain(common: &Common, folder: &DataFolder, path: &Path) -> Result<(), Failure> {
    let (shown, is_folder) = (path.display(), folder.is_at(path));
    disks::check_retirable(&folder.dir, path)?;
    // A new revision makes the node report sizes that include the latest writes.
    let revision =
        change(folder, path, |dir, _| disks::edit(dir, |_| Ok::<(), Error>(())).map(|edited| edited.1))
            .await?;
    let checked = |state: &DiskReports| {
        folder
            .report(state, path)
            .map_or(Some(Ok(0)), |disk| (disk.state() != DiskUse::Opening).then(|| count_bytes(state, disk)))
    };
    let bytes = folder.until(revision, checked).await?;
    let bytes = bytes.ok_or_else(|| {
        Failure::new(REFUSED, "only a running node moves chunks: start it, or give up the disk with --lost")
    })??;

    let revision = change(folder, path, disks::retire).await?;
    let bar = Bar::new(&shown.to_string(), common.quiet);
    let ended = |state: &DiskReports| match folder.report(state, path) {
        Some(disk) if is_out(disk) => Some(Err(format!("it is {}", use_name(disk)))),
        Some(disk) if !disk.why.is_empty() => Some(Err(disk.why.clone())),
        Some(disk) if disk.state() == DiskUse::Working => Some(Err("it was added again".to_owned())),
        Some(disk) if disk.state() != DiskUse::Spared => {
            bar.set(bytes.saturating_sub(disk.large_bytes), bytes);
            None
        }
        _ => Some(Ok(())),
    };
    let ended = folder.until(revision, ended).await?;
    drop(bar);
    ended.unwrap_or_else(|| Err("the node has stopped".to_owned())).map_err(|why| {
        Failure::new(FAILED, format!("{shown} is not empty yet: {why}. A leaving disk is emptied as soon as possible; see `gossamer disk list`"))
    })?;
    let result = if is_folder { "keeps only small files from now on" } else { "is no longer used" };
    finish(common, folder, path, &format!("{shown} {result}; {} moved", size::bytes(bytes))).await
}

/// Returns how much has to move. If the disk can only be given up, the refusal names the option for that.
fn count_bytes(state: &DiskReports, disk: &DiskReport) -> Result<u64, Failure> {
    match count_bytes_to_move(state, disk) {
        Err(error) if is_out(disk) && !disk.is_locked => {
            Err(Failure::new(REFUSED, format!("{} with --lost", error.message)))
        }
        counted => Ok(counted?),
    }
}

/// Asks before a disk is given up that the node is using, or that is only locked.
pub(super) async fn confirm_lost(folder: &DataFolder, path: &Path) -> Result<(), Failure> {
    let own = own_dir(path);
    if folder.work(move |_| Ok(check_unlocked(&own).is_err())).await? {
        return question::confirm(&ask_about_locked(&path.to_string_lossy())).await;
    }
    let state = folder.state().await?.unwrap_or_default();
    let Some(needless) = folder.report(&state, path).and_then(ask_about_needless_loss) else { return Ok(()) };
    question::confirm(&needless).await
}

/// Removes a disk from the list, and leaves it as it is.
pub(super) async fn forget(common: &Common, folder: &DataFolder, path: &Path) -> Result<(), Failure> {
    let revision = change(folder, path, disks::forget).await?;
    if folder.state().await?.is_some() {
        folder.until(revision, |_| Some(())).await?;
    }
    let text = format!(
        "{} is forgotten; its chunks come from other machines, and `gossamer verify` names files that are lost",
        path.display()
    );
    finish(common, folder, path, &text).await
}

/// Changes the list, and returns its new revision. `change` gets the data folder and the path.
async fn change(
    folder: &DataFolder,
    path: &Path,
    change: impl FnOnce(&Path, &Path) -> Result<u64, Error> + Send + 'static,
) -> Result<u64, Failure> {
    let path = path.to_owned();
    folder.work(move |dir| Ok(change(dir, &path)?)).await
}

async fn finish(common: &Common, folder: &DataFolder, path: &Path, text: &str) -> Result<(), Failure> {
    if folder.unit.is_some() {
        unit::disk::remove(path).await?;
    }
    if common.json { show::json(&Disk::at(path, Some("removed"))) } else { show::line(text) }
}
