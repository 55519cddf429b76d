//! Flipped bits and truncated files, anywhere in the stored data of a stopped node.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use gossamer_testbed::written_length;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::cluster::{Cluster, Machine, wait};
use super::load::Workload;
use super::mounted::say;
use super::rounds;

const PARTS: [&str; 4] = ["log", "snapshots", "extents", "catalogue"];
/// Puts that a damaged node misses: more than the others keep behind a snapshot.
const MISSED_PUTS: u64 = 100;
/// After this time the node starts anyway: the others may need it, if one of them has only now found its own damage.
const LONGEST_ABSENCE: Duration = Duration::from_secs(3);

/// Wherever the damage is, on one of three nodes at a time: no client reads wrong data, nothing acknowledged is
/// lost, and the node comes back, as itself or as a new one, until three voters hold the same, complete data.
#[test]
fn anywhere() {
    let seed = 51;
    let Some(mut cluster) = Cluster::start(3, &["--snapshot-entries", "200", "--keep-entries", "50"]) else {
        return;
    };
    let mut random = SmallRng::seed_from_u64(seed);
    let mut load = Workload::start(&cluster, seed);
    load.wait_for_puts(300);
    let rounds = rounds(PARTS.len() as u32);
    for round in 0..rounds {
        let at = random.random_range(0..3);
        let before = cluster.id(at);
        let node = &mut cluster.nodes[at];
        let (pass, part) = (round as usize / PARTS.len(), round as usize % PARTS.len());
        wait(PARTS[part], || (!written(node, PARTS[part]).is_empty()).then_some(()));
        node.kill();
        node.reap();
        // Parts alternate between flipped bits and truncation, and swap in the next pass.
        let damage = damage(node, &written(node, PARTS[part]), (pass + part) % 2 == 1, &mut random);
        // In every second round the node also misses entries.
        if part.is_multiple_of(2) {
            let (enough, began) = (load.acknowledged() + MISSED_PUTS, Instant::now());
            let is_over = || load.acknowledged() >= enough || began.elapsed() > LONGEST_ABSENCE;
            wait("the node to miss puts", || is_over().then_some(()));
        }
        node.start();
        cluster.wait_voters(3);
        load.wait_for_puts(20);
        say(&format!("seed {seed}, round {round}: {damage}; node {before} came back as {}", cluster.id(at)));
    }
    load.pause();
    load.wait_idle();
    // A bad chunk is reported once by the command that finds it, and then repaired; so this repeats until none is left.
    wait("bad chunks to be healed", || (cluster.run(&["verify"]).code == 0).then_some(()));
    let violations = load.audit(&cluster);
    assert!(violations.is_empty(), "seed {seed}: {violations:#?}");
    cluster.verify();
}

/// Truncates one of these files within its written part, or flips a bit there; returns a description.
fn damage(node: &Machine, files: &[(PathBuf, u64)], cut: bool, random: &mut SmallRng) -> String {
    let (file, length) = files.choose(random).unwrap();
    let offset = random.random_range(0..*length);
    if !cut {
        node.disk.flip(file, offset, 1 << random.random_range(0..8)).unwrap();
        return format!("a bit at {offset} of {length} in {}", file.display());
    }
    File::options().write(true).open(real(node, file)).unwrap().set_len(offset).unwrap();
    format!("cut at {offset} of {length}: {}", file.display())
}

/// The files in one part of a node's folder, each with the length of its written part; files without any are left out.
fn written(node: &Machine, part: &str) -> Vec<(PathBuf, u64)> {
    let below = Path::new("/data").join(part);
    let files = node.disk.files().unwrap();
    let end = |(file, _): &(PathBuf, u64)| {
        // The file may have been removed since it was listed.
        let length = written_length(&real(node, file)).ok()?;
        (length > 0).then(|| (file.clone(), length))
    };
    files.iter().filter(|(file, _)| file.starts_with(&below)).filter_map(end).collect()
}

/// The path under the mount point of a file on a node's disk.
fn real(node: &Machine, file: &Path) -> PathBuf {
    node.disk.path().join(file.strip_prefix("/").unwrap())
}
