//! The drives of this machine, and the other hosts, from the arguments of `server`.

use std::env;
use std::path::PathBuf;

use gossamer_machine::minio::environment::{Environment, invalid};
use gossamer_machine::minio::{Hosts, JoinSecret, Layout};
use gossamer_machine::{Config, Error};

use super::CLUSTER_NAME;
use crate::failure::{Failure, REFUSED, USAGE};
use crate::here;

/// Variables that can replace the arguments. The first one counts.
pub(super) const VARIABLES: [&str; 3] = ["MINIO_ARGS", "MINIO_VOLUMES", "MINIO_ENDPOINTS"];
const JOIN_SECRET_VARIABLE: &str = "GOSSAMER_JOIN_SECRET";
const NO_TOKEN: [&str; 3] = [
    "several hosts need a common token. Print one with `gossamer token generate`, which needs no cluster, and add this line to the \
     environment of each:",
    "  GOSSAMER_TOKEN: THE-TOKEN",
    "The image can print it, too: docker run --rm gossamer token generate",
];

/// What this machine has of the listed drives.
pub(super) struct Drives {
    /// The first one, which gets the data folder.
    pub(super) volume: PathBuf,
    /// The further ones.
    pub(super) disks: Vec<PathBuf>,
    pub(super) hosts: Option<Hosts>,
}

/// Reads the arguments, or else a variable.
pub(super) fn take_layout(
    typed: Vec<PathBuf>,
    environment: &mut Environment,
    port: u16,
) -> Result<Layout, Failure> {
    let given = VARIABLES.map(|name| environment.take(name)).into_iter().flatten().next().unwrap_or_default();
    let words = if typed.is_empty() { given.split_whitespace().map(PathBuf::from).collect() } else { typed };
    Layout::parse(&words, port).map_err(|error| Failure::new(USAGE, error))
}

/// Reads the join secret, which listed hosts can have instead of a token.
pub(super) fn read_join_secret(layout: &Layout, machine: &Config) -> Result<Option<JoinSecret>, Failure> {
    let refuse = |why: &str| Failure::from(invalid(JOIN_SECRET_VARIABLE, why));
    let Some(text) = env::var_os(JOIN_SECRET_VARIABLE).filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    let text = text.to_str().ok_or_else(|| refuse("it is not UTF-8"))?;
    if matches!(layout, Layout::Folders(_)) {
        return Err(refuse("the command lists no hosts; give their URLs, or remove the variable"));
    }
    if machine.token.get().is_some() {
        return Err(refuse("a token is given, too; remove one of them"));
    }
    JoinSecret::new(CLUSTER_NAME, text).map(Some).map_err(|error| refuse(&error.to_string()))
}

/// Names everything that several hosts need and this one lacks, before it waits for anything.
pub(super) fn check_hosts(
    layout: &Layout,
    machine: &Config,
    join_secret: Option<&JoinSecret>,
    has_root: bool,
) -> Result<(), Failure> {
    let Layout::Hosts(hosts) = layout else { return Ok(()) };
    if machine.certificate.is_none() && hosts.iter().any(|host| host.is_encrypted) {
        return Err(Failure::new(REFUSED, "URLs with https need public.crt and private.key in --certs-dir"));
    }
    let mut lines = Vec::new();
    if hosts.len() > 1 && machine.token.get().is_none() && join_secret.is_none() {
        lines.extend(NO_TOKEN.map(str::to_owned));
    }
    if !has_root {
        lines.extend(Error::NoRootUser.to_string().lines().map(str::to_owned));
    }
    if lines.is_empty() { Ok(()) } else { Err(Failure::lines(USAGE, lines)) }
}

impl Drives {
    /// Waits until it is known which of the hosts this machine is. It serves S3 at `port`.
    pub(super) async fn find(
        layout: Layout,
        machine: &Config,
        join_secret: Option<&JoinSecret>,
        port: u16,
    ) -> Result<Drives, Failure> {
        let (folders, hosts) = match layout {
            Layout::Folders(folders) => (folders, None),
            Layout::Hosts(mut listed) => {
                let located = Hosts::locate(&listed, port, &machine.events).await;
                let hosts = located.map_err(|error| Failure::new(USAGE, error))?;
                // A single host can generate its token.
                let is_token_shared = machine.token.get().is_some() || join_secret.is_some();
                (listed.swap_remove(hosts.own).drives, is_token_shared.then_some(hosts))
            }
        };
        let mut folders = folders.into_iter();
        let volume = here::absolute(folders.next().unwrap_or_default())?;
        Ok(Drives { volume, disks: folders.map(here::disk_path).collect::<Result<_, _>>()?, hosts })
    }
}
