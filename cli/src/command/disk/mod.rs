//! `gossamer disk`: the chunk disks of this machine. It works on the data folder and needs no cluster; a running node follows.
//!
//! - [`list`], [`add`], [`remove`]: the actions

mod add;
mod list;
mod remove;

use std::path::{Path, PathBuf};
use std::time::Duration;

use gossamer_cluster_node::storage::disks::{is_followed, read_state};
use gossamer_machine::folders::disks::as_owner;
use gossamer_machine::{folders, owner_only, place};
use gossamer_proto::v1::{DiskReport, DiskReports};
use gossamer_world::World;
use tokio::time::{Instant, sleep};

use crate::args::{Common, Disk, DiskAction};
use crate::failure::{Failure, NOT_FOUND};
use crate::here::disk_path;
use crate::unit::Unit;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A running node notices its first disk within this time.
const NOTICE_TIMEOUT: Duration = Duration::from_secs(4);

/// The data folder whose disks are meant.
struct DataFolder {
    dir: PathBuf,
    /// The service, if it runs this folder.
    unit: Option<Unit>,
}

pub(super) async fn run(common: &Common, args: Disk) -> Result<(), Failure> {
    owner_only::begin();
    let folder = DataFolder::find(args.dir).await?;
    match args.action.unwrap_or(DiskAction::List) {
        DiskAction::List => list::run(common, &folder).await,
        DiskAction::Add { path } => add::run(common, &folder, &disk_path(&path)?).await,
        DiskAction::Remove { path, lost: false, .. } => {
            remove::drain(common, &folder, &disk_path(&path)?).await
        }
        DiskAction::Remove { path, lost: true, yes } => {
            let path = disk_path(&path)?;
            if !yes {
                remove::confirm_lost(&folder, &path).await?;
            }
            remove::forget(common, &folder, &path).await
        }
    }
}

impl DataFolder {
    async fn find(typed: Option<PathBuf>) -> Result<DataFolder, Failure> {
        let unit = Unit::look().await.filter(|_| rustix::process::geteuid().is_root());
        let served = unit.as_ref().and_then(Unit::folder);
        let dir = match typed {
            Some(dir) => disk_path(dir)?,
            None => {
                let usual = served.clone().map_or_else(place::local, Ok)?;
                [usual.clone()]
                    .into_iter()
                    .chain(folders::of_nodes())
                    .find(|dir| folders::has_node(dir))
                    .unwrap_or(usual)
            }
        };
        if !folders::has_node(&dir) {
            folders::check_unlocked(&dir)?;
            let next =
                "give --dir, use sudo for the service, or start a new machine with `gossamer up --disk PATH`";
            return Err(Failure::new(
                NOT_FOUND,
                format!("{} is not a data folder that this user can read; {next}", dir.display()),
            ));
        }
        let is_served = served.is_some_and(|served| folders::resolved(&served) == folders::resolved(&dir));
        Ok(DataFolder { dir, unit: unit.filter(|_| is_served) })
    }

    fn is_at(&self, path: &Path) -> bool {
        folders::disks::is_data_folder(&self.dir, path)
    }

    /// Runs blocking work on the folder with the rights of its owner.
    async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Path) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let dir = self.dir.clone();
        World::real().blocking.run(move || as_owner(&dir, || work(&dir))).await
    }

    /// What the node sees of its disks, if it runs and has ever had one.
    async fn state(&self) -> Result<Option<DiskReports>, Failure> {
        self.work(|dir| Ok(is_followed(&World::real(), dir).then(|| read_state(&World::real(), dir)))).await
    }

    fn report<'a>(&self, state: &'a DiskReports, path: &Path) -> Option<&'a DiskReport> {
        folders::disks::find_report(&self.dir, state, path)
    }

    /// Waits until the node has followed this revision of the list, and `judge` has a result. `None` if the node does not run.
    async fn until<T>(
        &self,
        revision: u64,
        mut judge: impl FnMut(&DiskReports) -> Option<T>,
    ) -> Result<Option<T>, Failure> {
        let mut seen = Instant::now();
        while seen.elapsed() < NOTICE_TIMEOUT {
            if let Some(state) = self.state().await? {
                seen = Instant::now();
                if state.revision >= revision
                    && let Some(result) = judge(&state)
                {
                    return Ok(Some(result));
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(None)
    }
}
