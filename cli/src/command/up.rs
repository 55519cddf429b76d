//! `gossamer up`: queue server and node in one process. The first machine founds the cluster.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use gossamer_client::connect::HintFile;
use gossamer_cluster_node::config::Config;
use gossamer_cluster_node::folder::Folder;
use gossamer_proto::certificate::Certificate;
use gossamer_proto::token::Token;
use gossamer_queue_server as queue_server;
use gossamer_world::World;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::node::{self, absolute};
use super::page::PageOptions;
use super::registry::RegistrySettings;
use super::signals::{self, until_signal};
use super::{broker, client_of, drip, page, queue, s3, service, token};
use crate::args::{Certified, Common, Up};
use crate::credentials::{self, FolderToken, machine, members};
use crate::failure::{FAILED, Failure, REFUSED, USAGE};
use crate::folders::{self, Server};
use crate::show::tell;
use crate::{lan, notify, owner_only, place, show, whereabouts};

/// The default name of a cluster.
const DEFAULT_CLUSTER_NAME: &str = "gossamer";

pub(super) async fn run(common: &Common, up: Up) -> Result<(), Failure> {
    if common.insecure {
        let text = "`up` always uses a token, so it has no --insecure; to run without one, use `gossamer queue` and \
                    `gossamer node`";
        return Err(Failure::new(USAGE, text));
    }
    if up.service {
        return Box::pin(service::run(common, up)).await;
    }
    let world = World::real();
    let registry = RegistrySettings::of(&up.registry_args)?;
    let certificate = certificate(&world, &up.certified)?;
    signals::reload_at_hangup(certificate.clone())?;
    if let Some(certificate) = certificate.clone() {
        tokio::spawn(certificate.monitor());
    }
    let dir = up.dir.clone().map_or_else(place::base, absolute)?;
    let kept = membership(common, &up, &dir).await?;
    owner_only::close(&dir);
    let folder = node::open(&world, &dir, up.rise)?;
    if kept.is_new && (folder.identity().member.is_some() || credentials::file(&dir).exists()) {
        let text = format!("another process has started in {} in the meantime", dir.display());
        return Err(Failure::new(FAILED, text));
    }
    let trust = machine::trust(&dir, Some(kept.token.clone()), common);
    machine::keep(&dir, &trust)?;
    let queues = if common.is_queue_exported && (kept.is_kept || kept.is_new) {
        whereabouts::of_cluster(common, &trust).await
    } else {
        whereabouts::check(common, &trust).await?;
        common.queue.clone()
    };
    if !kept.is_kept && !kept.is_new {
        // The token has to be given only once: the next start needs none, even if this one fails.
        credentials::keep(&dir, &kept)?;
    }
    let listen = up.listen.unwrap_or_default().or(SocketAddr::new(place::host(&trust), place::QUEUE_PORT));
    let grpc = place::bind(&world, listen, &trust).await?;
    let http = up.http.unwrap_or_default().or(queue::http_beside(listen));
    let http = place::bind(&world, http, &trust).await?;
    let (control, data) = place::bind_node(&world, &folder, up.node_listen, up.node_data, &trust).await?;
    let member = drip::member(&world, up.member.drip_listen, certificate.clone(), &trust).await?;
    let mqtt = broker::bind(&world, &dir, &up.mqtt, certificate.clone(), &trust).await?;
    let gateway = s3::bind(&world, up.s3, certificate.clone(), up.mqtt.plain, &trust).await?;
    if kept.is_new {
        // The token is saved and shown only now, because the cluster could not start if one of the addresses were taken.
        credentials::keep(&dir, &kept)?;
        tell(&kept.token, &dir)?;
    }
    if folder.identity().member.is_none() {
        folders::note_token(&dir, &kept.token);
    }
    tell!(
        "cluster {}: queue server on {}, node on {} (gRPC) and {} (data), http://{}/metrics, folder {}",
        kept.token.name(),
        grpc.addr(),
        control.addr(),
        data.addr(),
        http.addr(),
        dir.display()
    );
    let is_encrypted = certificate.is_some();
    tell!("The page of this machine is at {}", page::url(http.addr(), is_encrypted));
    mqtt.tell();
    if let Some(gateway) = &gateway {
        tell!("S3 is at {}; `gossamer key add NAME --id ID` makes a key for it", gateway.url());
    }
    if !is_encrypted && !up.mqtt.plain {
        tell!(
            "Other machines can sign in to none of these: give --cert and --key, or --plain if the network is safe"
        );
    }
    let shutdown = CancellationToken::new();
    let own = SocketAddr::new(queue::own_host(grpc.addr()), grpc.addr().port());
    let listens = Some(control.addr().ip()).filter(|ip| !ip.is_unspecified());
    let fixed: Vec<String> = std::iter::once(own.to_string()).chain(queues).collect();
    let (from_others, access) = (watch::Sender::default(), watch::Sender::default());
    let options = lan::SearchOptions {
        trust: trust.clone(),
        tokens: members::follow(&dir, &trust, &access),
        announce: Some(grpc.addr()),
        fixed: fixed.clone(),
        told: from_others.subscribe(),
        advertise: up.advertise.clone().or_else(|| listens.map(|ip| ip.to_string())),
        search: true,
        remembered: Some(HintFile::of_server(&dir)),
    };
    let network = lan::search(options, &shutdown).await;
    if let Some(handle) = network.counters.clone().filter(|_| kept.is_new) {
        tokio::spawn(whereabouts::warn_of_late_cluster(handle, up.cluster, dir.clone()));
    }
    let mut queue_config = queue_server::Config::new(world.clone(), dir.join("queue-server"), "");
    queue_config.cluster = cluster(&kept, &folder);
    if kept.is_new {
        // The cluster is new, so there are no members to wait for.
        queue_config.grace = Duration::ZERO;
    }
    queue_config.metrics = network.counters.map(queue::metrics);
    queue_config.metrics = Some(broker::metrics(&mqtt.broker, queue_config.metrics));
    let mut config = Config::new(world, Vec::new(), String::new());
    (config.queues, config.advertise, config.trust) = (network.queues, network.host, trust);
    (config.own_queues, config.told, config.access, config.drip) = (fixed, from_others, access, member);
    config.broker = Some(mqtt.broker.clone());
    config.page = Some((http.addr().port(), is_encrypted));
    node::tune(&mut config, &up.tuning);
    folders::note_member(&config, &dir);
    tokio::spawn(notify::follow(config.standing.subscribe()));
    let asks = client_of(common, vec![own.to_string()], config.trust.clone())?;
    tokio::spawn(registry.tell(asks, shutdown.clone()));
    let page_options = PageOptions { advertise: up.advertise, certificate, plain: up.mqtt.plain };
    page::add(&mut queue_config, own.to_string(), config.trust.clone(), page_options, &shutdown)?;
    let mut servers = JoinSet::new();
    if let Some(gateway) = gateway {
        let (trust, near) = (config.trust.clone(), s3::node_of(&config));
        servers.spawn(gateway.serve(World::real(), own.to_string(), trust, near, shutdown.clone()));
    }
    servers.spawn(queue::serve(queue_config, grpc, http, shutdown.clone()));
    servers.spawn(broker::serve(mqtt, shutdown.clone()));
    servers.spawn(node::serve(config, folder, control, data, shutdown.clone()));
    until_signal(all(servers, shutdown.clone()), shutdown).await
}

/// The certificate for third-party clients, which cannot use gossamer's keys, if the user gave one.
pub(super) fn certificate(world: &World, given: &Certified) -> Result<Option<Arc<Certificate>>, Failure> {
    let Some((chain, key)) = given.cert.as_ref().zip(given.key.as_ref()) else { return Ok(None) };
    // The two files may be in the middle of being replaced, so the exit code lets a service retry.
    let opened = Certificate::open(world, chain, key).map_err(|error| Failure::new(FAILED, error))?;
    Ok(Some(Arc::new(opened)))
}

/// The token of this machine: given, kept, or, on the first machine of a cluster, generated now. Fails if the folder's disk seems not to be
/// mounted.
pub(super) async fn membership(common: &Common, up: &Up, dir: &Path) -> Result<FolderToken, Failure> {
    let mut found = folders::look(dir, Server::Up, credentials::is_given(common), up.begin.new)?;
    folders::check_names(dir)?;
    if up.begin.new && folders::replace_diverged(&World::real(), dir)? {
        found.is_member = false;
    }
    if let Some(kept) = credentials::of_server(common, dir, found.is_member)? {
        if !kept.is_kept {
            folders::check_cluster(dir, &kept.token)?;
        }
        return Ok(kept);
    }
    let used = found.is_member || dir.join("queue-server").join("cluster").exists();
    if used || !common.queue.is_empty() && !common.is_queue_exported {
        let why = if used { "already belongs to a cluster" } else { "is to join the cluster at --queue" };
        let text = format!(
            "{} {why}, but its token is missing: set it with --token-file FILE; `gossamer token` on another machine of \
             the cluster prints it",
            dir.display()
        );
        return Err(Failure::new(USAGE, text));
    }
    if let Some(emptied) = &found.emptied {
        let text = format!(
            "{emptied}. To join again, give the token: `gossamer token` on another machine of the cluster prints it. To create \
             another cluster: --new"
        );
        return Err(Failure::new(REFUSED, text));
    }
    if common.token.is_some() && !common.is_token_exported {
        let text = "--token: it is empty; is a variable not set? To create a cluster, leave the option out";
        return Err(Failure::new(USAGE, text));
    }
    let name = up.cluster.as_deref().unwrap_or(DEFAULT_CLUSTER_NAME);
    let token = Token::draw(name, &gossamer_world::random::Kernel)
        .map_err(|error| Failure::new(USAGE, format!("--cluster: {error}")))?;
    whereabouts::may_found(common, up.cluster.as_deref()).await?;
    Ok(FolderToken { token, founder: true, is_new: true, is_kept: false })
}

fn tell(token: &Token, dir: &Path) -> Result<(), Failure> {
    // The output of a container is a log, which is kept and passed on.
    if std::env::var_os("GOSSAMER_HIDE_TOKEN").is_some_and(|value| !value.is_empty()) {
        tell!(
            "New cluster {}: `{}` prints the token for other machines and clients.",
            token.name(),
            token::command(dir)
        );
        return Ok(());
    }
    tell!(
        "New cluster {}: run the line below once on every other machine. Clients need the token too. It is kept in \
         {}, and `{}` prints it again.",
        token.name(),
        credentials::file(dir).display(),
        token::command(dir)
    );
    show::line(&format!("gossamer up --token {token}"))
}

/// Founds the cluster if this machine made the token and is not a member yet; otherwise joins it.
fn cluster(kept: &FolderToken, folder: &Folder) -> queue_server::Cluster {
    let (name, id) = (kept.token.name().to_owned(), *kept.token.cluster());
    if kept.founder && folder.identity().member.is_none() {
        queue_server::Cluster::Found { name, id: Some(id) }
    } else {
        queue_server::Cluster::Join { name, id }
    }
}

/// Runs until all servers have ended. When one ends, the others are stopped.
pub(super) async fn all(
    mut servers: JoinSet<Result<(), Failure>>,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let mut ended = Ok(());
    while let Some(server) = servers.join_next().await {
        let server = server.unwrap_or_else(|error| Err(Failure::new(FAILED, error)));
        shutdown.cancel();
        ended = ended.and(server);
    }
    ended
}
