//! Measures how long clients wait when a process or a link fails: it sends small writes and reads at a steady rate,
//! injects a fault, and takes the time until the first write that began after the fault is acknowledged.
//!
//! - [`traffic`]: the requests and their times; [`table`]: the results

pub mod table;
pub mod traffic;

use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use gossamer_proto::limits::CONNECT;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use tokio::time::Instant;

use crate::cluster::{Cluster, WAIT_TIMEOUT, Watch};
use crate::lab::{Firewall, Host};
use traffic::Traffic;

/// A fault, each time applied to the node that has the role at that moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// The leader's process is killed (SIGKILL), and restarted once writes succeed again.
    LeaderKilled,
    /// The leader's process is told to stop (SIGTERM), and restarted once it has ended.
    LeaderStopped,
    /// The leader's process is paused (SIGSTOP) for [`FAULT_DURATION`].
    LeaderPaused,
    /// No node hears the leader any more; the leader still hears all.
    LeaderMute,
    /// The leader hears no node any more; all still hear the leader.
    LeaderDeaf,
    /// A follower's process is killed, and restarted.
    FollowerKilled,
    /// A queue server's process is killed, and restarted. Only where it runs apart from the nodes.
    QueueKilled,
}

/// Duration of pauses and cuts.
const FAULT_DURATION: Duration = Duration::from_secs(3);
/// Timeout for the first acknowledged write after a fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// If this process itself was stalled for longer, milliseconds, the measurement says nothing about the cluster.
const MAX_STALL_MS: f64 = 250.0;

/// At most one in this many faults may be set aside because of such a stall.
const FAULTS_PER_SET_ASIDE: usize = 20;

/// What one fault cost.
#[derive(Clone, Debug, Serialize)]
pub struct Cost {
    /// Which fault.
    pub fault: Fault,
    /// Time until the first write that began after the fault was acknowledged, milliseconds.
    pub write_ms: f64,
    /// Time until the first read that began after the fault was answered, milliseconds.
    pub read_ms: f64,
    /// The longest time without an acknowledged write, from the fault until the cluster has recovered fully, milliseconds.
    pub write_silence_ms: f64,
    /// The longest time without an answered read, from the fault until the cluster has recovered fully, milliseconds.
    pub read_silence_ms: f64,
    /// The slowest request that began between the fault and full recovery, milliseconds.
    pub slowest_ms: f64,
    /// Requests that were in flight in that time and failed.
    pub failed: usize,
    /// The longest stall of the measuring process itself, milliseconds.
    pub stalled_ms: f64,
}

/// The results of all faults.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Measurements {
    /// The cost of each fault.
    pub costs: Vec<Cost>,
    /// Faults that were repeated because the measuring process was stalled meanwhile. No request failed in any of them.
    pub set_aside: Vec<Cost>,
}

/// Injects each of these faults the given number of times, in shuffled order, and measures their costs.
pub fn measure(cluster: &Cluster, plan: &[(Fault, usize)], seed: u64) -> anyhow::Result<Measurements> {
    let mut random = SmallRng::seed_from_u64(seed);
    let mut faults: Vec<Fault> =
        plan.iter().flat_map(|(fault, times)| std::iter::repeat_n(*fault, *times)).collect();
    for last in (1..faults.len()).rev() {
        faults.swap(last, random.random_range(0..=last));
    }
    let watch = cluster.watch()?;
    let traffic = Traffic::start(cluster)?;
    let mut measured = Measurements::default();
    let mut number = 0;
    while let Some(fault) = faults.get(number) {
        watch.settled(cluster.first_nodes().len(), WAIT_TIMEOUT)?;
        // A random wait, so that faults hit heartbeats, ticks and batches at any phase.
        sleep(Duration::from_millis(random.random_range(500..900)));
        let cost = measure_one(cluster, &watch, &traffic, *fault, &mut random)
            .with_context(|| format!("{fault:?}, number {number}"))?;
        // A failed request always counts, however busy the machine was.
        let was_stalled = cost.stalled_ms > MAX_STALL_MS && cost.failed == 0;
        let note = if was_stalled { ": this machine stood still, once more" } else { "" };
        eprintln!("{:>4}/{} {cost}{note}", number + 1, faults.len());
        if was_stalled {
            measured.set_aside.push(cost);
            let most = faults.len().div_ceil(FAULTS_PER_SET_ASIDE);
            ensure!(measured.set_aside.len() <= most, "this machine stands still too often to measure on it");
        } else {
            measured.costs.push(cost);
            number += 1;
        }
    }
    let failed = traffic.stop()?;
    let attributed: usize = measured.costs.iter().map(|cost| cost.failed).sum();
    ensure!(
        failed == attributed,
        "of {failed} requests that failed, {} did while all was whole",
        failed.abs_diff(attributed)
    );
    Ok(measured)
}

fn measure_one(
    cluster: &Cluster,
    watch: &Watch,
    traffic: &Traffic,
    fault: Fault,
    random: &mut SmallRng,
) -> anyhow::Result<Cost> {
    let leader = watch.leader(WAIT_TIMEOUT)?;
    let (begun, undo) = inject(cluster, leader, fault, random)?;
    // A request that began earlier may have been answered by the process just before it died.
    let sure = Instant::now();
    let gaps = traffic.first_after(sure, RECOVERY_TIMEOUT);
    let (write, read) =
        gaps.with_context(|| format!("nothing flows {RECOVERY_TIMEOUT:?} after {fault:?} of {leader}"))?;
    undo(cluster)?;
    watch.settled(cluster.first_nodes().len(), WAIT_TIMEOUT)?;
    let recovered = Instant::now();
    let window = traffic.window(begun, recovered)?;
    let ms = |duration: Duration| duration.as_secs_f64() * 1000.0;
    Ok(Cost {
        fault,
        write_ms: ms(write - begun),
        read_ms: ms(read - begun),
        write_silence_ms: ms(window.write_silence),
        read_silence_ms: ms(window.read_silence),
        slowest_ms: ms(window.slowest),
        failed: window.failed,
        stalled_ms: ms(window.stalled),
    })
}

type Undo = Box<dyn FnOnce(&Cluster) -> anyhow::Result<()>>;

/// Injects a fault; returns its time and the function that undoes it.
fn inject(
    cluster: &Cluster,
    leader: Host,
    fault: Fault,
    random: &mut SmallRng,
) -> anyhow::Result<(Instant, Undo)> {
    let after = |begun: Instant| sleep(FAULT_DURATION.saturating_sub(begun.elapsed()));
    Ok(match fault {
        Fault::LeaderKilled => {
            let begun = cluster.node(leader)?.kill()?;
            (begun, Box::new(move |cluster| cluster.start_node(leader)))
        }
        Fault::LeaderStopped => {
            let process = cluster.node(leader)?;
            let begun = Instant::now();
            process.begin_stop()?;
            let undo = move |cluster: &Cluster| {
                process.ended()?;
                cluster.start_node(leader)
            };
            (begun, Box::new(undo))
        }
        Fault::LeaderPaused => {
            let process = cluster.node(leader)?;
            let begun = process.pause()?;
            let undo = move |_: &Cluster| {
                after(begun);
                process.resume()
            };
            (begun, Box::new(undo))
        }
        Fault::LeaderMute | Fault::LeaderDeaf => {
            let others: Vec<Host> =
                (1..=cluster.clients().0).map(Host).filter(|host| *host != leader).collect();
            let pair = |other: &Host| match fault {
                Fault::LeaderMute => (*other, leader),
                _ => (leader, *other),
            };
            let pairs: Vec<_> = others.iter().map(pair).collect();
            let mut firewall = Firewall::new(others);
            let begun = firewall.cut(&cluster.lab, &pairs)?;
            let undo = move |cluster: &Cluster| {
                after(begun);
                firewall.repair(&cluster.lab, &pairs)?;
                // Connections that began during the cut are made only when TCP repeats their first packet. Until then, the next fault
                // would overlap with this one.
                sleep(CONNECT);
                Ok(())
            };
            (begun, Box::new(undo))
        }
        Fault::FollowerKilled => {
            let followers: Vec<Host> =
                cluster.first_nodes().into_iter().filter(|host| *host != leader).collect();
            let follower = followers[random.random_range(0..followers.len())];
            let begun = cluster.node(follower)?.kill()?;
            (begun, Box::new(move |cluster| cluster.start_node(follower)))
        }
        Fault::QueueKilled => {
            let queues = cluster.queues();
            ensure!(
                cluster.layout() == crate::cluster::Layout::Apart,
                "no queue server is apart from a node"
            );
            let queue = queues[random.random_range(0..queues.len())];
            let begun = cluster.queue(queue)?.kill()?;
            (begun, Box::new(move |cluster| cluster.start_queue(queue)))
        }
    })
}

/// Fails if a limit is exceeded: those of `docs/reference/guarantees.md`, and [`table::MAX_LEADER_EXIT_PAUSE_MS`].
pub fn judge(costs: &[Cost]) -> anyhow::Result<()> {
    let mut missed = Vec::new();
    for row in table::rows(costs) {
        missed.extend(row.missed());
    }
    if missed.is_empty() { Ok(()) } else { bail!("goals missed:\n{}", missed.join("\n")) }
}
