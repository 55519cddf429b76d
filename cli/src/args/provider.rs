//! `gossamer provider`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use gossamer_actions::text::number;
use gossamer_proto::provider::DEFAULT_GROUPS_CLAIM;

#[derive(Subcommand, Debug)]
pub(crate) enum ProviderAction {
    /// Let people sign in at an OpenID Connect provider
    #[command(
        after_help = "Example:\n  gossamer provider set https://id.example --client files --secret-file secret\n\n\
        This replaces all earlier options. If the URL or the client changes, everybody who signs in there is suspended until their next \
        sign-in."
    )]
    Set(Box<SetProvider>),
    /// Show the provider, its redirect URL, and the people who sign in there
    #[command(after_help = "Example:\n  gossamer provider show")]
    Show,
    /// Remove the provider, and suspend the people who sign in there
    #[command(after_help = "Example:\n  gossamer provider rm\n\n\
        `gossamer invite NAME --reset` gives such a person a password.")]
    Rm,
}

#[derive(Args, Debug)]
pub(crate) struct SetProvider {
    /// The issuer, exactly as the provider states it
    #[arg(value_name = "URL")]
    pub(crate) issuer: String,
    /// The client ID that the provider has given to the cluster
    #[arg(long, value_name = "ID")]
    pub(crate) client: String,
    /// File with the client secret; omit it for a public client
    #[arg(long, value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    /// URL of the web UI; default: the one in invitations
    #[arg(long, value_name = "URL")]
    pub(crate) page: Option<String>,
    /// The claim that lists a person's groups
    #[arg(long, value_name = "NAME", default_value = DEFAULT_GROUPS_CLAIM)]
    pub(crate) groups_claim: String,
    /// Also request this scope; can be repeated
    #[arg(long = "scope", value_name = "SCOPE")]
    pub(crate) scopes: Vec<String>,
    /// How often to ask the provider about each person; default and at most: 50m
    #[arg(long, value_name = "DURATION", value_parser = number::duration)]
    pub(crate) confirm_every: Option<Duration>,
}
