//! Machines that come back with other data than they left with: with an older copy of their disk, without their disk, or after they were
//! declared lost. Each round does one of these to a cluster of three machines, while clients work.
//!
//! - [`rounds`]: the rounds; [`known`]: files whose content is known; [`verdict`]: the conditions that must hold after each round
//!
//! # Invariants
//! - After each round, one cluster serves all machines, except the diverged ones: those that report files which the cluster lacks.
//! - Each file has the content that was acknowledged last. Otherwise a diverged machine has that content, and `gossamer rescue` extracts
//!   it.
//! - If a majority ran all the time, no machine diverges, and the history of the clients is linearizable.
//! - After the diverged machines have joined as new ones, all nodes hold the same data.

mod known;
mod rounds;
mod verdict;

use std::collections::BTreeMap;
use std::fmt;

use anyhow::{Context, ensure};
use rand::SeedableRng;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use serde::Serialize;
use tokio::time::Instant;

use crate::cluster::Cluster;
use rounds::Rounds;

/// The kinds of rounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// The disk of one machine is set back to an older copy. The other machines keep running, and have newer data.
    SetBack,
    /// The disk of one machine is set back. At first only one other machine runs, and that one has been off since before the copy was made.
    /// The machine with the newer data starts last.
    SetBackUnnoticed,
    /// A machine is started while its disk is not mounted.
    Unmounted,
    /// Two machines are declared lost, and come back with their disks.
    Recovered,
    /// Two machines are declared lost, and come back with their disks. The machine that continued alone had missed the last files.
    RecoveredBehind,
}

impl Kind {
    /// All kinds of rounds.
    pub const ALL: &[Kind] =
        &[Kind::SetBack, Kind::SetBackUnnoticed, Kind::Unmounted, Kind::Recovered, Kind::RecoveredBehind];

    /// Whether a majority runs all the time, so that nothing may be missing even for a moment.
    fn has_majority(self) -> bool {
        matches!(self, Kind::SetBack | Kind::Unmounted)
    }
}

/// A run with more rounds must have seen everything that [`Summary`] counts.
const SHORT_RUN_ROUNDS: usize = 20;

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// The seed of all random choices.
    pub seed: u64,
    /// Number of rounds.
    pub rounds: usize,
    /// The kinds of rounds, which take turns in random order.
    pub kinds: &'static [Kind],
}

/// The result of a run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Summary {
    /// The seed.
    pub seed: u64,
    /// How long it took, seconds.
    pub seconds: u64,
    /// Number of rounds of each kind.
    pub rounds: BTreeMap<Kind, usize>,
    /// Machines that came back as new nodes by themselves.
    pub joined_anew: usize,
    /// Machines that had files which the cluster lacked, and reported that.
    pub diverged: usize,
    /// Files that the cluster lacked and that were rescued from such a machine.
    pub rescued: usize,
}

/// Runs the rounds, and judges each of them. The cluster needs three machines with disks of their own; an error means a violation, or a run
/// that proves nothing.
pub fn run(cluster: &Cluster, settings: Settings) -> anyhow::Result<Summary> {
    let begun = Instant::now();
    let mut random = SmallRng::seed_from_u64(settings.seed);
    let mut rounds = Rounds::new(cluster, settings.seed)?;
    let mut summary = Summary { seed: settings.seed, ..Summary::default() };
    let mut plan = Vec::new();
    for number in 0..settings.rounds {
        if plan.is_empty() {
            plan = settings.kinds.to_vec();
            plan.shuffle(&mut random);
        }
        let kind: Kind = plan.pop().context("no kinds of rounds")?;
        eprintln!("{:>7.1} s round {number}: {kind:?}", begun.elapsed().as_secs_f64());
        rounds.round(kind, number, &mut summary).with_context(|| format!("round {number}, {kind:?}"))?;
        *summary.rounds.entry(kind).or_default() += 1;
    }
    summary.seconds = begun.elapsed().as_secs();
    let Summary { joined_anew, diverged, rescued, .. } = summary;
    let is_complete = joined_anew > 0 && diverged > 0 && rescued > 0;
    ensure!(is_complete || settings.rounds <= SHORT_RUN_ROUNDS, "the run shows too little: {summary}");
    Ok(summary)
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary { seed, seconds, rounds, joined_anew, diverged, rescued } = self;
        let kinds: Vec<String> = rounds.iter().map(|(kind, times)| format!("{kind:?} {times}")).collect();
        writeln!(f, "seed {seed}, {seconds} s")?;
        writeln!(f, "rounds: {} ({})", rounds.values().sum::<usize>(), kinds.join(", "))?;
        write!(
            f,
            "machines that joined anew: {joined_anew}; that had diverged: {diverged}; files rescued there: {rescued}"
        )
    }
}
