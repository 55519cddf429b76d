//! The arguments of `mc`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use gossamer_terminal::local_copy::{Following, Keeping};

use super::admin::args::{Admin, Quota};
use super::canned::Access;

/// S3 refuses a URL that is valid for longer.
const MAX_SHARE_TIME: Duration = Duration::from_secs(7 * 24 * 3600);

/// Gossamer's small mc: the commands of MinIO's client for health checks and init jobs
#[derive(Parser)]
#[command(name = "mc", version, max_term_width = 80, args_override_self = true)]
#[command(
    after_help = "A path is ALIAS/BUCKET/KEY, or a local one. MC_HOST_NAME=http://KEY:SECRET@HOST:PORT defines an alias, too."
)]
pub(super) struct Arguments {
    #[command(flatten)]
    pub(super) options: Options,
    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Args)]
pub(super) struct Options {
    /// Folder for the aliases; default: ~/.mc
    #[arg(long, short = 'C', global = true, env = "MC_CONFIG_DIR", value_name = "DIR")]
    pub(super) config_dir: Option<PathBuf>,
    /// Print lines of JSON
    #[arg(long, global = true)]
    pub(super) json: bool,
    /// Accept any certificate
    #[arg(long, global = true, env = "MC_INSECURE", value_parser = clap::builder::FalseyValueParser::new())]
    pub(super) insecure: bool,
    /// There is no progress bar, colour, pager or trace to turn on or off.
    #[arg(long = "quiet", short = 'q', aliases = ["no-color", "disable-pager", "dp", "debug"], global = true, hide = true)]
    _looks: bool,
}

#[derive(Subcommand)]
pub(super) enum Command {
    /// Name a store
    #[command(subcommand)]
    Alias(Alias),
    #[command(subcommand, hide = true)]
    Config(Config),
    /// Wait until a store is ready
    Ready { alias: String },
    /// Ask whether a store is alive
    Ping(Ping),
    /// Make buckets or folders
    Mb(Mb),
    /// Remove buckets
    Rb(Rb),
    /// Allow access without a key
    #[command(subcommand)]
    Anonymous(Anonymous),
    #[command(subcommand, hide = true)]
    Policy(Anonymous),
    /// Turn versioning on or off
    #[command(subcommand)]
    Version(Version),
    /// Let objects expire
    #[command(subcommand)]
    Ilm(Ilm),
    /// Let web pages use a bucket
    #[command(subcommand)]
    Cors(Cors),
    /// Limit the size of a bucket
    #[command(subcommand)]
    Quota(Quota),
    /// Tag a bucket or object
    #[command(subcommand)]
    Tag(Tag),
    /// Lock the new objects of a bucket
    #[command(subcommand)]
    Retention(Retention),
    /// List buckets, objects and folders
    Ls(Ls),
    /// Print the paths of all objects in a folder
    Find { path: String },
    /// Describe buckets or objects
    Stat {
        #[arg(required = true)]
        paths: Vec<String>,
    },
    /// Upload or download
    Cp(Cp),
    /// Upload or download what a folder lacks
    Mirror(Mirror),
    /// Print objects
    Cat {
        #[arg(required = true)]
        paths: Vec<String>,
    },
    /// Store standard input
    Pipe { path: String },
    /// Remove objects
    Rm(Rm),
    /// Let somebody without a key download or upload for a while
    #[command(subcommand)]
    Share(Share),
    /// Manage users, policies and keys
    #[command(subcommand)]
    Admin(Admin),
    #[command(external_subcommand)]
    Other(Vec<String>),
}

#[derive(Subcommand)]
pub(super) enum Config {
    #[command(subcommand)]
    Host(Alias),
}

#[derive(Subcommand)]
pub(super) enum Alias {
    /// Try a key at a store, and save both under a name
    #[command(aliases = ["add", "s"])]
    Set(SetAlias),
    /// Print aliases, without their secrets
    #[command(alias = "ls")]
    List { name: Option<String> },
    /// Forget an alias
    #[command(alias = "rm")]
    Remove { name: String },
}

#[derive(Args)]
pub(super) struct SetAlias {
    pub(super) name: String,
    pub(super) url: String,
    /// Default: a line of standard input
    pub(super) access_key: Option<String>,
    /// Default: a line of standard input
    #[arg(allow_hyphen_values = true)]
    pub(super) secret_key: Option<String>,
    /// Old scripts name the signature here.
    #[arg(hide = true, value_parser = ["S3v4"], ignore_case = true)]
    pub(super) signature: Option<String>,
    /// The signature; with it, the key is not tried
    #[arg(long, value_parser = ["S3v4"], ignore_case = true)]
    pub(super) api: Option<String>,
    /// Buckets are always named in the path
    #[arg(long, alias = "lookup", value_parser = ["auto", "on", "path"], ignore_case = true)]
    path: Option<String>,
}

#[derive(Args)]
pub(super) struct Ping {
    pub(super) alias: String,
    /// Stop after this many requests
    #[arg(long, short, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) count: Option<u64>,
    /// Stop after this many failures in a row
    #[arg(long, short, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) error_count: Option<u64>,
    /// Stop at the first answer
    #[arg(long, short = 'x')]
    pub(super) exit: bool,
    /// Seconds between requests
    #[arg(long, short, default_value_t = 1)]
    pub(super) interval: u64,
}

#[derive(Args)]
pub(super) struct Mb {
    #[arg(required = true)]
    pub(super) paths: Vec<String>,
    /// Succeed if the bucket exists
    #[arg(long, short = 'p', alias = "p")]
    pub(super) ignore_existing: bool,
    /// The bucket's region
    #[arg(long)]
    pub(super) region: Option<String>,
    /// Enable object lock
    #[arg(long, short = 'l')]
    pub(super) with_lock: bool,
    /// Enable versioning
    #[arg(long)]
    pub(super) with_versioning: bool,
}

#[derive(Args)]
pub(super) struct Rb {
    #[arg(required = true)]
    pub(super) paths: Vec<String>,
    /// Also remove all objects and versions; succeed if there is no such bucket
    #[arg(long)]
    pub(super) force: bool,
}

#[derive(Args)]
pub(super) struct Rm {
    #[arg(required = true)]
    pub(super) paths: Vec<String>,
    /// Remove a folder, or else all keys that begin like this
    #[arg(long, short, requires = "force")]
    pub(super) recursive: bool,
    /// Confirm --recursive
    #[arg(long)]
    force: bool,
}

#[derive(Subcommand)]
pub(super) enum Share {
    /// Print signed URLs
    Download(Sharing),
    /// Print a command for curl
    Upload {
        #[command(flatten)]
        sharing: Sharing,
        /// Allow only this type
        #[arg(long, short = 'T', value_name = "TYPE")]
        content_type: Option<String>,
    },
}

#[derive(Args)]
pub(super) struct Sharing {
    #[arg(required = true)]
    pub(super) paths: Vec<String>,
    /// Share everything below a folder
    #[arg(long, short)]
    pub(super) recursive: bool,
    /// How long it works
    #[arg(long, short = 'E', default_value = "168h", value_parser = read_share_time)]
    pub(super) expire: Duration,
}

fn read_share_time(typed: &str) -> Result<Duration, &'static str> {
    let time = humantime::parse_duration(typed).ok();
    time.filter(|time| (Duration::from_secs(1)..=MAX_SHARE_TIME).contains(time))
        .ok_or("write a time from 1s to 168h")
}

#[derive(Subcommand)]
pub(super) enum Anonymous {
    /// Set the access to a bucket, or to the keys with a prefix
    Set { access: Access, path: String },
    /// Print that access
    Get { path: String },
    /// Print all prefixes with their access
    List { path: String },
    /// Set the policy of a bucket
    SetJson { file: PathBuf, path: String },
    /// Print the policy of a bucket
    GetJson { path: String },
    /// Old scripts leave out `set`.
    #[command(external_subcommand)]
    Short(Vec<String>),
}

#[derive(Subcommand)]
pub(super) enum Version {
    /// Keep old versions
    Enable { path: String },
    /// Keep no further versions
    Suspend { path: String },
    /// Print whether versions are kept
    Info { path: String },
}

#[derive(Subcommand)]
pub(super) enum Cors {
    /// Set the rules from an XML file, or `-` for standard input
    Set { path: String, file: PathBuf },
}

#[derive(Subcommand)]
pub(super) enum Tag {
    /// Replace all tags
    Set {
        path: String,
        /// Like `a=1&b=2`
        tags: String,
    },
}

#[derive(Subcommand)]
pub(super) enum Retention {
    /// Set the default of a bucket that was made --with-lock
    Set {
        /// Existing objects stay as they are
        #[arg(long = "default", required = true)]
        _default: bool,
        #[arg(value_parser = ["governance", "compliance"], ignore_case = true)]
        mode: String,
        /// Like 30d or 1y
        validity: String,
        path: String,
    },
}

#[derive(Subcommand)]
pub(super) enum Ilm {
    /// Lifecycle rules
    #[command(subcommand)]
    Rule(Rule),
    #[command(flatten)]
    Short(Rule),
}

#[derive(Subcommand)]
pub(super) enum Rule {
    /// Add a rule
    Add(AddRule),
    /// Replace all rules by the JSON on standard input
    Import { path: String },
    /// Print the names of the rules
    #[command(alias = "ls")]
    List { path: String },
}

#[derive(Args)]
pub(super) struct AddRule {
    pub(super) path: String,
    /// Only keys that begin like this
    #[arg(long)]
    pub(super) prefix: Option<String>,
    /// Remove objects after this many days
    #[arg(long, alias = "expiry-days", required_unless_present_any = ["noncurrent_expire_days", "expire_delete_marker"])]
    pub(super) expire_days: Option<u32>,
    /// Remove old versions after this many days
    #[arg(long)]
    pub(super) noncurrent_expire_days: Option<u32>,
    /// Remove delete markers without versions
    #[arg(long, conflicts_with = "expire_days")]
    pub(super) expire_delete_marker: bool,
}

#[derive(Args)]
pub(super) struct Ls {
    #[arg(default_value = ".")]
    pub(super) paths: Vec<String>,
    /// Also list what is in folders
    #[arg(long, short)]
    pub(super) recursive: bool,
}

#[derive(Args)]
pub(super) struct Cp {
    #[arg(required = true)]
    pub(super) sources: Vec<String>,
    pub(super) target: String,
    /// Copy folders; of one with a slash at its end, the content
    #[arg(long, short)]
    pub(super) recursive: bool,
    #[command(flatten)]
    pub(super) follow: Following,
    #[command(flatten)]
    pub(super) keep: Keeping,
}

#[derive(Args)]
pub(super) struct Mirror {
    pub(super) source: String,
    pub(super) target: String,
    /// Replace what has another size, or is older
    #[arg(long)]
    pub(super) overwrite: bool,
    #[command(flatten)]
    pub(super) follow: Following,
    #[command(flatten)]
    pub(super) keep: Keeping,
}
