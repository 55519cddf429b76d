//! The options of `gossamer pair`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};

#[derive(Args, Debug)]
#[command(group(
    ArgGroup::new("action")
        .args(["pause", "resume", "trash", "restore"])
        .conflicts_with_all(["mode", "yes", "refetch", "exclude", "drop_exclude"])
))]
pub(crate) struct Pair {
    /// The local folder
    #[arg(value_name = "FOLDER")]
    pub(crate) here: PathBuf,
    /// The folder in the store; required only the first time
    #[arg(value_name = "NAME", conflicts_with_all = ["status", "end", "remove", "action"])]
    pub(crate) there: Option<String>,
    /// Keep synchronizing changes until Ctrl-C
    #[arg(short, long, group = "mode")]
    pub(crate) watch: bool,
    /// Synchronize in the background, now and after every login
    #[arg(long, group = "mode")]
    pub(crate) service: bool,
    /// With --service: reset the saved options that are not specified again
    #[arg(long, requires = "service", conflicts_with = "remove")]
    pub(crate) reset_options: bool,
    /// With --service: remove the service and its key
    #[arg(long, requires = "service", conflicts_with_all = ["watch", "status", "dry_run", "end", "yes", "refetch"])]
    pub(crate) remove: bool,
    /// Show the last sync, conflict copies, and files that are not synchronized
    #[arg(long, group = "mode")]
    pub(crate) status: bool,
    /// Only show what would be done
    #[arg(short = 'n', long, group = "mode")]
    pub(crate) dry_run: bool,
    /// End the pairing; both sides keep their files
    #[arg(long, group = "mode")]
    pub(crate) end: bool,
    /// Stop synchronizing until --resume, also in a running watch or service
    #[arg(long)]
    pub(crate) pause: bool,
    /// Continue after --pause
    #[arg(long)]
    pub(crate) resume: bool,
    /// List the replaced and deleted files in the trash
    #[arg(long)]
    pub(crate) trash: bool,
    /// Bring a file or the missing files of a folder back from the trash; overwrites nothing
    #[arg(long, value_name = "PATH")]
    pub(crate) restore: Option<String>,
    /// With --restore: the version that --trash lists with this ID, instead of the latest
    #[arg(long, value_name = "ID", requires = "restore", conflicts_with_all = ["mode", "pause", "resume", "trash"])]
    pub(crate) id: Option<String>,
    /// Apply the pending deletions, or send the old files that were held back
    #[arg(short, long, conflicts_with_all = ["refetch", "service", "status", "end"])]
    pub(crate) yes: bool,
    /// Discard the changes that were held back, and restore those files
    #[arg(long, conflicts_with_all = ["service", "status", "end"])]
    pub(crate) refetch: bool,
    /// From now on, skip files that match this pattern (repeatable), e.g. '*.tmp' or target/
    #[arg(long, value_name = "PATTERN", conflicts_with_all = ["status", "end", "remove"])]
    pub(crate) exclude: Vec<String>,
    /// Remove an earlier --exclude pattern
    #[arg(long, value_name = "PATTERN", conflicts_with_all = ["status", "end", "remove"])]
    pub(crate) drop_exclude: Vec<String>,
    /// From now on, send and fetch at most this much per second, e.g. 2MiB, or `none`
    #[arg(long, value_name = "SIZE", value_parser = super::rate::parse_rate, conflicts_with_all = ["status", "end", "remove"])]
    pub(crate) limit_rate: Option<super::schedule::OrNone<std::num::NonZeroU64>>,
    /// Used by the service: retry after every failure, and show desktop notifications
    #[arg(long, hide = true, requires = "watch")]
    pub(crate) unattended: bool,
}
