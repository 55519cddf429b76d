//! Nodes that return results for tasks which others have finished meanwhile.

use std::time::Duration;

use gossamer_client::{Condition, PutError, PutOptions};
use gossamer_nemesis::cluster::{Layout, WAIT_TIMEOUT, Watch};
use gossamer_nemesis::lab::{Firewall, Host};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::Scenario;

/// Far longer than the lease of a task (1 s), so that other nodes take over its tasks.
const PAUSE_DURATION: Duration = Duration::from_millis(2500);
const PAUSES: usize = 4;
/// Long enough for the queue servers to offer the node's reads to others (after 0.4 s of silence), and too short for its
/// connection to be closed (after 1 s).
const MUTE_DURATION: Duration = Duration::from_millis(500);
/// Maximum number of cuts. On a busy machine a cut may last too long, and the connection is closed; then the next one is tried.
const MAX_CUTS: usize = 12;
/// Clients that read while another one writes, so that this many reads are in flight at any moment.
const READERS: usize = 8;

/// The queue servers refuse late results, and no task is applied twice.
///
/// First, the queue servers do not hear a node for a moment, but it hears them: it goes on answering, and its results arrive
/// after those of other nodes. The queue servers refuse and count them. Then the leader and another node are paused in turn
/// while they hold tasks; others finish these. Meanwhile a client increments a counter, each time on condition that the version
/// is that of its previous step: no step is applied twice or answered differently, and no reader sees the counter go back.
#[test]
fn refused() {
    let Some(scenario) = Scenario::start(Layout::Apart, 3, 0, Vec::new()) else { return };
    let watch = scenario.watch().unwrap();
    let client = scenario.client(&scenario.queues(), WAIT_TIMEOUT);
    scenario.put(&client, "late/counter", "0");
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let counting = {
        let stopped = stopped.clone();
        scenario.runtime.spawn(async move {
            let mut version = client.stat("late/counter").await.unwrap().version;
            let mut step = 0u64;
            while !*stopped.borrow() {
                step += 1;
                let options =
                    PutOptions { condition: Some(Condition::IfVersion(version)), ..PutOptions::default() };
                version = client.put_bytes("late/counter", step.to_string().into(), options).await?.version;
            }
            Ok::<_, PutError>(step)
        })
    };
    let mut reading = Vec::new();
    for _ in 0..READERS {
        let (client, stopped) = (scenario.client(&scenario.queues(), WAIT_TIMEOUT), stopped.clone());
        reading.push(scenario.runtime.spawn(async move {
            let (mut last, mut reads) = (0, 0u64);
            while !*stopped.borrow() {
                let (_, bytes) = client.get_bytes("late/counter", 100).await.unwrap();
                let count: u64 = std::str::from_utf8(&bytes).unwrap().parse().unwrap();
                assert!(count >= last, "a read of {count} after one of {last}");
                (last, reads) = (count, reads + 1);
            }
            reads
        }));
    }
    let cuts = cut_until_late(&scenario, &watch);
    pause_in_turn(&scenario, &watch);
    stop.send(true).unwrap();
    let steps = scenario.runtime.run(counting).unwrap().unwrap();
    let reads: u64 = reading.into_iter().map(|reader| scenario.runtime.run(reader).unwrap()).sum();
    let late = late(&scenario);
    super::say(&format!("{cuts} cuts, {PAUSES} pauses, {late} late results, {steps} steps, {reads} reads"));
}

/// Cuts off what a node sends to the queue servers for a moment, again and again until one of its results arrives late. Returns
/// the number of cuts.
fn cut_until_late(scenario: &Scenario, watch: &Watch) -> usize {
    let mut firewall = Firewall::new(scenario.nodes());
    for cut in 0..MAX_CUTS {
        let leader = watch.leader(WAIT_TIMEOUT).unwrap();
        // The nodes take turns: a node that was slow lately gets no reads while another is available.
        let others: Vec<Host> = scenario.first_nodes().into_iter().filter(|host| *host != leader).collect();
        let mute = others[cut % others.len()];
        let pairs: Vec<(Host, Host)> = scenario.queues().into_iter().map(|queue| (queue, mute)).collect();
        firewall.cut(&scenario.lab, &pairs).unwrap();
        std::thread::sleep(MUTE_DURATION);
        firewall.repair(&scenario.lab, &pairs).unwrap();
        watch.settled(3, WAIT_TIMEOUT).unwrap();
        if late(scenario) > 0 {
            return cut + 1;
        }
    }
    panic!("no result was late, {MAX_CUTS} cuts long");
}

/// Pauses the leader and another node in turn.
fn pause_in_turn(scenario: &Scenario, watch: &Watch) {
    for pause in 0..PAUSES {
        let leader = watch.leader(WAIT_TIMEOUT).unwrap();
        let other = scenario.first_nodes().into_iter().find(|host| *host != leader).unwrap();
        let process = scenario.node(if pause % 2 == 0 { leader } else { other }).unwrap();
        process.pause().unwrap();
        std::thread::sleep(PAUSE_DURATION);
        process.resume().unwrap();
        watch.settled(3, WAIT_TIMEOUT).unwrap();
    }
}

/// The number of late results that the queue servers have refused so far.
fn late(scenario: &Scenario) -> u64 {
    const METRIC: &str = "gossamer_queue_late_results_total ";
    let count = |host: Host| {
        let at = format!("{}:4069", scenario.lab.address(host));
        let text = scenario.runtime.run(async move {
            let mut stream = TcpStream::connect(&at).await.unwrap();
            let request = format!("GET /metrics HTTP/1.1\r\nhost: {at}\r\nconnection: close\r\n\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            let mut text = String::new();
            stream.read_to_string(&mut text).await.unwrap();
            text
        });
        let value = text.lines().find_map(|line| line.strip_prefix(METRIC));
        value.unwrap_or_else(|| panic!("no {METRIC}in {text}")).trim().parse::<u64>().unwrap()
    };
    scenario.queues().into_iter().map(count).sum()
}
