//! Arguments of `gossamer backup`.

use std::num::NonZeroU64;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use gossamer_backup::Retention;
use gossamer_proto::backup::{NAME_RULE, is_name};

use super::{Choice, number};

#[derive(Subcommand, Debug)]
pub(crate) enum BackupAction {
    /// Let this machine back up the cluster regularly, and print the key
    #[command(
        after_help = "Examples:\n  gossamer backup add usb /mnt/usb --every 6h --keep-daily 7 --keep-monthly 12\n  \
        gossamer backup add far https://HOST/BUCKET/lab --credentials FILE\n\n\
        Without any --keep option, the last 24 backups stay, and 7 daily, 4 weekly and 12 monthly ones.\n\
        To go on with a target that has backups, give their key with --key-file."
    )]
    Add(BackupAdd),
    /// Make a backup now, and wait for it
    #[command(after_help = "Example:\n  gossamer backup run usb")]
    Run {
        /// The job; default: all of them
        name: Option<String>,
    },
    /// List the jobs, or the backups of one job or target
    #[command(
        after_help = "Examples:\n  gossamer backup ls\n  gossamer backup ls usb\n  gossamer backup ls /mnt/usb --key-file K"
    )]
    Ls {
        /// A job of this machine, a folder, or the URL of an S3 target
        target: Option<String>,
        #[command(flatten)]
        access: BackupAccess,
    },
    /// Read all backups, and name what is damaged; needs no cluster
    #[command(
        after_help = "Examples:\n  gossamer backup check usb\n  gossamer backup check /mnt/usb --key-file K"
    )]
    Check {
        /// A job of this machine, a folder, or the URL of an S3 target
        target: String,
        #[command(flatten)]
        access: BackupAccess,
    },
    /// End a job; its backups stay in the target
    #[command(after_help = "Example:\n  gossamer backup rm usb")]
    Rm {
        /// The job
        name: String,
    },
    /// Fetch files from a backup; needs no cluster
    #[command(after_help = "Examples:\n  gossamer backup get /mnt/usb trips/ out --key-file K\n  \
        gossamer backup get usb trips/a.jpg . --at 2d")]
    Get(BackupGet),
    /// Rebuild the cluster in an empty data folder
    #[command(after_help = "Example:\n  gossamer backup restore /mnt/usb --key-file K\n  gossamer up\n\n\
        Exit code 1 with a list of files: the backup is damaged, and all the rest was restored.\n\
        Exit code 6: the key is wrong, the folder is not empty, or the cluster still answers.")]
    Restore(BackupRestore),
    /// After a restore, let lifecycle rules and the expiry of snapshots go on
    #[command(after_help = "Example:\n  gossamer backup resume")]
    Resume,
}

/// How a target is reached.
#[derive(Args, Debug)]
pub(crate) struct BackupAccess {
    /// A file with the backup key; `add` creates it if it does not exist
    #[arg(long, value_name = "FILE")]
    pub(crate) key_file: Option<PathBuf>,
    /// For an S3 target: a file with AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…, or one like ~/.aws/credentials
    #[arg(long, value_name = "FILE")]
    pub(crate) credentials: Option<PathBuf>,
    /// For an S3 target: trust the certificates in this file, not those of the machine
    #[arg(long, value_name = "FILE", requires = "credentials")]
    pub(crate) ca: Option<PathBuf>,
    /// The data folder of `gossamer up` on this machine
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct BackupAdd {
    /// A name for the job
    #[arg(value_parser = job_name)]
    pub(crate) name: String,
    /// A folder, or the URL of an S3 bucket or of a folder in it
    pub(crate) target: String,
    /// How often, e.g. 6h; `never`: only with `backup run`
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = interval)]
    pub(crate) every: Duration,
    /// Write at most this much in a second, e.g. 2MiB
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    pub(crate) limit_rate: Option<NonZeroU64>,
    /// Keep the newest N backups
    #[arg(long, value_name = "N")]
    keep_last: Option<u32>,
    /// Keep the newest backup of each of the last N hours that have one
    #[arg(long, value_name = "N")]
    keep_hourly: Option<u32>,
    /// The same for days
    #[arg(long, value_name = "N")]
    keep_daily: Option<u32>,
    /// The same for weeks
    #[arg(long, value_name = "N")]
    keep_weekly: Option<u32>,
    /// The same for months
    #[arg(long, value_name = "N")]
    keep_monthly: Option<u32>,
    /// The same for years
    #[arg(long, value_name = "N")]
    keep_yearly: Option<u32>,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
}

#[derive(Args, Debug)]
pub(crate) struct BackupGet {
    /// A job of this machine, a folder, or the URL of an S3 target
    pub(crate) target: String,
    /// A file or folder in the backup; / for everything
    pub(crate) name: String,
    /// Where to write it
    pub(crate) out: PathBuf,
    /// A backup from `backup ls`, or the last one up to this time; default: the newest
    #[arg(long, value_name = "WHEN")]
    pub(crate) at: Option<String>,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
    #[command(flatten)]
    pub(crate) choice: Choice,
}

#[derive(Args, Debug)]
pub(crate) struct BackupRestore {
    /// A folder, or the URL of an S3 target
    pub(crate) target: String,
    /// A backup from `backup ls`, or the last one up to this time; default: the newest
    #[arg(long, value_name = "WHEN")]
    pub(crate) at: Option<String>,
    /// A further disk for large files, as for `gossamer up`
    #[arg(long, value_name = "PATH")]
    pub(crate) disk: Vec<PathBuf>,
    /// If no machine can hold everything: read large files only once `gossamer up` runs, and spread them as the setting `copies` says
    #[arg(long)]
    pub(crate) spread: bool,
    /// Disk space to leave free, as for `gossamer up`, MiB
    #[arg(long, value_name = "MIB", value_parser = number::mebibytes)]
    pub(crate) reserve: Option<u64>,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
}

impl BackupAdd {
    pub(crate) fn retention(&self) -> Retention {
        let rules = [
            self.keep_last,
            self.keep_hourly,
            self.keep_daily,
            self.keep_weekly,
            self.keep_monthly,
            self.keep_yearly,
        ];
        let [last, hourly, daily, weekly, monthly, yearly] = rules.map(Option::unwrap_or_default);
        if rules.iter().all(Option::is_none) {
            Retention::USUAL
        } else {
            Retention { last, hourly, daily, weekly, monthly, yearly }
        }
    }
}

fn job_name(typed: &str) -> Result<String, &'static str> {
    is_name(typed).then(|| typed.to_owned()).ok_or(NAME_RULE)
}

/// Zero stands for `never`.
fn interval(typed: &str) -> Result<Duration, String> {
    match typed {
        "never" => Ok(Duration::ZERO),
        _ if typed.parse::<f64>().is_ok() => Err("it needs a unit, as in 6h; or write `never`".to_owned()),
        _ => Some(number::duration(typed)?)
            .filter(|every| every.as_secs() > 0)
            .ok_or_else(|| "at least 1s, or `never`".to_owned()),
    }
}

fn rate(typed: &str) -> Result<NonZeroU64, String> {
    let bytes = number::size(typed.strip_suffix("/s").unwrap_or(typed))?;
    NonZeroU64::new(bytes)
        .filter(|_| bytes >= 10_000)
        .ok_or_else(|| "at least 10kB; is the unit missing?".to_owned())
}
