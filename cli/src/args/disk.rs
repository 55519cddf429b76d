//! The options of `gossamer disk`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[derive(Args, Debug)]
pub(crate) struct Disk {
    #[command(subcommand)]
    pub(crate) action: Option<DiskAction>,
    /// Data folder of this machine; default: that of the service, or as for `gossamer up`
    #[arg(long, global = true, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum DiskAction {
    /// Show the disks of this machine, their state and their space
    #[command(visible_alias = "ls", after_help = "Example:\n  gossamer disk list")]
    List,
    /// Store large files on another disk, too; or try a failed one again, or stop its removal
    #[command(after_help = "Example:\n  gossamer disk add /mnt/c")]
    Add {
        /// Where the disk is mounted; only PATH/gossamer is used
        path: PathBuf,
    },
    /// Move all chunks of a disk to the others, and stop using it
    #[command(
        visible_alias = "rm",
        after_help = "Examples:\n  gossamer disk remove /mnt/a\n  gossamer disk remove --lost /mnt/b"
    )]
    Remove {
        /// As in `disk list`; the data folder gives up only its large chunks
        path: PathBuf,
        /// Forget it without moving anything; its chunks have to come from other machines
        #[arg(long)]
        lost: bool,
        /// Do not ask if a disk that is called lost seems to work
        #[arg(short, long, requires = "lost")]
        yes: bool,
    },
}
