//! Moves a test into namespaces of its own, whose only network is a loopback. A server with a token broadcasts on every interface that it
//! sees, so a test may start one only there, or in a lab.
//!
//! A process with threads cannot enter a user namespace. So the test binary is started again, with only this test.
//!
//! # Invariants
//! - The test passes only if it has run and passed in the namespaces.
//! - No process and no mount of the test outlives it.
//!
//! # What it does not guarantee
//! - What a test does before [`Isolated::enter`] is done twice, the second time without a network.
//! - The test is root in there, but there is no second user.

use std::env;
use std::process::Command;

use crate::need::{Need, lacks};

/// The script that makes the namespaces.
pub(crate) const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/isolate");
/// Names the test for which this process was isolated.
const TEST_VARIABLE: &str = "GOSSAMER_ISOLATED_TEST";

/// Proof that this process has no network but its own loopback.
pub(crate) struct Isolated(());

impl Isolated {
    /// Returns None if the caller has to return: the test has then passed in another process, or is skipped. Call it on the test's own
    /// thread, which has the name of the test.
    #[track_caller]
    pub(crate) fn enter() -> Option<Isolated> {
        let thread = std::thread::current();
        let test = thread.name().expect("the thread of a test has a name");
        if env::var(TEST_VARIABLE).is_ok_and(|isolated| isolated == test) {
            return Some(Isolated(()));
        }
        if !lacks(&[Need::UserNamespaces]) {
            run_isolated(test);
        }
        None
    }
}

#[track_caller]
fn run_isolated(test: &str) {
    let mut command = Command::new(SCRIPT);
    command.arg(env::current_exe().unwrap()).args(["--exact", test, "--nocapture"]).env(TEST_VARIABLE, test);
    let output = command.output().unwrap();
    // Standard output has the summary of the inner run, which `./test` would count a second time.
    eprint!("{}", String::from_utf8_lossy(&output.stderr));
    let has_passed = String::from_utf8_lossy(&output.stdout).contains(" 1 passed;");
    assert!(
        output.status.success() && has_passed,
        "{test} has not passed in its namespaces: {}",
        output.status
    );
}
