//! Arguments of `gossamer backup`.

use std::num::NonZeroU64;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use gossamer_backup::PolicyChange;
use gossamer_proto::report::backup::{NAME_RULE, is_name};
use gossamer_proto::schedule::{TimeOfDay, TimingChange};
use gossamer_terminal::local_copy::Keeping;

use super::rate::parse_rate;
use super::schedule::{KeepOptions, OrNone, time_of_day, timing_change};
use super::{Choice, number};

#[derive(Subcommand, Debug)]
pub(crate) enum BackupAction {
    /// Create a backup job on this machine, or add a disk to an existing job
    #[command(after_help = "Examples:\n  gossamer backup add usb /mnt/usb --key-file usb.key --every 6h\n  \
        gossamer backup add far https://HOST/BUCKET --key-file KEY --credentials FILE\n\n\
        By default, a new target is backed up daily, and keeps the last 24 backups plus 7 daily, 4 weekly and 12 monthly ones. If you \
        pass any --keep option, the others default to 0.\n\
        A target that already contains backups requires their key, and keeps any options that you omit.\n\
        To rotate disks, repeat the command with each disk mounted at the same path.\n\
        Without --key-file, a new key is printed.")]
    Add(BackupAdd),
    /// Change the options of a job; run this on the job's machine
    #[command(after_help = "Examples:\n  gossamer backup set usb --time 03:00 --keep-yearly 5\n  \
        gossamer backup set far --credentials FILE")]
    Set(BackupSet),
    /// Print the key of a job; run this on the job's machine
    #[command(
        after_help = "Examples:\n  gossamer backup key usb\n  gossamer backup key usb --key-file usb.key"
    )]
    Key {
        /// Save the key in this file; an existing file is never overwritten
        #[arg(long, value_name = "FILE")]
        key_file: Option<PathBuf>,
        #[command(flatten)]
        job: BackupJob,
    },
    /// Delete expired backups, as every run does; run this on the job's machine
    #[command(after_help = "Example:\n  gossamer backup prune usb --dry-run")]
    Prune {
        /// List the backups without deleting them
        #[arg(short = 'n', long)]
        dry_run: bool,
        #[command(flatten)]
        job: BackupJob,
    },
    /// Run a backup now, and wait for it to finish
    #[command(after_help = "Example:\n  gossamer backup run usb")]
    Run {
        /// Name of the job; default: all jobs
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
    /// Check all backups for damage; requires no cluster
    #[command(
        after_help = "Examples:\n  gossamer backup check usb\n  gossamer backup check /mnt/usb --key-file K"
    )]
    Check(BackupTarget),
    /// Remove a job; its backups remain in the target
    #[command(after_help = "Example:\n  gossamer backup rm usb")]
    Rm {
        /// Name of the job
        name: String,
    },
    /// Download files from a backup; requires no cluster
    #[command(after_help = "Examples:\n  gossamer backup get /mnt/usb trips/ out --key-file K\n  \
        gossamer backup get usb trips/a.jpg . --at 2d")]
    Get(BackupGet),
    /// Restore a folder or file into the running cluster, including modes, owners and links
    #[command(after_help = "Examples:\n  gossamer backup put usb trips/2026/\n  \
        gossamer backup put /mnt/usb work/site/ work/site-then/ --at 2d --key-file K\n\n\
        Without --replace, only missing files are restored. To get the exact state of the backup, specify a new folder, or add \
        --replace --delete. Before anything is replaced or deleted, a snapshot is taken and kept for three days.")]
    Put(BackupPut),
    /// Restore content that the running cluster has lost on all machines
    #[command(after_help = "Example:\n  gossamer backup refill usb\n\n\
        Files, versions and snapshots are not changed. If the target lacks the content of some files, they are listed and the \
        exit code is 1.")]
    Refill(BackupTarget),
    /// Rebuild the cluster in an empty data folder
    #[command(after_help = "Example:\n  gossamer backup restore /mnt/usb --key-file K\n  gossamer up\n\n\
        If the backup is damaged, the affected files are listed, the rest is restored, and the exit code is 1.\n\
        Exit code 6 means that the key is wrong, the folder is not empty, or the cluster is still running.")]
    Restore(BackupRestore),
    /// Resume alerts, lifecycle rules and snapshot expiry after a restore
    #[command(after_help = "Example:\n  gossamer backup resume")]
    Resume,
    /// Stop warning that the cluster no longer has backups
    #[command(
        after_help = "Example:\n  gossamer backup off\n\nThe next `gossamer backup add` enables the warning again."
    )]
    Off,
}

/// How a target is reached.
#[derive(Args, Debug, Default)]
pub(crate) struct BackupAccess {
    /// File with the backup key; `add` creates it if it does not exist
    #[arg(long, value_name = "FILE")]
    pub(crate) key_file: Option<PathBuf>,
    /// For an S3 target: a file with AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…, or one like ~/.aws/credentials
    #[arg(long, value_name = "FILE")]
    pub(crate) credentials: Option<PathBuf>,
    /// For an S3 target: trust the certificates in this file instead of the system's
    #[arg(long, value_name = "FILE", requires = "credentials")]
    pub(crate) ca: Option<PathBuf>,
    /// The data folder of `gossamer up` on this machine
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}

/// A job of this machine.
#[derive(Args, Debug)]
pub(crate) struct BackupJob {
    /// Name of the job
    pub(crate) name: String,
    /// The data folder of `gossamer up` on this machine
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl BackupJob {
    /// The access that finds the job, which has its own key and credentials.
    pub(crate) fn to_access(&self) -> BackupAccess {
        BackupAccess { dir: self.dir.clone(), ..BackupAccess::default() }
    }
}

/// A target that is read as a whole.
#[derive(Args, Debug)]
pub(crate) struct BackupTarget {
    /// A job of this machine, a folder, or the URL of an S3 target
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
}

/// One of the backups of a target.
#[derive(Args, Debug)]
pub(crate) struct WhichBackup {
    /// A backup from `backup ls`, or a time to select the last backup up to then; default: the newest
    #[arg(long, value_name = "WHEN")]
    pub(crate) at: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct BackupAdd {
    /// A name for the job
    #[arg(value_parser = job_name)]
    pub(crate) name: String,
    /// A folder, or the URL of an S3 bucket or of a folder in it
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) options: BackupOptions,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
}

#[derive(Args, Debug)]
pub(crate) struct BackupSet {
    #[command(flatten)]
    pub(crate) options: BackupOptions,
    /// For an S3 target: a file with new credentials
    #[arg(long, value_name = "FILE")]
    pub(crate) credentials: Option<PathBuf>,
    /// For an S3 target: trust the certificates in this file from now on
    #[arg(long, value_name = "FILE", requires = "credentials")]
    pub(crate) ca: Option<PathBuf>,
    /// Remove this disk from the rotation; `gossamer status` shows its number
    #[arg(long, value_name = "NUMBER")]
    pub(crate) forget_disk: Option<u32>,
    #[command(flatten)]
    pub(crate) job: BackupJob,
}

/// What `add` and `set` share.
#[derive(Args, Debug)]
pub(crate) struct BackupOptions {
    /// Interval between backups, e.g. 6h, or `never` to run only with `backup run`
    #[arg(long, value_name = "TIME", value_parser = interval)]
    every: Option<Duration>,
    /// Local time of day, e.g. 03:00, or `any`
    #[arg(long, value_name = "HH:MM", value_parser = time_of_day)]
    time: Option<OrNone<TimeOfDay>>,
    /// Maximum write rate per second, e.g. 2MiB, or `none`
    #[arg(long, value_name = "SIZE", value_parser = parse_rate)]
    limit_rate: Option<OrNone<NonZeroU64>>,
    /// Percentage of the target to check for damage each day; default for a new target: 1
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(0..=100))]
    read_back: Option<u8>,
    #[command(flatten)]
    keep: KeepOptions,
    /// Do not ask for confirmation if backups would be deleted
    #[arg(long, short)]
    pub(crate) yes: bool,
}

#[derive(Args, Debug)]
pub(crate) struct BackupGet {
    /// A job of this machine, a folder, or the URL of an S3 target
    pub(crate) target: String,
    /// A file or folder in the backup; / for everything
    pub(crate) name: String,
    /// Local destination
    pub(crate) out: PathBuf,
    #[command(flatten)]
    pub(crate) which: WhichBackup,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
    #[command(flatten)]
    pub(crate) choice: Choice,
    #[command(flatten)]
    pub(crate) keep: Keeping,
}

#[derive(Args, Debug)]
pub(crate) struct BackupPut {
    /// A job of this machine, a folder, or the URL of an S3 target
    pub(crate) target: String,
    /// A bucket, folder or file in the backup
    pub(crate) name: String,
    /// Destination in the cluster; default: the original name
    pub(crate) to: Option<String>,
    #[command(flatten)]
    pub(crate) which: WhichBackup,
    /// Also replace files that have changed since the backup
    #[arg(long)]
    pub(crate) replace: bool,
    /// Also delete files that were added since the backup
    #[arg(long, requires = "replace")]
    pub(crate) delete: bool,
    /// Do not ask before deleting
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Only show what would be done
    #[arg(short = 'n', long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
}

#[derive(Args, Debug)]
pub(crate) struct BackupRestore {
    /// A folder, or the URL of an S3 target
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) which: WhichBackup,
    /// Additional disk for large files, as for `gossamer up`
    #[arg(long, value_name = "PATH")]
    pub(crate) disk: Vec<PathBuf>,
    /// Restore large files only after `gossamer up` starts, and distribute them according to the setting `copies`; use this if no single
    /// machine can hold everything
    #[arg(long)]
    pub(crate) spread: bool,
    /// Disk space to leave free, in MiB, as for `gossamer up`
    #[arg(long, value_name = "MIB", value_parser = number::mebibytes)]
    pub(crate) reserve: Option<u64>,
    #[command(flatten)]
    pub(crate) access: BackupAccess,
}

impl BackupOptions {
    /// Fails if the options contradict each other.
    pub(crate) fn policy_change(&self) -> Result<PolicyChange, &'static str> {
        let TimingChange { every_ms, time } = timing_change(self.every, self.time.clone())?;
        Ok(PolicyChange { retention: self.keep.change(), every_ms, time, read_back_percent: self.read_back })
    }

    /// Returns the limit of the rate that replaces `former`.
    pub(crate) fn change_rate(&self, former: Option<NonZeroU64>) -> Option<NonZeroU64> {
        self.limit_rate.as_ref().map_or(former, |rate| rate.0)
    }

    pub(crate) fn has_rate(&self) -> bool {
        self.limit_rate.is_some()
    }
}

fn job_name(typed: &str) -> Result<String, &'static str> {
    is_name(typed).then(|| typed.to_owned()).ok_or(NAME_RULE)
}

/// Zero stands for `never`.
fn interval(typed: &str) -> Result<Duration, String> {
    match typed {
        "never" => Ok(Duration::ZERO),
        _ => Some(number::duration(typed)?)
            .filter(|every| every.as_secs() > 0)
            .ok_or_else(|| "at least 1s, or `never`".to_owned()),
    }
}
