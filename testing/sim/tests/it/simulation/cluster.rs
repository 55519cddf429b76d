//! Runs the real services under faults with the program `gossamer-sim`, in which the seed decides everything.

use std::process::{Command, Output};

fn gossamer_sim(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_gossamer-sim")).args(arguments).output().expect("it is built")
}

/// Every seed passes, and a hundred or more cover every event on the coverage list. GOSSAMER_SEEDS chooses the seeds, as
/// in `0..10000`. To see what happens in a single one, run
///
/// ```text
/// RUST_LOG=info,turmoil=warn cargo run -p gossamer-sim -- seed 7
/// ```
#[test]
fn seeds_pass() {
    let seeds = std::env::var("GOSSAMER_SEEDS").unwrap_or_else(|_| "0..10".to_owned());
    let ran = gossamer_sim(&["seeds", &seeds]);
    println!("{}", String::from_utf8_lossy(&ran.stdout));
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// Whatever two machines acknowledge while paired is on both, and either can continue alone. GOSSAMER_TWO_SEEDS chooses the seeds.
#[test]
fn seeds_of_two_machines_pass() {
    let seeds = std::env::var("GOSSAMER_TWO_SEEDS").unwrap_or_else(|_| "0..2".to_owned());
    let ran = gossamer_sim(&["seeds", &seeds, "--two"]);
    println!("{}", String::from_utf8_lossy(&ran.stdout));
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// No order of seals, placements, drops and power cuts leaves a chunk with too few copies.
#[test]
fn drops_leave_enough_copies() {
    let ran = gossamer_sim(&["drops", "0..300"]);
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    assert!(!String::from_utf8_lossy(&ran.stdout).contains("with 0 drops"));
}

/// The same with parity, while K and the positions change. The disks are decoded with each machine removed in turn.
#[test]
fn drops_leave_enough_pieces() {
    let ran = gossamer_sim(&["drops", "0..60", "--parity"]);
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    assert!(!String::from_utf8_lossy(&ran.stdout).contains("with 0 drops"));
}

/// Clusters switch among codes and whole copies during faults, and keep no surplus. GOSSAMER_PARITY_SEEDS chooses the seeds.
#[test]
fn seeds_with_parity_pass() {
    let seeds = std::env::var("GOSSAMER_PARITY_SEEDS").unwrap_or_else(|_| "0..2".to_owned());
    let ran = gossamer_sim(&["seeds", &seeds, "--parity"]);
    println!("{}", String::from_utf8_lossy(&ran.stdout));
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// A far replica delays no write, and continues with all that `status` has promised, also with `copies 2`.
#[test]
fn a_far_replica_continues() {
    let ran = gossamer_sim(&["far", "0..2"]);
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// The same seed gives the same run, message by message; a different seed gives a different run.
#[test]
fn the_same_seed_gives_the_same_run() {
    let hash = |seed: &str| {
        let ran = gossamer_sim(&["seed", seed, "--trace", "--json"]);
        assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
        ran.stdout
    };
    let first = hash("3");
    assert_eq!(first, hash("3"));
    assert_ne!(first, hash("4"));
}

/// While MQTT brokers are killed and cut off from each other, every subscriber gets each acknowledged message, in the order of its
/// publisher, or is told that some are missing. Orderly stops of any subset lose nothing, and power cuts only the last two seconds.
#[test]
fn no_message_is_missing_untold() {
    let ran = gossamer_sim(&["topics", "0..9", "--brokers", "7"]);
    println!("{}", String::from_utf8_lossy(&ran.stdout));
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// While relays and machines above them restart, the clients of a relay stay connected and miss nothing.
#[test]
fn relays_hide_failures() {
    let ran = gossamer_sim(&["relays", "0..2", "--brokers", "14"]);
    println!("{}", String::from_utf8_lossy(&ran.stdout));
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// Known bugs are reintroduced, one at a time, and the simulation finds each by its own symptom.
#[test]
fn known_bugs_are_found() {
    let ran = gossamer_sim(&["bugs", "--seeds", "0..200"]);
    println!("{}", String::from_utf8_lossy(&ran.stdout));
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stdout));
}
