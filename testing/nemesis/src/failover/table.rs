//! The costs of the faults as a readable table.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::{Cost, Fault};

/// Limit for the 99th percentile of the pause in writes when the leader's process ends, milliseconds. For disks that sync within 5 ms.
pub const MAX_LEADER_EXIT_PAUSE_MS: f64 = 100.0;

/// The cost of one kind of fault, all times in milliseconds. A leader that is told to stop still answers the first requests after that, so
/// its row has the longest time without an answer instead of the time until the first one.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// The kind of fault.
    pub fault: Fault,
    /// How many times it was injected.
    pub times: usize,
    /// Time until the first write that began after the fault was acknowledged: median, 99th percentile, maximum.
    pub write: [f64; 3],
    /// Time until the first read that began after the fault was answered: median, 99th percentile, maximum.
    pub read: [f64; 3],
    /// The longest time without an acknowledged write, over all these faults.
    pub write_silence: f64,
    /// The longest time without an answered read, over all these faults.
    pub read_silence: f64,
    /// Requests that failed.
    pub failed: usize,
}

/// One row for each kind of fault.
pub fn rows(costs: &[Cost]) -> Vec<Row> {
    let mut kinds: BTreeMap<Fault, Vec<&Cost>> = BTreeMap::new();
    for cost in costs {
        kinds.entry(cost.fault).or_default().push(cost);
    }
    let longest = |of: &[&Cost], part: fn(&Cost) -> f64| of.iter().map(|cost| part(cost)).fold(0.0, f64::max);
    let pauses = |cost: &Cost| match cost.fault {
        Fault::LeaderStopped => (cost.write_silence_ms, cost.read_silence_ms),
        _ => (cost.write_ms, cost.read_ms),
    };
    let row = |(fault, of): (Fault, Vec<&Cost>)| Row {
        fault,
        times: of.len(),
        write: percentiles(of.iter().map(|cost| pauses(cost).0).collect()),
        read: percentiles(of.iter().map(|cost| pauses(cost).1).collect()),
        write_silence: longest(&of, |cost| cost.write_silence_ms),
        read_silence: longest(&of, |cost| cost.read_silence_ms),
        failed: of.iter().map(|cost| cost.failed).sum(),
    };
    kinds.into_iter().map(row).collect()
}

/// Median, 99th percentile and maximum, by the nearest rank.
fn percentiles(mut of: Vec<f64>) -> [f64; 3] {
    of.sort_by(f64::total_cmp);
    let rank = |share: f64| of[((of.len() as f64 * share).ceil() as usize).clamp(1, of.len()) - 1];
    [rank(0.5), rank(0.99), rank(1.0)]
}

impl Row {
    /// The promised limits that this row exceeds.
    pub fn missed(&self) -> Vec<String> {
        let [_, p99, _] = self.write;
        let mut missed = Vec::new();
        let mut check = |what: &str, is: f64, goal: f64| {
            if is > goal {
                missed.push(format!("{:?}: {what} {is:.0} > {goal:.0}", self.fault));
            }
        };
        match self.fault {
            Fault::LeaderKilled | Fault::LeaderStopped => {
                check("write p99, ms", p99, MAX_LEADER_EXIT_PAUSE_MS)
            }
            Fault::LeaderPaused | Fault::LeaderMute | Fault::LeaderDeaf => {
                check("write p99, ms", p99, 2000.0)
            }
            Fault::FollowerKilled | Fault::QueueKilled => {
                check("longest time without a write, ms", self.write_silence, 500.0);
                check("longest time without a read, ms", self.read_silence, 500.0);
                check("failed requests", self.failed as f64, 0.0);
            }
        }
        missed
    }
}

/// The header of the table.
pub const HEADER: &str = "\
fault            times | write p50  p99   max | read p50  p99   max | silence: write  read | failed";

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Row { times, write, read, write_silence, read_silence, failed, .. } = self;
        let fault = format!("{:?}", self.fault);
        write!(f, "{fault:<16} {times:>5} | {:>9.0} {:>4.0} {:>5.0}", write[0], write[1], write[2])?;
        write!(f, " | {:>8.0} {:>4.0} {:>5.0}", read[0], read[1], read[2])?;
        write!(f, " | {write_silence:>14.0} {read_silence:>5.0} | {failed:>6}")
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Cost { fault, write_ms, read_ms, write_silence_ms, read_silence_ms, slowest_ms, failed, .. } =
            self;
        write!(
            f,
            "{fault:?}: write {write_ms:.0} ms, read {read_ms:.0} ms; silence {write_silence_ms:.0}/{read_silence_ms:.0}"
        )?;
        write!(f, ", slowest {slowest_ms:.0}, failed {failed}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With a hundred values, the 99th percentile is the second largest; with ten, the largest.
    #[test]
    fn nearest_rank() {
        assert_eq!(percentiles((1..=100).map(f64::from).collect()), [50.0, 99.0, 100.0]);
        assert_eq!(percentiles((1..=10).map(f64::from).collect()), [5.0, 10.0, 10.0]);
    }
}
