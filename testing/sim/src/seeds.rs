//! Runs many seeds, each in a process of its own, so that no run can disturb another and one that hangs can be killed.

use std::io::Read;
use std::ops::Range;
use std::process::{Child, Command, ExitCode, ExitStatus, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use gossamer_sim::coverage::{Coverage, PARITY_EVENTS, REQUIRED_EVENTS, TWO_MACHINE_EVENTS};
use gossamer_sim::run::Outcome;
use gossamer_sim::setup::{PARITY_SEEDS, TWO_MACHINE_SEEDS};
use gossamer_world::known_bug::KnownBug;

/// Time limit for one seed; beyond it the seed has failed.
const SEED_TIMEOUT: Duration = Duration::from_secs(300);
/// With at least this many seeds, every event on the coverage list must have happened at least once.
const COVERING_SEEDS: u64 = 100;
/// Large buffers are allocated and freed all the time. So a run keeps its memory, in one heap of huge pages.
const MALLOC_TUNABLES: &str = "glibc.malloc.mmap_threshold=33554432:glibc.malloc.trim_threshold=1000000000:\
    glibc.malloc.top_pad=67108864:glibc.malloc.arena_max=1:glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=500";

/// The corresponding seeds whose clusters have two machines.
pub(crate) fn of_two_machines(seeds: Range<u64>) -> Range<u64> {
    seeds.start.saturating_add(TWO_MACHINE_SEEDS)..seeds.end.saturating_add(TWO_MACHINE_SEEDS)
}

/// The corresponding seeds whose clusters have parity.
pub(crate) fn with_parity(seeds: Range<u64>) -> Range<u64> {
    seeds.start.saturating_add(PARITY_SEEDS)..seeds.end.saturating_add(PARITY_SEEDS)
}

/// Runs the seeds and prints their combined results.
pub(crate) fn run(seeds: Range<u64>, jobs: Option<usize>) -> Result<ExitCode> {
    let (next, totals) = (AtomicU64::new(seeds.start), Mutex::new(Totals::default()));
    let jobs = jobs.unwrap_or_else(|| thread::available_parallelism().map_or(1, usize::from));
    let began = Instant::now();
    thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    let ended = run_one(seed, None);
                    totals.lock().expect("nothing panics while holding it").add(seed, ended);
                }
            });
        }
    });
    let totals = totals.into_inner().expect("nothing panics while holding it");
    totals.print(began.elapsed());
    let enough = seeds.end - seeds.start >= COVERING_SEEDS;
    let required = match seeds.start {
        ..TWO_MACHINE_SEEDS => REQUIRED_EVENTS,
        TWO_MACHINE_SEEDS..PARITY_SEEDS => TWO_MACHINE_EVENTS,
        PARITY_SEEDS.. => PARITY_EVENTS,
    };
    let missing = if enough { totals.coverage.missing(required) } else { Vec::new() };
    for what in &missing {
        eprintln!("never happened: {what}");
    }
    let passed_all = totals.failures.is_empty() && missing.is_empty();
    Ok(if passed_all { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Runs one seed in a process of its own. An error contains the output of that process.
pub(crate) fn run_one(seed: u64, bug: Option<KnownBug>) -> Result<Outcome> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["seed", &seed.to_string(), "--json"]).env_remove("RUST_LOG").env("RUST_BACKTRACE", "0");
    command.env("GLIBC_TUNABLES", MALLOC_TUNABLES);
    if let Some(bug) = bug {
        command.args(["--bug", &format!("{bug:?}")]);
    }
    let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let (ended, stdout, stderr) = finish(child)?;
    // A process that was killed by a signal may have printed nothing.
    serde_json::from_str(&stdout).map_err(|_| anyhow::anyhow!("{} ({ended})", stderr.trim()))
}

/// Waits for a process and returns its exit status and output; kills it if it takes too long.
fn finish(mut child: Child) -> Result<(ExitStatus, String, String)> {
    let (mut out, mut err) = (child.stdout.take(), child.stderr.take());
    let reading = thread::spawn(move || {
        let mut text = String::new();
        err.as_mut().map(|err| err.read_to_string(&mut text));
        text
    });
    let printing = thread::spawn(move || {
        let mut text = String::new();
        out.as_mut().map(|out| out.read_to_string(&mut text));
        text
    });
    let until = Instant::now() + SEED_TIMEOUT;
    let ended = loop {
        if let Some(ended) = child.try_wait()? {
            break ended;
        }
        if Instant::now() > until {
            child.kill()?;
            child.wait()?;
            anyhow::bail!("did not end within {SEED_TIMEOUT:?}");
        }
        thread::sleep(Duration::from_millis(5));
    };
    let stderr = reading.join().ok().context("what it said cannot be read")?;
    let stdout = printing.join().ok().context("what it printed cannot be read")?;
    Ok((ended, stdout, stderr))
}

/// The combined results of all runs.
#[derive(Default)]
struct Totals {
    passed: u64,
    answered: usize,
    failed: usize,
    unknown: usize,
    despite: usize,
    faults: usize,
    simulated: Duration,
    coverage: Coverage,
    failures: Vec<u64>,
}

impl Totals {
    fn add(&mut self, seed: u64, ended: Result<Outcome>) {
        match ended {
            Ok(outcome) => {
                self.passed += 1;
                self.answered += outcome.answered;
                self.failed += outcome.failed;
                self.unknown += outcome.unknown;
                self.despite += outcome.despite;
                self.faults += outcome.faults;
                self.simulated += outcome.simulated;
                self.coverage.add(&outcome.coverage);
            }
            Err(error) => {
                eprintln!("seed {seed} FAILED: {error:#}");
                self.failures.push(seed);
            }
        }
    }

    fn print(&self, took: Duration) {
        println!("seeds            {} passed, {} failed", self.passed, self.failures.len());
        println!(
            "simulated        {:.2} hours in {:.0} s",
            self.simulated.as_secs_f64() / 3600.0,
            took.as_secs_f64()
        );
        println!("answered         {} ({} of them while something was broken)", self.answered, self.despite);
        println!("failed           {}", self.failed);
        println!("unknown          {}", self.unknown);
        println!("faults           {}", self.faults);
        for (what, count) in &self.coverage.0 {
            println!("  {count:>8}  {what}");
        }
        for seed in &self.failures {
            println!("again: RUST_LOG=info,turmoil=warn gossamer-sim seed {seed}");
        }
    }
}
