//! The program under test.

use std::process::Command;

pub(crate) use gossamer_testbed::{CommandResult, finish};

/// The path of the program under test.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_gossamer");

/// The program under test, without the user's own settings, which are meant for other clusters.
pub(crate) fn gossamer() -> Command {
    gossamer_testbed::command(PROGRAM)
}

/// The lines on standard error. Lines that say what a command is waiting for are left out, because a busy machine may cause them at any
/// time.
pub(crate) fn stderr_lines(ran: &CommandResult) -> Vec<&str> {
    ran.stderr.lines().filter(|line| !line.starts_with("gossamer: waiting:")).collect()
}
