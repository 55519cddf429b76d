//! The commands that manage people, and the help of each.

use clap::Subcommand;

use super::people::{Access, AdminAction, GroupAction, Invite, SessionAction};
use super::provider::ProviderAction;

#[derive(Subcommand, Debug)]
pub(crate) enum PeopleCommand {
    /// Show who can read, write or delete files, and why
    #[command(after_help = "Examples:\n  gossamer access tax/2026/\n  gossamer access --key anna\n\n\
        Each row is one way in, with the command that ends it. This requires the token or --own for PATH. Everybody can ask \
        about their own key.")]
    Access(Access),
    /// Give the same rights to several people
    #[command(
        subcommand,
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer group add family anna ben\n  gossamer key grant @family --read photos/\n  \
        gossamer group leave family ben\n\n\
        The rights of a group add to those of its members. Changes require the token, or a key that owns everything."
    )]
    Group(GroupAction),
    /// Let people manage the cluster without its token
    #[command(
        subcommand,
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer admin add anna\n  gossamer admin rm anna\n\n\
        An administrator owns all files, manages people, and changes settings and alerts. Adding and removing one requires the token."
    )]
    Admin(AdminAction),
    /// Set up single sign-on with OpenID Connect
    #[command(subcommand, disable_help_subcommand = true, after_help = "Example:\n  gossamer provider show")]
    Provider(ProviderAction),
    /// Create an invitation link with which a person sets a password
    #[command(after_help = "Examples:\n  gossamer invite anna --read photos/ --write photos/\n  \
        gossamer invite ben --group staff --home\n  \
        gossamer invite anna --reset       (she has forgotten her password)\n\n\
        The link works once, within 7 days, in a browser or with `gossamer login`. This command requires the token, or a key that \
        owns everything.")]
    Invite(Invite),
    /// Show who is signed in, and sign devices out
    #[command(
        subcommand,
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer session ls\n  gossamer session end anna"
    )]
    Session(SessionAction),
}
