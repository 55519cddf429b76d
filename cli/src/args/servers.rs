//! Commands that run a part of the cluster.

use std::path::PathBuf;
use std::time::Duration;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Subcommand};
use gossamer_machine::config::Timing;
use gossamer_proto::input::address::{self, Listen};
use gossamer_proto::input::typed::{is_blank, is_quote};

use super::copies::{DrainNode, Provision};
use super::{Mqtt, number};

#[derive(Args, Debug)]
pub(crate) struct Up {
    /// Run as a systemd service, now and at every boot; requires root and the Debian package
    #[arg(long, conflicts_with_all = ["registry", "registry_key"])]
    pub(crate) service: bool,
    /// With --service: reset the service's saved options, except --dir
    #[arg(long, requires = "service")]
    pub(crate) reset_options: bool,
    /// Allow the service to hold the cluster's floating address
    #[arg(long, requires = "service")]
    pub(crate) floating: bool,
    /// Serve the cluster's SMB shares; requires root and Samba
    #[arg(long)]
    pub(crate) smb: bool,
    /// The options that a service needs at every start.
    #[arg(skip)]
    pub(crate) lasting: Vec<String>,
    /// Data folder; default /var/lib/gossamer as root, else ~/.local/share/gossamer
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
    /// Additional disk for large files (repeatable); saved for later starts
    #[arg(long, value_name = "PATH")]
    pub(crate) disk: Vec<PathBuf>,
    /// Name of the cluster, if this is its first machine [default: gossamer]
    #[arg(long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    #[command(flatten)]
    pub(crate) begin: Begin,
    /// Address of the queue server; default: port 4068 on all IPv4 and IPv6 addresses of this machine
    #[arg(long, value_name = "ADDR")]
    pub(crate) listen: Option<Listen>,
    /// Address of the web UI, /healthz and /metrics; default: the queue server's port plus one
    #[arg(long, value_name = "ADDR")]
    pub(crate) http: Option<Listen>,
    /// Address of the node's gRPC port; default: port 4168 on all addresses, or the next free port
    #[arg(long, value_name = "ADDR")]
    pub(crate) node_listen: Option<Listen>,
    /// Address of the node's data port; default: the next free port after --node-listen
    #[arg(long, value_name = "ADDR")]
    pub(crate) node_data: Option<Listen>,
    /// Address that others use for this machine; default: detected, and updated when the network changes
    #[arg(long, value_name = "HOST", value_parser = address::host)]
    pub(crate) advertise: Option<String>,
    #[command(flatten)]
    pub(crate) rise: Rise,
    #[command(flatten)]
    pub(crate) provision: Provision,
    /// Serve S3 regardless of the setting `s3`; default: port 4070, with remote access as allowed by the setting `lan`, --cert or --plain
    #[arg(long, value_name = "ADDR", num_args = 0..=1, default_missing_value = ":4070")]
    pub(crate) s3: Option<Listen>,
    #[command(flatten)]
    pub(crate) registry_args: RegistryArgs,
    #[command(flatten)]
    pub(crate) member: Member,
    #[command(flatten)]
    pub(crate) mqtt: Mqtt,
    #[command(flatten)]
    pub(crate) certified: Certified,
    #[command(flatten)]
    pub(crate) tuning: Tuning,
    /// Maximum size of the thumbnail cache, in MiB; default: 1024; 0 disables the cache
    #[arg(long, value_name = "MIB", help_heading = TUNING_HEADING, value_parser = number::mebibytes)]
    pub(crate) thumbnail_cache: Option<u64>,
}

/// The certificate with which all clients are served that know no keys of ours.
#[derive(Args, Debug, Clone, Default)]
pub(crate) struct Certified {
    /// PEM certificate to use instead of the cluster's own; enables TLS for the web UI, S3, --drip-listen and MQTT (port 8883)
    #[arg(long, value_name = "FILE", requires = "key")]
    pub(crate) cert: Option<PathBuf>,
    /// Private key of the certificate, in PEM
    #[arg(long, value_name = "FILE", requires = "cert")]
    pub(crate) key: Option<PathBuf>,
}

/// Options of `up` that are not passed on to a service: they act only once, or the service gets them in another way.
const NOT_FOR_SERVICE: [&str; 10] = [
    "disk",
    "service",
    "reset_options",
    "floating",
    "smb",
    "dir",
    "cluster",
    "new",
    "registry",
    "registry_key",
];

/// The options of `up` that were typed and apply to every start, each as a single argument.
pub(super) fn lasting(up: &ArgMatches) -> Vec<String> {
    let all = Up::augment_args(clap::Command::new("up"));
    let word = |option: &clap::Arg| {
        let id = option.get_id().as_str();
        let is_typed = up.value_source(id) == Some(ValueSource::CommandLine);
        if !is_typed || NOT_FOR_SERVICE.contains(&id) {
            return None;
        }
        let name = option.get_long()?;
        if !option.get_action().takes_values() {
            return Some(format!("--{name}"));
        }
        // Values mean the same without blanks and quotes.
        let mut value = up.get_raw(id)?.next()?.to_string_lossy().into_owned();
        value.retain(|letter| !is_blank(letter) && !is_quote(letter));
        Some(format!("--{name}={value}"))
    };
    all.get_arguments().filter_map(word).collect()
}

impl Up {
    /// The options for every start: the typed ones, and those of `former` that they do not replace. `--no-x` replaces `--x`.
    pub(crate) fn add_to_former(&self, former: &str) -> Vec<String> {
        let name = |option: &str| option.split('=').next().map(|name| name.replace("--no-", "--"));
        let is_replaced = |option: &str| self.lasting.iter().any(|typed| name(typed) == name(option));
        let kept = former.split_whitespace().filter(|option| !is_replaced(option));
        kept.map(str::to_owned).chain(self.lasting.iter().cloned()).collect()
    }
}

/// Whether a machine is a member of a registry without a server.
#[derive(Args, Debug, Clone, Copy, Default)]
pub(crate) struct Member {
    /// Serve the built-in registry (drip://…) on this address, e.g. 0.0.0.0:4072
    #[arg(long, value_name = "ADDR")]
    pub(crate) drip_listen: Option<Listen>,
}

/// Whether a node lets its cluster rise to the next level.
#[derive(Args, Debug, Clone, Copy)]
pub(crate) struct Rise {
    /// Keep the cluster from rising to the next level, as `gossamer config set level hold` does
    #[arg(long)]
    pub(crate) hold_level: bool,
}

/// Whether a folder may be begun with in which there was another node.
#[derive(Args, Debug, Clone, Copy)]
pub(crate) struct Begin {
    /// Start over if the data folder has lost its files, or its disk is permanently gone. Files that have diverged from the cluster are
    /// moved to a separate folder
    #[arg(long)]
    pub(crate) new: bool,
}

/// How a cluster finds others. Kept as settings of the whole cluster.
#[derive(Args, Debug, Clone, Default)]
pub(crate) struct RegistryArgs {
    /// Registry in which clusters find each other, redis://HOST or drip://HOST,HOST,HOST; sets `registry` if the cluster has none yet
    #[arg(long, value_name = "URL")]
    pub(crate) registry: Option<String>,
    /// File with the key shared by linked clusters; sets `registry-key` if the cluster has none yet
    #[arg(long, value_name = "FILE")]
    pub(crate) registry_key: Option<PathBuf>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum QueueAction {
    /// List the standalone queue servers that know the token
    #[command(after_help = "Example:\n  gossamer queue ls")]
    Ls,
    /// Remove a standalone queue server, and print the new token
    #[command(after_help = "Example:\n  gossamer queue remove 192.168.1.9:4068")]
    Remove {
        /// Its address, as shown by `gossamer queue ls`
        #[arg(value_parser = address::reached)]
        addr: String,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Queue {
    #[command(subcommand)]
    pub(crate) action: Option<QueueAction>,
    /// Name of the cluster, if this queue server is the first
    #[arg(long, value_name = "NAME", default_value = "gossamer")]
    pub(crate) cluster: String,
    /// Data folder; default /var/lib/gossamer/queue-server as root, else ~/.local/share/gossamer/queue-server
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) begin: Begin,
    /// Address for clients and nodes; default: port 4068 on all addresses, or 127.0.0.1:4068 without token and --insecure
    #[arg(long, value_name = "ADDR")]
    pub(crate) listen: Option<Listen>,
    /// Address of /healthz and /metrics; default: the queue server's port plus one
    #[arg(long, value_name = "ADDR")]
    pub(crate) http: Option<Listen>,
    #[command(flatten)]
    pub(crate) registry_args: RegistryArgs,
}

#[derive(Subcommand, Debug)]
pub(crate) enum NodeAction {
    /// Permanently remove a node from the cluster
    #[command(after_help = "Examples:\n  gossamer node remove pc3\n  gossamer node remove 5 --yes\n\n\
        If the node votes, a replica takes over its vote. If no replica is ready, you are asked to confirm that fewer \
        nodes vote.\n\
        The node's data folder cannot rejoin. To add the machine as a new node, empty the folder and run `gossamer up --token-file FILE`.")]
    Remove(RemoveNode),
    /// Move a node's large files to other nodes, and wait until done; not needed with `copies all`
    #[command(after_help = "Example:\n  gossamer node drain pc3 && gossamer node remove pc3")]
    Drain(DrainNode),
}

#[derive(Args, Debug)]
pub(crate) struct RemoveNode {
    /// Machine name or node id, as shown by `gossamer nodes`
    #[arg(value_name = "NAME|ID")]
    pub(crate) node: String,
    /// Remove the node even if that leaves fewer voters
    #[arg(long)]
    pub(crate) yes: bool,
    /// The disk was stolen: replace the token as `token new --leaked` does, and list the exposed secrets
    #[arg(long)]
    pub(crate) stolen: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Node {
    #[command(subcommand)]
    pub(crate) action: Option<NodeAction>,
    /// Data folder; default /var/lib/gossamer as root, else ~/.local/share/gossamer
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) begin: Begin,
    /// Address of the gRPC port; default: port 4168 on all addresses (127.0.0.1:4168 without a token or --insecure), or the next free port
    #[arg(long, value_name = "ADDR")]
    pub(crate) listen: Option<Listen>,
    /// Address of the data port; default: the next free port after --listen
    #[arg(long, value_name = "ADDR")]
    pub(crate) data: Option<Listen>,
    /// Address that others use for this node; default: its listen address, or detected automatically
    #[arg(long, value_name = "HOST", value_parser = address::host)]
    pub(crate) advertise: Option<String>,
    #[command(flatten)]
    pub(crate) rise: Rise,
    #[command(flatten)]
    pub(crate) provision: Provision,
    #[command(flatten)]
    pub(crate) member: Member,
    #[command(flatten)]
    pub(crate) tuning: Tuning,
}

/// The help heading for rarely needed options.
const TUNING_HEADING: &str = "Tuning";

/// What tests and unusual machines change.
#[derive(Args, Debug, Clone, Default)]
pub(crate) struct Tuning {
    /// Disk space reserved for the log, the catalogue and deletions, in MiB
    #[arg(long, value_name = "MIB", help_heading = TUNING_HEADING, value_parser = number::mebibytes)]
    pub(crate) reserve: Option<u64>,
    /// How often unused chunks are freed
    #[arg(long, value_name = "TIME", value_parser = number::duration, help_heading = TUNING_HEADING)]
    pub(crate) collect_every: Option<Duration>,
    /// Log entries after which a snapshot is built
    #[arg(long, value_name = "N", help_heading = TUNING_HEADING, hide = true)]
    pub(crate) snapshot_entries: Option<u64>,
    /// Log entries kept behind a snapshot
    #[arg(long, value_name = "N", help_heading = TUNING_HEADING, hide = true)]
    pub(crate) keep_entries: Option<u64>,
    /// How many replicas this node relays the log to; default 4, see `gossamer tree`
    #[arg(long, value_name = "N", help_heading = TUNING_HEADING, value_parser = clap::value_parser!(u32).range(1..=64))]
    pub(crate) children: Option<u32>,
    /// How many replicas this node sends the log to when it leads; default 16
    #[arg(long, value_name = "N", help_heading = TUNING_HEADING, hide = true, value_parser = clap::value_parser!(u32).range(2..=256))]
    pub(crate) leaders_replicas: Option<u32>,
    /// Raft's longest election timeout; default 250ms
    #[arg(long, env = "GOSSAMER_ELECTION_TIMEOUT", value_name = "TIME", help_heading = TUNING_HEADING, hide = true, value_parser = parse_timing)]
    pub(crate) election_timeout: Option<Timing>,
}

fn parse_timing(typed: &str) -> Result<Timing, String> {
    Timing::with_election_timeout(number::duration(typed)?).map_err(|error| error.to_string())
}

#[derive(Args, Debug)]
pub(crate) struct Dev {
    /// Number of nodes
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=9))]
    pub(crate) nodes: u16,
    /// Data folder; default: a temporary folder that is deleted on exit
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A service gets the options that apply to every start, in a form that needs no quotes.
    #[test]
    fn for_every_start() {
        let typed = [
            "up",
            "--service",
            "--new",
            "--dir",
            "/data",
            "--listen",
            "'[fd00::1]:5000'",
            "--collect-every",
            "1h 30m",
            "--hold-level",
        ];
        let up = Up::augment_args(clap::Command::new("up")).try_get_matches_from(typed).unwrap();
        assert_eq!(lasting(&up), ["--listen=[fd00::1]:5000", "--hold-level", "--collect-every=1h30m"]);
    }

    /// A further option leaves the former ones, and replaces only its namesake.
    #[test]
    fn former_options_stay() {
        let add = |typed: &[&str]| {
            let command = Up::augment_args(clap::Command::new("up").no_binary_name(true));
            let matches = command.try_get_matches_from(typed).unwrap();
            let up = Up {
                lasting: lasting(&matches),
                ..clap::FromArgMatches::from_arg_matches(&matches).unwrap()
            };
            up.add_to_former("--listen=10.8.0.1:4068 --zone=attic --arbiter").join(" ")
        };
        assert_eq!(add(&["--zone", "cellar"]), "--listen=10.8.0.1:4068 --arbiter --zone=cellar");
        assert_eq!(add(&["--no-arbiter"]), "--listen=10.8.0.1:4068 --zone=attic --no-arbiter");
    }
}
