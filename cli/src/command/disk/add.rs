//! `gossamer disk add`.

use std::path::Path;

use gossamer_cluster_node::storage::disks::Added;
use gossamer_machine::folders::disks;
use gossamer_proto::report::disk::{is_out, use_name};
use gossamer_proto::v1::{DiskReports, DiskUse};

use super::DataFolder;
use crate::args::Common;
use crate::command::rows::Disk;
use crate::failure::{FAILED, Failure};
use crate::show::{self, size, tell};
use crate::unit;

pub(super) async fn run(common: &Common, folder: &DataFolder, path: &Path) -> Result<(), Failure> {
    let (added, revision) =
        if folder.is_at(path) { use_folder(folder).await? } else { add(folder, path).await? };
    let opened = |state: &DiskReports| {
        folder.report(state, path).filter(|disk| disk.state() != DiskUse::Opening).cloned()
    };
    let (shown, report) = (path.display(), folder.until(revision, opened).await?);
    if !common.quiet
        && let Some(other) = disks::sharing_space(&folder.dir, path)
    {
        tell!("gossamer: {shown} is on the same file system as {}, so it adds no space", other.display());
    }
    match report {
        Some(disk) if is_out(&disk) => {
            let state = use_name(&disk);
            let why = if disk.why.is_empty() { "it does not see that mount" } else { &disk.why };
            Err(Failure::new(FAILED, format!("{shown} was added, but the node finds it {state}: {why}")))
        }
        _ if common.json => show::json(&report.as_ref().map_or_else(|| Disk::at(path, None), Disk::of)),
        None => show::line(&format!("{shown} will be used when the node runs")),
        Some(disk) => {
            let kept = match added {
                Added::Empty => String::new(),
                Added::Adopted | Added::Again => format!("{} stored, ", size::bytes(disk.stored_bytes)),
            };
            show::line(&format!("{shown} is in use: {kept}room for {}", size::bytes(disk.room_bytes)))
        }
    }
}

async fn use_folder(folder: &DataFolder) -> Result<(Added, u64), Failure> {
    folder.work(|dir| Ok((Added::Again, disks::use_folder(dir)?))).await
}

async fn add(folder: &DataFolder, path: &Path) -> Result<(Added, u64), Failure> {
    let cluster_id = disks::read_cluster_id(&folder.dir)?;
    disks::check(&folder.dir, path)?;
    if let Some(unit) = &folder.unit {
        unit::disk::check(unit, path).await?;
    }
    let disk = path.to_owned();
    disks::create_for_owner(&folder.dir, std::slice::from_ref(&disk))?;
    let added = folder.work(move |dir| Ok(disks::add(dir, &disk, &cluster_id)?)).await?;
    if let Some(unit) = &folder.unit {
        unit::disk::apply(unit, path).await?;
    }
    Ok(added)
}
