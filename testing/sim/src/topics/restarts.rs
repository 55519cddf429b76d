//! Restarts of any subset of the brokers. They end at once or one after the other, and start in another order.

use std::time::Duration;

use anyhow::{Result, anyhow};
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IteratorRandom;
use turmoil::Sim;

use super::broker::Machine;
use super::{FAULT_DURATION_RANGE, FAULT_INTERVAL_RANGE, Progress};

/// A power cut may lose the messages of this time.
pub(super) const MAX_UNSAVED_TIME: Duration = Duration::from_secs(2);
/// How many subsets restart in a run. The first one has all brokers.
const ROUNDS: usize = 3;
/// The times within which the brokers of a subset end.
const SPREADS: [Duration; 3] = [Duration::ZERO, Duration::from_millis(200), Duration::from_secs(3)];

/// The kind of faults in a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scenario {
    /// Single brokers are killed, and pairs are cut off from each other.
    #[default]
    Failures,
    /// Subsets stop in order.
    Stops,
    /// Subsets lose their power.
    PowerCuts,
}

impl Scenario {
    pub(super) fn of_seed(seed: u64) -> Self {
        [Scenario::Failures, Scenario::Stops, Scenario::PowerCuts][(seed % 3) as usize]
    }
}

/// Restarts subsets, then runs until all clients have ended. Returns the number of restarts.
pub(super) fn drive(
    sim: &mut Sim<'_>,
    machines: &[Machine],
    progress: &Progress,
    random: &mut SmallRng,
    set_time: &mut dyn FnMut(Duration),
) -> Result<usize> {
    let (mut rounds, mut restarts) = (0, 0);
    // The brokers of this round that still run, and when each is to end.
    let mut ending: Vec<(&Machine, Duration)> = Vec::new();
    loop {
        let now = sim.elapsed();
        let is_quiet = ending.is_empty() && machines.iter().all(|machine| machine.until.get() <= now);
        progress.are_faults_over.set(is_quiet && rounds == ROUNDS);
        if is_quiet && rounds < ROUNDS && progress.ready.get() == machines.len() {
            let count = if rounds == 0 { machines.len() } else { random.random_range(1..=machines.len()) };
            let first = now + random.random_range(FAULT_INTERVAL_RANGE.0..FAULT_INTERVAL_RANGE.1);
            // Even the first round leaves time to save the subscriptions.
            let first = first + if rounds == 0 { MAX_UNSAVED_TIME } else { Duration::ZERO };
            let last = first + SPREADS[random.random_range(0..SPREADS.len())];
            let subset = machines.iter().sample(random, count);
            ending.extend(subset.into_iter().map(|machine| (machine, random.random_range(first..=last))));
            (rounds, restarts) = (rounds + 1, restarts + count);
        }
        ending.retain(|(machine, at)| *at > now || !end(sim, machine, progress, random));
        let is_over = sim.step().map_err(|error| anyhow!("a client or broker failed: {error}"))?;
        set_time(sim.elapsed());
        if is_over {
            return Ok(restarts);
        }
    }
}

/// Ends the process of a machine, and plans the next one. Returns false while it is still stopping.
fn end(sim: &mut Sim<'_>, machine: &Machine, progress: &Progress, random: &mut SmallRng) -> bool {
    if progress.scenario == Scenario::PowerCuts {
        progress.crashes.borrow_mut().push((sim.elapsed(), machine.node));
    } else if !machine.stop() {
        return false;
    }
    let until = sim.elapsed() + random.random_range(FAULT_DURATION_RANGE.0..FAULT_DURATION_RANGE.1);
    machine.cut_power(sim, until, random.random());
    true
}
