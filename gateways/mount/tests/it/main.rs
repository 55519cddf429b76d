//! Compares two shared mounts of one folder with a model, in random system calls. It needs neither FUSE nor privileges.
//!
//! # Layout
//! - [`step`]: the calls and their answers; [`dice`]: draws them
//! - [`model`]: what they have to answer; [`mounts`]: what they do answer
//! - [`script`]: compares the two, and shrinks a failure; [`kept`]: steps that show a former fault
//! - [`room`]: mounts that run into a quota
//! - [`requests`]: what calls ask of the cluster; [`costs`]: the bytes and log entries of changes to large files
//! - [`copies`]: copies within a mount
//!
//! # What it does not guarantee
//! - Anything about the kernel and its caches, concurrent calls, exclusive mounts, `fcntl` locks, times, or a cluster that fails.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod copies;
mod costs;
mod covered;
mod dice;
mod kept;
mod large_move;
mod model;
mod mounts;
mod requests;
mod room;
mod script;
mod step;

use std::ops::Range;
use std::time::Duration;

use gossamer_in_process::Machine;
use gossamer_mount::{Access, Application, Config, Owner, Ownership};

use crate::script::Script;

/// Unless `GOSSAMER_MOUNT_SEEDS` has another range.
const SEEDS: Range<u64> = 0..16;

#[test]
fn mounts_answer_like_the_model() {
    let seeds = std::env::var("GOSSAMER_MOUNT_SEEDS").map_or(SEEDS, |range| {
        let (start, end) = range.split_once("..").expect("a range such as 0..100");
        start.parse().unwrap()..end.parse().unwrap()
    });
    for seed in seeds {
        let machine = start_machine();
        let script = Script::draw(seed);
        if let Err(failure) = script.run(&machine) {
            eprintln!("shrinking seed {seed}, which fails at {failure}");
            let (script, failure) = script.shrink(&machine, failure);
            panic!("seed {seed}:\n{script}{failure}");
        }
    }
}

fn configure(folder: &str) -> Config {
    Config {
        folder: folder.to_owned(),
        access: Access::Shared,
        application: Application::default(),
        owner: Owner { uid: 1000, gid: 1000 },
        machine: "attic".to_owned(),
        ownership: Ownership::Stored,
        allows_others: false,
        allows_programs: true,
        start_timeout: Duration::from_secs(30),
        lease_timeout: None,
        call_timeout: None,
    }
}

fn start_machine() -> Machine {
    Machine::start(tempfile::tempdir().unwrap()).unwrap()
}
