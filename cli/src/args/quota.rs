//! The commands of `gossamer quota`.

use clap::{ArgGroup, Subcommand};
use gossamer_actions::quota::QuotaLimit;

#[derive(Subcommand, Debug)]
pub(crate) enum QuotaAction {
    /// Limit the size of a bucket, or its number of files
    #[command(
        group = ArgGroup::new("limits").required(true).multiple(true),
        after_help = "Examples:\n  gossamer quota set camera/ --size 500GiB\n  \
        gossamer quota set camera/ --files 100000 --size off\n\n\
        Limits that you omit are not changed. This command requires the token, or a key that owns everything."
    )]
    Set {
        /// The bucket; it does not have to exist yet
        bucket: String,
        /// Maximum size, e.g. 500GiB, or off
        #[arg(long, value_name = "SIZE", group = "limits", value_parser = QuotaLimit::parse_size)]
        size: Option<QuotaLimit>,
        /// Maximum number of files, or off
        #[arg(long, value_name = "N", group = "limits", value_parser = QuotaLimit::parse_files)]
        files: Option<QuotaLimit>,
        /// Do not ask if the bucket would be full at once
        #[arg(long)]
        yes: bool,
    },
    /// List the quotas, and how much of each is used
    #[command(after_help = "Examples:\n  gossamer quota ls\n  gossamer quota ls camera/")]
    Ls {
        /// Show only this bucket, even if it has no quota
        bucket: Option<String>,
    },
    /// Remove quotas
    #[command(after_help = "Example:\n  gossamer quota rm camera/")]
    Rm {
        /// Buckets whose quotas to remove
        #[arg(value_name = "BUCKET", required = true)]
        buckets: Vec<String>,
    },
}
