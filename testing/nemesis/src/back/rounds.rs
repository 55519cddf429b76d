//! The rounds: each does something to the machines, and writes files meanwhile.

use std::collections::BTreeMap;
use std::fs;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use tokio::time::Instant;

use super::known::KnownFiles;
use super::{Kind, Summary};
use crate::cluster::{Cluster, WAIT_TIMEOUT, Watch};
use crate::judge;
use crate::lab::Host;
use crate::load::Workload;

/// Time after the last write until all nodes have noted on disk that it is committed, and have told the queue servers.
const COMMIT_SPREAD_TIME: Duration = Duration::from_millis(1500);
/// How long two machines may take to elect a leader without the third. This includes the time that they may have to wait for the third.
const TWO_NODE_ELECTION_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Exit codes of `gossamer`.
const EXIT_UNAVAILABLE: i32 = 5;
const EXIT_REFUSED: i32 = 6;

pub(super) struct Rounds<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) watch: Watch,
    pub(super) known: KnownFiles,
    random: SmallRng,
}

impl<'a> Rounds<'a> {
    pub(super) fn new(cluster: &'a Cluster, seed: u64) -> anyhow::Result<Rounds<'a>> {
        let mut random = SmallRng::seed_from_u64(seed);
        let known = KnownFiles::new(cluster, SmallRng::seed_from_u64(random.random()))?;
        Ok(Rounds { cluster, watch: cluster.watch()?, known, random })
    }

    /// Does one round, judges it, and returns when all machines vote again.
    pub(super) fn round(&mut self, kind: Kind, number: usize, summary: &mut Summary) -> anyhow::Result<()> {
        let before = self.ids()?;
        let load = match kind.has_majority() {
            true => Some(Workload::start_in(self.cluster, &format!("back-{number}"), self.random.random())?),
            false => None,
        };
        self.known.write(self.cluster)?;
        if let Some(load) = &load {
            load.journal.set_broken(1);
        }
        match kind {
            Kind::SetBack => self.set_back()?,
            Kind::SetBackUnnoticed => self.set_back_unnoticed()?,
            Kind::Unmounted => self.unmounted()?,
            Kind::Recovered => self.recovered(&before, false)?,
            Kind::RecoveredBehind => self.recovered(&before, true)?,
        }
        let diverged = self.wait_for_agreement()?;
        if let Some(load) = load {
            load.journal.set_broken(0);
            ensure!(
                diverged.is_empty(),
                "a majority ran all the time, and these have diverged: {diverged:?}"
            );
            check(load)?;
        }
        summary.diverged += diverged.len();
        summary.rescued += self.judge(&diverged)?;
        let after = self.ids()?;
        ensure!(kind != Kind::Unmounted || after == before, "ids were {before:?} and are {after:?}");
        let has_rejoined =
            |&(host, id): &(&Host, &u64)| !diverged.contains_key(host) && before.get(host) != Some(id);
        summary.joined_anew += after.iter().filter(has_rejoined).count();
        Ok(())
    }

    /// The ids of the nodes, once all of them vote.
    fn ids(&self) -> anyhow::Result<BTreeMap<Host, u64>> {
        let machines = self.cluster.first_nodes().len();
        self.watch.until("all machines to vote", WAIT_TIMEOUT, |seen| {
            let ids = || seen.reports().map(|(host, report)| (host, report.id)).collect();
            seen.is_settled(machines).then(ids)
        })
    }

    /// The machines in random order.
    fn shuffled(&mut self) -> anyhow::Result<[Host; 3]> {
        let mut hosts = self.cluster.first_nodes();
        hosts.shuffle(&mut self.random);
        <[Host; 3]>::try_from(hosts).map_err(|hosts| anyhow!("needs three machines, not {}", hosts.len()))
    }

    fn set_back(&mut self) -> anyhow::Result<()> {
        let [host, ..] = self.shuffled()?;
        let backup = self.cluster.back_up(host)?;
        self.known.write(self.cluster)?;
        sleep(COMMIT_SPREAD_TIME);
        self.cluster.set_back(host, &backup)?;
        self.known.write(self.cluster)
    }

    fn set_back_unnoticed(&mut self) -> anyhow::Result<()> {
        let [host, away, knows] = self.shuffled()?;
        self.cluster.node(away)?.kill()?;
        self.known.write(self.cluster)?;
        let backup = self.cluster.back_up(host)?;
        self.known.write(self.cluster)?;
        sleep(COMMIT_SPREAD_TIME);
        self.cluster.node(knows)?.kill()?;
        self.cluster.set_back(host, &backup)?;
        self.cluster.start_node(away)?;
        if self.watch.leader(TWO_NODE_ELECTION_TIMEOUT).is_ok() {
            self.known.write(self.cluster)?;
        }
        self.cluster.start_node(knows)
    }

    fn unmounted(&mut self) -> anyhow::Result<()> {
        let ([host, ..], cluster) = (self.shuffled()?, self.cluster);
        let disk = cluster.disk(host).with_context(|| format!("{host} has no disk"))?;
        let folder = cluster.node_folder(host);
        let dir = folder.display().to_string();
        cluster.node(host)?.kill()?;
        disk.unmount()?;
        // Without a token, `up` would found a cluster.
        let founds = cluster.lab.run(host, &["gossamer", "up", "--dir", &dir])?;
        for ran in [cluster.refused_node(host)?, founds] {
            let is_asked = ran.code == EXIT_REFUSED && ran.output().contains("is its disk mounted?");
            ensure!(is_asked, "{host} was started without its disk: {ran:?}");
        }
        let written = fs::read_dir(&folder)?.flatten().next();
        ensure!(written.is_none(), "{host} has written below its mount point: {written:?}");
        self.known.write(cluster)?;
        disk.mount_again()?;
        cluster.start_node(host)
    }

    /// Declares two machines lost, recovers the cluster on the third, and restarts the two. If `is_behind`, the third machine is off while
    /// the last files are written.
    fn recovered(&mut self, ids: &BTreeMap<Host, u64>, is_behind: bool) -> anyhow::Result<()> {
        let ([stays, lost @ ..], cluster) = (self.shuffled()?, self.cluster);
        if is_behind {
            cluster.node(stays)?.kill()?;
            self.known.write(cluster)?;
        }
        sleep(COMMIT_SPREAD_TIME);
        lost.iter().try_for_each(|host| cluster.node(*host)?.begin_kill())?;
        lost.iter().try_for_each(|host| cluster.node(*host)?.ended())?;
        if is_behind {
            cluster.start_node(stays)?;
        }
        let ids: Vec<String> = lost.iter().filter_map(|host| ids.get(host)).map(u64::to_string).collect();
        self.recover(stays, &ids.join(","))?;
        self.known.write(cluster)?;
        lost.iter().try_for_each(|host| cluster.start_node(*host))
    }

    /// Recovers the cluster on a machine without the `lost` nodes, as soon as that machine knows that they are silent.
    fn recover(&self, host: Host, lost: &str) -> anyhow::Result<()> {
        let recover = ["--queue", "127.0.0.1:4068", "recover"];
        let begun = Instant::now();
        loop {
            let looked = self.cluster.command(host, &recover)?;
            match looked.code {
                // The command prints this line only if the cluster can be recovered.
                0 if looked.output().contains("gossamer recover --lost") => break,
                0 | EXIT_UNAVAILABLE | EXIT_REFUSED if begun.elapsed() < WAIT_TIMEOUT => sleep(POLL_INTERVAL),
                _ => bail!("`gossamer recover` on {host}: {looked:?}"),
            }
        }
        let ran = self.cluster.command(host, &[&recover[..], &["--lost", lost, "--yes"]].concat())?;
        ensure!(ran.code == 0, "`gossamer recover --lost {lost}` on {host}: {ran:?}");
        Ok(())
    }
}

/// Stops the clients. Fails unless their history is linearizable, no answer was a violation, and some operation succeeded during a fault.
fn check(load: Workload) -> anyhow::Result<()> {
    let journal = load.stop()?;
    journal.check()?;
    if let Some(violation) = journal.violations().first() {
        bail!("an answer that must not be: {violation}");
    }
    judge::check_not_vacuous(journal.counts())
}
