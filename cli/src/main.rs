//! `gossamer`: the command line and all servers, in one binary.
//!
//! # Layout
//! - [`args`]: the arguments
//! - [`command`]: one file per command; clients use `gossamer-client`, servers `gossamer-machine`
//! - [`copier`]: runs the plans of `gossamer-sync`, and prints what happens
//! - [`undo_line`]: says how to undo a command; [`epilogue`]: what follows a command, however it ends
//! - [`fstab`]: what the program does under the name `mount.gossamer`. Under the name `mc`, it runs `gossamer-mc`
//! - [`look_alike`]: names that look like a missing one
//! - [`show`]: output for people and as JSON, with progress, sizes and times
//! - [`failure`]: errors with their exit codes; [`failures`]: those of many files, which [`cause`] groups
//! - [`question`]: asks on a terminal; [`here`]: checks local paths, as they were typed
//! - [`whereabouts`]: where the cluster is; [`saved_login`]: what `login` keeps; [`unit`]: the service of this machine; `systemd`: its tools
//! - `unit_file`: writes and reads systemd units; `former_options`: keeps a service from losing its options
//! - [`this_machine`]: what commands take from the servers on this machine
//! - [`lookup`]: how names of machines are looked up; [`user_files`]: settings in the home folder
//! - [`runtime`]: the threads; [`allocator`]: the memory; [`image_user`]: the user in a container without capabilities
//! - [`image_command`]: shells and scripts as the command of a container; [`restart`]: starts a server in MinIO mode again
//!
//! Without the feature `servers`, only the clients remain, and they also build for Windows (ADR 105).
//!
//! # Invariants
//! - Standard output is for data, standard error for everything else.
//! - Exit codes: 0 done, 1 failed, 2 usage, 3 not found, 4 condition, 5 no cluster or no quorum, 6 refused, 7 changes or moments that
//!   are not known any more, 130 Ctrl-C, 143 SIGTERM.
//!
//! # What it does not guarantee
//! - A write that was under way at Ctrl-C may still happen.

// Shared modules have items that only the servers use. The full build finds those that nobody uses.
#![cfg_attr(not(feature = "servers"), allow(dead_code))]

#[cfg(feature = "servers")]
mod allocator;
mod args;
mod cause;
mod command;
mod copier;
mod epilogue;
mod failure;
mod failures;
#[cfg(unix)]
mod former_options;
#[cfg(feature = "servers")]
mod fstab;
mod here;
#[cfg(feature = "servers")]
mod image_command;
#[cfg(feature = "servers")]
mod image_user;
mod look_alike;
mod lookup;
mod newer;
mod question;
#[cfg(feature = "servers")]
mod restart;
mod runtime;
mod saved_login;
mod show;
#[cfg(unix)]
mod systemd;
#[cfg_attr(not(feature = "servers"), path = "this_machine/absent.rs")]
mod this_machine;
mod undo_line;
#[cfg(feature = "servers")]
mod unit;
#[cfg(unix)]
mod unit_file;
mod user_files;
mod whereabouts;

use std::process::ExitCode;

use clap::error::ErrorKind;

use args::Arguments;
use failure::Failure;
use show::tell;

fn main() -> ExitCode {
    lookup::without_modules();
    #[cfg(feature = "servers")]
    if let Some(code) = run_other_program() {
        return code;
    }
    let mut arguments = match Arguments::typed() {
        Ok(arguments) => arguments,
        Err(error) => {
            // Help and version are not errors, and go to standard output.
            let code = if error.use_stderr() { 2 } else { 0 };
            // The error repeats what was typed. That may be any file name that matched a pattern in the shell.
            let text = error.to_string();
            let safe: Vec<_> = text.split('\n').map(show::escape::escaped).collect();
            if text.split('\n').eq(safe.iter()) {
                let _ = error.print();
            } else {
                show::tell_safe(safe.join("\n").trim_end());
            }
            if error.kind() == ErrorKind::InvalidUtf8 {
                tell!(
                    "gossamer: names in the store are UTF-8. For a local folder whose path is not: change into it, and write `.`"
                );
            }
            return ExitCode::from(code);
        }
    };
    #[cfg(feature = "servers")]
    if let Err(error) = image_user::assume_if_needed(&arguments.command) {
        tell!("gossamer: cannot become the user who owns the data folder: {error}");
        return ExitCode::FAILURE;
    }
    #[cfg(feature = "servers")]
    let may_restart = restart::applies_to(&arguments.command);
    #[cfg(feature = "servers")]
    if may_restart && let Some(code) = restart::supervise_if_needed() {
        return code;
    }
    show::log::start(arguments.common.verbose, arguments.common.quiet);
    #[cfg(unix)]
    allow_files();
    #[cfg(feature = "servers")]
    if let args::Command::OfServers(args::ServerCommand::SmbService(service)) = &mut arguments.command {
        let why = |error| format!("the service needs root, and the right to mount: {error}");
        service.obstacle = gossamer_smb::namespace::enter().err().map(why);
    }
    let is_brief = command::is_brief(&arguments.command);
    arguments.common.is_brief = is_brief;
    let command = command::run(arguments);
    let ended = match if is_brief { runtime::run_brief(command) } else { runtime::run(command) } {
        Ok(ended) => ended,
        Err(error) => {
            tell!("gossamer: cannot start: {error}");
            return ExitCode::FAILURE;
        }
    };
    let code = ended.inspect_err(Failure::tell).map_or_else(|failure| failure.code, |()| 0);
    show::flush();
    #[cfg(feature = "servers")]
    let code = if may_restart { restart::conclude(code) } else { code };
    ExitCode::from(code)
}

/// Runs what the program is under another name, or as a child of one of its servers.
#[cfg(feature = "servers")]
fn run_other_program() -> Option<ExitCode> {
    use gossamer_smb::connect_listener;
    args::minio::for_mc()
        .map(gossamer_mc::main)
        .or_else(|| fstab::is_called().then(fstab::main))
        .or_else(|| gossamer_supervisor::is_called().then(supervise))
        .or_else(|| connect_listener::is_called().then(connect_listener::main))
        .or_else(image_command::run_if_named)
        .or_else(image_command::run_if_for_mc)
}

/// Runs as the supervisor of a mount's program, or of Samba.
#[cfg(feature = "servers")]
fn supervise() -> ExitCode {
    let code = gossamer_supervisor::run().inspect_err(|error| tell!("gossamer: {error}"));
    code.map_or(ExitCode::FAILURE, ExitCode::from)
}

/// Raises the limit of open files to the highest that the system allows; by default it is often 1024. A node has a file
/// open for each of its newest extents and for each connection.
#[cfg(unix)]
fn allow_files() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
}
