//! Simulates trees of relays below a few machines. Random subsets of both are killed and start again, and relays are cut off.
//!
//! Every relay has a subscriber with a clean session and a will, and some have a publisher. No client changes its relay.
//!
//! # Invariants
//! - A client stays connected, and its will is not published, unless its own relay dies or several machines die together.
//! - A connected subscriber gets the acknowledged messages of each publisher in order and without gaps. If several machines die together,
//!   messages of the last two seconds may be missing, and those until they are back may come late.

mod clients;
mod relay;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use anyhow::{Result, anyhow, ensure};
use rand::rngs::SmallRng;
use rand::seq::IteratorRandom;
use rand::{RngExt, SeedableRng};
use turmoil::{Builder, Sim};

use self::relay::Relay;
use super::broker::Machine;
use super::{MAX_LATENCY, MAX_SIMULATED_TIME, MAX_UNSAVED_TIME, TICK};
use crate::panics;
use crate::world::Connections;

/// Rounds of faults. In every third one, several machines die.
const ROUNDS: usize = 6;
/// How long a fault lasts.
const FAULT_DURATION: Range<Duration> = Duration::from_millis(200)..Duration::from_secs(5);
/// Time after a fault in which brokers find each other, and sessions get new copies.
const RECOVERY_TIME: Duration = Duration::from_secs(6);

/// The figures of a run that has passed.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// Messages that were acknowledged.
    pub published: usize,
    /// Machines and relays that were killed.
    pub kills: usize,
    /// Connections of clients that have ended.
    pub disconnects: usize,
    /// Wills that were published.
    pub wills: usize,
    /// How long it took in simulated time.
    pub simulated: Duration,
}

/// What the clients know of each other and of the faults.
#[derive(Default)]
struct Progress {
    now: Cell<Duration>,
    /// The relays whose subscribers have subscribed.
    ready: RefCell<BTreeSet<usize>>,
    are_faults_over: Cell<bool>,
    /// The relays that were killed in the present round.
    killed: RefCell<BTreeSet<usize>>,
    /// The times around the deaths of several machines.
    outages: RefCell<Vec<Range<Duration>>>,
    /// When each message of each publisher was acknowledged.
    published: RefCell<Vec<Vec<Duration>>>,
    ended_publishers: Cell<usize>,
    /// The clients that are connected. Each connection has a name of its own.
    connected: RefCell<BTreeSet<String>>,
    disconnects: Cell<usize>,
    wills: RefCell<BTreeSet<String>>,
}

impl Progress {
    /// Whether a message was on its way within the last two seconds before several machines died.
    fn may_be_unsaved(&self, publisher: usize, count: usize) -> bool {
        let acknowledged = &self.published.borrow()[publisher];
        let sent = acknowledged[..count].last().copied().unwrap_or_default();
        let overlaps = |outage: &Range<Duration>| {
            sent <= outage.start + MAX_UNSAVED_TIME && acknowledged[count] >= outage.start
        };
        self.outages.borrow().iter().any(overlaps)
    }

    fn is_in_outage(&self, time: Duration) -> bool {
        self.outages.borrow().iter().any(|outage| outage.contains(&time))
    }
}

struct Run<'a, 'sim> {
    sim: Sim<'sim>,
    machines: Vec<Machine>,
    relays: Vec<Relay>,
    progress: Rc<Progress>,
    random: SmallRng,
    set_time: &'a mut dyn FnMut(Duration),
}

/// Runs one seed with this many brokers, of which a tenth, but at least three, are machines. `set_time` is called with the simulated time
/// as it passes. An error names a violation.
pub fn run(seed: u64, brokers: u64, set_time: &mut dyn FnMut(Duration)) -> Result<Outcome> {
    panics::watch();
    let mut random = SmallRng::seed_from_u64(seed);
    let mut sim = Builder::new()
        .rng_seed(random.random())
        .epoch(SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000))
        .simulation_duration(MAX_SIMULATED_TIME)
        .tick_duration(TICK)
        .min_message_latency(TICK)
        .max_message_latency(MAX_LATENCY)
        .tcp_capacity(65_536)
        .build();
    let (connections, count) = (Connections::default(), (brokers / 10).max(3));
    let machines = (1..=count)
        .map(|node| Machine::start(&mut sim, node, count, &connections, random.random()))
        .collect();
    let relays: Vec<Relay> = (0..(brokers - count) as usize)
        .map(|number| Relay::start(&mut sim, number, count, &connections, random.random()))
        .collect();
    let progress = clients::start(&mut sim, relays.len(), &connections, random.random());
    let ran = Run { sim, machines, relays, progress: progress.clone(), random, set_time }.drive();
    let panicked = panics::seen();
    ensure!(panicked.is_empty(), "panicked: {panicked:?}");
    Ok(Outcome {
        kills: ran?,
        published: progress.published.borrow().iter().map(Vec::len).sum(),
        disconnects: progress.disconnects.get(),
        wills: progress.wills.borrow().len(),
        simulated: progress.now.get(),
    })
}

impl Run<'_, '_> {
    /// Injects faults, then runs until all clients have ended. Returns the number of kills.
    fn drive(mut self) -> Result<usize> {
        let mut kills = 0;
        self.recover()?;
        for round in 0..ROUNDS {
            let (machines, relays) = (self.machines.len(), self.relays.len());
            let machines = if round % 3 == 2 { self.random.random_range(2..=machines) } else { round % 3 };
            let relays = self.random.random_range(0..=relays) / self.random.random_range(1..=4);
            self.fail(machines, relays)?;
            self.recover()?;
            kills += machines + relays;
        }
        self.progress.are_faults_over.set(true);
        while !self.step()? {}
        Ok(kills)
    }

    /// Kills this many machines and relays, cuts one relay off from all other brokers, and runs until all that is over.
    fn fail(&mut self, machines: usize, relays: usize) -> Result<()> {
        let now = self.sim.elapsed();
        if machines > 1 {
            self.progress
                .outages
                .borrow_mut()
                .push(now - MAX_UNSAVED_TIME..now + FAULT_DURATION.end + RECOVERY_TIME);
        }
        for machine in self.machines.iter().sample(&mut self.random, machines) {
            machine.cut_power(
                &mut self.sim,
                now + self.random.random_range(FAULT_DURATION),
                self.random.random(),
            );
        }
        let killed = (0..self.relays.len()).sample(&mut self.random, relays);
        for number in &killed {
            self.relays[*number].kill(&mut self.sim, self.random.random_range(FAULT_DURATION));
        }
        self.progress.killed.replace(killed.into_iter().collect());
        let cut = relay::host(self.random.random_range(0..self.relays.len()));
        let hosts = self
            .machines
            .iter()
            .map(|machine| machine.host.clone())
            .chain((0..self.relays.len()).map(relay::host));
        let others: Vec<String> = hosts.filter(|host| *host != cut).collect();
        others.iter().for_each(|other| self.sim.hold(cut.as_str(), other.as_str()));
        self.pass(FAULT_DURATION.end)?;
        others.iter().for_each(|other| self.sim.release(cut.as_str(), other.as_str()));
        Ok(())
    }

    fn recover(&mut self) -> Result<()> {
        self.pass(RECOVERY_TIME)?;
        let (ready, all) = (self.progress.ready.borrow().len(), self.relays.len());
        ensure!(
            ready == all,
            "at {:?}, only {ready} of {all} relays serve their subscribers",
            self.sim.elapsed()
        );
        Ok(())
    }

    fn pass(&mut self, time: Duration) -> Result<()> {
        let until = self.sim.elapsed() + time;
        while self.sim.elapsed() < until {
            self.step()?;
        }
        Ok(())
    }

    /// Returns whether all clients have ended.
    fn step(&mut self) -> Result<bool> {
        let is_over =
            self.sim.step().map_err(|error| anyhow!("at {:?}: {error}", self.progress.now.get()))?;
        self.progress.now.set(self.sim.elapsed());
        (self.set_time)(self.sim.elapsed());
        Ok(is_over)
    }
}
