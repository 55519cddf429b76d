//! `gossamer dev`: a whole cluster in this process, on loopback.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use gossamer_cluster_node::config::Config;
use gossamer_cluster_node::folder::Folder;
use gossamer_proto::listener::Bound;
use gossamer_proto::trust::Trust;
use gossamer_queue_server as queue_server;
use gossamer_world::World;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::node;
use super::page::PageOptions;
use super::signals::until_signal;
use super::{broker, client_of, page, queue, s3, status};
use crate::args::{Common, Dev, Mqtt, MqttAt};
use crate::failure::{FAILED, Failure};
use crate::folders::{self, Server};
use crate::show::tell;
use crate::{credentials, owner_only, place};

const ANY_PORT: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Bytes to keep free. A cluster for trying things out does not need the usual half gigabyte.
const RESERVE_BYTES: u64 = 64 << 20;

pub(super) async fn run(common: &Common, dev: Dev) -> Result<(), Failure> {
    let (dir, temporary) = match dev.dir {
        Some(dir) => (dir, false),
        None => (place::temporary("dev"), true),
    };
    let dir = node::absolute(dir)?;
    if !temporary {
        folders::look(&dir, Server::Dev, false, false)?;
        for number in 1..=dev.nodes {
            folders::check_names(&node_folder(&dir, number))?;
        }
    }
    owner_only::close(&dir);
    let shutdown = CancellationToken::new();
    let ended = until_signal(serve(common, dev.nodes, &dir, temporary, shutdown.clone()), shutdown).await;
    if temporary && let Err(error) = std::fs::remove_dir_all(&dir) {
        tell!("gossamer: {} could not be removed: {error}", dir.display());
    }
    ended
}

async fn serve(
    common: &Common,
    nodes: u16,
    dir: &Path,
    temporary: bool,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let world = World::real();
    let usual = SocketAddr::new(ANY_PORT.ip(), place::QUEUE_PORT);
    let grpc = match Bound::bind(&world, usual, &Trust::Loopback).await {
        Ok(bound) => bound,
        Err(_) => place::bind(&world, ANY_PORT, &Trust::Loopback).await?,
    };
    let http = match Bound::bind(&world, queue::http_beside(usual), &Trust::Loopback).await {
        Ok(bound) => bound,
        Err(_) => place::bind(&world, ANY_PORT, &Trust::Loopback).await?,
    };
    let (page_at, page_port) = (page::url(http.addr(), false), http.addr().port());
    let addr = grpc.addr().to_string();
    let gateway = s3::bind_here(&world, ANY_PORT).await?;
    let url = gateway.url();
    let mut servers = JoinSet::new();
    // All nodes are on this machine, so none is nearer than the others.
    let near = Arc::default();
    servers.spawn(gateway.serve(world.clone(), addr.clone(), Trust::Loopback, near, shutdown.clone()));
    let mut config = queue_server::Config::new(world.clone(), dir.join("queue-server"), "dev".to_owned());
    page::add(&mut config, addr.clone(), Trust::Loopback, PageOptions::default(), &shutdown)?;
    servers.spawn(queue::serve(config, grpc, http, shutdown.clone()));
    for number in 1..=nodes {
        let folder =
            Folder::open(&world, &node_folder(dir, number)).map_err(|error| Failure::new(FAILED, error))?;
        let (control, data) = (
            place::bind(&world, ANY_PORT, &Trust::Loopback).await?,
            place::bind(&world, ANY_PORT, &Trust::Loopback).await?,
        );
        let mut config = Config::new(world.clone(), vec![addr.clone()], ANY_PORT.ip().to_string());
        config.reserve_bytes = RESERVE_BYTES;
        config.page = Some((page_port, false));
        // Only the first node serves MQTT clients, on the default port.
        let mqtt = Mqtt { mqtt: (number > 1).then_some(MqttAt::Off), ..Mqtt::default() };
        let mqtt = broker::bind(&world, folder.dir(), &mqtt, None, &Trust::Loopback).await?;
        mqtt.tell();
        config.broker = Some(mqtt.broker.clone());
        servers.spawn(broker::serve(mqtt, shutdown.clone()));
        servers.spawn(node::serve(config, folder, control, data, shutdown.clone()));
    }
    // Fewer nodes may still be a majority, so they are tried. The usual advice while waiting is about machines, and would mislead here.
    let too_few = too_few(dir, nodes);
    if let Some(hint) = too_few.as_ref().filter(|_| !common.quiet) {
        tell!("gossamer: {hint}");
    }
    let mine =
        Common { queue: vec![addr.clone()], quiet: common.quiet || too_few.is_some(), ..common.clone() };
    let client = client_of(&mine, mine.queue.clone(), Trust::Loopback)?;
    tokio::select! {
        ready = status::wait_for(&mine, &client, voters(nodes)) => {
            ready.map_err(|failure| match &too_few {
                Some(hint) => Failure::new(failure.code, format!("the cluster is not ready: {hint}")),
                None => failure,
            })?;
            if !temporary {
                folders::note_dev(dir);
            }
            say_ready(common, &addr, nodes, dir, temporary);
            tell!("In a browser: {page_at}");
            s3::say_how(&url);
            tell!("Ctrl-C stops it.");
        }
        Some(ended) = servers.join_next() => return ended.unwrap_or_else(|error| Err(Failure::new(FAILED, error))),
    }
    while let Some(ended) = servers.join_next().await {
        match ended {
            Ok(Ok(())) => {}
            Ok(Err(failure)) => {
                shutdown.cancel();
                return Err(failure);
            }
            Err(error) => return Err(Failure::new(FAILED, error)),
        }
    }
    Ok(())
}

fn node_folder(dir: &Path, number: u16) -> PathBuf {
    dir.join(format!("node-{number}"))
}

/// What to tell the user if the folder has more nodes than are started.
fn too_few(dir: &Path, nodes: u16) -> Option<String> {
    let has_node = |number: &u16| folders::has_node(&node_folder(dir, *number));
    let all = (nodes + 1..u16::MAX).take_while(has_node).last()?;
    Some(format!(
        "{} has {all} nodes, and --nodes {nodes} may start too few of them; use --nodes {all}, or another --dir",
        dir.display()
    ))
}

/// The number of voters is odd and at most the target.
fn voters(nodes: u16) -> usize {
    let nodes = usize::from(nodes).min(gossamer_proto::limits::VOTER_TARGET);
    if nodes % 2 == 1 { nodes } else { nodes - 1 }
}

fn say_ready(common: &Common, addr: &str, nodes: u16, dir: &Path, temporary: bool) {
    let plural = if nodes == 1 { "node" } else { "nodes" };
    let fate = if temporary { "removed at the end" } else { "kept" };
    tell!(
        "ready: {nodes} {plural}, queue server {addr}, files in {} ({fate}). In another terminal:",
        dir.display()
    );
    // With a token set, commands would look for its cluster, which may be one with files that matter.
    if common.token.is_some() {
        tell!("    unset GOSSAMER_TOKEN");
    }
    let kept = place::base().is_ok_and(|dir| credentials::file(&dir).exists());
    if kept || common.token.is_some() || addr != format!("127.0.0.1:{}", place::QUEUE_PORT) {
        tell!("    export GOSSAMER_QUEUE={addr}");
    }
    for command in ["put README.md", "ls", "get README.md copy.md", "status"] {
        tell!("    gossamer {command}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The hint names the number of nodes that the folder has, and is given only if fewer are started.
    #[test]
    fn fewer_nodes_than_before() {
        let dir = tempfile::tempdir().unwrap();
        for number in 1..=3 {
            Folder::open(&World::real(), &node_folder(dir.path(), number)).unwrap();
        }
        let hint = too_few(dir.path(), 1).unwrap();
        assert!(hint.contains("use --nodes 3"), "{hint}");
        assert_eq!((too_few(dir.path(), 3), too_few(dir.path(), 5)), (None, None));
    }
}
