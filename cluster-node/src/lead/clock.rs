//! Compares the clocks of the voters while this node leads.

use std::time::Duration;

use gossamer_proto::history::MINUTE_MS;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Lead;

/// Time between two comparisons while the clocks agree.
const COMPARE_INTERVAL: Duration = Duration::from_secs(20);
/// Time between two checks whether there is an agreed time.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Clocks that differ by at most this agree.
const TOLERANCE_MS: u64 = MINUTE_MS;

/// Keeps the agreed time up to date until shutdown.
pub(super) async fn run(lead: Lead, shutdown: CancellationToken) {
    let comparing = async {
        let mut compared = Instant::now();
        loop {
            lead.pause(Duration::ZERO).await;
            if lead.agreed_ms().is_none() || compared.elapsed() >= COMPARE_INTERVAL {
                compared = Instant::now();
                let voters = lead.view.borrow().voters.clone();
                let others = lead.reports(&voters).await.iter().map(|report| report.unix_ms).collect();
                let own_ms = lead.config.world.clock.unix_ms();
                lead.proposer.agreed_time().set(own_ms, agreed(own_ms, others, voters.len()));
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    shutdown.run_until_cancelled(comparing).await;
}

/// Returns a clock with which a majority of the voters agrees. This node's is preferred, because it also dates the files.
fn agreed(own_ms: u64, mut clocks: Vec<u64>, voters: usize) -> Option<u64> {
    clocks.insert(0, own_ms);
    let agreeing = |time: u64| clocks.iter().filter(|other| other.abs_diff(time) <= TOLERANCE_MS).count();
    clocks.iter().copied().find(|time| agreeing(*time) > voters / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_wrong_clock_decides_nothing() {
        assert_eq!(agreed(1000, vec![1200, 900_000], 3), Some(1000));
        assert_eq!(agreed(900_000, vec![1200, 1000], 3), Some(1200));
        assert_eq!(agreed(900_000, vec![1200], 3), None);
        assert_eq!(agreed(900_000, Vec::new(), 1), Some(900_000));
    }
}
