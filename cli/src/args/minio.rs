//! MinIO's command line. `minio server`, by a link to this program, is `gossamer server`.

use std::ffi::{OsStr, OsString};
use std::net::ToSocketAddrs;
use std::path::{Path, PathBuf};

use clap::Args;
use gossamer_proto::address::{self, AddressError, Listen};

use super::Tuning;

#[derive(Args, Debug)]
pub(crate) struct Server {
    /// The folder. Data goes to DIR/.gossamer, and empty folders beside that become buckets
    #[arg(value_name = "DIR")]
    pub(crate) volumes: Vec<PathBuf>,
    /// Address of S3; default: MINIO_ADDRESS, or :9000
    #[arg(long, value_name = "ADDR", value_parser = listen)]
    pub(crate) address: Option<Listen>,
    /// Address of the page; default: MINIO_CONSOLE_ADDRESS, or port 4069
    #[arg(long, value_name = "ADDR", value_parser = listen)]
    pub(crate) console_address: Option<Listen>,
    /// Folder with public.crt and private.key for HTTPS; default: ~/.minio/certs
    #[arg(long, short = 'S', value_name = "DIR")]
    pub(crate) certs_dir: Option<PathBuf>,
    /// Address that other machines use for this one; default: detected
    #[arg(long, env = "GOSSAMER_ADVERTISE", value_name = "HOST", value_parser = address::host)]
    pub(crate) advertise: Option<String>,
    /// Has no effect
    #[arg(long = "anonymous", hide = true)]
    _anonymous: bool,
    /// Has no effect: ETags are always those of S3
    #[arg(long = "compat", hide = true)]
    _compat: bool,
    #[command(flatten)]
    pub(crate) tuning: Tuning,
}

/// Reads an address to listen on. MinIO also takes a name of the machine.
pub(crate) fn listen(typed: &str) -> Result<Listen, AddressError> {
    typed.parse().or_else(|error| {
        let found = matches!(error, AddressError::Named(_)).then(|| typed.to_socket_addrs().ok()?.next());
        found.flatten().map_or(Err(error), |addr| addr.to_string().parse())
    })
}

/// The arguments for `mc`, if that is the name of this program or, as the command of a container, its first argument.
pub(crate) fn for_mc() -> Option<Vec<OsString>> {
    let mut arguments = std::env::args_os();
    let is_mc = arguments.by_ref().take(2).any(|word| is_program(&word, "mc"));
    is_mc.then(|| arguments.collect())
}

/// Drops a first argument `minio`: the command of a container may repeat the name of the program.
pub(super) fn without_repeated_name(mut arguments: Vec<OsString>) -> Vec<OsString> {
    if arguments.get(1).is_some_and(|first| is_program(first, "minio")) {
        arguments.remove(1);
    }
    arguments
}

fn is_program(word: &OsStr, name: &str) -> bool {
    Path::new(word).ends_with(name) && !word.as_encoded_bytes().starts_with(b"-")
}
