//! Makes the broker pause while file traffic needs the CPU.
//!
//! A message costs a wake-up and several system calls for each subscriber, and a low priority does not prevent that: a thread that sleeps
//! most of the time runs soon after it is woken. Messages that gather during a pause share these costs.
//!
//! # Invariants
//! - The broker pauses only if the rest of its process is busy and there are too few cores. No message is delayed if there is only topic
//!   traffic, or if the machine has idle cores.
//! - It pauses only when it has nothing left to do, and for at most [`MAX_PAUSE`].
//!
//! # What it does not guarantee
//! - Pauses need the `/proc` of Linux. On other systems the broker never pauses.

use std::fs;
use std::time::{Duration, Instant};

/// Longest pause, and so the longest delay of a message at each broker.
const MAX_PAUSE: Duration = Duration::from_millis(30);
/// The length of a pause, as a multiple of the broker's working time between two pauses. This leaves the broker 1 % of a core.
const PAUSE_FACTOR: u32 = 100;
/// Shortest time over which the load is measured.
const MIN_SAMPLE_PERIOD: Duration = Duration::from_millis(100);
/// The load is measured after at least this many rounds of work, so that an idle broker seldom measures it.
const MIN_SAMPLE_ROUNDS: u32 = 8;
/// Unit of the times in `/proc/self/stat`.
const TICK: Duration = Duration::from_millis(10);

/// Decides about the pauses of one thread.
#[derive(Default)]
pub(super) struct Pauses {
    /// The beginning of the current period; `None` until the first one, or if the system does not tell the times.
    before: Option<CpuTimes>,
    /// Rounds of work in that period.
    rounds: u32,
    pause: Duration,
}

impl Pauses {
    /// Called on the broker's thread whenever it has done all of its work. Returns how long it should sleep before it looks for more.
    pub(super) fn next(&mut self) -> Duration {
        self.rounds = self.rounds.saturating_add(1);
        if self.rounds >= MIN_SAMPLE_ROUNDS
            && self.before.is_none_or(|before| before.at.elapsed() >= MIN_SAMPLE_PERIOD)
        {
            let now = CpuTimes::now();
            let both = self.before.zip(now);
            self.pause = both.map_or(Duration::ZERO, |(before, now)| pause(before, now, self.rounds));
            (self.before, self.rounds) = (now, 0);
        }
        self.pause
    }
}

/// A sample of the cumulative CPU times.
#[derive(Clone, Copy, Debug)]
struct CpuTimes {
    at: Instant,
    /// Processor time of this thread.
    ran: Duration,
    /// How long this thread has waited for a core.
    waited: Duration,
    /// Processor time of all threads of the process. It is up to two [`TICK`]s too low.
    process: Duration,
}

impl CpuTimes {
    fn now() -> Option<Self> {
        let thread = fs::read_to_string("/proc/thread-self/schedstat").ok()?;
        Self::parse(Instant::now(), &thread, &fs::read_to_string("/proc/self/stat").ok()?)
    }

    fn parse(at: Instant, thread: &str, process: &str) -> Option<Self> {
        let mut thread = thread.split(' ').map(|nanoseconds| nanoseconds.parse().map(Duration::from_nanos));
        let (ran, waited) = (thread.next()?.ok()?, thread.next()?.ok()?);
        // The name of the program may contain anything. User time and system time are the 12th and 13th field after it.
        let mut ticks = process.rsplit_once(") ")?.1.split(' ').skip(11).map(str::parse::<u64>);
        let ticks = ticks.next()?.ok()?.checked_add(ticks.next()?.ok()?)?;
        let process = Duration::from_millis(ticks.checked_mul(TICK.as_millis() as u64)?);
        Some(CpuTimes { at, ran, waited, process })
    }
}

/// The pause after each round of work, assuming that the next period is like the one from `before` to `now`, which had `rounds` rounds.
fn pause(before: CpuTimes, now: CpuTimes, rounds: u32) -> Duration {
    let (ran, waited) = (now.ran.saturating_sub(before.ran), now.waited.saturating_sub(before.waited));
    let others = now.process.saturating_sub(before.process).saturating_sub(ran);
    let (is_busy, cores_are_short) = (others > (now.at - before.at) / 5, waited > ran);
    if is_busy && cores_are_short { (ran * PAUSE_FACTOR / rounds).min(MAX_PAUSE) } else { Duration::ZERO }
}

// The rounding error of the ticks alone must not make a process look busy.
const _: () = assert!(2 * TICK.as_millis() <= MIN_SAMPLE_PERIOD.as_millis() / 5);

#[cfg(test)]
mod tests {
    use super::*;

    /// The pause in ms after a second with a thousand rounds. The arguments are in ms: how long the broker ran, how long it waited for a
    /// core, and how long the other threads ran.
    fn pause_after(ran: u64, waited: u64, others: u64) -> u128 {
        let (zero, ms) = (Duration::ZERO, Duration::from_millis);
        let before = CpuTimes { at: Instant::now(), ran: zero, waited: zero, process: zero };
        let now = CpuTimes {
            at: before.at + ms(1000),
            ran: ms(ran),
            waited: ms(waited),
            process: ms(ran + others),
        };
        pause(before, now, 1000).as_millis()
    }

    #[test]
    fn only_for_files_that_lack_a_core() {
        assert_eq!(pause_after(100, 200, 500), 10);
        assert_eq!(pause_after(500, 600, 500), MAX_PAUSE.as_millis());
        assert_eq!(pause_after(100, 10, 4000), 0, "cores are idle");
        assert_eq!(pause_after(500, 600, 20), 0, "other programs take the cores");
    }

    #[test]
    fn reads_the_times() {
        let process = "77 (a) b) S 1 77 77 0 -1 4194304 900 0 3 0 120 35 7 7 20 0 9 0 5000\n";
        let times = CpuTimes::parse(Instant::now(), "2000000 500 12\n", process).unwrap();
        assert_eq!([times.ran, times.waited], [2_000_000, 500].map(Duration::from_nanos));
        assert_eq!(times.process, Duration::from_millis(1550));
        for cut in 0..process.find(" 35").unwrap() {
            assert!(CpuTimes::parse(Instant::now(), "1 2 3\n", &process[..cut]).is_none(), "{cut}");
        }
        assert!(CpuTimes::parse(Instant::now(), "", process).is_none());
        assert_eq!(CpuTimes::now().is_some(), fs::exists("/proc/thread-self/schedstat").unwrap());
    }
}
