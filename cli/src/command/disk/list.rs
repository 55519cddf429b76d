//! `gossamer disk list`.

use std::path::Path;

use gossamer_cluster_node::storage::disks::read_list;
use gossamer_machine::Error;
use gossamer_proto::disk::use_name;
use gossamer_proto::v1::DiskReport;
use gossamer_world::World;
use serde::Serialize;

use super::DataFolder;
use crate::args::Common;
use crate::failure::Failure;
use crate::show::{self, size, table, tell};

/// A disk in JSON. Fields are only ever added; unknown values are null.
#[derive(Default, Serialize)]
pub(in crate::command) struct Disk {
    path: String,
    data_folder: bool,
    state: Option<&'static str>,
    why: Option<String>,
    stored_bytes: Option<u64>,
    free_bytes: Option<u64>,
    total_bytes: Option<u64>,
}

impl Disk {
    pub(in crate::command) fn of(report: &DiskReport) -> Disk {
        let known = |bytes| (report.free_bytes > 0 || report.stored_bytes > 0).then_some(bytes);
        Disk {
            path: report.path.clone(),
            data_folder: report.is_data_folder,
            state: Some(use_name(report.state())),
            why: Some(report.why.clone()).filter(|why| !why.is_empty()),
            stored_bytes: known(report.stored_bytes),
            free_bytes: known(report.free_bytes),
            total_bytes: known(report.total_bytes),
        }
    }

    /// A disk of which nothing else is known.
    pub(super) fn at(path: &Path, state: Option<&'static str>) -> Disk {
        Disk { path: path.display().to_string(), state, ..Disk::default() }
    }

    fn row(&self) -> Vec<String> {
        let sizes = [self.stored_bytes, self.free_bytes, self.total_bytes]
            .map(|bytes| bytes.map_or_else(|| "-".to_owned(), size::bytes));
        let note = self.why.clone().or_else(|| self.data_folder.then(|| "the data folder".to_owned()));
        [self.path.clone(), self.state.unwrap_or("-").to_owned()]
            .into_iter()
            .chain(sizes)
            .chain(note)
            .collect()
    }
}

pub(super) async fn run(common: &Common, folder: &DataFolder) -> Result<(), Failure> {
    let disks = match folder.state().await? {
        Some(state) => state.disks.iter().map(Disk::of).collect(),
        None => {
            let listed = folder.work(listed).await?;
            if listed.len() > 1 && !common.quiet {
                tell!("gossamer: the node does not run; `gossamer doctor` checks the disks");
            }
            listed
        }
    };
    if common.json {
        return disks.iter().try_for_each(show::json);
    }
    let mut rows = vec![["PATH", "STATE", "STORED", "FREE", "SIZE"].map(str::to_owned).to_vec()];
    rows.extend(disks.iter().map(Disk::row));
    table::lines(&rows, &[2, 3, 4]).iter().try_for_each(|line| show::line(line))
}

fn listed(dir: &Path) -> Result<Vec<Disk>, Failure> {
    let world = World::real();
    let (free_bytes, total_bytes) =
        world.files.space(dir).ok().map(|space| (space.free, space.total)).unzip();
    let folder = Disk { data_folder: true, free_bytes, total_bytes, ..Disk::at(dir, None) };
    let disks = read_list(&world, dir).map_err(Error::from)?.disks;
    Ok([folder].into_iter().chain(disks.iter().map(|disk| Disk::at(Path::new(&disk.path), None))).collect())
}
