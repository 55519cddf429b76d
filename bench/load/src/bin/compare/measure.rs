//! Measures one system at one kind of work.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use gossamer_load::command::{Then, output, sampled};
use gossamer_load::content::{Noise, PIECE_BYTES};
use gossamer_load::figures::{Figures, Report};
use gossamer_load::load::Load;
use gossamer_load::processors;
use gossamer_load::warm::WarmMemory;

use crate::system::{System, gossamer, peers};
use crate::work::{Figure, Work};
use crate::{Arguments, cached, folder};

/// Time between two samples of the processor time of all processes. Each sample takes about a millisecond.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// Copies that each store keeps of a file.
const COPIES: u64 = 3;
/// Approximate memory that the processes of a store need in addition to the files.
const PROCESS_BYTES: u64 = 512 << 20;

/// If a measurement reads more than this from the disk, the user is told. The programs themselves take less.
const MAX_UNMENTIONED_READ_BYTES: u64 = 64 << 20;

/// Starts an empty system, measures it at the work, and stops it. Nothing else runs meanwhile.
pub(crate) fn measure(arguments: &Arguments, work: Work, system: System) -> Result<Vec<(Figure, f64)>> {
    // Writes that other systems have left to the disk must not count for this one.
    output(&mut Command::new("sync"))?;
    let (load, scratch) = (work.load(arguments.quick), &arguments.scratch);
    let needed = COPIES * load.size * load.count + PROCESS_BYTES;
    let warm = || arguments.memory.then(|| WarmMemory::new(scratch, needed)).transpose();
    if matches!(system, System::Limit | System::EncryptedLimit) {
        let _warm = warm()?;
        return figures(work, limit(system, load).current_dir(scratch));
    }
    let build = arguments.build(system);
    let program = build.map(|build| ("GOSSAMER", build));
    let mut up = Command::new("bench/peers");
    up.env("MACHINES", if arguments.one_machine { "1" } else { "3" }).env("KEEP", arguments.keep_of(system));
    let kind = match system {
        System::EncryptedEtcd => Some("encrypted"),
        _ if work.is_by_s3() => build.map(|_| "s3"),
        _ => arguments.chunks_of(system),
    };
    let access = output(up.args(["up", system.id()]).args(kind).envs(program))?;
    let _warm = warm()?;
    let measured = match (work, build) {
        (Work::Folder, _) => folder::measure(build, &access, scratch, load.count)?,
        (Work::Process, Some(build)) => processes(build, &access, scratch, load)?,
        _ => {
            let mut client = client(system, build.filter(|_| !work.is_by_s3()), &access, load);
            if work == Work::Overwrite {
                // Each run has the same names, and other content.
                output(&mut client)?;
            }
            if arguments.keep_cached && load.size >= PIECE_BYTES {
                cached::while_locked(&arguments.stored, || figures(work, &mut client))?
            } else {
                figures(work, &mut client)?
            }
        }
    };
    peers(&["down"])?;
    Ok(measured)
}

/// The program that measures one of the limits.
fn limit(system: System, load: Load) -> Command {
    let mut limit = Command::new("limit");
    limit.arg(format!("--count={}", load.size * load.count / PIECE_BYTES));
    limit.args((system == System::EncryptedLimit).then_some("--encrypt"));
    limit
}

/// The program that puts the load on a system: `gossamer bench` of `build`, or else a client for the system's protocol. All of them print
/// the same format.
fn client(system: System, build: Option<&Path>, access: &str, load: Load) -> Command {
    let mut client = match build {
        Some(build) => gossamer(build, access),
        None if matches!(system, System::Etcd | System::EncryptedEtcd) => Command::new("etcdload"),
        None => Command::new("s3load"),
    };
    if build.is_some() {
        client.args(["bench", "--json", "-q"]);
    } else {
        client.args(access.split(' '));
    }
    let Load { size, count, concurrency } = load;
    let options = [("--size", size), ("--count", count), ("--concurrency", concurrency)];
    client.args(options.map(|(option, value)| format!("{option}={value}")));
    client
}

/// Stores each file with a process of its own, one after the other, and returns the median time.
fn processes(build: &Path, access: &str, scratch: &Path, load: Load) -> Result<Vec<(Figure, f64)>> {
    let (noise, file) = (Noise::new(), scratch.join("file"));
    let (mut took, began) = (Vec::new(), Instant::now());
    for number in 0..load.count {
        fs::write(&file, noise.file(number, load.size).concat())?;
        let mut put = gossamer(build, access);
        put.args(["put", "-q"]).arg(&file).arg(format!("bench/processes/{number}"));
        let began = Instant::now();
        output(&mut put)?;
        took.push(began.elapsed());
    }
    let figures = Figures::of(took, load.size, began.elapsed());
    Ok(vec![(Figure::Put, Work::Process.speed(&figures))])
}

/// The bytes that this machine has read from its disks since it started; 0 if that is not known.
fn read_from_disks() -> u64 {
    let counters = fs::read_to_string("/proc/vmstat").unwrap_or_default();
    let kib = counters.lines().find_map(|line| line.strip_prefix("pgpgin ")?.parse::<u64>().ok());
    kib.unwrap_or(0) << 10
}

fn figures(work: Work, command: &mut Command) -> Result<Vec<(Figure, f64)>> {
    let read_before = read_from_disks();
    // `gossamer bench` goes on to remove its files, which for a million takes longer than the measurement.
    let then = if work == Work::Million { Then::IsKilled } else { Then::Ends };
    let (said, samples) = sampled(command, then, SAMPLE_INTERVAL, |_| processors::of_group())?;
    let report: Report = serde_json::from_str(&said).with_context(|| format!("{command:?}: {said}"))?;
    let read = read_from_disks().saturating_sub(read_before);
    if read > MAX_UNMENTIONED_READ_BYTES {
        // Some virtual machines drop pages from the cache within seconds. The limit's file is too fresh for that.
        eprintln!(
            "{} MiB were read from the disk, so the next figure for gets is not that of the page cache; see --keep-cached",
            read >> 20
        );
    }
    let (_, before) = samples.first().context("it was over too soon")?;
    // All files are stored before the first one is fetched.
    let stored = Duration::from_secs_f64(report.count as f64 / report.put.ops_per_s);
    let after = samples.iter().rfind(|(at, _)| *at <= stored).map_or(before, |(_, used)| used);
    let figure = |figure| match figure {
        Figure::Put => work.speed(&report.put),
        Figure::Get => work.speed(&report.get),
        Figure::Processors => (after - before) / work.amount(&report),
    };
    Ok(work.figures().iter().map(|&of| (of, figure(of))).collect())
}
