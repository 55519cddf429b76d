//! Processes that are killed and restarted a hundred times.

use std::time::Duration;

use gossamer_nemesis::cluster::{Layout, WAIT_TIMEOUT};
use gossamer_testbed::{Need, lacks};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use tokio::time::Instant;

use super::Scenario;

const CYCLES: u32 = 100;
/// A write and a read must succeed within this time after a process was restarted.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// One or several random processes are killed and restarted at a random moment. Each time a write and a read succeed
/// within ten seconds, and the data of the previous cycle is there. Runs only with `GOSSAMER_LONG`.
#[test]
fn a_hundred_times() {
    if lacks(&[Need::LongRun]) {
        return;
    }
    let Some(scenario) = Scenario::start(Layout::Apart, 3, 0, Vec::new()) else { return };
    let mut random = SmallRng::seed_from_u64(17);
    let (watch, client) = (scenario.watch().unwrap(), scenario.client(&scenario.queues(), RECOVERY_TIMEOUT));
    let (mut version, mut longest) = (scenario.put(&client, "kill/x", "x"), Duration::ZERO);
    for cycle in 0..CYCLES {
        let (nodes, queues) = (scenario.first_nodes(), scenario.queues());
        let all = [&nodes[..], &queues].concat();
        let count = if random.random_bool(0.2) { all.len() } else { random.random_range(1..=2) };
        let killed: Vec<_> = all.sample(&mut random, count).copied().collect();
        for host in &killed {
            let process = if nodes.contains(host) { scenario.node(*host) } else { scenario.queue(*host) };
            process.unwrap().kill().unwrap();
        }
        std::thread::sleep(Duration::from_millis(random.random_range(0..500)));
        for host in &killed {
            let started =
                if nodes.contains(host) { scenario.start_node(*host) } else { scenario.start_queue(*host) };
            started.unwrap();
        }
        let begun = Instant::now();
        let reader = client.clone();
        let read = scenario.runtime.run(async move { reader.get_bytes("kill/x", 10).await });
        let (info, _) = read.unwrap_or_else(|error| panic!("cycle {cycle}, {killed:?}: {error}"));
        assert_eq!(info.version, version, "cycle {cycle}, {killed:?}");
        version = scenario.put(&client, "kill/x", "x");
        longest = longest.max(begun.elapsed());
        assert!(begun.elapsed() < RECOVERY_TIMEOUT, "cycle {cycle}, {killed:?}: {:?}", begun.elapsed());
        // Only half of the cycles wait for this; the others begin while the cluster is still recovering.
        if random.random() {
            watch.settled(nodes.len(), WAIT_TIMEOUT).unwrap();
        }
    }
    watch.settled(3, WAIT_TIMEOUT).unwrap();
    super::say(&format!("{CYCLES} times killed and started again: a read and a write within {longest:?}"));
}
