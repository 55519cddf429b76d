//! The systems that are compared, and how they are started and stopped.

use std::path::Path;
use std::process::Command;

use anyhow::Result;
use clap::ValueEnum;
use gossamer_load::command::output;

/// A store, or what the machine could do at best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum System {
    #[value(skip)]
    Limit,
    /// The limit with a cipher on each hop
    #[value(skip)]
    EncryptedLimit,
    #[value(skip)]
    Gossamer,
    /// Another build of Gossamer
    #[value(skip)]
    Other,
    /// The same build without a token
    #[value(skip)]
    Plain,
    /// The same build with the setting `keep 0`
    #[value(skip)]
    NoUndo,
    Garage,
    Seaweedfs,
    Minio,
    Etcd,
    /// etcd with TLS between its members and to its clients
    #[value(skip)]
    EncryptedEtcd,
}

impl System {
    pub(crate) const ALL: [System; 11] = [
        System::Limit,
        System::EncryptedLimit,
        System::Gossamer,
        System::Other,
        System::Plain,
        System::NoUndo,
        System::Garage,
        System::Seaweedfs,
        System::Minio,
        System::Etcd,
        System::EncryptedEtcd,
    ];
    pub(crate) const PEERS: [System; 4] = [System::Garage, System::Seaweedfs, System::Minio, System::Etcd];

    /// The system's name for `bench/peers`.
    pub(crate) fn id(self) -> &'static str {
        match self {
            System::Limit | System::EncryptedLimit => "limit",
            System::Gossamer | System::Other | System::Plain | System::NoUndo => "gossamer",
            System::Garage => "garage",
            System::Seaweedfs => "seaweedfs",
            System::Minio => "minio",
            System::Etcd | System::EncryptedEtcd => "etcd",
        }
    }

    /// The system's name in tables and charts.
    pub(crate) fn name(self) -> &'static str {
        match self {
            System::Limit => "the limit",
            System::EncryptedLimit => "the limit with AES",
            System::Gossamer => "Gossamer",
            System::Other => "the other build",
            System::Plain => "without a token",
            System::NoUndo => "without undo",
            System::Garage => "Garage",
            System::Seaweedfs => "SeaweedFS",
            System::Minio => "MinIO",
            System::Etcd => "etcd",
            System::EncryptedEtcd => "etcd with TLS",
        }
    }
}

/// A `gossamer` command, without arguments yet. `access` is what `bench/peers` printed: the address, and the token if there is one.
pub(crate) fn gossamer(build: &Path, access: &str) -> Command {
    let mut command = Command::new(build);
    command.envs(["GOSSAMER_QUEUE", "GOSSAMER_TOKEN"].into_iter().zip(access.split(' ')));
    command
}

/// Runs `bench/peers`, and returns what it printed.
pub(crate) fn peers(arguments: &[&str]) -> Result<String> {
    output(Command::new("bench/peers").args(arguments))
}
