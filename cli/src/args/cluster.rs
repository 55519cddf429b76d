//! Commands that look at the cluster, or change it as a whole.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use super::number;

#[derive(Args, Debug)]
pub(crate) struct Status {
    /// Wait until this many voters are ready
    #[arg(long, value_name = "N")]
    pub(crate) wait: Option<usize>,
    /// Show exact sizes in bytes
    #[arg(long)]
    pub(crate) bytes: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Nodes {
    /// Show exact sizes in bytes
    #[arg(long)]
    pub(crate) bytes: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Recover {
    /// Voting machines that are permanently lost: comma-separated names, ids or addresses
    #[arg(long, value_name = "NAME|ID|ADDR", value_delimiter = ',')]
    pub(crate) lost: Vec<String>,
    /// Do not ask for confirmation
    #[arg(short, long, requires = "lost")]
    pub(crate) yes: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Ping {
    /// Ping this linked cluster
    #[arg(long, value_name = "NAME", conflicts_with = "global")]
    pub(crate) cluster: Option<String>,
    /// Ping all linked clusters in turn
    #[arg(long)]
    pub(crate) global: bool,
    /// Visit at most N clusters, including this one
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=256))]
    pub(crate) max_hops: u32,
}

#[derive(Args, Debug)]
pub(crate) struct Doctor {
    /// Data folder of `gossamer up`; default /var/lib/gossamer as root, else ~/.local/share/gossamer
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}

#[derive(Args, Debug, Clone, Copy)]
pub(crate) struct Bench {
    /// Size of each file
    #[arg(long, value_name = "SIZE", default_value = "1MiB", value_parser = number::size)]
    pub(crate) size: u64,
    /// Number of files
    #[arg(long, value_name = "N", default_value_t = 400)]
    pub(crate) count: u64,
    /// Number of concurrent transfers
    #[arg(long, value_name = "N", default_value_t = 8)]
    pub(crate) concurrency: u64,
}

#[derive(Args, Debug)]
pub(crate) struct Discover {
    /// Show every datagram: what was sent where, who answered, what was ignored and why
    #[arg(long)]
    pub(crate) explain: bool,
    /// How long to listen
    #[arg(long = "for", value_name = "TIME", default_value = "2s", value_parser = number::duration)]
    pub(crate) time: Duration,
}

#[derive(Args, Debug)]
pub(crate) struct Token {
    #[command(subcommand)]
    pub(crate) action: Option<TokenAction>,
    /// Data folder of `gossamer up`; default /var/lib/gossamer as root, else ~/.local/share/gossamer
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum TokenAction {
    /// Replace the token and print the new one
    #[command(
        after_help = "Example:\n  gossamer token new > lab.token.new && mv lab.token.new lab.token\n\n\
        The machines switch to the new token automatically, and offline ones do so when they return. Open connections can access \
        files for ten more minutes. New connections with the old token are refused with exit code 6."
    )]
    New {
        /// The token has leaked: close open connections immediately, remove standalone queue servers, and list what to check
        #[arg(long)]
        leaked: bool,
    },
    /// Generate a token for the hosts of `gossamer server http://…`
    #[command(after_help = "Example:\n  echo \"GOSSAMER_TOKEN=$(gossamer token generate)\" >> .env\n\n\
        This command requires no cluster, and stores nothing. The first host listed for `gossamer server` creates a cluster with this \
        token; `gossamer up` does not.")]
    Generate,
}

#[derive(Args, Debug)]
pub(crate) struct Key {
    #[command(subcommand)]
    pub(crate) action: KeyAction,
}

#[derive(Subcommand, Debug)]
pub(crate) enum KeyAction {
    /// Create a key and print it
    #[command(after_help = "Examples:\n  gossamer key add anna --read photos/ --write trips/\n  \
        gossamer key add camera --write files/camera/ --until 2027-03-31\n  \
        gossamer key add thermo --topics 'home/#'    (MQTT: the key is the password)\n\n\
        The key is shown only once. On the other machine:\n  export GOSSAMER_TOKEN=anna@lab...\n  gossamer ls photos/")]
    Add {
        /// Name of the person or program
        #[arg(value_parser = super::people::parse_key_name)]
        name: String,
        #[command(flatten)]
        grants: Grants,
        /// Last day on which the key is valid (UTC), or a time such as 2027-03-31T18:00:00Z
        #[arg(long, value_name = "DATE")]
        until: Option<String>,
        #[command(flatten)]
        login: Login,
    },
    /// List keys and their rights
    #[command(after_help = "Example:\n  gossamer key ls\n\n\
        If you use a key instead of the token, this shows your key, and the rights of others in folders that you own.")]
    Ls,
    /// Change the rights of a key
    #[command(after_help = "Examples:\n  gossamer key grant anna --write photos/2026/\n  \
        gossamer key grant anna --revoke trips/\n  gossamer key grant @guests --read photos/\n\n\
        Rights in other folders are not changed. @guests stands for the clients of linked clusters, which have no rights by default.\n\
        Exit code 4 means that a broader right, a group or a hard link still gives access to something that you revoked.")]
    Grant {
        /// Name of the key, or @GROUP, or @guests
        #[arg(value_parser = super::people::parse_key_name)]
        name: String,
        #[command(flatten)]
        grants: Grants,
        /// First revoke all rights in this folder and its subfolders
        #[arg(long, value_name = "FOLDER/")]
        revoke: Vec<String>,
    },
    /// Take over keys and share links, so that they stay valid when their creator's key is revoked
    #[command(
        after_help = "Examples:\n  gossamer key adopt camera\n  gossamer key adopt camera --maker ben\n\n\
        A key never has more rights than its maker, the key that created it, and is revoked with it. A key adopted with the token \
        has no maker."
    )]
    Adopt {
        /// Names of the keys
        #[arg(required = true, value_name = "NAME", value_parser = super::people::parse_key_name)]
        names: Vec<String>,
        /// Transfer them to this key instead; requires the token
        #[arg(long, value_name = "NAME", value_parser = super::people::parse_key_name)]
        maker: Option<String>,
    },
    /// Permanently revoke a key, and the keys and share links that it created
    #[command(
        after_help = "Example:\n  gossamer key end anna\n\nThe key's clients are disconnected. Files that they wrote are kept.\n\
        Exit code 4 means that the key was revoked, but rights that it granted or files that it made public remain."
    )]
    End {
        /// Name of the key
        #[arg(value_parser = super::people::parse_key_name)]
        name: String,
        /// Do not ask before also revoking the keys and share links that it created
        #[arg(long, short)]
        yes: bool,
    },
}

/// How programs prove themselves that know no keys of ours.
#[derive(Args, Debug)]
pub(crate) struct Login {
    /// Enable S3 access with this access key ID, and print its secret
    #[arg(long, value_name = "ID")]
    pub(crate) id: Option<String>,
    /// Read the secret from this file instead of generating one
    #[arg(long, value_name = "FILE", requires = "id")]
    pub(crate) secret_file: Option<PathBuf>,
}

/// What a key may do. Each option may be given several times.
#[derive(Args, Clone, Debug)]
pub(crate) struct Grants {
    /// Allow listing and reading a bucket or folder (trips/2026/), a file, or everything (/)
    #[arg(long, value_name = "FOLDER/")]
    pub(crate) read: Vec<String>,
    /// Allow writing, replacing and deleting files there
    #[arg(long, value_name = "FOLDER/")]
    pub(crate) write: Vec<String>,
    /// Allow reading, writing, and creating keys for others there
    #[arg(long, value_name = "FOLDER/")]
    pub(crate) own: Vec<String>,
    /// Allow publishing and subscribing to these MQTT topics (home/#)
    #[arg(long, value_name = "FILTER")]
    pub(crate) topics: Vec<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Config {
    #[command(subcommand)]
    pub(crate) action: Option<ConfigAction>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum ConfigAction {
    /// Show one setting's value
    #[command(after_help = "Example:\n  gossamer config get replace-after")]
    Get {
        /// Name of the setting
        key: String,
    },
    /// Change one setting
    #[command(
        after_help = "Examples:\n  gossamer config set voters 3\n  gossamer config set replace-after 5m\n  gossamer config set scrub-rate 50MiB\n  gossamer config set copies 2+1"
    )]
    Set {
        /// Name of the setting
        key: String,
        /// A number, word, duration (90s, 5m) or address; for registry-key, a file with the key. An empty value unsets an address or key, and `default` resets a number
        value: String,
        /// Do not ask before a change that can destroy data, lower safety or lock people out
        #[arg(long)]
        yes: bool,
    },
}
