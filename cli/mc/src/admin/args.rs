//! The arguments of `mc admin` and `mc quota`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use gossamer_proto::input::date;

#[derive(Subcommand)]
pub(crate) enum Admin {
    /// Describe a store
    Info { alias: String },
    /// Manage users
    #[command(subcommand)]
    User(User),
    /// Manage groups of users
    #[command(subcommand)]
    Group(Group),
    /// Manage policies, and give them to users and groups
    #[command(subcommand)]
    Policy(Policy),
    /// Manage further keys of users
    #[command(subcommand)]
    Accesskey(AccessKey),
    /// Let Prometheus read the metrics
    #[command(subcommand)]
    Prometheus(Prometheus),
    /// Change a setting; Gossamer has only the region
    #[command(subcommand)]
    Config(Config),
    /// Restart a store
    #[command(subcommand)]
    Service(Service),
    #[command(subcommand, hide = true)]
    Bucket(Bucket),
    #[command(external_subcommand)]
    Other(Vec<String>),
}

/// A user, group, policy or key in a store.
#[derive(Args)]
pub(crate) struct Named {
    pub(super) alias: String,
    pub(super) name: String,
}

#[derive(Subcommand)]
pub(crate) enum User {
    /// Add a user, or change its secret
    Add {
        alias: String,
        /// Default: a line of standard input
        access_key: Option<String>,
        /// Default: a line of standard input
        #[arg(allow_hyphen_values = true)]
        secret_key: Option<String>,
    },
    /// Print all users
    #[command(alias = "ls")]
    List { alias: String },
    /// Print the status and the policies of a user
    Info(Named),
    /// Refuse the requests of a user
    Disable(Named),
    /// Accept them again
    Enable(Named),
    /// Remove a user and its keys
    #[command(alias = "rm")]
    Remove(Named),
    /// Manage further keys of a user
    #[command(subcommand)]
    Svcacct(ServiceAccount),
}

#[derive(Subcommand)]
pub(crate) enum Group {
    /// Add users to a group, which is created if necessary
    Add {
        #[command(flatten)]
        group: Named,
        #[arg(required = true)]
        members: Vec<String>,
    },
    /// Print the names of all groups
    #[command(alias = "ls")]
    List { alias: String },
    /// Print the status, the policies and the members of a group
    Info(Named),
    /// Let the policies of a group only deny
    Disable(Named),
    /// Let them allow again
    Enable(Named),
    /// Remove users from a group, or an empty group
    #[command(alias = "rm")]
    Remove {
        #[command(flatten)]
        group: Named,
        members: Vec<String>,
    },
}

#[derive(Subcommand)]
pub(crate) enum Policy {
    /// Store a policy from a JSON file
    #[command(alias = "add")]
    Create { alias: String, name: String, file: PathBuf },
    /// Give policies to a user or group
    Attach(Association),
    /// Take policies from a user or group
    Detach(Association),
    /// Replace the policies of a user or group
    Set {
        alias: String,
        /// Names, with commas between them
        policies: String,
        #[arg(value_name = "user=NAME|group=NAME")]
        holder: String,
    },
    /// Print the names of all policies
    #[command(alias = "ls")]
    List { alias: String },
    /// Print a policy
    Info {
        #[command(flatten)]
        policy: Named,
        /// Also write its document to this file
        #[arg(long, short = 'f')]
        policy_file: Option<PathBuf>,
    },
    /// Remove a policy
    #[command(alias = "rm")]
    Remove(Named),
}

#[derive(Args)]
pub(crate) struct Association {
    pub(super) alias: String,
    #[arg(required = true, value_delimiter = ',')]
    pub(super) policies: Vec<String>,
    /// The user
    #[arg(long, short, required_unless_present = "group", conflicts_with = "group")]
    pub(super) user: Option<String>,
    /// The group
    #[arg(long, short)]
    pub(super) group: Option<String>,
}

#[derive(Subcommand)]
pub(crate) enum ServiceAccount {
    /// Make a key for a user
    Add {
        alias: String,
        user: String,
        #[command(flatten)]
        key: NewKey,
    },
    /// Print the keys of a user
    #[command(alias = "ls")]
    List { alias: String, user: String },
    #[command(flatten)]
    One(OneKey),
}

#[derive(Subcommand)]
pub(crate) enum AccessKey {
    /// Make a key for a user
    Create {
        alias: String,
        /// Default: the user of the alias
        user: Option<String>,
        #[command(flatten)]
        key: NewKey,
    },
    /// Print the keys of users
    #[command(alias = "ls")]
    List(ListKeys),
    #[command(flatten)]
    One(OneKey),
}

#[derive(Args)]
pub(crate) struct ListKeys {
    pub(super) alias: String,
    /// Default: all that the alias may see
    pub(super) users: Vec<String>,
    /// Of all users
    #[arg(long, conflicts_with_all = ["users", "own"])]
    pub(super) all: bool,
    /// Of the user of the alias
    #[arg(long = "self", conflicts_with = "users")]
    pub(super) own: bool,
}

#[derive(Subcommand)]
pub(crate) enum OneKey {
    /// Describe a key
    Info {
        #[command(flatten)]
        key: Named,
        /// Print only its policy
        #[arg(long)]
        policy: bool,
    },
    /// Change a key
    #[command(alias = "set")]
    Edit {
        alias: String,
        access_key: String,
        #[command(flatten)]
        properties: KeyProperties,
    },
    /// Refuse the requests of a key
    Disable(Named),
    /// Accept them again
    Enable(Named),
    /// Remove a key
    #[command(alias = "rm")]
    Remove(Named),
}

#[derive(Args)]
pub(crate) struct NewKey {
    /// Its id; default: a random one
    #[arg(long)]
    pub(super) access_key: Option<String>,
    #[command(flatten)]
    pub(super) properties: KeyProperties,
}

#[derive(Args)]
pub(crate) struct KeyProperties {
    /// Its secret; a new key gets a random one by default
    #[arg(long, allow_hyphen_values = true)]
    pub(super) secret_key: Option<String>,
    /// A JSON file with a policy that narrows the rights of the user
    #[arg(long, value_name = "FILE")]
    pub(super) policy: Option<PathBuf>,
    /// A name for people
    #[arg(long)]
    pub(super) name: Option<String>,
    /// What it is for
    #[arg(long, alias = "comment")]
    pub(super) description: Option<String>,
    /// When it ends, like 2030-06-24 or 2030-06-24T10:00:00+02:00; default zone: UTC
    #[arg(long = "expiry", value_name = "TIME", value_parser = read_time)]
    pub(super) expiry_ms: Option<u64>,
    /// After how long it ends, like 720h
    #[arg(long, value_parser = humantime::parse_duration, conflicts_with = "expiry_ms")]
    pub(super) expiry_duration: Option<Duration>,
}

#[derive(Subcommand)]
pub(crate) enum Prometheus {
    /// Print a job for prometheus.yml, with a token that is made of the alias's key
    Generate(Scrape),
}

#[derive(Args)]
pub(crate) struct Scrape {
    pub(super) alias: String,
    #[arg(default_value = "cluster", value_parser = ["cluster", "node", "bucket", "resource"])]
    pub(super) metrics: String,
    /// Without a token
    #[arg(long)]
    pub(super) public: bool,
}

#[derive(Subcommand)]
pub(crate) enum Config {
    /// Set values, like `site region=eu-west-1`
    Set {
        alias: String,
        #[arg(required = true)]
        words: Vec<String>,
    },
}

#[derive(Subcommand)]
pub(crate) enum Service {
    /// Ask the store to restart
    Restart(Restart),
}

#[derive(Args)]
pub(crate) struct Restart {
    pub(super) alias: String,
    /// Wait until it is ready
    #[arg(long, short)]
    pub(super) wait: bool,
}

#[derive(Subcommand)]
pub(crate) enum Quota {
    /// Limit the bytes in a bucket
    Set {
        path: String,
        /// Like 10GB or 1.5TiB
        #[arg(long, value_parser = read_size)]
        size: u64,
    },
    /// Print the limit
    Info { path: String },
    /// Remove the limit
    Clear { path: String },
}

#[derive(Subcommand)]
pub(crate) enum Bucket {
    Quota(FormerQuota),
}

/// How older releases of MinIO's client spell `mc quota`.
#[derive(Args)]
pub(crate) struct FormerQuota {
    path: String,
    #[arg(long, value_parser = read_size, conflicts_with = "clear")]
    hard: Option<u64>,
    #[arg(long)]
    clear: bool,
}

impl From<FormerQuota> for Quota {
    fn from(FormerQuota { path, hard, clear }: FormerQuota) -> Quota {
        match hard {
            Some(size) => Quota::Set { path, size },
            None if clear => Quota::Clear { path },
            None => Quota::Info { path },
        }
    }
}

fn read_time(given: &str) -> Result<u64, &'static str> {
    let read = date::read_iso8601(given).or_else(|| date::read_iso8601(&format!("{given}T00:00:00")));
    // The admin API takes the start of 1970 for "never".
    read.filter(|ms| *ms >= 1000).ok_or("write a time like 2030-06-24 or 2030-06-24T10:00:00Z")
}

/// As MinIO's client reads sizes: `1G` and `1GB` are powers of 1000, `1Gi` and `1GiB` of 1024.
fn read_size(given: &str) -> Result<u64, &'static str> {
    const ADVICE: &str = "write a size like 10GB or 1.5TiB";
    let given = given.to_ascii_lowercase();
    let (number, unit) = given.split_at(given.find(char::is_alphabetic).unwrap_or(given.len()));
    let unit = unit.strip_suffix('b').unwrap_or(unit);
    let (unit, base) = match unit.strip_suffix('i') {
        Some(unit) if !unit.is_empty() => (unit, 1024_f64),
        _ => (unit, 1000_f64),
    };
    let (power, _) =
        (0..).zip(["", "k", "m", "g", "t", "p", "e"]).find(|(_, name)| *name == unit).ok_or(ADVICE)?;
    let bytes = number.trim().parse::<f64>().map_err(|_| ADVICE)? * base.powi(power);
    // Less than a byte would become 0, which is no limit.
    let is_size = bytes == 0.0 || (1.0..u64::MAX as f64).contains(&bytes);
    if is_size { Ok(bytes.round() as u64) } else { Err(ADVICE) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes() {
        let good = [("7", 7), ("1G", 1_000_000_000), ("2 kb", 2000), ("1.5MiB", 3 << 19), ("1Gi", 1 << 30)];
        for (given, bytes) in good {
            assert_eq!(read_size(given), Ok(bytes), "{given}");
        }
        for given in ["", "GB", "-1G", "0.1", "1i", "1e3", "1GG", "99EB", "1é"] {
            assert!(read_size(given).is_err(), "{given}");
        }
    }
}
