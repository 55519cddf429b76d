//! Which commands start their server again by themselves: those of MinIO mode.

use std::env;
use std::process::ExitCode;

use gossamer_machine::restart;
use gossamer_world::workers;

use crate::args::{Command, ServerCommand};
use crate::failure::FAILED;
use crate::show::tell;

/// Whether the command may run a server in MinIO mode. Beside MinIO's variables, the image's default command may stand for one.
pub(crate) fn applies_to(command: &Command) -> bool {
    let has_variables = || env::vars_os().any(|(name, _)| name.as_encoded_bytes().starts_with(b"MINIO_"));
    match command {
        Command::OfServers(ServerCommand::Server(_)) => true,
        Command::OfServers(ServerCommand::Up(_)) => env::args_os().len() == 2 && has_variables(),
        _ => false,
    }
}

/// Runs the server as a child, if it needs a parent. Otherwise, this process is to be the server.
pub(crate) fn supervise_if_needed() -> Option<ExitCode> {
    if !restart::needs_parent() {
        restart::tie_to_parent();
        return None;
    }
    let ended = workers::on_this_thread().and_then(|runtime| runtime.block_on(restart::supervise()));
    let code = ended.inspect_err(|error| tell!("gossamer: cannot run the server: {error}"));
    Some(code.map_or(ExitCode::FAILURE, ExitCode::from))
}

/// Starts the server again if its exit code asks for that, or returns the exit code of the process.
pub(crate) fn conclude(code: u8) -> u8 {
    restart::conclude(code).inspect_err(|error| tell!("gossamer: cannot restart: {error}")).unwrap_or(FAILED)
}
