//! Speeds, in the form of `gossamer bench --json`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// What a program that puts load on a store prints.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Report {
    /// Size of each file in bytes.
    pub size: u64,
    /// Number of files.
    pub count: u64,
    /// Number of files at a time.
    pub concurrency: u64,
    /// How fast the files were stored.
    pub put: Figures,
    /// How fast the files were fetched.
    pub get: Figures,
}

/// How fast all files were stored, or fetched.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Figures {
    /// Megabytes (not mebibytes) per second.
    pub mb_per_s: f64,
    /// Files per second.
    pub ops_per_s: f64,
    /// The median time for a file.
    pub p50_ms: f64,
    /// The 99th percentile of the time for a file.
    pub p99_ms: f64,
}

impl Figures {
    /// Computes the figures. `took` has the time of each file, and at least one entry; `elapsed` is the time for all of them.
    pub fn of(mut took: Vec<Duration>, size: u64, elapsed: Duration) -> Self {
        took.sort_unstable();
        let ms = |part: usize| took[(took.len() * part / 100).min(took.len() - 1)].as_secs_f64() * 1e3;
        let ops_per_s = took.len() as f64 / elapsed.as_secs_f64();
        Figures { mb_per_s: ops_per_s * size as f64 / 1e6, ops_per_s, p50_ms: ms(50), p99_ms: ms(99) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_hundred_files() {
        let took = (1..=100).rev().map(Duration::from_millis).collect();
        let figures = Figures::of(took, 2_000_000, Duration::from_secs(4));
        assert_eq!((figures.ops_per_s, figures.mb_per_s), (25.0, 50.0));
        assert_eq!((figures.p50_ms, figures.p99_ms), (51.0, 100.0));
    }
}
