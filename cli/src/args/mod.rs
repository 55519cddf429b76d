//! The command-line arguments. This file has the options that all commands share, and [`command`] lists the commands with their help. The
//! options of individual commands are in one file per subject.

mod alert;
#[cfg(feature = "servers")]
mod backup;
mod cluster;
mod command;
#[cfg(feature = "servers")]
mod copies;
#[cfg(feature = "servers")]
mod disk;
#[cfg(feature = "servers")]
mod drip;
mod files;
mod given;
mod history;
#[cfg(feature = "servers")]
mod import;
mod link;
#[cfg(feature = "servers")]
pub(crate) mod minio;
#[cfg(feature = "servers")]
mod mount;
#[cfg(feature = "servers")]
mod mqtt;
mod overview;
mod pair;
mod people;
mod people_command;
mod provider;
mod quota;
mod rate;
mod schedule;
pub(crate) mod secret;
#[cfg(feature = "servers")]
mod server_command;
#[cfg(feature = "servers")]
mod servers;
mod snapshot_schedule;
mod subscriptions;
pub(crate) mod time;
mod topics;
#[cfg(feature = "servers")]
mod trust;
mod uploads;
#[cfg(feature = "servers")]
mod volumes;

use std::path::PathBuf;
use std::time::Duration;

use clap::parser::ValueSource;
use clap::{Args, CommandFactory, FromArgMatches, Parser};
pub(crate) use gossamer_actions::text::number;
use gossamer_proto::input::address;

use crate::epilogue::Epilogue;

pub(crate) use alert::{AddReceiver, AlertAction};
pub(crate) use cluster::{
    Bench, Config, ConfigAction, Discover, Grants, Key, KeyAction, Login, Nodes, Ping, Recover, Status,
};
pub(crate) use command::{Command, Mounts};
pub(crate) use files::{Choice, Cp, Du, Find, Get, Ls, Mv, Put, Rm, Stat, Sync, Verify, Watch};
pub(crate) use history::{
    At, Bucket, History, Keep, Lock, Past, Purge, Rollback, Since, SnapshotAction, Undo, Versioning, When,
};
pub(crate) use link::{Link, LinkAction};
pub(crate) use pair::Pair;
pub(crate) use people::{Access, AdminAction, Connect, Connected, GroupAction, Invite, SessionAction};
pub(crate) use people_command::PeopleCommand;
pub(crate) use provider::{ProviderAction, SetProvider};
pub(crate) use quota::QuotaAction;
pub(crate) use snapshot_schedule::{ScheduleAction, ScheduleOptions};
pub(crate) use subscriptions::{Hook, HookAction, Mirror, MirrorAction};
pub(crate) use topics::{Chat, Pub, Sub};
pub(crate) use uploads::UploadsAction;
#[cfg(feature = "servers")]
pub(crate) use {
    backup::{
        BackupAccess, BackupAction, BackupAdd, BackupGet, BackupJob, BackupPut, BackupRestore, BackupSet,
    },
    cluster::{Doctor, Token, TokenAction},
    disk::{Disk, DiskAction},
    drip::{Drip, DripAccess, DripAction, DripAt, DripServe},
    files::Rescue,
    import::Import,
    mount::{Mount, Reach, Share, SmbService},
    mqtt::{Mqtt, Relay},
    server_command::ServerCommand,
    servers::{Certified, Dev, Node, NodeAction, Queue, QueueAction, RegistryArgs, RemoveNode, Tuning, Up},
    trust::{Trust, TrustAction},
    volumes::{Attend, Standby, Volumes, VolumesAction},
};

const FIRST_STEP: &str = match cfg!(feature = "servers") {
    true => "Try it: `gossamer dev` in one terminal, `gossamer put FILE` in another.",
    false => "Start with `gossamer login`. Servers and mounts require the Linux version.",
};

/// A replicated file store for a few machines on one LAN.
#[derive(Parser, Debug)]
#[command(name = "gossamer", version, about, disable_help_subcommand = true, max_term_width = 80)]
#[command(after_help = format!("{FIRST_STEP}\n\
Exit codes: 0 success, 1 failure, 2 usage error, 3 not found, 4 condition not met, 5 no cluster or no majority, \
6 refused, 7 history expired, 130 Ctrl-C, 143 SIGTERM."))]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Arguments {
    /// Parses the arguments of this process. Fails if they are invalid, or ask for help.
    pub(crate) fn typed() -> Result<Self, clap::Error> {
        let words = secret::arguments();
        #[cfg(feature = "servers")]
        let words = minio::respell(words);
        let matches = overview::grouped(Arguments::command())
            .try_get_matches_from(words)
            .map_err(overview::explain_absent)?;
        let mut typed =
            Arguments::from_arg_matches(&matches).map_err(|error| error.format(&mut Arguments::command()))?;
        let common = &mut typed.common;
        // An empty variable names no queue server. An invalid address is kept as typed, and refused later by the code that uses it.
        let each = common.queue.iter().flat_map(|typed| address::each(typed));
        common.queue =
            each.map(|typed| address::reached(typed).unwrap_or_else(|_| typed.to_owned())).collect();
        let is_exported = |option| matches.value_source(option) == Some(ValueSource::EnvVariable);
        (common.is_queue_exported, common.is_token_exported) = (is_exported("queue"), is_exported("token"));
        common.is_timeout_given = matches.value_source("timeout") == Some(ValueSource::CommandLine);
        #[cfg(feature = "servers")]
        if let Command::OfServers(ServerCommand::Up(up)) = &mut typed.command
            && let Some(matches) = matches.subcommand_matches("up")
        {
            up.lasting = servers::lasting(matches);
        }
        Ok(typed)
    }
}

/// Parses the value of a boolean environment variable.
fn is_set(text: &str) -> Result<bool, !> {
    let no = ["", "0", "n", "no", "f", "false", "off"];
    Ok(!no.contains(&text.trim().to_ascii_lowercase().as_str()))
}

/// Options of every command. Help shows them below a command's own.
#[derive(Args, Debug, Clone)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Common {
    /// Queue server to connect to (repeatable); default: discovered on the LAN, or 127.0.0.1:4068 without a token
    #[arg(long, global = true, env = "GOSSAMER_QUEUE", hide_env_values = true, value_name = "ADDR")]
    pub(crate) queue: Vec<String>,

    /// Whether GOSSAMER_QUEUE names them, and not this command line.
    #[arg(skip)]
    pub(crate) is_queue_exported: bool,

    /// The cluster's token; prefer --token-file or GOSSAMER_TOKEN, because other users can see command lines
    #[arg(long, global = true, env = "GOSSAMER_TOKEN", hide_env_values = true, value_name = "TOKEN")]
    pub(crate) token: Option<String>,

    /// Whether GOSSAMER_TOKEN names it, and not this command line.
    #[arg(skip)]
    pub(crate) is_token_exported: bool,

    /// Read the token from this file; default: the token in the data folder of `gossamer up`
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,

    /// Allow non-loopback addresses without a token; nothing is authenticated or encrypted
    #[arg(long, global = true, env = "GOSSAMER_INSECURE", hide_env_values = true, value_parser = is_set)]
    pub(crate) insecure: bool,

    /// Print one JSON object per line
    #[arg(long, global = true)]
    pub(crate) json: bool,

    /// Give up after this long without progress, e.g. 30s or 2m
    #[arg(long, global = true, value_name = "TIME", default_value = "30s", value_parser = number::timeout)]
    pub(crate) timeout: Duration,

    /// Whether it was typed, and is not the default.
    #[arg(skip)]
    pub(crate) is_timeout_given: bool,

    /// Print only results and errors
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,

    /// Print more detail (repeat for even more)
    #[arg(short, long, global = true, action = clap::ArgAction::Count)]
    pub(crate) verbose: u8,

    /// The other cluster in which the names of this command are
    #[arg(skip)]
    pub(crate) cluster: Option<String>,

    /// Whether the command consists of a few small requests.
    #[arg(skip)]
    pub(crate) is_brief: bool,

    /// What has to follow the command.
    #[arg(skip)]
    pub(crate) epilogue: Epilogue,
}
