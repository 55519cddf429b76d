//! The arguments of `mount`, `share` and the service behind shares.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Args;

#[derive(Args, Debug, Default)]
pub(crate) struct Mount {
    /// A bucket or folder in the store; / for all buckets
    #[arg(value_name = "FOLDER/")]
    pub(crate) folder: String,
    /// An empty folder on this machine
    #[arg(value_name = "DIR")]
    pub(crate) at: PathBuf,
    /// Program to run while the folder is mounted; the folder is unmounted when it exits
    #[arg(last = true, value_name = "PROGRAM")]
    pub(crate) program: Vec<OsString>,
    /// Block all other writers; wait if another machine holds the folder
    #[arg(long, conflicts_with = "read_only")]
    pub(crate) exclusive: bool,
    #[command(flatten)]
    pub(crate) reach: Reach,
    /// Allow only reading
    #[arg(long)]
    pub(crate) read_only: bool,
    /// Allow access by other users of this machine, subject to file modes
    #[arg(long)]
    pub(crate) allow_other: bool,
    /// Do not allow programs in the folder to be executed
    #[arg(long)]
    pub(crate) no_exec: bool,
    /// Owner of files that were not stored through a mount; default: you
    #[arg(long, value_name = "USER[:GROUP]")]
    pub(crate) owner: Option<String>,
    /// Show all files as owned by --owner, and do not store owners
    #[arg(long)]
    pub(crate) squash: bool,
    /// End with this SMB session, and never begin another
    #[arg(long, hide = true, value_name = "ID", conflicts_with_all = ["exclusive", "read_only", "service"])]
    pub(crate) within: Option<gossamer_client::mount::SessionId>,
    /// With --exclusive: fail if another machine has the folder for this long
    #[arg(long, hide = true, value_name = "TIME", requires = "exclusive", conflicts_with = "service")]
    #[arg(value_parser = super::number::duration)]
    pub(crate) lease_timeout: Option<std::time::Duration>,
    /// Run this mount as a systemd service, now and at every boot
    #[arg(long)]
    pub(crate) service: bool,
    /// With --service: reset the saved options that are not specified again
    #[arg(long, requires = "service", conflicts_with = "remove")]
    pub(crate) reset_options: bool,
    /// With --service: stop and remove the service
    #[arg(long, requires = "service")]
    pub(crate) remove: bool,
}

// Where clients find an application. A doc comment would become the help of the command.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Reach {
    /// Publish NAME.local for the machine that holds the exclusive mount
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Assign this floating address to that machine; at most one IPv4 and one IPv6 address in its subnet
    #[arg(long, value_name = "IP")]
    pub(crate) address: Vec<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Share {
    /// A bucket or folder in the store
    #[arg(value_name = "FOLDER/", required_unless_present = "list")]
    pub(crate) folder: Option<String>,
    /// Serve the share from the cluster, with each person's own rights
    #[arg(long, conflicts_with = "user")]
    pub(crate) all_machines: bool,
    /// Serve the share from this machine only, to this local user (repeatable); all users act as the first
    #[arg(long, value_name = "NAME", required_unless_present_any = ["all_machines", "remove", "list"])]
    pub(crate) user: Vec<String>,
    /// Name of the share; default: the last part of FOLDER/
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Allow only reading
    #[arg(long)]
    pub(crate) read_only: bool,
    /// With --all-machines: offer the share for Time Machine backups
    #[arg(long, requires = "all_machines", conflicts_with_all = ["read_only", "user"])]
    pub(crate) time_machine: bool,
    /// Only print the Samba configuration and the mount that it requires
    #[arg(long, short = 'n', conflicts_with = "remove")]
    pub(crate) dry_run: bool,
    /// Reset the share's saved options that are not specified again
    #[arg(long, conflicts_with_all = ["remove", "list"])]
    pub(crate) reset_options: bool,
    /// Stop sharing; the files stay in the store
    #[arg(long)]
    pub(crate) remove: bool,
    /// With --remove: do not ask, even if people are connected
    #[arg(short, long, requires = "remove")]
    pub(crate) yes: bool,
    /// List the shares of the cluster
    #[arg(long, conflicts_with_all = ["folder", "user", "name", "read_only", "time_machine", "dry_run", "remove"])]
    pub(crate) list: bool,
}

#[derive(Args, Debug)]
pub(crate) struct SmbService {
    /// The data folder of this machine
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: PathBuf,
    /// Why this process has no mount namespace of its own.
    #[arg(skip)]
    pub(crate) obstacle: Option<String>,
}
