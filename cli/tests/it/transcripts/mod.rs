//! Compares the program's output with transcripts, word for word: help, listings, errors, exit codes. `TRYCMD=overwrite` rewrites the
//! transcripts (check them before committing); `[..]` stands for text that varies.

use std::path::Path;

use crate::cluster::Cluster;
use crate::program::PROGRAM;

/// The folder of this file, which also has the script `patient`. That script runs the program and drops the lines that only a busy machine
/// causes.
const TEST_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/transcripts");

fn transcripts() -> trycmd::TestCases {
    let cases = trycmd::TestCases::new();
    cases.register_bin("gossamer", Path::new(PROGRAM));
    cases.env("GOSSAMER_KNOWN", "/dev/null");
    for (name, value) in
        [("COLUMNS", "80"), ("NO_COLOR", "1"), ("HOME", "/nonexistent"), ("GOSSAMER_TOKEN", "")]
    {
        cases.env(name, value);
    }
    cases
}

/// Output that needs no cluster: help, and errors for invalid command lines.
#[test]
fn without_a_cluster() {
    let cases = transcripts();
    cases.env("GOSSAMER_QUEUE", "127.0.0.1:1");
    cases.case("tests/it/transcripts/help.trycmd").case("tests/it/transcripts/usage.trycmd");
    cases.run();
}

/// Files and folders are put, listed, moved, fetched and removed.
#[test]
fn files() {
    let cluster = Cluster::start(1);
    // The transcript of `stat` needs a file that the node has already reported to hold. A slow node may not yet have reported a file that
    // the transcript itself stores.
    cluster.run(&["put", &format!("{TEST_DIR}/files.in/list.txt"), "settled/list.txt"]).ok();
    cluster.wait_caught_up();
    let cases = transcripts();
    cases.register_bin("gossamer", Path::new(TEST_DIR).join("patient")).env("PROGRAM", PROGRAM);
    cases.env("GOSSAMER_QUEUE", cluster.queue_addrs());
    cases.case("tests/it/transcripts/files.trycmd").case("tests/it/transcripts/errors.trycmd");
    cases.run();
}
