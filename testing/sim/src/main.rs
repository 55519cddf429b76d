//! `gossamer-sim`: runs the simulation, for one seed or many.

mod bugs;
mod kernel;
mod log;
mod seeds;

use std::ops::Range;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::{Parser, Subcommand};
use gossamer_sim::{drip, drops, far, run, topics, tree};
use gossamer_world::known_bug::{self, KnownBug};

/// Runs Gossamer's services under simulated faults. The seed determines what clients do, what fails and when; the same seed
/// gives the same run.
#[derive(Parser)]
#[command(name = "gossamer-sim", version)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run one seed in this process; RUST_LOG sets how much it logs
    Seed {
        /// The seed
        seed: u64,
        /// Print a hash of all events at the end
        #[arg(long)]
        trace: bool,
        /// Reintroduce this known bug: a name that `bugs` prints
        #[arg(long, value_parser = bug)]
        bug: Option<KnownBug>,
        /// Print the outcome as JSON
        #[arg(long)]
        json: bool,
    },
    /// Run many seeds, each in its own process, and sum up the outcomes
    Seeds {
        /// Range of seeds without the last, such as 0..200
        #[arg(value_parser = range)]
        seeds: Range<u64>,
        /// Processes at a time [default: one for each core]
        #[arg(long)]
        jobs: Option<usize>,
        /// Run clusters of two machines, by adding 1000000000 to each seed
        #[arg(long)]
        two: bool,
        /// Run clusters that switch among codes and whole copies, by adding 2000000000 to each seed
        #[arg(long, conflicts_with = "two")]
        parity: bool,
    },
    /// Simulate a tree of a thousand nodes that are killed, join, leave and come back; print the worst outcome of all seeds
    Tree {
        /// Range of seeds without the last, such as 0..200
        #[arg(default_value = "0..20", value_parser = range)]
        seeds: Range<u64>,
        /// How many nodes
        #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(10..))]
        nodes: u16,
    },
    /// Simulate a DRiP mesh of a thousand nodes that is split, and whose writers are killed; print how long all seeds took
    Drip {
        /// Range of seeds without the last, such as 0..200
        #[arg(default_value = "0..20", value_parser = range)]
        seeds: Range<u64>,
        /// How many nodes
        #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(10..))]
        nodes: u16,
    },
    /// Simulate MQTT brokers that are killed and cut off from each other, and check what their clients get; print the outcome of each seed
    Topics {
        /// Range of seeds without the last, such as 0..200
        #[arg(default_value = "0..10", value_parser = range)]
        seeds: Range<u64>,
        /// How many brokers
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(3..))]
        brokers: u16,
    },
    /// Simulate trees of MQTT relays in which any relays and machines restart, and check what their clients get; print the outcome of each seed
    Relays {
        /// Range of seeds without the last, such as 0..200
        #[arg(default_value = "0..10", value_parser = range)]
        seeds: Range<u64>,
        /// How many machines and relays together
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(4..))]
        brokers: u16,
    },
    /// Interleave seals, placements, drops and power cuts for one chunk on the stores of four nodes, and count its copies
    Drops {
        /// Range of seeds without the last, such as 0..200
        #[arg(default_value = "0..1000", value_parser = range)]
        seeds: Range<u64>,
        /// Reintroduce this known bug: a name that `bugs` prints
        #[arg(long, value_parser = bug)]
        bug: Option<KnownBug>,
        /// Use placements with parity, and decode the chunk, by adding 2000000000 to each seed
        #[arg(long)]
        parity: bool,
    },
    /// Simulate a far replica whose link and power fail, destroy all home machines, and check each file; print the outcome of each seed
    Far {
        /// Range of seeds without the last, such as 0..200
        #[arg(default_value = "0..10", value_parser = range)]
        seeds: Range<u64>,
    },
    /// Reintroduce each known bug, and look for a seed that finds it
    Bugs {
        /// Only this bug
        #[arg(value_parser = bug)]
        bug: Option<KnownBug>,
        /// Seeds to try after the one that found the bug last, such as 0..50
        #[arg(long, default_value = "0..200", value_parser = range)]
        seeds: Range<u64>,
    },
}

fn range(text: &str) -> Result<Range<u64>> {
    let (from, to) = text.split_once("..").context("not a range such as 0..200")?;
    let range = from.parse()?..to.parse()?;
    if range.is_empty() {
        bail!("{text} contains no seed");
    }
    Ok(range)
}

fn bug(name: &str) -> Result<KnownBug> {
    let found = KnownBug::SIMULATED.into_iter().find(|bug| format!("{bug:?}") == name);
    found.with_context(|| format!("known bugs: {:?}", KnownBug::SIMULATED))
}

fn main() -> Result<ExitCode> {
    match Arguments::parse().command {
        Command::Seed { seed, trace, bug, json } => run_one(seed, trace, bug, json),
        Command::Seeds { seeds, jobs, two: true, .. } => seeds::run(seeds::of_two_machines(seeds), jobs),
        Command::Seeds { seeds, jobs, parity: true, .. } => seeds::run(seeds::with_parity(seeds), jobs),
        Command::Seeds { seeds, jobs, .. } => seeds::run(seeds, jobs),
        Command::Bugs { bug, seeds } => bugs::run(bug, seeds),
        Command::Drops { seeds, bug, parity: true } => run_drops(seeds::with_parity(seeds), bug),
        Command::Drops { seeds, bug, .. } => run_drops(seeds, bug),
        Command::Far { seeds } => run_topics(seeds, |seed| far::run(seed, &mut kernel::set_elapsed)),
        Command::Tree { seeds, nodes } => run_trees(seeds, nodes.into()),
        Command::Drip { seeds, nodes } => run_meshes(seeds, nodes.into()),
        Command::Topics { seeds, brokers } => {
            run_topics(seeds, move |seed| topics::run(seed, brokers.into(), &mut kernel::set_elapsed))
        }
        Command::Relays { seeds, brokers } => {
            run_topics(seeds, move |seed| topics::relays::run(seed, brokers.into(), &mut kernel::set_elapsed))
        }
    }
}

/// Ends at the first seed that loses a copy.
fn run_drops(seeds: Range<u64>, bug: Option<KnownBug>) -> Result<ExitCode> {
    log::start(false);
    bug.into_iter().for_each(known_bug::bring_back);
    let run = |seed| drops::run(seed).map_err(|error| anyhow::anyhow!("drops, seed {seed}: {error:#}"));
    let count = seeds.clone().map(run).sum::<Result<usize>>()?;
    println!("{} seeds passed, with {count} drops", seeds.count());
    Ok(ExitCode::SUCCESS)
}

/// Prints the worst outcome of each fault scenario over all seeds.
fn run_trees(seeds: Range<u64>, nodes: usize) -> Result<ExitCode> {
    let mut worst: Vec<(&str, tree::Outcome)> = Vec::new();
    for seed in seeds {
        let outcomes = tree::run(seed, nodes).with_context(|| format!("seed {seed}"))?;
        worst.resize(outcomes.len(), ("", tree::Outcome::default()));
        for (worst, (what, outcome)) in worst.iter_mut().zip(outcomes) {
            *worst = (what, worst.1.worst_of(outcome));
        }
    }
    println!(
        "| heartbeats until all have a place | levels too deep | messages per node and heartbeat | {nodes} nodes |"
    );
    println!("| --- | --- | --- | --- |");
    for (what, tree::Outcome { beats, too_deep, messages }) in worst {
        println!("| {beats:.1} | {too_deep} | {messages:.2} | {what} |");
    }
    Ok(ExitCode::SUCCESS)
}

/// Prints the median and the worst of each measurement over all seeds.
fn run_meshes(seeds: Range<u64>, nodes: usize) -> Result<ExitCode> {
    let mut all: Vec<(&str, Vec<f64>)> = Vec::new();
    for seed in seeds {
        let measured = drip::run(seed, nodes).with_context(|| format!("seed {seed}"))?;
        all.resize(measured.len(), ("", Vec::new()));
        for (all, (what, value)) in all.iter_mut().zip(measured) {
            all.0 = what;
            all.1.push(value);
        }
    }
    println!("| median | worst | {nodes} nodes; ms until |");
    println!("| --- | --- | --- |");
    for (what, mut values) in all {
        values.sort_by(f64::total_cmp);
        let [median, worst] = [values[values.len() / 2], values[values.len() - 1]];
        // Times are printed as whole milliseconds. Small values, such as message counts, get one decimal.
        let digits = usize::from(worst < 100.0);
        println!("| {median:.digits$} | {worst:.digits$} | {what} |");
    }
    Ok(ExitCode::SUCCESS)
}

/// Runs each seed on a new thread, so that even its first random number comes from the seed.
fn run_topics<T: std::fmt::Debug + Send + 'static>(
    seeds: Range<u64>,
    run: impl Fn(u64) -> Result<T> + Copy + Send + 'static,
) -> Result<ExitCode> {
    log::start(false);
    for seed in seeds {
        kernel::take_over(seed);
        kernel::set_elapsed(Duration::ZERO);
        let running = std::thread::spawn(move || run(seed));
        let ran = running.join().map_err(|_| anyhow::anyhow!("the run itself panicked"))?;
        println!("seed {seed}: {:?}", ran.with_context(|| format!("seed {seed}"))?);
    }
    Ok(ExitCode::SUCCESS)
}

/// Runs one seed on a new thread, so that even its first random number comes from the seed.
fn run_one(seed: u64, trace: bool, bug: Option<KnownBug>, json: bool) -> Result<ExitCode> {
    if let Some(bug) = bug {
        known_bug::bring_back(bug);
    }
    kernel::take_over(seed);
    let hash = log::start(trace);
    let running = std::thread::spawn(move || run::seed(seed, &mut kernel::set_elapsed));
    let ran = running.join().map_err(|_| anyhow::anyhow!("the run itself panicked"))?;
    if let Some(hash) = hash {
        println!("{}", hash.finish());
    }
    match ran {
        Ok(outcome) if json => println!("{}", serde_json::to_string(&outcome)?),
        Ok(outcome) => println!("seed {seed}: {outcome:#?}"),
        Err(error) => {
            eprintln!("seed {seed}: {error:#}");
            return Ok(ExitCode::FAILURE);
        }
    }
    Ok(ExitCode::SUCCESS)
}
