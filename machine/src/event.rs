//! What the user should know, although the machine goes on.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use gossamer_client::endpoints::Endpoints;
use gossamer_discovery::Heard;
use gossamer_proto::health::Safety;
use gossamer_world::encryption::Locked;

use crate::Error;

/// Something that a machine has found or done.
#[derive(Debug)]
pub enum Event<'a> {
    /// Other users could read this folder, and now cannot.
    MadePrivate(&'a Path),
    /// Other users can read this folder, and that could not be changed.
    NotPrivate(&'a Path, io::Error),
    /// The machine waits until this folder is unlocked.
    Locked(&'a Path, &'a Locked),
    /// The files of a diverged node were moved to this folder, where they take so many bytes.
    DivergedMoved(&'a Path, u64),
    /// The given token of the cluster with this name is outdated, and the one in this file is used.
    TokenReplaced(&'a str, &'a Path),
    /// This key file is damaged, so the machine gets another key.
    KeyDamaged(&'a Path),
    /// This key file is gone, so the machine gets another key.
    KeyGone(&'a Path),
    /// A queue server that the environment names is not used.
    QueueIgnored(Error),
    /// The machine is a member of a registry without a server, at this address.
    RegistryMember(SocketAddr),
    /// Another program has this port for MQTT within TLS.
    MqttPortTaken(u16),
    /// The machine has caught up with its cluster, which other machines reach here.
    Reachable(&'a Endpoints),
    /// This is how the files of the cluster are protected, once the machine has caught up.
    Protected(&'a Safety),
    /// A server in the container image goes on as root, for this reason.
    StaysRoot(io::Error),
    /// A machine that has joined in MinIO mode was given a root user that the cluster does not have.
    RootUserIgnored,
    /// No name of a listed host leads to this machine yet.
    AwaitsOwnName,
    /// The first listed host cannot tell whether there is a cluster, until these hosts answer. Each has a reason.
    AwaitsHosts(&'a [String]),
    /// A host with a join secret has no token, until one of these hosts gives it or all say that they have no data. Each has a reason.
    AwaitsToken(&'a [String]),
    /// A cluster answered only after the machine had founded its own in this folder.
    LateCluster(Heard, &'a Path),
}

/// The receiver of events. By default they are dropped.
#[derive(Clone)]
pub struct Events(Arc<dyn Fn(Event<'_>) + Send + Sync>);

impl Events {
    /// Passes each event to `receive`, which must not block.
    pub fn to(receive: impl Fn(Event<'_>) + Send + Sync + 'static) -> Self {
        Events(Arc::new(receive))
    }

    pub(crate) fn send(&self, event: Event<'_>) {
        (self.0)(event);
    }
}

impl Default for Events {
    fn default() -> Self {
        Events::to(|_| ())
    }
}
