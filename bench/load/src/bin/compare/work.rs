//! The kinds of work that the systems do, and what is measured of each.

use clap::ValueEnum;
use gossamer_load::figures::{Figures, Report};
use gossamer_load::load::Load;

use crate::system::System;

/// One kind of work: storing files, and fetching them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Work {
    /// Files of 64 MiB
    Large,
    /// Files of 1 MiB
    Medium,
    /// Files of 4 KiB
    Small,
    /// Files of 4 KiB, one after the other
    Alone,
    /// Files of 4 KiB, each stored by a process of its own
    Process,
    /// A folder of small files
    Folder,
    /// A million files of 1 KiB without a pause, which takes minutes; in the first three rounds
    Million,
    /// Files of 64 MiB, by S3 in all stores
    S3Large,
    /// Files of 1 MiB, by S3 in all stores
    S3Medium,
    /// Files of 4 KiB, by S3 in all stores
    S3Small,
    /// Files of 4 KiB with new content over existing names, by S3 in all stores
    Overwrite,
}

/// What is measured for a kind of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Figure {
    /// How fast files are stored.
    Put,
    /// How fast files are fetched.
    Get,
    /// How much processor time it takes to store files.
    Processors,
}

/// Number of files in the folder.
const FOLDER_FILES: u64 = 20_000;
/// Number of rounds in which a million files are stored. A few are enough: each run is long enough to average out disturbances.
const MILLION_ROUNDS: usize = 3;

impl Work {
    pub(crate) const ALL: [Work; 11] = [
        Work::Large,
        Work::Medium,
        Work::Small,
        Work::Alone,
        Work::Process,
        Work::Folder,
        Work::Million,
        Work::S3Large,
        Work::S3Medium,
        Work::S3Small,
        Work::Overwrite,
    ];

    /// Whether this work uses the same S3 client for all systems, including Gossamer.
    pub(crate) fn is_by_s3(self) -> bool {
        matches!(self, Work::S3Large | Work::S3Medium | Work::S3Small | Work::Overwrite)
    }

    /// The systems that are made for this work. The machine's limit takes part only where bytes per second matter, not requests.
    pub(crate) fn systems(self) -> &'static [System] {
        use System::{
            EncryptedEtcd, EncryptedLimit, Etcd, Garage, Gossamer, Limit, Minio, NoUndo, Other, Plain,
            Seaweedfs,
        };
        match self {
            Work::Large | Work::Medium => {
                &[Limit, EncryptedLimit, Gossamer, Other, Plain, NoUndo, Garage, Seaweedfs]
            }
            Work::S3Large | Work::S3Medium | Work::S3Small | Work::Overwrite => {
                &[Gossamer, Other, NoUndo, Garage, Seaweedfs, Minio]
            }
            Work::Folder => &[Gossamer, Other, Plain, NoUndo, Garage, Seaweedfs],
            Work::Small | Work::Alone | Work::Million => {
                &[Gossamer, Other, Plain, NoUndo, Etcd, EncryptedEtcd]
            }
            Work::Process => &[Gossamer, Other, Plain, NoUndo],
        }
    }

    /// The files of this work. For the folder, only their number counts. With `quick`, there are a tenth as many.
    pub(crate) fn load(self, quick: bool) -> Load {
        let (size, count, concurrency) = match self {
            Work::Large | Work::S3Large => (64 << 20, 16, 2),
            Work::Medium | Work::S3Medium => (1 << 20, 400, 8),
            Work::Small | Work::S3Small | Work::Overwrite => (4 << 10, 5000, 32),
            Work::Alone => (4 << 10, 500, 1),
            Work::Process => (4 << 10, 100, 1),
            Work::Folder => (0, FOLDER_FILES, 1),
            // Three copies of as many files of 4 KiB, and what etcd adds to them, would need more than 16 GiB.
            Work::Million => (1 << 10, 1_000_000, 32),
        };
        Load { size, count: if quick { (count / 10).max(concurrency) } else { count }, concurrency }
    }

    /// Whether this work is done in the given round. The first is round 0.
    pub(crate) fn is_in(self, round: usize) -> bool {
        self != Work::Million || round < MILLION_ROUNDS
    }

    /// The figures that are measured for this work. Most kinds of work end too soon for an exact processor time.
    pub(crate) fn figures(self) -> &'static [Figure] {
        match self {
            Work::Large | Work::Million => &[Figure::Put, Figure::Get, Figure::Processors],
            Work::Process | Work::Overwrite => &[Figure::Put],
            _ => &[Figure::Put, Figure::Get],
        }
    }

    /// The speed that is compared for this work.
    pub(crate) fn speed(self, figures: &Figures) -> f64 {
        match self {
            Work::Large | Work::Medium | Work::S3Large | Work::S3Medium => figures.mb_per_s,
            Work::Small | Work::Folder | Work::Million | Work::S3Small | Work::Overwrite => figures.ops_per_s,
            Work::Alone | Work::Process => figures.p50_ms,
        }
    }

    /// What was stored, in the unit for which processor time is given.
    pub(crate) fn amount(self, report: &Report) -> f64 {
        match self {
            Work::Large | Work::Medium => (report.size * report.count) as f64 / f64::from(1 << 30),
            _ => report.count as f64 / 1e3,
        }
    }

    pub(crate) fn unit(self, figure: Figure) -> &'static str {
        match (self, figure) {
            (Work::Large | Work::Medium, Figure::Processors) => "s/GiB",
            (_, Figure::Processors) => "s/1000 files",
            (Work::Large | Work::Medium | Work::S3Large | Work::S3Medium, _) => "MB/s",
            (Work::Alone | Work::Process, _) => "ms",
            _ => "files/s",
        }
    }

    /// How many times as good `one` is as `other`: as fast, or with as little processor time.
    pub(crate) fn ratio(self, figure: Figure, one: f64, other: f64) -> f64 {
        let less_is_better = matches!(self, Work::Alone | Work::Process) || figure == Figure::Processors;
        if less_is_better { other / one } else { one / other }
    }

    /// A title for readers.
    pub(crate) fn title(self, figure: Figure, quick: bool) -> String {
        let Load { size, count, concurrency } = self.load(quick);
        let action = if figure == Figure::Get { "get" } else { "put" };
        let size = if size < 1 << 20 { format!("{} KiB", size >> 10) } else { format!("{} MiB", size >> 20) };
        match self {
            _ if figure == Figure::Processors => format!("processor time: {action} {size} × {count}"),
            Work::Folder => format!("{action} -r, {count} files of 1–16 KiB"),
            Work::Alone => format!("{action} {size} × {count}, one client: median"),
            Work::Process => format!("{action} {size} × {count}, a process each: median"),
            Work::Overwrite => format!("overwrite {size} × {count}, {concurrency} at a time, by S3"),
            _ if self.is_by_s3() => format!("{action} {size} × {count}, {concurrency} at a time, by S3"),
            _ => format!("{action} {size} × {count}, {concurrency} at a time"),
        }
    }
}
