//! Seeded journeys: a user saves, deletes, shares, undoes and restores a dozen files through all interfaces of one machine. After each step,
//! all of them have to show what a model says. docs/development/testing.md says how a feature joins.
//!
//! # Layout
//! - [`steps`]: what the user does, and what the manual promises for it; [`dice`]: the choices of a seed
//! - [`model`]: the state that follows from these promises; [`drivers`]: the real machine, and its interfaces
//! - [`journey`]: draws steps and takes them; [`check`]: compares both sides; [`promise`]: what can be broken
//! - [`shrink`]: finds the few steps that matter; [`bugs`]: the known bugs that journeys have to find
//! - [`access`]: journeys of another kind, which compare `gossamer access` with what every credential can do
//!
//! # Invariants
//! - The steps follow from the seed and the model alone. Each ends before the next begins, and moments are log indexes, so a seed replays.
//! - The model uses no code of the product.
//! - Nothing needs privileges, and nothing leaves loopback or the temporary folder.
//!
//! # What it does not guarantee
//! - It misses the kernel, the parsing of arguments, the page's scripts, races, and all that needs a second machine.

mod access;
mod bugs;
mod check;
mod dice;
mod drivers;
mod journey;
mod model;
mod promise;
mod shrink;
mod steps;

use std::ops::Range;
use std::rc::Rc;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, Parser};
use gossamer_world::known_bug;

use crate::bugs::Sought;
use crate::journey::{Failure, Journey};
use crate::steps::Step;
use crate::steps::full::Limit;

/// Takes journeys through all interfaces of one machine, and compares it with a model.
#[derive(Parser)]
enum Command {
    /// Takes the journeys of seeds, and shrinks the first that fails
    Seeds(Seeds),
    /// Opens and closes the roads of seeds, and compares `gossamer access` with what every credential can do
    Access {
        /// A seed, or a range such as 0..200
        #[arg(value_parser = parse_seeds)]
        seeds: Range<u64>,
        /// Also hides each kind of road from the reports, and fails unless one of the seeds notices
        #[arg(long)]
        hide: bool,
    },
    /// Lets a provider disable a person, and tries each of her credentials
    Leaver,
    /// Takes the journeys that are written out
    Kept,
    /// Lets the room run out before each call of each program's save, through each interface
    Full {
        /// What runs out. `disk` fills the file system of TMPDIR, which must have at most 512 MiB
        limit: Limit,
    },
    /// Puts each known bug back, and fails unless one of the seeds finds it
    Bugs {
        /// A range such as 0..200
        #[arg(value_parser = parse_seeds)]
        seeds: Range<u64>,
        /// Only this bug
        #[arg(long, value_parser = bugs::parse)]
        bug: Option<Sought>,
    },
}

#[derive(Args)]
struct Seeds {
    /// A seed, or a range such as 0..200
    #[arg(value_parser = parse_seeds)]
    seeds: Range<u64>,
    /// Takes only the steps with these numbers, and does not shrink
    #[arg(long, value_delimiter = ',', value_name = "NUMBERS")]
    steps: Option<Vec<usize>>,
    /// Prints the steps of each journey
    #[arg(long)]
    trace: bool,
    /// Puts a known bug back
    #[arg(long, value_parser = bugs::parse)]
    bug: Option<Sought>,
}

fn main() -> Result<()> {
    match Command::parse() {
        Command::Seeds(seeds) => seeds.take_journeys(),
        Command::Access { seeds, hide: false } => access::take_journeys(seeds).map(drop),
        Command::Access { seeds, hide: true } => access::find_hidden_roads(seeds),
        Command::Leaver => access::take_leaver_journey(),
        Command::Kept => steps::kept::list_journeys().into_iter().try_for_each(take_steps),
        Command::Full { limit } => take_steps(steps::full::list_steps(limit)),
        Command::Bugs { seeds, bug: Some(sought) } => sought.find(seeds),
        Command::Bugs { seeds, bug: None } => bugs::find_all(&seeds),
    }
}

fn take_steps(steps: Vec<Rc<dyn Step>>) -> Result<()> {
    let journey = Journey::of_steps(steps)?;
    journey.take().map_err(|failure| anyhow!("{journey}{failure}"))
}

impl Seeds {
    fn take_journeys(&self) -> Result<()> {
        if let Some(sought) = self.bug {
            known_bug::bring_back(sought.bug);
        }
        for seed in self.seeds.clone() {
            let mut journey = Journey::draw(seed);
            if let Some(numbers) = &self.steps {
                journey = journey.select(numbers);
            }
            if self.trace {
                print!("seed {seed}:\n{journey}");
            }
            if let Err(failure) = journey.take() {
                println!("seed {seed}, {failure}");
                if self.steps.is_none() {
                    self.print_shrunk(seed, &journey, failure);
                }
                bail!("the seed {seed} has failed");
            }
        }
        println!("the seeds {:?} have passed", self.seeds);
        Ok(())
    }

    fn print_shrunk(&self, seed: u64, journey: &Journey, failure: Failure) {
        let (short, failure) = shrink::shrink(journey, failure);
        let numbers: Vec<_> = short.numbers().iter().map(ToString::to_string).collect();
        let bug = self.bug.map(|sought| format!(" --bug {:?}", sought.bug)).unwrap_or_default();
        println!("These steps suffice:\n{short}{failure}");
        println!("To repeat them: gossamer-journeys seeds {seed} --steps {}{bug}", numbers.join(","));
    }
}

fn parse_seeds(text: &str) -> Result<Range<u64>> {
    let seeds = match text.split_once("..") {
        Some((from, to)) => from.parse()?..to.parse()?,
        None => text.parse()?..text.parse::<u64>()?.checked_add(1).context("the seed is too large")?,
    };
    ensure!(!seeds.is_empty(), "{text} contains no seed");
    Ok(seeds)
}
