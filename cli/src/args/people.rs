//! Commands by which people and their programs get in.

use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use gossamer_actions::rights::spell_group;
use gossamer_actions::text::spelling::spell_label;
use gossamer_client::programs::{Program, SetupError};
use gossamer_proto::group;

use super::Grants;

/// The name of a key, however a person writes it. The command refuses one that is still invalid.
#[allow(clippy::unnecessary_wraps, reason = "clap takes a parser that can fail")]
pub(super) fn parse_key_name(typed: &str) -> Result<String, !> {
    Ok(if typed.starts_with(group::MARK) { spell_group(typed) } else { spell_label(typed) })
}

/// The name of a group with its `@`, which may be left out.
#[allow(clippy::unnecessary_wraps, reason = "clap takes a parser that can fail")]
fn parse_group_name(typed: &str) -> Result<String, !> {
    Ok(spell_group(typed))
}

/// What `connect` sets up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Connected {
    /// A program that gets a key.
    Program(Program),
    /// The devices of a person, which get a password for the shares.
    Smb,
    /// One device of a person, which gets a password for WebDAV.
    WebDav,
}

impl Connected {
    const SMB: &str = "smb";
    const WEBDAV: &str = "webdav";

    fn names() -> PossibleValuesParser {
        PossibleValuesParser::new(
            Program::ALL.map(Program::name).into_iter().chain([Connected::SMB, Connected::WEBDAV]),
        )
    }

    fn parse(name: &str) -> Result<Connected, SetupError> {
        match name {
            Connected::SMB => Ok(Connected::Smb),
            Connected::WEBDAV => Ok(Connected::WebDav),
            _ => name.parse().map(Connected::Program),
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct Connect {
    /// The program to set up; for other S3 programs, use the values for aws
    #[arg(value_parser = Connected::names().try_map(|name| Connected::parse(&name)))]
    pub(crate) program: Connected,
    /// For smb and webdav: whose password it is; default: yours
    #[arg(value_parser = parse_key_name)]
    pub(crate) person: Option<String>,
    #[command(flatten)]
    pub(crate) grants: Grants,
    /// Print all settings for another computer, without changing local files
    #[arg(long)]
    pub(crate) print: bool,
    /// Device name to show in `session ls`, e.g. "Pixel, FolderSync"
    #[arg(long, value_name = "TEXT")]
    pub(crate) device: Option<String>,
    /// For smb and webdav: revoke the person's existing passwords
    #[arg(long)]
    pub(crate) replace: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Invite {
    /// Name of the person, from which the key name is derived: Jürgen becomes juergen
    #[arg(value_parser = parse_key_name)]
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) grants: Grants,
    /// Add the person to this group; can be repeated
    #[arg(long = "group", value_name = "GROUP", value_parser = parse_group_name)]
    pub(crate) groups: Vec<String>,
    /// Give the person the private folder home/NAME/
    #[arg(long)]
    pub(crate) home: bool,
    /// Let an existing person set a new password; the link gives access to their account
    #[arg(long, conflicts_with_all = ["read", "write", "own", "topics", "groups", "home"])]
    pub(crate) reset: bool,
    /// Let the person sign in at the OpenID Connect provider, instead of with a password
    #[arg(long)]
    pub(crate) provider: bool,
}

#[derive(Subcommand, Debug)]
pub(crate) enum SessionAction {
    /// List login sessions, invitations, S3 keys and passwords for programs
    #[command(after_help = "Example:\n  gossamer session ls anna")]
    Ls {
        /// List only this person's sessions
        #[arg(value_parser = parse_key_name)]
        name: Option<String>,
    },
    /// End one session, or all sessions of a person
    #[command(
        after_help = "Examples:\n  gossamer session end 5f0c2a9e41d7b368\n  gossamer session end anna\n\n\
        The person's password remains valid. To revoke all access, use `gossamer key end NAME`."
    )]
    End {
        /// An id from `gossamer session ls`, or the name of a person
        #[arg(value_name = "ID|NAME", value_parser = parse_key_name)]
        which: String,
        /// End only the login sessions of that person, and keep their S3 keys and passwords for programs
        #[arg(long)]
        browsers: bool,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Access {
    /// A bucket, folder or file, or / for everything
    #[arg(required_unless_present = "key")]
    pub(crate) path: Option<String>,
    /// Show only the access of this key or @GROUP
    #[arg(long, value_name = "NAME", value_parser = parse_key_name)]
    pub(crate) key: Option<String>,
    /// List every public object and hard link, instead of the first 20
    #[arg(long)]
    pub(crate) all: bool,
}

#[derive(Subcommand, Debug)]
pub(crate) enum GroupAction {
    /// Create a group, which has no rights yet
    #[command(after_help = "Example:\n  gossamer group add family anna ben")]
    Add {
        /// Name of the group
        #[arg(value_parser = parse_group_name)]
        group: String,
        /// Its first members
        #[arg(value_name = "NAME", value_parser = parse_key_name)]
        members: Vec<String>,
        /// Take the members from this group of the OpenID Connect provider
        #[arg(long, value_name = "VALUE", value_parser = NonEmptyStringValueParser::new())]
        claim: Option<String>,
    },
    /// Take the members from a group of the OpenID Connect provider
    #[command(after_help = "Example:\n  gossamer group map staff office-staff\n\n\
        Members who sign in at the provider leave, and join again when it next confirms them with this value.")]
    Map {
        /// Name of the group
        #[arg(value_parser = parse_group_name)]
        group: String,
        /// The exact value in the provider's claim
        #[arg(value_name = "VALUE", value_parser = NonEmptyStringValueParser::new())]
        claim: String,
    },
    /// Detach a group from the provider; the members who came from there leave
    #[command(after_help = "Example:\n  gossamer group unmap staff")]
    Unmap {
        /// Name of the group
        #[arg(value_parser = parse_group_name)]
        group: String,
    },
    /// List groups, with their members and rights
    #[command(after_help = "Example:\n  gossamer group ls")]
    Ls,
    /// Add people or programs to a group
    #[command(after_help = "Example:\n  gossamer group join family cora")]
    Join(Members),
    /// Remove people or programs from a group
    #[command(after_help = "Example:\n  gossamer group leave family cora\n\n\
        They keep their own rights, and those of their other groups. `gossamer access --key NAME` lists them.\n\
        Exit code 4 means that a member keeps rights that it gave itself as an owner.")]
    Leave(Members),
    /// Delete a group; its members lose its rights
    #[command(after_help = "Example:\n  gossamer group rm family")]
    Rm {
        /// Name of the group
        #[arg(value_parser = parse_group_name)]
        group: String,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Members {
    /// Name of the group
    #[arg(value_parser = parse_group_name)]
    pub(crate) group: String,
    /// Names of people or keys
    #[arg(required = true, value_name = "NAME", value_parser = parse_key_name)]
    pub(crate) members: Vec<String>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum AdminAction {
    /// Make a person an administrator
    #[command(after_help = "Example:\n  gossamer admin add anna\n\n\
        The person must have signed in once. If their account began as a key from `gossamer key add`, that key stops working. \
        So do their SMB and WebDAV passwords and the keys of their paired folders; they can create new ones.")]
    Add {
        /// Name of the person
        #[arg(value_parser = parse_key_name)]
        name: String,
    },
    /// List the administrators
    #[command(after_help = "Example:\n  gossamer admin ls")]
    Ls,
    /// Remove an administrator, who keeps the account and its granted rights
    #[command(after_help = "Example:\n  gossamer admin rm anna\n\n\
        Exit code 4 means that the person keeps rights that they gave themselves, or has set up something that may still let somebody in.")]
    Rm {
        /// Name of the person
        #[arg(value_parser = parse_key_name)]
        name: String,
    },
}
