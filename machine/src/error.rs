//! Why a machine does not start, or has stopped. Each message says what to do, where that is known.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use gossamer_client::connect::given;
use gossamer_client::{ConnectError, Kind};
use gossamer_cluster_node::enter::EnterError;
use gossamer_cluster_node::far::role::RoleError;
use gossamer_cluster_node::folder::FolderError;
use gossamer_cluster_node::node;
use gossamer_cluster_node::storage::disks::DiskError;
use gossamer_proto::identity::token::TokenError;
use gossamer_proto::transport::listener::BindError;
use gossamer_queue_server as queue_server;
use gossamer_world::encryption::Locked;
use gossamer_world::files::is_full;

use crate::join;

/// Why a machine does not start, or has stopped.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Error {
    #[error("HOME is not set; use --dir")]
    NoHome,
    #[error("{0}: {1}")]
    File(PathBuf, io::Error),
    #[error("{0}{advice}", advice = folder_advice(.0))]
    Folder(#[from] FolderError),
    #[error("{dir} {found}: is its disk mounted? {advice}")]
    Unmounted { dir: PathBuf, found: String, advice: &'static str },
    #[error("{0} is locked: {1}")]
    Locked(PathBuf, Locked),
    #[error("{0} was locked while it was in use; the next start waits until it is unlocked")]
    LockedInUse(PathBuf),
    #[error(
        "{dir} has no node in it, and a new one would delete or replace {entry}; move that away, or use \
         another --dir"
    )]
    InTheWay { dir: PathBuf, entry: PathBuf },
    #[error("{0}{advice}", advice = disk_advice(.0))]
    Disks(#[from] DiskError),
    #[error("{0} {1}")]
    NoDisk(PathBuf, &'static str),
    #[error("{0}")]
    DiskRefused(String),
    #[error(
        "this folder was last used by gossamer 0.2.0 or older; start it once with this program and without the new disk, so that its level rises"
    )]
    DisksNeedLevel,
    #[error("{0} is not empty, and a restore overwrites nothing; move it away, or use another --dir")]
    NotEmpty(PathBuf),
    #[error(
        "the restore into {0} has not finished; run `gossamer backup restore` again, or empty the folder"
    )]
    HalfRestored(PathBuf),
    #[error(
        "cluster {name} still answers at {at}, and a restore would make a second one; stop all of its machines, \
         or fetch files with `gossamer backup get`"
    )]
    StillAnswers { name: String, at: String },
    #[error(transparent)]
    Backup(#[from] gossamer_backup::Error),
    #[error(
        "{0} has MinIO's data (.minio.sys), which gossamer cannot read; nothing was changed. Give gossamer a separate folder, and \
        copy the objects with `gossamer import`: see docs/guides/from-minio.md"
    )]
    MinioData(PathBuf),
    #[error(
        "the server may no longer write in {0}: its owner or mode has changed. At its next start, it runs as the \
         new owner"
    )]
    LostAccess(PathBuf),
    #[error("restarting, as an administrator has asked")]
    Restart,
    #[error(
        "{0} has files, which would not be served: only an empty folder becomes a bucket. Move it away, and \
         upload the files with an S3 client"
    )]
    FolderWithFiles(PathBuf),
    /// The message has several lines.
    #[error(
        "there is no default password. Add these two lines to the environment of the server:\n  \
         MINIO_ROOT_USER: minioadmin\n  MINIO_ROOT_PASSWORD: minioadmin\n\
         Those are MinIO's defaults, which your application may expect. Choose others if strangers can reach the server"
    )]
    NoRootUser,
    #[error("another process has started in {0} in the meantime")]
    Overtaken(PathBuf),
    #[error("{0}: {1}")]
    TokenFile(PathBuf, TokenError),
    #[error("{dir} belongs to cluster {name}, but the token is of a different one; {advice}")]
    OtherCluster { dir: PathBuf, name: String, advice: &'static str },
    #[error(
        "the key {0} is for commands and programs that use the cluster. A machine needs the cluster's token: \
         leave the key out if this one has it, or let `gossamer token` on another machine print it"
    )]
    ClientKey(String),
    #[error(transparent)]
    Founding(#[from] join::FoundingError),
    #[error(transparent)]
    Far(#[from] RoleError),
    /// `from` names the option or variable that gave the address.
    #[error("{from}{}", given::reason(.error))]
    GivenQueue { from: &'static str, error: ConnectError },
    #[error("{0}{advice}", advice = bind_advice(.0))]
    Bind(#[from] BindError),
    #[error("no free ports from {first} on: {last}")]
    NoFreePorts { first: u16, last: String },
    #[error(
        "{option} {at}: connections of other machines might not be encrypted; give {encrypted_by}, or \
         --plain if the network is safe. With only a port, the cluster's setting `lan` decides"
    )]
    Unencrypted { option: &'static str, at: SocketAddr, encrypted_by: &'static str },
    #[error("signals: {0}")]
    Signals(io::Error),
    #[error("node in {0}: {1}")]
    NodeRefused(PathBuf, EnterError),
    #[error("node: {0}")]
    Node(Box<node::RunError>),
    #[error("queue server: {0}")]
    QueueServer(#[from] queue_server::RunError),
    #[error("the threads that serve clients cannot be started: {0}")]
    Workers(io::Error),
    #[error("the MQTT broker cannot run: {0}")]
    Broker(io::Error),
    #[error("the MQTT broker has stopped unexpectedly")]
    BrokerEnded,
    /// The error of a part, to which there is nothing to add.
    #[error(transparent)]
    Part(Box<dyn std::error::Error + Send + Sync>),
}

impl Error {
    /// The kind of this error. Starting again can help only after [`Kind::Failed`].
    pub fn kind(&self) -> Kind {
        match self {
            Error::Founding(error) => error.kind(),
            Error::Far(RoleError::JoinedAtHome(_)) => Kind::Refused,
            Error::Far(_) => Kind::Failed,
            Error::Disks(DiskError::Unlisted(_)) => Kind::NotFound,
            Error::Disks(DiskError::Io(..)) => Kind::Failed,
            Error::Disks(DiskError::BadPath(_))
            | Error::NoDisk(..)
            | Error::InTheWay { .. }
            | Error::TokenFile(..)
            | Error::NoRootUser
            | Error::GivenQueue { error: ConnectError::Address(_), .. } => Kind::Usage,
            Error::Bind(BindError::Io(..)) => Kind::Failed,
            Error::Folder(FolderError::Newer { .. })
            | Error::Unmounted { .. }
            | Error::Locked(..)
            | Error::Disks(_)
            | Error::DiskRefused(_)
            | Error::DisksNeedLevel
            | Error::NotEmpty(_)
            | Error::HalfRestored(_)
            | Error::StillAnswers { .. }
            | Error::MinioData(_)
            | Error::FolderWithFiles(_)
            | Error::OtherCluster { .. }
            | Error::ClientKey(_)
            | Error::GivenQueue { .. }
            | Error::Bind(_)
            | Error::Unencrypted { .. }
            | Error::NodeRefused(..)
            | Error::QueueServer(
                queue_server::RunError::OtherCluster(_)
                | queue_server::RunError::Folder(queue_server::FolderError::Newer(..)),
            ) => Kind::Refused,
            _ => Kind::Failed,
        }
    }

    pub(crate) fn part(error: impl std::error::Error + Send + Sync + 'static) -> Self {
        Error::Part(Box::new(error))
    }
}

fn folder_advice(error: &FolderError) -> &'static str {
    let FolderError::Io(_, why) = error else { return "" };
    match why.kind() {
        _ if is_full(why) => "; make some room on its disk",
        io::ErrorKind::ReadOnlyFilesystem => {
            "; its disk has to be mounted for writing: if it was, `dmesg` shows what has failed"
        }
        io::ErrorKind::PermissionDenied => {
            "; it has to belong to the user that runs gossamer: change its owner, or give another --dir"
        }
        _ => "",
    }
}

fn disk_advice(error: &DiskError) -> &'static str {
    match error {
        DiskError::Io(_, why) if why.kind() == io::ErrorKind::PermissionDenied => {
            "; that folder and its files have to belong to the owner of the data folder"
        }
        _ => "",
    }
}

fn bind_advice(error: &BindError) -> &'static str {
    let BindError::Io(addr, why) = error else { return "" };
    match why.kind() {
        io::ErrorKind::AddrInUse => {
            "; is another gossamer running here? `ss -lntp` shows which program has this port"
        }
        io::ErrorKind::AddrNotAvailable => "; `ip -brief address` shows which addresses this machine has now",
        io::ErrorKind::PermissionDenied if (1..1024).contains(&addr.port()) => {
            "; ports below 1024 require root, so choose a higher one"
        }
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The failure explains why a folder cannot be opened. A folder of a newer program is refused, so that a service does not keep
    /// retrying.
    #[test]
    fn unopened_folders() {
        let failed = |kind: io::ErrorKind| FolderError::Io("/data".into(), kind.into());
        let newer = FolderError::Newer { dir: "/data".into(), found: 9, known: 2 };
        for (error, kind, next) in [
            (newer, Kind::Refused, "a newer gossamer"),
            (failed(io::ErrorKind::StorageFull), Kind::Failed, "make some room"),
            (failed(io::ErrorKind::ReadOnlyFilesystem), Kind::Failed, "mounted for writing"),
            (failed(io::ErrorKind::PermissionDenied), Kind::Failed, "change its owner"),
        ] {
            let failure = Error::from(error);
            assert!(failure.kind() == kind && failure.to_string().contains(next), "{failure:?}");
        }
    }
}
