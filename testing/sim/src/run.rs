//! Runs one seed: founds a cluster, lets clients work during faults, undoes all faults, and judges what was seen.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, anyhow, ensure};
use gossamer_client::{Client, Config};
use gossamer_history::Return;
use gossamer_history::check::check;
use gossamer_proto::identity::trust::Trust;
use gossamer_world::World;
use gossamer_world::memory::Memory;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde::{Deserialize, Serialize};
use turmoil::{Builder, Sim};

use crate::coverage::{Counter, Coverage};
use crate::durable::{CheckInput, DurabilityChecker, check_copies};
use crate::faults::chunk_disks::DiskLoss;
use crate::faults::lasting::LastingFault;
use crate::faults::members::Removals;
use crate::faults::nemesis::{Nemesis, SimulatedCluster};
use crate::faults::plan::{self, Plan};
use crate::heal;
use crate::host::Server;
use crate::ledger::Ledger;
use crate::mounts::{Cable, Mount};
use crate::panics;
use crate::setup::{CLIENT_HOSTS, CLIENTS, Setup};
use crate::snapshots;
use crate::takeover;
use crate::transactions::Transactor;
use crate::workload::{Phase, RunState, Worker};
use crate::world::{self, Connections};

/// Limit for a run, in simulated time.
const MAX_SIMULATED_TIME: Duration = Duration::from_secs(400);
/// Maximum disk usage, bytes: overwritten data must be freed, so no machine needs more.
const MAX_DISK_BYTES: u64 = 2 << 30;
/// How long a node may take to notice that a chunk disk is back.
const DISK_RETURN_TIME: Duration = Duration::from_secs(2);
/// How long the clients of the judge and of the administrator wait without progress.
const JUDGE_TIMEOUT: Duration = Duration::from_secs(20);

/// The result of a run that passed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Outcome {
    /// Operations with a definite answer: done, found, not found, or a condition that did not hold.
    pub answered: usize,
    /// Operations that certainly had no effect.
    pub failed: usize,
    /// Operations whose outcome is unknown.
    pub unknown: usize,
    /// Answered operations that began and ended while something was broken.
    pub despite: usize,
    /// Number of faults.
    pub faults: usize,
    /// The duration in simulated time.
    pub simulated: Duration,
    /// The events that happened.
    pub coverage: Coverage,
}

/// Runs one seed; `set_time` is called with the simulated time as it passes. An error names a violation, or says why the run proves
/// nothing.
pub fn seed(seed: u64, set_time: &mut dyn FnMut(Duration)) -> Result<Outcome> {
    panics::watch();
    let mut random = SmallRng::seed_from_u64(seed);
    let setup = Setup::draw(&mut random)
        .with_placement(seed)
        .with_mounts_for(seed)
        .with_transactions_for(seed)
        .with_size_for(seed)
        .with_level_for(seed)
        .with_two_machines_for(seed)
        .with_parity_for(seed);
    let plan = plan::draw(&mut random, &setup);
    tracing::info!(seed, ?setup, "run");
    let mut sim = Builder::new()
        .rng_seed(random.random())
        .epoch(SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000))
        .simulation_duration(MAX_SIMULATED_TIME)
        .tick_duration(Duration::from_millis(1))
        // A message never arrives in the tick in which it was sent: a host that has already run in that tick would receive it too early.
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(setup.latency)
        .tcp_capacity(65_536)
        .build();
    let counter = Counter::default();
    let (connections, ledger, removals) =
        (Connections::default(), Ledger::new(counter.clone()), Removals::default());
    let servers = servers(&mut sim, &setup, &connections, &ledger, &mut random);
    let lasting = Rc::new(LastingFault::draw(&mut random, &servers));
    let state = clients(&mut sim, &setup, &connections, &removals, &lasting, &ledger, &mut random);
    let cluster =
        SimulatedCluster { servers, connections, ledger: ledger.clone(), counter: counter.clone(), removals };
    let mut run = Run {
        setup,
        state,
        ledger,
        counter,
        durable: DurabilityChecker::default(),
        disk_out_until: BTreeMap::new(),
        used_bytes: Vec::new(),
        set_time,
    };
    let ran = run.drive(&mut sim, cluster, plan);
    let simulated = sim.elapsed();
    // Shutting down may cause panics, too, and they count.
    drop(sim);
    let panicked = panics::seen();
    ensure!(panicked.is_empty(), "panicked: {panicked:?}");
    let faults = ran?;
    run.judge(faults, simulated)
}

fn servers(
    sim: &mut Sim<'_>,
    setup: &Setup,
    connections: &Connections,
    ledger: &Ledger,
    random: &mut SmallRng,
) -> Vec<Server> {
    let mut servers = Vec::new();
    for host in setup.queue_hosts() {
        servers.push(Server::queue(sim, &host, connections, random.random()));
    }
    for host in [setup.node_hosts(), setup.spare_hosts()].concat() {
        servers.push(Server::node(sim, &host, setup, connections, ledger, random.random()));
    }
    servers
}

/// Starts the clients and the judge, spread over the clients' hosts.
fn clients(
    sim: &mut Sim<'_>,
    setup: &Setup,
    connections: &Connections,
    removals: &Removals,
    lasting: &Rc<LastingFault>,
    ledger: &Ledger,
    random: &mut SmallRng,
) -> Rc<RunState> {
    let state = Rc::new(RunState::new(CLIENTS, ledger.counter()));
    for (at, host) in setup.client_hosts().into_iter().enumerate() {
        let world = world::of_host(&host, &Memory::new(), connections, random.random());
        let own = (at..CLIENTS).step_by(CLIENT_HOSTS);
        let seeds: Vec<(usize, u64)> = own.map(|number| (number, random.random())).collect();
        let (setup, state, removals) = (setup.clone(), state.clone(), removals.clone());
        let (lasting, ledger) = (lasting.clone(), ledger.clone());
        let administering = (at == 1).then(|| SmallRng::from_rng(random));
        let mount =
            setup.has_mounts.then(|| (Cable::plug(&host, random.random()), SmallRng::from_rng(random)));
        let transacting = setup.has_transactions.then(|| SmallRng::from_rng(random));
        sim.client(host, async move {
            let mut work = tokio::task::JoinSet::new();
            if let Some(random) = transacting {
                let client = client(&world, &setup, at, setup.patience[at])?;
                work.spawn_local(Transactor::new(client, state.clone(), &setup).run(random));
            }
            if let Some(((cable, world), random)) = mount {
                let client = client(&world, &setup, at, setup.patience[at])?;
                work.spawn_local(Mount { number: at, client, cable, state: state.clone(), random }.run());
            }
            for (number, seed) in seeds {
                let client = client(&world, &setup, number, setup.patience[number])?;
                let random = SmallRng::seed_from_u64(seed);
                work.spawn_local(Worker::new(client, state.clone(), random, setup.pause_ms).run());
            }
            if let Some(random) = administering {
                snapshots::administer(client(&world, &setup, 1, setup.patience[1])?, &state, random).await;
            }
            if at == 0 {
                let admin = removals.clone().run(client(&world, &setup, 0, JUDGE_TIMEOUT)?);
                let judge = heal::judge(
                    client(&world, &setup, 0, JUDGE_TIMEOUT)?,
                    &setup,
                    &removals,
                    &lasting,
                    &ledger,
                    state,
                );
                tokio::select! {
                    judged = judge => judged?,
                    removed = admin => removed?,
                }
            }
            while let Some(ended) = work.join_next().await {
                ended?;
            }
            Ok(())
        });
    }
    state
}

/// A client that prefers one of the queue servers.
fn client(world: &World, setup: &Setup, number: usize, patience: Duration) -> Result<Client> {
    let mut queues = setup.queue_addresses();
    let preferred = number % queues.len();
    queues.rotate_left(preferred);
    let duplicates = setup.duplicates;
    let config = Config::new(world.clone(), queues);
    Ok(Client::new(Config { trust: Trust::Insecure, patience, duplicates, ..config })?)
}

/// A run in progress.
struct Run<'a> {
    setup: Setup,
    state: Rc<RunState>,
    ledger: Ledger,
    counter: Counter,
    durable: DurabilityChecker,
    /// Until when a fault may keep a chunk disk from a host. Two such faults may leave the host without room.
    disk_out_until: BTreeMap<(String, DiskLoss), Duration>,
    /// What each disk used after the last step.
    used_bytes: Vec<u64>,
    set_time: &'a mut dyn FnMut(Duration),
}

impl Run<'_> {
    /// Lets simulated time pass until all clients and the judge have ended. Returns the number of faults.
    fn drive(&mut self, sim: &mut Sim<'_>, cluster: SimulatedCluster, plan: Plan) -> Result<usize> {
        let planned = plan.iter().map(Vec::len).sum::<usize>();
        let mut nemesis = Nemesis::new(&self.setup, cluster, plan);
        // The other queue servers start later: two that know of no cluster yet would let two clusters be founded.
        let late: Vec<String> = self.setup.queue_hosts().into_iter().skip(1).collect();
        for host in late.iter().chain(&self.setup.spare_hosts()) {
            sim.crash(host.as_str());
        }
        if self.setup.nodes == 2 {
            // So the plan knows which machine votes.
            sim.crash(takeover::SECOND);
            while self.ledger.id(takeover::FIRST).is_none() {
                self.step(sim, &nemesis)?;
            }
            sim.bounce(takeover::SECOND);
        }
        self.step_until(sim, &nemesis, Phase::Working)?;
        for host in late {
            sim.bounce(host);
        }
        if self.setup.duplicates {
            self.counter.happened("every change sent twice");
        }
        let began = sim.elapsed();
        while !nemesis.is_over() {
            nemesis.step(sim, sim.elapsed() - began)?;
            self.state.broken.set(nemesis.broken());
            self.step(sim, &nemesis)?;
        }
        ensure!(nemesis.begun == planned, "{} of {planned} faults happened", nemesis.begun);
        self.state.phase.set(Phase::Repaired);
        self.step_until(sim, &nemesis, Phase::Over)?;
        Ok(nemesis.begun)
    }

    fn step_until(&mut self, sim: &mut Sim<'_>, nemesis: &Nemesis, phase: Phase) -> Result<()> {
        while self.state.phase.get() < phase {
            self.step(sim, nemesis)?;
        }
        Ok(())
    }

    /// Simulates one step, and checks what must hold after it.
    fn step(&mut self, sim: &mut Sim<'_>, nemesis: &Nemesis) -> Result<()> {
        self.disk_out_until.retain(|_, until| sim.elapsed() < *until);
        self.disk_out_until
            .extend(nemesis.chunk_disk_faults().map(|fault| (fault, sim.elapsed() + DISK_RETURN_TIME)));
        let hosts = self.disk_out_until.keys().map(|(host, _)| host);
        let may_lack_disks = hosts.clone().zip(hosts.skip(1)).any(|(host, next)| host == next);
        self.state.see_full(nemesis.is_full() || may_lack_disks, sim.elapsed());
        nemesis.revive(sim);
        self.state.orders.take().into_iter().try_for_each(|order| nemesis.obey(sim, order))?;
        sim.step().map_err(|error| anyhow!("a host failed: {error}"))?;
        (self.set_time)(sim.elapsed());
        let violations =
            [self.state.violations.borrow().clone(), self.ledger.violations(), nemesis.violations()].concat();
        ensure!(violations.is_empty(), "after {:?}: {violations:?}", sim.elapsed());
        if let Some((commit, [leader, partner])) = self.ledger.take_paired_commit() {
            commit.check(nemesis.disk(&leader), nemesis.disk(&partner), &self.counter)?;
        }
        let acknowledged = self.state.acknowledged.take().into_iter().max();
        // The ledger does not know the voters of a recovered cluster.
        let acknowledged = acknowledged.filter(|_| !self.ledger.expects_recovery());
        let now = sim.elapsed();
        // A new file changes what its disk uses.
        if !nemesis.disks().map(|(_, disk)| disk.used()).eq(self.used_bytes.iter().copied()) {
            self.used_bytes = nemesis.disks().map(|(_, disk)| disk.used()).collect();
            nemesis.check_folders().with_context(|| format!("after {now:?}"))?;
            for (host, disk) in nemesis.disks() {
                ensure!(disk.used() < MAX_DISK_BYTES, "{} bytes are used on the disk of {host}", disk.used());
            }
        }
        for obligation in self.ledger.copies(|copies| copies.take_due(now, nemesis.has_chunk_disk_fault())) {
            check_copies(&obligation, nemesis.disks(), nemesis.excused(now), &self.ledger)?;
        }

        let Some(index) =
            acknowledged.filter(|_| self.durable.is_due(now) || nemesis.is_chunk_disk_failing())
        else {
            return Ok(());
        };
        let disks = nemesis.disks().chain(nemesis.replaced_disks()).collect();
        let input = CheckInput { now, damaged: nemesis.damaged(), lost: nemesis.lost_lately(now), disks };
        self.durable.check(input, index, &self.ledger, &self.counter)
    }

    /// Judges the clients' history.
    fn judge(&self, faults: usize, simulated: Duration) -> Result<Outcome> {
        let history = self.state.history.take();
        check(&history)?;
        let count = |wanted: fn(&Return) -> bool| history.iter().filter(|it| wanted(&it.outcome)).count();
        let failed = count(|outcome| *outcome == Return::Failed);
        let unknown = count(|outcome| *outcome == Return::Unknown);
        let answered = history.len() - failed - unknown;
        let despite = self.state.despite.get();
        // With a single voter, no operation can succeed while it is down.
        ensure!(despite > 0 || self.setup.nodes <= 2, "nothing succeeded while something was broken");
        Ok(Outcome {
            answered,
            failed,
            unknown,
            despite,
            faults,
            simulated,
            coverage: self.counter.coverage(),
        })
    }
}
