//! Finds how many clients saturate a cluster, runs many more, and judges what happens during that overload and after it.
//!
//! - `work`: what a client does; `phase`: clients that work side by side for some time
//!
//! # What it does not guarantee
//! - The rates of separate machines: clients and servers share the processors here.

mod phase;
mod work;

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::cluster::{Cluster, WAIT_TIMEOUT};
use phase::{Crowd, Phase};
pub use work::Work;

const STEP_TIME: Duration = Duration::from_secs(2);
const FIRST_CLIENTS: usize = 4;
const MAX_STEPS: usize = 11;
/// The fewest clients that reach this share of the best rate saturate the cluster.
const SATURATED_SHARE: f64 = 0.9;
/// The share of the best rate that an overloaded cluster has to keep.
const OVERLOADED_SHARE: f64 = 0.7;
/// The cluster is normal again when it is healthy, and the clients of the best rate have this share of it.
const NORMAL_SHARE: f64 = 0.8;
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_REFUSAL_TIME: Duration = Duration::from_secs(2);
/// Requests that are not refused wait in line, at most for a third of a client's patience.
const MAX_ANSWER_TIME: Duration = Duration::from_secs(10);

/// How a cluster is overloaded.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Settings {
    /// How many times as many clients as saturate the cluster
    #[arg(long, default_value_t = 10)]
    times: usize,
    /// So many clients instead, to compare two programs
    #[arg(long, conflicts_with = "times")]
    clients: Option<usize>,
    /// How long they work
    #[arg(long, default_value_t = 10)]
    seconds: u64,
}

/// Overloads the cluster, and prints each phase. The cluster needs [`Work::hosts`] hosts without a node.
pub fn run(cluster: &Cluster, work: Work, settings: Settings) -> anyhow::Result<()> {
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files })?;
    let mut crowd = Crowd::new(cluster, work)?;
    let watch = cluster.watch()?;
    let term = || watch.until("a leader", WAIT_TIMEOUT, |seen| Some(seen.report(seen.leader()?)?.term));
    let first_term = term()?;

    let (saturation, lasts) = (saturate(&mut crowd)?, Duration::from_secs(settings.seconds));
    // The best of the short steps is one that no Raft snapshot or merge has hit, so no number of clients keeps its rate for long.
    let best = crowd.work(saturation.best_clients, lasts)?;
    println!("{best}: the best rate");
    best.check_failures()?;
    let multiple = (saturation.fewest_clients * settings.times).max(work.min_clients());
    let clients = settings.clients.unwrap_or(multiple);
    // The further clients all connect at once, and that counts against the rate.
    let arriving = crowd.work(clients, lasts)?;
    println!("{arriving}: {:.2} of the best rate, while they connect", arriving.rate() / best.rate());
    let lasting = crowd.work(clients, lasts)?;
    println!("{lasting}: {:.2} of the best rate, once they are connected", lasting.rate() / best.rate());
    let recovery = recover(cluster, &mut crowd, &best)?;
    println!("  normal after {recovery:.1?}");

    ensure!(term()? == first_term, "there was an election");
    judge(&lasting, &best, work).context("once they are connected")?;
    judge(&arriving, &best, work).context("while they connect")
}

fn judge(overloaded: &Phase, best: &Phase, work: Work) -> anyhow::Result<()> {
    overloaded.check_failures()?;
    let share = overloaded.rate() / best.rate();
    ensure!(share >= OVERLOADED_SHARE, "only {share:.2} of the best rate");
    ensure!(overloaded.answered.iter().all(|time| *time <= MAX_ANSWER_TIME), "a request waited too long");
    ensure!(overloaded.refused.iter().all(|time| *time <= MAX_REFUSAL_TIME), "a refusal took too long");
    ensure!(work != Work::S3Flood || !overloaded.refused.is_empty(), "the flood reached no limit");
    Ok(())
}

/// How many clients saturate a cluster.
struct Saturation {
    fewest_clients: usize,
    best_clients: usize,
    best_rate: f64,
}

/// The median of three sweeps, with the best step of all. One disturbed step can move a sweep's result by two doublings, either way.
fn saturate(crowd: &mut Crowd) -> anyhow::Result<Saturation> {
    let mut sweeps = [sweep(crowd)?, sweep(crowd)?, sweep(crowd)?];
    sweeps.sort_by_key(|sweep| sweep.fewest_clients);
    let fewest_clients = sweeps[1].fewest_clients;
    sweeps.sort_by(|one, other| one.best_rate.total_cmp(&other.best_rate));
    Ok(Saturation { fewest_clients, ..sweeps[2] })
}

/// Doubles the clients until two doublings have gained nothing.
fn sweep(crowd: &mut Crowd) -> anyhow::Result<Saturation> {
    let mut phases = Vec::new();
    for step in 0..MAX_STEPS {
        let clients = FIRST_CLIENTS << step;
        // The best rate is that of clients which are connected already.
        crowd.connect(clients)?;
        let phase = crowd.work(clients, STEP_TIME)?;
        println!("{phase}");
        phase.check_failures()?;
        phases.push(phase);
        let best =
            phases.iter().max_by(|one, other| one.rate().total_cmp(&other.rate())).context("no phase")?;
        let saturated = phases.iter().position(|phase| phase.rate() >= SATURATED_SHARE * best.rate());
        if let Some(saturated) = saturated.filter(|saturated| saturated + 2 <= step) {
            let fewest_clients = phases[saturated].clients;
            return Ok(Saturation { fewest_clients, best_clients: best.clients, best_rate: best.rate() });
        }
    }
    anyhow::bail!("the cluster was never saturated")
}

/// Returns how long the cluster takes to be normal again, including the phase that shows it.
fn recover(cluster: &Cluster, crowd: &mut Crowd, before: &Phase) -> anyhow::Result<Duration> {
    let began = Instant::now();
    loop {
        let phase = crowd.work(before.clients, STEP_TIME)?;
        println!("{phase}");
        phase.check_failures()?;
        let status = cluster.command(cluster.clients(), &["status", "--json"])?;
        let status = status.json().pop().context(status.stderr)?;
        ensure!(began.elapsed() <= RECOVERY_TIMEOUT, "not normal in time; concerns: {}", status["concerns"]);
        if status["healthy"] == true
            && phase.refused.is_empty()
            && phase.rate() >= NORMAL_SHARE * before.rate()
        {
            return Ok(began.elapsed());
        }
    }
}
