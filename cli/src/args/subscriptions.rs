//! Hooks and mirrors.

use clap::{Args, Subcommand};

#[derive(Args, Debug)]
pub(crate) struct Hook {
    #[command(subcommand)]
    pub(crate) action: HookAction,
}

#[derive(Subcommand, Debug)]
pub(crate) enum HookAction {
    /// Post changes to a URL
    #[command(after_help = "Examples:\n  gossamer hook add photos/ https://thumbs.example/changes\n  \
        gossamer hook add --list photos/ http://10.0.0.7:8080/\n\n\
        It prints the secret with which the posts are signed. It is not shown again.")]
    Add {
        /// A folder, or the beginning of names; / for everything
        prefix: String,
        /// Where to: http:// or https://
        url: String,
        /// Begin with all files that are there
        #[arg(long)]
        list: bool,
        /// Only files that are saved or removed, not the steps in which a mount stores them
        #[arg(long)]
        saves: bool,
    },
    /// List hooks, and how far each is
    #[command(after_help = "Example:\n  gossamer hook ls")]
    Ls,
    /// End hooks
    #[command(after_help = "Example:\n  gossamer hook rm 1234\n\nWhat is on its way may still arrive.")]
    Rm {
        /// Numbers, as `gossamer hook ls` shows them
        #[arg(value_name = "ID", required = true)]
        numbers: Vec<u64>,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Mirror {
    #[command(subcommand)]
    pub(crate) action: Option<MirrorAction>,
    /// A folder or bucket of this cluster; / for everything
    #[arg(value_name = "SOURCE/")]
    pub(crate) source: Option<String>,
    /// Its place in the other cluster; only the cluster (beta:) for the same place
    #[arg(value_name = "CLUSTER:TARGET/")]
    pub(crate) target: Option<String>,
    /// Go on with what changes
    #[arg(long)]
    pub(crate) follow: bool,
    /// Do not ask before files are deleted that only the other cluster has
    #[arg(short, long)]
    pub(crate) yes: bool,
}

#[derive(Subcommand, Debug)]
pub(crate) enum MirrorAction {
    /// List mirrors, and how far behind each is
    #[command(after_help = "Example:\n  gossamer mirror ls")]
    Ls,
    /// End mirrors; the files stay in both clusters
    #[command(after_help = "Example:\n  gossamer mirror rm 1234")]
    Rm {
        /// Numbers, as `gossamer mirror ls` shows them
        #[arg(value_name = "ID", required = true)]
        numbers: Vec<u64>,
    },
}
