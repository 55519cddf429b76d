//! Runs the simulation. `GOSSAMER_SEEDS=0..5000` takes other seeds, and `GOSSAMER_SEEDS=7..8` prints the whole trace of one.

use std::ops::Range;
use std::sync::Mutex;
use std::thread;

use gossamer_laptops::{Outcome, Violation, run_seed};
use gossamer_pair::known_bug::KnownBug;

/// `./test --long` names more.
const QUICK_SEEDS: Range<u64> = 0..50;
const MAX_REPORTED_SEEDS: usize = 20;

#[cfg(test)]
fn choose_seeds() -> Range<u64> {
    let Ok(text) = std::env::var("GOSSAMER_SEEDS") else { return QUICK_SEEDS };
    let range = text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    range.filter(|range| !range.is_empty()).expect("GOSSAMER_SEEDS is a range such as 0..200")
}

/// The content that breaks invariant 1, 5 or 6.
fn find_victim(violation: &Violation) -> Option<&str> {
    match violation {
        Violation::Lost(content)
        | Violation::Removed(content)
        | Violation::Displaced(content)
        | Violation::Repository(content) => Some(content),
        _ => None,
    }
}

/// With the story of a lost content.
fn explain(seed: u64, violation: &Violation, trace: &[String]) -> String {
    let tells = |line: &&String| find_victim(violation).is_some_and(|content| line.contains(content));
    let story: String = trace.iter().filter(tells).map(|line| format!("\n  {line}")).collect();
    format!("seed {seed}: {violation}{story}")
}

#[test]
fn seeds_pass() {
    let prints_trace = choose_seeds().count() == 1;
    let seeds = Mutex::new(choose_seeds());
    let failures = Mutex::new(Vec::new());
    let take_seed =
        || seeds.lock().unwrap().next().filter(|_| failures.lock().unwrap().len() < MAX_REPORTED_SEEDS);
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().unwrap().get().min(8) {
            scope.spawn(|| {
                while let Some(seed) = take_seed() {
                    let Outcome { result, trace } = run_seed(seed, None);
                    if prints_trace {
                        println!("{}", trace.join("\n"));
                    }
                    if let Err(violation) = result {
                        failures.lock().unwrap().push(explain(seed, &violation, &trace));
                    }
                }
            });
        }
    });
    let failures = failures.into_inner().unwrap();
    assert!(failures.is_empty(), "{}\nGOSSAMER_SEEDS=7..8 prints the trace of seed 7", failures.join("\n"));
}

#[test]
fn a_seed_repeats_exactly() {
    for seed in choose_seeds().step_by(19) {
        let first = run_seed(seed, None);
        let second = run_seed(seed, None);
        let difference = first.trace.iter().zip(&second.trace).find(|(one, other)| one != other);
        assert!(first == second, "seed {seed} differs at {difference:?}");
    }
}

/// Only invariants 1, 5 and 6 count, and only in a seed that passes without the bug.
#[test]
fn known_bugs_lose_content() {
    let finds = |seed: u64, bug: KnownBug| {
        run_seed(seed, Some(bug)).result.is_err_and(|violation| find_victim(&violation).is_some())
            && run_seed(seed, None).result.is_ok()
    };
    let is_missed = |bug: &KnownBug| {
        use KnownBug::{PruningUnannounced, ReadingIsAChange, RepositoryUnrecognized, StoredStateWins};
        let seed = match bug {
            // Only these seeds have a git repository.
            RepositoryUnrecognized | ReadingIsAChange | StoredStateWins | PruningUnannounced => {
                (7..20_000).step_by(10).find(|seed| finds(*seed, *bug))
            }
            _ => (0..2000).find(|seed| finds(*seed, *bug)),
        };
        println!("{bug:?} is found by seed {seed:?}");
        seed.is_none()
    };
    let missed: Vec<_> = KnownBug::ALL.into_iter().filter(is_missed).collect();
    assert_eq!(missed, []);
}
