//! Simulates many MQTT brokers, which are killed, cut off from each other, stopped, or lose their power (`restarts`).
//!
//! The brokers are real, and so are the messages between them and to their clients. No nodes run, and no files are stored.
//! Publishers number their messages, and send each one until it is acknowledged. Subscribers reconnect to another broker when theirs has
//! died, and sometimes at random.
//!
//! # Invariants
//! - Every subscriber gets each acknowledged message, or is told that some are missing. Orderly stops lose nothing, and a
//!   power cut only the last two seconds.
//! - The messages of a publisher arrive in order, unless the subscriber was connected while some were only on brokers that were away.
//! - A message that is published after all faults are over always arrives.

mod broker;
mod client;
pub mod relays;
mod restarts;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, anyhow, ensure};
use gossamer_broker::LOST;
use gossamer_broker::codec::packet::Publish;
use gossamer_world::memory::Memory;
use rand::rngs::SmallRng;
use rand::seq::IteratorRandom;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinSet;
use turmoil::{Builder, Sim};

use self::broker::Machine;
use self::client::Client;
use self::restarts::MAX_UNSAVED_TIME;
pub use self::restarts::Scenario;
use crate::panics;
use crate::world::{self, Connections};

/// Length of a step of the simulation, and shortest time that a message takes.
const TICK: Duration = Duration::from_millis(2);
/// Longest time that a message takes.
const MAX_LATENCY: Duration = Duration::from_millis(10);
/// Limit for a run, in simulated time.
const MAX_SIMULATED_TIME: Duration = Duration::from_secs(900);
/// Shortest and longest time from the start of one fault to the start of the next.
const FAULT_INTERVAL_RANGE: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(4));
/// How long a fault lasts. After 15 s, the brokers with copies take over an absent broker's sessions.
const FAULT_DURATION_RANGE: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(20));
/// Name of the machine on which all clients run.
const CLIENT_HOST: &str = "clients";

/// The figures of a run that has passed.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The kind of faults.
    pub scenario: Scenario,
    /// Messages that were acknowledged.
    pub published: u32,
    /// Brokers that were ended, and pairs that were cut off from each other.
    pub faults: usize,
    /// Subscribers.
    pub subscribers: usize,
    /// Subscribers that received every message.
    pub complete: usize,
    /// How long it took in simulated time.
    pub simulated: Duration,
}

/// What the clients know of each other and of the faults.
#[derive(Default)]
struct Progress {
    scenario: Scenario,
    /// When each message was acknowledged and by which broker, by publisher and number.
    acknowledged: RefCell<BTreeMap<(usize, u32), (Duration, u64)>>,
    /// When which broker has ended without saving.
    crashes: RefCell<Vec<(Duration, u64)>>,
    /// Subscribers whose first subscription has been confirmed.
    ready: Cell<usize>,
    /// Whether all faults are over.
    are_faults_over: Cell<bool>,
    /// How many messages of each publisher were acknowledged.
    published: RefCell<Vec<u32>>,
    /// Publishers that have published their last message.
    ended: Cell<usize>,
    inboxes: RefCell<Vec<Inbox>>,
}

impl Progress {
    /// Whether a subscriber stays away until all faults are over.
    fn stays_away(&self, subscriber: usize) -> bool {
        self.scenario != Scenario::Failures && subscriber.is_multiple_of(2)
    }

    /// Checks that the faults explain each message that a subscriber lacks or has got late.
    fn check(&self, subscriber: usize, inbox: &Inbox) -> Result<()> {
        let crashes = self.crashes.borrow();
        for (message @ (publisher, count), (at, broker)) in self.acknowledged.borrow().iter() {
            let crashes = || crashes.iter().filter(|(crashed, _)| *crashed + MAX_LATENCY >= *at);
            let (may_be_missing, may_be_late) = match self.scenario {
                Scenario::Failures => {
                    (true, inbox.has_lost_session || crashes().any(|(_, node)| node == broker))
                }
                Scenario::Stops | Scenario::PowerCuts => (
                    crashes().any(|(crashed, _)| *crashed <= *at + MAX_UNSAVED_TIME),
                    !self.stays_away(subscriber),
                ),
            };
            let name = || {
                format!(
                    "message {count} of publisher {publisher}, which broker {broker} acknowledged at {at:?},"
                )
            };
            ensure!(may_be_missing || inbox.got[*publisher].contains(count), "{} is missing", name());
            ensure!(may_be_late || !inbox.late.contains(message), "{} is out of order", name());
        }
        Ok(())
    }
}

/// The messages that a subscriber has received.
#[derive(Clone, Default)]
struct Inbox {
    /// The numbers of the received messages, by publisher.
    got: Vec<BTreeSet<u32>>,
    /// How many messages are missing, as far as the subscriber was told.
    lost: u64,
    /// Whether it was ever given a new session instead of its own.
    has_lost_session: bool,
    /// The messages that came after a later one of their publisher.
    late: Vec<(usize, u32)>,
}

impl Inbox {
    /// Takes a message. Duplicates are allowed.
    fn take(&mut self, publish: &Publish) -> Result<()> {
        let text = str::from_utf8(&publish.payload)?;
        let (publisher, count) = text.split_once(' ').context("nobody has published this")?;
        let (publisher, count): (usize, u32) = (publisher.parse()?, count.parse()?);
        let lost = publish.properties.pairs().filter(|(name, _)| *name == LOST);
        self.lost += lost.filter_map(|(_, lost)| lost.parse::<u64>().ok()).sum::<u64>();
        let got = &mut self.got[publisher];
        let last = got.last().copied();
        let is_late = got.insert(count) && last.is_some_and(|last| count < last);
        self.late.extend(is_late.then_some((publisher, count)));
        Ok(())
    }

    /// Whether the last message of each publisher is there.
    fn is_over(&self, published: &[u32]) -> bool {
        self.got.iter().zip(published).all(|(got, count)| got.last().is_some_and(|last| last + 1 == *count))
    }

    /// How many acknowledged messages the subscriber has not received.
    fn missing(&self, published: &[u32]) -> usize {
        self.got.iter().zip(published).map(|(got, count)| (*count as usize).saturating_sub(got.len())).sum()
    }
}

/// Runs one seed with this many brokers; `set_time` is called with the simulated time as it passes. An error names a violation, or says why
/// the run proves nothing.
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
    let connections = Connections::default();
    let machines: Vec<Machine> = (1..=brokers)
        .map(|node| Machine::start(&mut sim, node, brokers, &connections, random.random()))
        .collect();
    let scenario = Scenario::of_seed(seed);
    let progress = clients(&mut sim, scenario, brokers, &connections, &mut random);
    let drive = if scenario == Scenario::Failures { drive } else { restarts::drive };
    let ran = drive(&mut sim, &machines, &progress, &mut random, set_time);
    let simulated = sim.elapsed();
    // Shutting down may cause panics, too, and they count.
    drop(sim);
    let panicked = panics::seen();
    ensure!(panicked.is_empty(), "panicked: {panicked:?}");
    let faults = ran?;
    let (published, inboxes) = (progress.published.borrow(), progress.inboxes.borrow());
    for (number, inbox) in inboxes.iter().enumerate() {
        progress.check(number, inbox).with_context(|| format!("{scenario:?}, subscriber {number}"))?;
        let missing = inbox.missing(&published);
        ensure!(
            missing == 0 || inbox.lost > 0,
            "subscriber {number} lacks {missing} messages, and was not told"
        );
    }
    let complete = inboxes.iter().filter(|inbox| inbox.missing(&published) == 0).count();
    ensure!(complete > 0 || scenario == Scenario::PowerCuts, "not one subscriber has got everything");
    Ok(Outcome {
        scenario,
        published: published.iter().sum(),
        faults,
        subscribers: inboxes.len(),
        complete,
        simulated,
    })
}

/// Starts a subscriber for each broker, and a publisher for every fifth.
fn clients(
    sim: &mut Sim<'_>,
    scenario: Scenario,
    brokers: u64,
    connections: &Connections,
    random: &mut SmallRng,
) -> Rc<Progress> {
    let (subscribers, publishers) = (brokers as usize, (brokers / 5).max(2) as usize);
    let progress = Rc::new(Progress { scenario, ..Progress::default() });
    progress.published.replace(vec![0; publishers]);
    progress
        .inboxes
        .replace(vec![Inbox { got: vec![BTreeSet::new(); publishers], ..Inbox::default() }; subscribers]);
    let world = world::of_host(CLIENT_HOST, &Memory::new(), connections, random.random());
    let mut client = |name: String| {
        let random = SmallRng::seed_from_u64(random.random());
        Client { world: world.clone(), brokers, name, random, progress: progress.clone() }
    };
    let subscribers: Vec<Client> = (0..subscribers).map(|number| client(format!("s{number}"))).collect();
    let publishers: Vec<Client> = (0..publishers).map(|number| client(format!("p{number}"))).collect();
    sim.client(CLIENT_HOST, async move {
        let mut all = JoinSet::new();
        for (number, client) in subscribers.into_iter().enumerate() {
            all.spawn_local(client.subscribe(number));
        }
        for (number, client) in publishers.into_iter().enumerate() {
            all.spawn_local(client.publish(number));
        }
        while let Some(ended) = all.join_next().await {
            ended??;
        }
        Ok(())
    });
    progress
}

/// Injects faults, then runs until all clients have ended. Returns the number of faults.
fn drive(
    sim: &mut Sim<'_>,
    machines: &[Machine],
    progress: &Progress,
    random: &mut SmallRng,
    set_time: &mut dyn FnMut(Duration),
) -> Result<usize> {
    let planned = machines.len() + 4;
    let (mut begun, mut next) = (0, Duration::ZERO);
    // Pairs of brokers that are cut off from each other, and until when.
    let mut cuts: Vec<(&Machine, &Machine, Duration)> = Vec::new();
    loop {
        let now = sim.elapsed();
        cuts.retain(|(one, other, until)| {
            if *until <= now {
                sim.release(one.host.as_str(), other.host.as_str());
            }
            *until > now
        });
        let is_quiet = cuts.is_empty() && machines.iter().all(|machine| machine.until.get() <= now);
        progress.are_faults_over.set(begun == planned && is_quiet);
        if progress.ready.get() == machines.len() && begun < planned && now >= next {
            next = now + random.random_range(FAULT_INTERVAL_RANGE.0..FAULT_INTERVAL_RANGE.1);
            let until = now + random.random_range(FAULT_DURATION_RANGE.0..FAULT_DURATION_RANGE.1);
            let alive = machines.iter().filter(|machine| machine.until.get() <= now);
            let some = alive.sample(random, 2);
            match some[..] {
                // At most about a quarter of the brokers are dead at a time, because a run with few living ones would test little.
                [one, _] if random.random() && dead(machines, now) * 4 < machines.len() => {
                    one.kill(sim, until);
                    progress.crashes.borrow_mut().push((now, one.node));
                    begun += 1;
                }
                [one, other] => {
                    sim.hold(one.host.as_str(), other.host.as_str());
                    cuts.push((one, other, until));
                    begun += 1;
                }
                _ => {}
            }
        }
        let is_over = sim.step().map_err(|error| anyhow!("a client or broker failed: {error}"))?;
        set_time(sim.elapsed());
        if is_over {
            return Ok(begun);
        }
    }
}

fn dead(machines: &[Machine], now: Duration) -> usize {
    machines.iter().filter(|machine| machine.until.get() > now).count()
}
