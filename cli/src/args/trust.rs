//! The options of `gossamer trust`.

use clap::{Args, Subcommand};

#[derive(Args, Debug)]
pub(crate) struct Trust {
    #[command(subcommand)]
    pub(crate) action: Option<TrustAction>,
    /// Let this system, Chromium and Firefox trust the names of the cluster, and remove its former roots; uses sudo
    #[arg(long)]
    pub(crate) install: bool,
    /// Remove what --install has added
    #[arg(long, conflicts_with = "install")]
    pub(crate) uninstall: bool,
}

#[derive(Subcommand, Debug, Clone, Copy)]
pub(crate) enum TrustAction {
    /// Make new roots, and publish them beside the present ones
    #[command(after_help = "Example:\n  gossamer trust new")]
    New,
    /// Use the new roots; clients that lack them stop working
    #[command(after_help = "Example:\n  gossamer trust switch")]
    Switch,
    /// Stay with the present roots, although a machine was removed
    #[command(after_help = "Example:\n  gossamer trust keep")]
    Keep,
}
