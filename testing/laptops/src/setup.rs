//! What a seed decides before its first step. Each seed has few names and few kinds of faults, so that they meet often.

use std::time::Duration;

use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;

use crate::faults::Fault;

pub(crate) const LAPTOPS: [&str; 3] = ["anna", "ben", "cleo"];
/// Its disk folds case and Unicode forms, locks open files, refuses colons, and has no executable bit.
pub(crate) const WINDOWS_LAPTOP: usize = 2;

/// `d` is also a folder, and the last two are the same letter.
const LEAVES: [&str; 8] = ["a", "A", "b", "c.txt", "d", "e", "\u{e9}", "e\u{301}"];
const FOLDERS: [&str; 5] = ["d/", "d/", "D/", "d/e/", "f/"];
const REFUSED_LEAF: &str = "q:";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scenario {
    /// One user at a time edits, and the next waits until all is synced.
    Turns,
    /// All users edit at once.
    Races,
    /// They do, and things fail.
    Faults,
    /// All users work on one SQLite database, and engines are killed.
    Databases,
    /// Users do what they do not mean, and engines are killed.
    Accidents,
    /// Laptops and a mount work in one git repository, and things fail.
    Repositories,
}

#[derive(Debug)]
pub(crate) struct Setup {
    pub(crate) scenario: Scenario,
    pub(crate) faults: Vec<Fault>,
    pub(crate) leaves: Vec<&'static str>,
    /// With their slashes. The top is among them.
    pub(crate) folders: Vec<&'static str>,
    /// The resolution of the disks' clocks.
    pub(crate) tick: Duration,
    /// The most polls between two acts of users or faults.
    pub(crate) pace: u32,
    pub(crate) feed_lag: Duration,
}

impl Setup {
    pub(crate) fn draw(seed: u64, random: &mut SmallRng) -> Setup {
        let scenario = match seed % 5 {
            0 => Scenario::Turns,
            1 if seed.is_multiple_of(2) => Scenario::Databases,
            1 => Scenario::Races,
            2 if seed.is_multiple_of(2) => Scenario::Accidents,
            2 => Scenario::Repositories,
            _ => Scenario::Faults,
        };
        let fault_count = if scenario == Scenario::Faults { random.random_range(1..=6) } else { 0 };
        let leaf_count = random.random_range(2..=6);
        let folder_count = random.random_range(0..=3);
        let mut leaves: Vec<_> = LEAVES.sample(random, leaf_count).copied().collect();
        if scenario != Scenario::Turns && random.random_ratio(1, 8) {
            leaves.push(REFUSED_LEAF);
        }
        Setup {
            scenario,
            faults: Fault::ALL.sample(random, fault_count).copied().collect(),
            leaves,
            folders: FOLDERS.sample(random, folder_count).copied().chain([""]).collect(),
            tick: Duration::from_millis([4, 1000][random.random_range(0..2)]),
            pace: [10, 60, 300, 1000][random.random_range(0..4)],
            feed_lag: Duration::from_millis([0, 50, 2000][random.random_range(0..3)]),
        }
    }
}
