//! Runs a command after it has prepared the memory that the command will use. `bench/flame` runs it.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use gossamer_load::warm::WarmMemory;

/// The tmpfs that every Linux has.
const TMPFS: &str = "/dev/shm";

/// Runs a command with memory that a virtual machine does not have to get back from its host
#[derive(Parser)]
struct Arguments {
    /// How many bytes of memory
    bytes: u64,
    /// The program
    program: OsString,
    /// Its arguments
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

fn main() -> Result<()> {
    let Arguments { bytes, program, arguments } = Arguments::parse();
    let _warm =
        WarmMemory::new(Path::new(TMPFS), bytes).with_context(|| format!("{bytes} bytes in {TMPFS}"))?;
    let status = Command::new(&program).args(arguments).status();
    let status = status.with_context(|| program.display().to_string())?;
    ensure!(status.success(), "{}: {status}", program.display());
    Ok(())
}
