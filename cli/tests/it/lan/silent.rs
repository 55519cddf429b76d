//! Machines that connect and then say nothing.

use std::collections::VecDeque;
use std::net::{SocketAddr, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use gossamer_proto::limits::PROOFS_OF_ONE;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::hostile::{GROWTH_KIB, resident};
use super::lab::Lab;
use super::say;
use crate::content;

/// The name of [`sender`], to pass with `--exact`.
const NAME: &str = "lan::silent::sender";
/// The environment variable with the addresses to connect to, separated by commas. Without it, nothing is connected.
const TARGETS: &str = "GOSSAMER_TEST_SILENT";
/// The environment variable with the connections a second to each of these addresses.
const RATE: &str = "GOSSAMER_TEST_SILENT_RATE";
/// The machines that connect, and their rates. The first one exceeds its share of a port's slots, and both together exceed all slots.
const SENDERS: [(&str, u32); 2] = [("h2", 1000), ("h3", 300)];
const FLOOD_SECONDS: u32 = 11;
/// Connections to one address that a machine keeps open: more than its share.
const KEPT: usize = PROOFS_OF_ONE + 32;
/// Length of each file: so much does not travel through the queue, but takes a connection to the data port.
const LENGTH: usize = 100_000;
/// Number of puts before the flood, whose times are printed for comparison.
const QUIET_PUTS: u64 = 50;

/// Two machines make 2,600 connections a second to a third one, at the two ports that a put needs, and keep them open in silence. Meanwhile
/// every put from a fourth one succeeds, and the memory of the third one does not grow.
#[test]
fn connections() {
    let Some(lab) = Lab::start(4) else { return };
    let clients = lab.found("h1", "lab");
    clients.wait_voters("h4", 1);
    let path = lab.path("h4").join("to-put");
    let put = |number: u64| {
        content::write(&path, number, LENGTH);
        let name = format!("silent/{number}");
        let began = Instant::now();
        clients.run("h4", &["put", path.to_str().unwrap(), &name, "--quiet", "--timeout", "5s"]).ok();
        began.elapsed()
    };
    let (quiet, mut flooded): (Vec<_>, _) = ((0..QUIET_PUTS).map(put).collect(), Vec::new());
    let before = resident(&lab, "h1");

    let program = std::env::current_exe().unwrap();
    let words = [program.to_str().unwrap(), "--ignored", "--exact", "--nocapture", NAME];
    let targets = [4068, 4169].map(|port| format!("10.1.0.1:{port}")).join(",");
    for (host, rate) in SENDERS {
        lab.spawn(host, "silent", &words, &[(TARGETS, &targets), (RATE, &rate.to_string())]);
    }
    let mut puts = QUIET_PUTS;
    let made = loop {
        if let [Some(one), Some(other)] = SENDERS.map(|(host, _)| made(&lab, host)) {
            break one + other;
        }
        flooded.push(put(puts));
        puts += 1;
    };
    let after = resident(&lab, "h1");
    say(&format!("silent: {made} connections, {puts} puts, {before} KiB before and {after} KiB after"));
    let tried: u32 = SENDERS.iter().map(|(_, rate)| 2 * rate * FLOOD_SECONDS).sum();
    assert!(made > tried as usize * 3 / 4, "most of them were refused: {made}");
    assert!(puts > QUIET_PUTS, "it was over before anything could be put");
    say(&format!("silent: puts took {} before, and {} meanwhile", spread(quiet), spread(flooded)));
    assert!(after < before + GROWTH_KIB, "h1 grew from {before} to {after} KiB");
    (0..puts).for_each(|number| clients.check("h4", &format!("silent/{number}"), number, LENGTH));
}

fn spread(mut times: Vec<Duration>) -> String {
    times.sort();
    format!("{:.0?} (99th percentile {:.0?})", times[times.len() / 2], times[times.len() * 99 / 100])
}

/// How many connections a machine has made, once it has ended.
#[track_caller]
fn made(lab: &Lab, host: &str) -> Option<usize> {
    let log = lab.log(host, "silent");
    assert!(!log.contains("panicked"), "{log}");
    log.lines().find_map(|line| line.strip_prefix("made ")?.parse().ok())
}

/// Runs only when [`connections`] starts it on a host of its lab; on its own it does nothing.
#[test]
#[ignore = "lan::silent::connections runs it, inside hosts of the lab"]
fn sender() {
    let Ok(targets) = std::env::var(TARGETS) else { return };
    let rate = std::env::var(RATE).unwrap().parse().unwrap();
    // Usually a process may open only 1024 files.
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }).unwrap();
    let targets = targets.split(',').map(|address| address.parse().unwrap());
    let threads: Vec<_> = targets.map(|target| thread::spawn(move || connect(target, rate))).collect();
    let made: usize = threads.into_iter().map(|thread| thread.join().unwrap()).sum();
    // Begins on a new line, because the test harness may have printed part of one.
    println!("\nmade {made}");
}

/// Returns how many of the connections were made.
fn connect(target: SocketAddr, rate: u32) -> usize {
    let (mut kept, mut made, began) = (VecDeque::new(), 0, Instant::now());
    for number in 0..rate * FLOOD_SECONDS {
        thread::sleep((Duration::from_secs(number.into()) / rate).saturating_sub(began.elapsed()));
        if kept.len() == KEPT {
            kept.pop_front();
        }
        if let Ok(connection) = TcpStream::connect_timeout(&target, Duration::from_secs(1)) {
            kept.push_back(connection);
            made += 1;
        }
    }
    made
}
