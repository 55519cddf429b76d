//! The program under test.

use std::process::Command;

pub(crate) use gossamer_testbed::{Ran, finish};

/// The path of the program under test.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_gossamer");

/// The program under test, without the user's own settings, which are meant for other clusters.
pub(crate) fn gossamer() -> Command {
    gossamer_testbed::command(PROGRAM)
}

/// The lines on standard error. Those that say for what a command waits, as it may on a busy machine, are left out.
pub(crate) fn stderr_lines(ran: &Ran) -> Vec<&str> {
    ran.stderr.lines().filter(|line| !line.starts_with("gossamer: waiting:")).collect()
}
