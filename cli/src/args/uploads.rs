//! The commands of `gossamer uploads`.

use std::path::PathBuf;

use clap::Subcommand;

#[derive(Subcommand, Debug)]
pub(crate) enum UploadsAction {
    /// List unfinished uploads
    #[command(after_help = "Examples:\n  gossamer uploads ls\n  gossamer uploads ls films/")]
    Ls {
        /// A file or folder; default: everything
        name: Option<String>,
    },
    /// Complete an upload that was begun in the web UI
    #[command(after_help = "Examples:\n  gossamer uploads resume rome.mp4 films/rome.mp4\n\n\
        Only the missing parts are sent, and only if the stored ones equal those of the local file.")]
    Resume {
        /// The local file
        path: PathBuf,
        /// The name of the upload, as `uploads ls` shows it
        name: String,
    },
    /// Discard unfinished uploads, which frees their room at once
    #[command(
        after_help = "Examples:\n  gossamer uploads rm films/rome.mp4\n  gossamer uploads rm --yes films/\n  \
        gossamer uploads rm films/ --id 3f9c0a7d51e2b8643f9c0a7d51e2b864\n\nStored files are not changed."
    )]
    Rm {
        /// The file or folder whose uploads to discard
        name: String,
        /// Only the upload with this ID
        #[arg(long)]
        id: Option<String>,
        /// Do not ask for confirmation
        #[arg(short, long)]
        yes: bool,
    },
}
