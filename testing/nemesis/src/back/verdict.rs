//! The verdict on a round: one cluster serves the machines, and each file that the cluster has lost is on a machine that reports having
//! diverged.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::time::Instant;

use super::rounds::Rounds;
use crate::cluster::WAIT_TIMEOUT;
use crate::judge;
use crate::lab::Host;

/// Timeout until every machine has either joined the cluster or reported that it has diverged. A machine that was set back joins as a new
/// one, after its data was checked.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(90);
/// How long the set of diverged machines must stay the same. A node that starts needs a moment to notice that the others lack something.
const MIN_STABLE_TIME: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Name prefixes of the folders that a node leaves behind in its data folder. They are deleted, because the disks here are in memory.
const LEFTOVER_PREFIXES: [&str; 2] = ["diverged-", "log-before-"];

impl Rounds<'_> {
    /// Waits until one cluster serves all machines but those that have diverged. Returns the diverged machines, with the ids of their
    /// nodes.
    pub(super) fn wait_for_agreement(&self) -> anyhow::Result<BTreeMap<Host, u64>> {
        let machines = self.cluster.first_nodes().len();
        let mut last: Option<(BTreeMap<Host, u64>, Instant)> = None;
        self.watch.until("one cluster of all machines", AGREEMENT_TIMEOUT, |seen| {
            let diverged = seen.diverged();
            let is_whole = seen.reports().count() + diverged.len() == machines && seen.is_caught_up();
            if !is_whole || !seen.is_one_cluster(machines) {
                return None;
            }
            match &last {
                Some((before, since)) if before == diverged => {
                    (since.elapsed() > MIN_STABLE_TIME).then(|| diverged.clone())
                }
                _ => {
                    last = Some((diverged.clone(), Instant::now()));
                    None
                }
            }
        })
    }

    /// Fails if a file is lost that no diverged machine has, or if `gossamer status` does not name such a machine. Then lets the diverged
    /// machines join as new nodes. Fails unless all nodes hold the same data in the end. Returns how many files were rescued.
    pub(super) fn judge(&mut self, diverged: &BTreeMap<Host, u64>) -> anyhow::Result<usize> {
        let lost = self.known.lost(self.cluster)?;
        self.wait_until_status_names(diverged)?;
        let rescued: anyhow::Result<Vec<PathBuf>> = diverged.keys().map(|host| self.rescue(*host)).collect();
        let rescued = rescued?;
        for file in &lost {
            let is_kept = rescued.iter().any(|folder| file.is_in(folder));
            ensure!(
                is_kept,
                "{file:?} was acknowledged, and none of the diverged machines has it: {diverged:?}"
            );
        }
        let count = lost.len();
        self.known.accept_loss(lost);
        diverged.keys().try_for_each(|host| self.cluster.start_node_with(*host, &["--new"]))?;
        judge::check_nodes(self.cluster, &self.watch, false)?;
        let lost = self.known.lost(self.cluster)?;
        ensure!(lost.is_empty(), "lost when the machines had joined anew: {lost:?}");
        self.cluster.first_nodes().into_iter().try_for_each(|host| self.delete_leftovers(host))?;
        Ok(count)
    }

    /// Waits until `gossamer status` says of each of these nodes that it has diverged.
    fn wait_until_status_names(&self, diverged: &BTreeMap<Host, u64>) -> anyhow::Result<()> {
        let begun = Instant::now();
        while !diverged.is_empty() {
            let said = self.cluster.command(self.cluster.clients(), &["status"])?.output();
            let is_named =
                |host, id| said.contains(&format!("node {id} ({host}) has files that this cluster lacks"));
            let Some((_, id)) = diverged.iter().find(|(host, id)| !is_named(**host, **id)) else { break };
            ensure!(
                begun.elapsed() < WAIT_TIMEOUT,
                "status does not say that node {id} has diverged: {said}"
            );
            sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Stops the node of a machine and gets the files out of its folder; returns where they are.
    fn rescue(&self, host: Host) -> anyhow::Result<PathBuf> {
        self.cluster.node(host)?.stop()?;
        let out = self.cluster.lab.path(host).join("rescued");
        if out.exists() {
            fs::remove_dir_all(&out)?;
        }
        let [from, to] = [&self.cluster.node_folder(host), &out].map(|folder| folder.display().to_string());
        let ran = self.cluster.lab.run(host, &["gossamer", "rescue", &from, &to])?;
        // Code 1 means that some files are incomplete there. The caller checks those that matter.
        ensure!(matches!(ran.code, 0 | 1), "`gossamer rescue` on {host}: {ran:?}");
        Ok(out)
    }

    fn delete_leftovers(&self, host: Host) -> anyhow::Result<()> {
        let folder = self.cluster.node_folder(host);
        for entry in fs::read_dir(&folder).with_context(|| folder.display().to_string())? {
            let entry = entry?;
            if LEFTOVER_PREFIXES.iter().any(|name| entry.file_name().to_string_lossy().starts_with(*name)) {
                fs::remove_dir_all(entry.path())?;
            }
        }
        Ok(())
    }
}
