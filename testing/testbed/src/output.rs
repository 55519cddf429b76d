//! What tests print.

use std::io::Write;

/// Prints a line that is shown even when the test passes.
pub fn say(line: &str) {
    // Written directly, because the test harness shows what `eprintln!` prints only if the test fails. An error is ignored: a closed stderr
    // is no reason for a test to fail.
    let _ = writeln!(std::io::stderr(), "{line}");
}

/// Prints the last lines of a log.
pub(crate) fn print_tail(name: &str, log: &str) {
    let lines: Vec<&str> = log.lines().collect();
    eprintln!("--- the last lines of {name}:");
    lines[lines.len().saturating_sub(25)..].iter().for_each(|line| eprintln!("{line}"));
}
