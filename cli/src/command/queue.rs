//! `gossamer queue`: runs a queue server.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use gossamer_proto::listener::Bound;
use gossamer_queue_server::{self as queue_server, Cluster, FolderError, RunError};
use gossamer_world::World;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::node::absolute;
use super::page::PageOptions;
use super::registry::RegistrySettings;
use super::signals::until_signal;
use super::{client_of, page};
use crate::args::{Common, Queue};
use crate::credentials::{self, machine, members};
use crate::failure::{FAILED, Failure, REFUSED};
use crate::folders::{self, Server};
use crate::show::tell;
use crate::{lan, notify, owner_only, place};

pub(super) async fn run(common: &Common, queue: Queue) -> Result<(), Failure> {
    let world = World::real();
    let registry = RegistrySettings::of(&queue.registry_args)?;
    let dir = match queue.dir {
        Some(dir) => absolute(dir)?,
        None => place::base()?.join("queue-server"),
    };
    folders::look(&dir, Server::Queue, credentials::is_given(common), queue.begin.new)?;
    owner_only::close(&dir);
    let kept = credentials::of_server(common, &dir, dir.join("cluster").exists())?;
    if let Some(kept) = kept.as_ref().filter(|kept| !kept.is_kept) {
        // The folder may be that of a node, whose token this would replace.
        folders::check_cluster(&dir, &kept.token)?;
        credentials::keep(&dir, kept)?;
    }
    let trust = machine::trust(&dir, kept.map(|kept| kept.token), common);
    machine::keep(&dir, &trust)?;
    let usual = SocketAddr::new(place::host(&trust), place::QUEUE_PORT);
    let listen = queue.listen.unwrap_or_default().or(usual);
    let grpc = place::bind(&world, listen, &trust).await?;
    let http = place::bind(&world, queue.http.unwrap_or_default().or(http_beside(listen)), &trust).await?;
    tell!("queue server on {}, http://{}/metrics, folder {}", grpc.addr(), http.addr(), dir.display());
    let shutdown = CancellationToken::new();
    let mut config = queue_server::Config::new(world, dir, queue.cluster);
    config.insecure = trust.is_insecure();
    if let Some(token) = trust.token() {
        // A queue server with a token always joins a cluster: `up` founds them.
        config.cluster = Cluster::Join { name: token.name().to_owned(), id: *token.cluster() };
        let options = lan::SearchOptions {
            trust: trust.clone(),
            tokens: members::follow(&config.dir, &trust, &config.access),
            announce: Some(grpc.addr()),
            fixed: Vec::new(),
            told: watch::Sender::default().subscribe(),
            advertise: None,
            search: true,
            remembered: None,
        };
        config.metrics = lan::search(options, &shutdown).await.counters.map(metrics);
    }
    let own = SocketAddr::new(own_host(grpc.addr()), grpc.addr().port());
    page::add(&mut config, own.to_string(), trust.clone(), PageOptions::default(), &shutdown)?;
    tokio::spawn(registry.tell(client_of(common, vec![own.to_string()], trust)?, shutdown.clone()));
    folders::note_queue(&config);
    tokio::spawn(notify::follow(config.standing.subscribe()));
    let serving = serve(config, grpc, http, shutdown.clone());
    until_signal(serving, shutdown).await
}

/// The address at which this machine reaches its own listener.
pub(super) fn own_host(listens: SocketAddr) -> IpAddr {
    if listens.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { listens.ip() }
}

/// The default address for health and metrics: the next port. If the kernel chooses the first port, it chooses this one
/// as well.
pub(super) fn http_beside(grpc: SocketAddr) -> SocketAddr {
    let next = if grpc.port() == 0 { 0 } else { grpc.port().saturating_add(1) };
    SocketAddr::new(grpc.ip(), next)
}

/// Discovery's counters, as lines for `/metrics`.
pub(super) fn metrics(discovery: gossamer_discovery::Handle) -> queue_server::Metrics {
    Arc::new(move || discovery.counters().render())
}

/// Runs a queue server until shutdown.
pub(super) async fn serve(
    config: queue_server::Config,
    grpc: Bound,
    http: Bound,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let ended = queue_server::run(config, grpc, Some(http), shutdown).await;
    ended.map_err(|error| {
        // A restart would not fix these errors.
        let is_refused =
            matches!(error, RunError::OtherCluster(_) | RunError::Folder(FolderError::Newer(..)));
        let code = if is_refused { REFUSED } else { FAILED };
        Failure::new(code, format!("queue server: {error}"))
    })
}
