//! Runs the program of the journeys. Its output says what has failed, and how to repeat it.

use std::process::Command;

use gossamer_testbed::{Need, lacks};

const PROGRAM: &str = env!("CARGO_BIN_EXE_gossamer-journeys");
/// `./test --long` takes many more.
const SEEDS: &str = "0..2";
/// The search for a bug ends at the first seed that finds it. Each new kind of step changes which one that is.
const BUG_SEEDS: &str = "0..100";

#[test]
fn seeds_pass() {
    run(&["seeds", SEEDS]);
}

#[test]
fn access_lists_what_credentials_can_do() {
    visit(&["access", "0"]);
}

#[test]
fn hidden_roads_are_found() {
    visit(&["access", "1..5", "--hide"]);
}

#[test]
fn a_disabled_person_loses_everything() {
    visit(&["leaver"]);
}

#[test]
fn kept_journeys_pass() {
    run(&["kept"]);
}

#[test]
fn saves_keep_what_a_full_quota_has_accepted() {
    run(&["full", "quota"]);
}

#[test]
fn saves_keep_what_a_full_disk_has_accepted() {
    if lacks(&[Need::Mount]) {
        return;
    }
    let disk = tempfile::tempdir().unwrap();
    let script = r#"mount -t tmpfs -o size=384m none "$TMPDIR" && exec "$0" full disk"#;
    check(Command::new("unshare").args(["--mount", "sh", "-c", script, PROGRAM]).env("TMPDIR", disk.path()));
}

#[test]
fn known_bugs_are_found() {
    run(&["bugs", BUG_SEEDS]);
}

/// Runs journeys of access, which ask for temporary S3 credentials with `curl`.
fn visit(arguments: &[&str]) {
    if !lacks(&[Need::Program("curl")]) {
        run(arguments);
    }
}

fn run(arguments: &[&str]) {
    check(Command::new(PROGRAM).args(arguments));
}

fn check(command: &mut Command) {
    let ran = command.output().expect("the program starts");
    let said = [ran.stdout, ran.stderr].concat();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&said));
}
