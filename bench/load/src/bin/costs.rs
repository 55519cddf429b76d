//! Measures what Gossamer's processes and the disk do for each file, compared with the least possible. `bench/costs` runs it.

use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use gossamer_load::command::{Then, output, sampled};
use gossamer_load::figures::Report;
use gossamer_load::processors;
use serde::Deserialize;

/// Files of one size, `concurrency` of them at a time.
struct Workload {
    title: &'static str,
    size: u64,
    count: u64,
    concurrency: u64,
    /// The unit for which processor time is given.
    unit: &'static str,
    /// Number of files in one unit.
    files: f64,
    /// The best possible values, for put and then for get: seconds of processor time for a unit, and bytes written for each byte of each
    /// copy.
    best: [(f64, f64); 2],
}

const WORKLOADS: [Workload; 3] = [
    Workload {
        title: "64 MiB",
        size: 64 << 20,
        count: 32,
        concurrency: 2,
        unit: "GiB",
        files: 16.0,
        best: [(3.2, 1.0), (0.59, 0.0)],
    },
    Workload {
        title: "1 MiB",
        size: 1 << 20,
        count: 800,
        concurrency: 8,
        unit: "GiB",
        files: 1024.0,
        best: [(3.2, 1.0), (0.59, 0.0)],
    },
    Workload {
        title: "4 KiB",
        size: 4 << 10,
        count: 20_000,
        concurrency: 32,
        unit: "1000 files",
        files: 1000.0,
        best: [(0.2, 2.0), (0.1, 0.0)],
    },
];

/// Number of nodes, and so of copies.
const NODES: f64 = 3.0;
/// Time between two samples.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

/// A line of `gossamer nodes --json`.
#[derive(Deserialize)]
struct Node {
    role: String,
    pid: u32,
}

/// The resources that have been used so far.
struct Sample {
    /// Seconds of processor time: queue server, leader, all others, client.
    processors: [f64; 4],
    written_bytes: f64,
    /// Flushes of the disk: every fdatasync ends with one.
    flushes: f64,
}

fn main() -> Result<()> {
    let scratch = std::env::args().nth(1).context("costs FOLDER: on the disk that is measured")?;
    let disk = disk_of(Path::new(&scratch))?;
    println!(
        "| | counted by | queue server | leader | each other node | client | all | at best | fdatasyncs a file | written for a byte of each copy | at best |"
    );
    println!("|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|");
    for load in &WORKLOADS {
        measure(load, &scratch, &disk)?;
    }
    Ok(())
}

/// The name of the device that a folder is on, as in /proc/diskstats.
fn disk_of(folder: &Path) -> Result<String> {
    let found = output(Command::new("findmnt").args(["-no", "SOURCE", "-T"]).arg(folder))?;
    Ok(found.rsplit('/').next().unwrap_or_default().to_owned())
}

fn measure(load: &Workload, scratch: &str, disk: &str) -> Result<()> {
    output(&mut Command::new("sync"))?;
    let access = output(Command::new("bench/peers").args(["up", "gossamer"]))?;
    let nodes = output(Command::new(program()).args(["nodes", "--json"]).env("GOSSAMER_QUEUE", &access))?;
    let nodes = nodes.lines().map(serde_json::from_str).collect::<Result<Vec<Node>, _>>()?;
    let role = |leads: bool| nodes.iter().filter(move |node| (node.role == "leader") == leads);
    // The queue server is the first process that is started.
    let started = fs::read_to_string(Path::new(scratch).join("processes"))?;
    let queue = started.lines().next().context("nothing was started")?.parse()?;
    let [leader, others] = [true, false].map(|leads| role(leads).map(|node| node.pid).collect::<Vec<_>>());

    let mut client = Command::new(program());
    client.args(["bench", "--json", "-q"]).env("GOSSAMER_QUEUE", &access);
    let Workload { size, count, concurrency, .. } = load;
    client.args([format!("--size={size}"), format!("--count={count}")]);
    client.arg(format!("--concurrency={concurrency}"));
    let sample = |client: u32| Sample::take([&[queue], &leader, &others, &[client]], disk);
    let (said, samples) = sampled(&mut client, Then::Ends, SAMPLE_INTERVAL, sample)?;
    output(Command::new("bench/peers").arg("down"))?;
    show(load, &serde_json::from_str(&said)?, &samples)
}

fn show(load: &Workload, report: &Report, samples: &[(Duration, Sample)]) -> Result<()> {
    let mut from = &samples.first().context("it was over too soon")?.1;
    let took = [report.put, report.get].map(|figures| load.count as f64 / figures.ops_per_s);
    let until = [took[0], took[0] + took[1]].map(Duration::from_secs_f64);
    for ((action, until), best) in ["put", "get"].into_iter().zip(until).zip(load.best) {
        let to = samples.iter().rfind(|(at, _)| *at <= until).map_or(from, |(_, sample)| sample);
        let part = load.files / load.count as f64;
        let used = |group: usize| (to.processors[group] - from.processors[group]) * part;
        let all: f64 = (0..4).map(used).sum();
        let seconds = [used(0), used(1), used(2) / (NODES - 1.0), used(3), all, best.0];
        let seconds = seconds.map(|seconds| format!("{seconds:.3} s")).join(" | ");
        let flushes = (to.flushes - from.flushes) / load.count as f64;
        let copies = (load.size * load.count) as f64 * NODES;
        let written = (to.written_bytes - from.written_bytes) / copies;
        let (title, unit) = (load.title, load.unit);
        println!("| {action} {title} | {unit} | {seconds} | {flushes:.2} | {written:.1} | {:.0} |", best.1);
        from = to;
    }
    Ok(())
}

impl Sample {
    fn take(groups: [&[u32]; 4], disk: &str) -> Result<Self> {
        let used = |group: &[u32]| group.iter().map(|process| processors::of_process(*process)).sum();
        let stats = fs::read_to_string("/proc/diskstats")?;
        let fields = stats.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let line = fields.into_iter().find(|fields| fields.get(2) == Some(&disk));
        let line = line.with_context(|| format!("no disk {disk} in /proc/diskstats"))?;
        let field = |at: usize| line.get(at).and_then(|value| value.parse().ok()).unwrap_or(0.0);
        Ok(Sample {
            processors: groups.map(used),
            // These are sectors of 512 bytes, whatever the disk's sector size is.
            written_bytes: field(9) * 512.0,
            flushes: field(18),
        })
    }
}

/// The program that is measured, which `bench/peers` also starts.
fn program() -> OsString {
    std::env::var_os("GOSSAMER").unwrap_or_else(|| "gossamer".into())
}
