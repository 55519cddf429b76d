//! A shared mount of the bucket. A stand-in sends it the kernel's requests, so it needs no FUSE.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use gossamer_in_process::{Machine, Waiter};
use gossamer_mount::stand_in::{StandIn, Stat};
use gossamer_mount::{Access, Application, Config, Owner, Ownership};
use rustix::io::Errno;

use super::Interface;
use crate::dice::HOME;

pub(crate) struct Mount {
    waiter: Waiter,
    kernel: StandIn,
}

impl Mount {
    pub(crate) fn start(machine: &Machine) -> Result<Mount> {
        let config = Config {
            folder: HOME.to_owned(),
            access: Access::Shared,
            application: Application::default(),
            owner: Owner { uid: 1000, gid: 1000 },
            machine: "laptop".to_owned(),
            ownership: Ownership::Stored,
            allows_others: false,
            allows_programs: true,
            start_timeout: Duration::from_secs(30),
            lease_timeout: None,
            call_timeout: None,
        };
        let client = machine.connect(machine.token.clone())?;
        Ok(Mount {
            waiter: machine.waiter.clone(),
            kernel: machine.waiter.wait(StandIn::start(&client, config))?,
        })
    }

    /// Makes system calls, and waits for what the mount does after them.
    pub(crate) fn run_program<T>(
        &self,
        program: impl AsyncFnOnce(&StandIn) -> Result<T, Errno>,
    ) -> Result<T> {
        self.waiter.wait(async {
            let ended = program(&self.kernel).await;
            self.kernel.wait_until_idle().await;
            ended
        })
    }

    /// Makes the folders above a name, as `mkdir -p` does, and returns its path in the mount.
    pub(crate) fn prepare_path(&self, name: &str) -> Result<String> {
        let path = path_of(name);
        for (end, _) in path.match_indices('/') {
            self.run_program(async |kernel| match kernel.make_folder(&path[..end]).await {
                Err(Errno::EXIST) => Ok(()),
                made => made,
            })?;
        }
        Ok(path.to_owned())
    }

    pub(crate) fn rename(&self, from: &str, to: &str) -> Result<()> {
        let target = self.prepare_path(to)?;
        self.run_program(async |kernel| kernel.rename(path_of(from), &target).await)
    }

    /// `rm -rf`.
    pub(crate) fn clear_folder(&self, folder: &str) -> Result<()> {
        self.prepare_path(folder)?;
        self.remove(folder)
    }

    pub(crate) fn stat_files(&self) -> Result<BTreeMap<String, Stat>> {
        let stat = |name: String| {
            let stat = self.run_program(async |kernel| kernel.stat(path_of(&name)).await)?;
            Ok((name, stat))
        };
        self.list_files()?.into_keys().map(stat).collect()
    }

    /// All that is in a folder, each folder before its content. Only files have a size.
    fn walk(&self, folder: &str) -> Result<Vec<(String, Option<u64>)>> {
        let mut found = Vec::new();
        for child in self.run_program(async |kernel| kernel.list(path_of(folder)).await)? {
            let name = format!("{folder}{}", child.part);
            found.push((name.clone(), child.size));
            if child.size.is_none() {
                found.extend(self.walk(&format!("{name}/"))?);
            }
        }
        Ok(found)
    }
}

impl Interface for Mount {
    fn list_files(&self) -> Result<BTreeMap<String, u64>> {
        Ok(self.walk(HOME)?.into_iter().filter_map(|(name, size)| Some((name, size?))).collect())
    }

    fn read_file(&self, name: &str) -> Result<Bytes> {
        self.run_program(async |kernel| kernel.read(path_of(name)).await)
    }

    /// As `cp` does it.
    fn put_file(&self, name: &str, bytes: Bytes) -> Result<()> {
        let path = self.prepare_path(name)?;
        self.run_program(async |kernel| {
            let file = kernel.open_truncated(&path).await?;
            kernel.write(&file, 0, bytes).await?;
            kernel.close(file).await
        })
    }

    /// As `rm -r` does it.
    fn remove(&self, scope: &str) -> Result<()> {
        let within = if scope.ends_with('/') { self.walk(scope)? } else { Vec::new() };
        for name in within.iter().rev().map(|(name, _)| name.as_str()).chain([scope]) {
            self.run_program(async |kernel| kernel.remove(path_of(name)).await)?;
        }
        Ok(())
    }
}

fn path_of(name: &str) -> &str {
    name.strip_prefix(HOME).unwrap_or(name)
}
