//! A folder that is paired with the whole bucket. It outlives the machine.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Result, ensure};
use gossamer_client::Silent;
use gossamer_in_process::Machine;
use gossamer_pair::real::{ClusterStore, DiskFolder, SystemClock};
use gossamer_pair::trash::restore_files;
use gossamer_pair::{Base, Engine, Mode, Name, Order, Report, STATE_FOLDER};
use tempfile::TempDir;
use tokio::sync::mpsc;

use crate::dice::HOME;

pub(crate) struct Laptop(TempDir);

impl Laptop {
    pub(super) fn new() -> Result<Laptop> {
        let dir = tempfile::tempdir()?;
        fs::create_dir(dir.path().join(STATE_FOLDER))?;
        Ok(Laptop(dir))
    }

    /// The local path of a full name.
    pub(crate) fn locate(&self, name: &str) -> PathBuf {
        self.0.path().join(name.strip_prefix(HOME).unwrap_or(name))
    }

    /// `pair --restore`, of a file that is missing.
    pub(crate) fn restore(&self, machine: &Machine, name: &str) -> Result<()> {
        let folder = DiskFolder::new(self.0.path(), HOME, Default::default());
        let name = Name::parse(name.strip_prefix(HOME).unwrap_or(name))?;
        let restored = machine.waiter.wait(restore_files(&folder, &name, None))?;
        ensure!(matches!(&restored[..], [only] if only.outcome == Ok(name)), "{restored:?}");
        Ok(())
    }

    /// `pair --yes`. Returns how many files both sides have.
    pub(crate) fn sync(&self, machine: &Machine) -> Result<u64> {
        let report = self.run(machine)?;
        ensure!(report.conflicts.is_empty() && report.unsynced.is_empty(), "{report:?}");
        Ok(report.files)
    }

    /// The same, whatever stays unsynced.
    pub(crate) fn run(&self, machine: &Machine) -> Result<Report> {
        let mut engine = Engine {
            folder: DiskFolder::new(self.0.path(), HOME, Default::default()),
            store: ClusterStore::new(machine.client.clone(), HOME, Arc::new(Silent)),
            clock: SystemClock::default(),
            base: Base::open(&self.0.path().join(STATE_FOLDER).join("base"))?,
            device: "laptop".to_owned(),
        };
        let (orders, mut received) = mpsc::channel(1);
        orders.try_send(Order::Delete)?;
        machine.waiter.wait(engine.run(Mode::Once, &mut received, &|_| {}))
    }
}
