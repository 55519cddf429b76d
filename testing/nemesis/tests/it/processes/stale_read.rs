//! A former leader that does not know yet that it was replaced.

use std::time::Duration;

use gossamer_nemesis::cluster::{Layout, WAIT_TIMEOUT};

use super::Scenario;

/// Number of reads after the former leader has resumed.
const READS: usize = 200;

/// The leader's machine, including its queue server, is paused for three seconds, while another node takes over and accepts a write. As
/// soon as the first leader resumes, it is read many times through its own queue server, and never returns the old content.
#[test]
fn never_from_a_paused_leader() {
    let Some(scenario) = Scenario::start(Layout::Machines, 3, 0, Vec::new()) else { return };
    let watch = scenario.watch().unwrap();
    let leader = watch.leader(WAIT_TIMEOUT).unwrap();
    let others: Vec<_> = scenario.queues().into_iter().filter(|host| *host != leader).collect();
    let (there, elsewhere) =
        (scenario.client(&[leader], WAIT_TIMEOUT), scenario.client(&others, WAIT_TIMEOUT));
    scenario.put(&there, "stale/x", "1");
    let asked = |client: &gossamer_client::Client| {
        let client = client.clone();
        scenario.runtime.run(async move { client.get_bytes("stale/x", 10).await })
    };
    assert_eq!(asked(&there).unwrap().1, "1");

    let process = scenario.node(leader).unwrap();
    process.pause().unwrap();
    std::thread::sleep(Duration::from_secs(3));
    scenario.put(&elsewhere, "stale/x", "2");
    let next = watch.leader(WAIT_TIMEOUT).unwrap();
    assert_ne!(next, leader, "nobody else leads, although {leader} has stood still for three seconds");
    process.resume().unwrap();
    for number in 0..READS {
        // An error would be correct as well, but every read can be answered before the client gives up, so none occurs.
        assert_eq!(asked(&there).unwrap().1, "2", "read {number}");
    }
}
