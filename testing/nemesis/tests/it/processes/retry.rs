//! A write that is sent several times is applied once.

use std::time::Duration;

use gossamer_client::{Condition, PutError, PutOptions};
use gossamer_nemesis::cluster::{Layout, WAIT_TIMEOUT};

use super::Scenario;

/// The counter reaches at least this value.
const MIN_STEPS: u64 = 300;
/// The counter goes on until there have been this many faults. On a busy machine, it may reach [`MIN_STEPS`] sooner than that.
const MIN_FAULTS: usize = 3;

/// A client increments a counter in a file while the leader is killed and paused; each put requires the version of
/// the previous step. If a step were applied twice, or its repetition got another answer than the first attempt,
/// the condition would fail; if a step were lost, the final count would be too low.
#[test]
fn a_counter_through_kills_and_pauses() {
    let Some(scenario) = Scenario::start(Layout::Apart, 3, 0, Vec::new()) else { return };
    let client = scenario.client(&scenario.queues(), WAIT_TIMEOUT);
    let (tell, is_enough) = tokio::sync::watch::channel(false);
    let counting = scenario.runtime.spawn(async move {
        let (mut version, mut step) = (None, 0);
        while step < MIN_STEPS || !*is_enough.borrow() {
            step += 1;
            let condition = Some(version.map_or(Condition::IfAbsent, Condition::IfVersion));
            let options = PutOptions { condition, ..PutOptions::default() };
            let stored = client.put_bytes("retry/counter", step.to_string().into(), options).await?;
            version = Some(stored.version);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let (_, bytes) = client.get_bytes("retry/counter", 100).await.unwrap();
        Ok::<_, PutError>((step.to_string(), String::from_utf8(bytes.to_vec()).unwrap()))
    });
    let watch = scenario.watch().unwrap();
    let mut faults = 0;
    while !counting.is_finished() {
        let leader = watch.leader(WAIT_TIMEOUT).unwrap();
        let process = scenario.node(leader).unwrap();
        if faults % 2 == 0 {
            process.kill().unwrap();
            scenario.start_node(leader).unwrap();
        } else {
            process.pause().unwrap();
            std::thread::sleep(Duration::from_millis(1500));
            process.resume().unwrap();
        }
        faults += 1;
        tell.send_replace(faults >= MIN_FAULTS);
        watch.settled(3, WAIT_TIMEOUT).unwrap();
    }
    let (last, read) = scenario.runtime.run(counting).unwrap().unwrap();
    assert_eq!(read, last);
}
