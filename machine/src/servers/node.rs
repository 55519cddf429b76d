//! A node, with its MQTT broker.

use std::sync::Arc;
use std::time::Duration;

use gossamer_cluster_node::config::Config as NodeConfig;
use gossamer_cluster_node::enter::EnterError;
use gossamer_cluster_node::far;
use gossamer_cluster_node::folder::Folder;
use gossamer_cluster_node::node::{self, RunError};
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::level::Wish;
use gossamer_proto::transport::listener::Bound;
use gossamer_world::World;
use gossamer_world::redundancy::System;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::broker::{self, BoundBroker};
use super::registry;
use crate::config::{MqttAt, Role, Tuning};
use crate::disk_service::DiskService;
use crate::exposure::Context;
use crate::{Addresses, Config, Error, place, provision};

/// A node whose ports are bound.
pub(crate) struct Node {
    pub(crate) config: NodeConfig,
    pub(crate) mqtt: BoundBroker,
    folder: Folder,
    control: Bound,
    data: Bound,
}

/// Opens and locks the data folder of a node.
pub(crate) fn open(world: &World, machine: &Config) -> Result<Folder, Error> {
    let mut folder = Folder::open(world, &machine.dir)?;
    if machine.hold_level {
        folder.decide(Wish::Hold)?;
    }
    match machine.far {
        Some(true) => far::role::Role::begin(world, &folder)?,
        Some(false) => far::role::Role::end(world, folder.dir())?,
        None => {}
    }
    Ok(folder)
}

impl Node {
    pub(crate) async fn bind(
        world: &World,
        machine: &Config,
        folder: Folder,
        trust: &Trust,
    ) -> Result<Node, Error> {
        let ports = &machine.ports;
        let (control, data) = place::bind_node(world, &folder, ports.node, ports.data, trust).await?;
        let mut config = NodeConfig::new(world.clone(), Vec::new(), String::new());
        config.trust = trust.clone();
        config.system = Some(System::real());
        config.drip = registry::bind_member(world, machine, trust).await?;
        tune(&mut config, &machine.tuning);
        config.provision =
            provision::remember(world, folder.dir(), &machine.provision).map_err(Error::part)?;
        // Without a token, anybody could name a path on this machine.
        if matches!(trust, Trust::Cluster(_)) {
            config.services.add_service(DiskService::server(folder.dir(), &machine.disks));
        }
        // A plain node serves only gossamer's own MQTT clients. Others connect to machines that run `up`.
        let at = if machine.role == Role::Node { Some(MqttAt::Off) } else { ports.mqtt };
        let mqtt = broker::bind(world, &machine.dir, at, machine, trust).await?;
        Ok(Node { config, mqtt, folder, control, data })
    }

    /// Binds one of several nodes, at any free ports. Only the first serves MQTT clients.
    pub(crate) async fn bind_loopback(
        world: &World,
        machine: &Config,
        number: u16,
        queues: &[String],
    ) -> Result<Node, Error> {
        let folder = Folder::open(world, &place::dev_node(&machine.dir, number)).map_err(Error::part)?;
        let (control, data) = (place::bind_loopback(world, 0).await?, place::bind_loopback(world, 0).await?);
        let mut config = NodeConfig::new(world.clone(), queues.to_vec(), control.addr().ip().to_string());
        config.system = Some(System::real());
        tune(&mut config, &machine.tuning);
        let at = (number > 1).then_some(MqttAt::Off);
        let mqtt = broker::bind(world, folder.dir(), at, machine, &Trust::Loopback).await?;
        Ok(Node { config, mqtt, folder, control, data })
    }

    pub(crate) fn addresses(&self) -> Addresses {
        Addresses { grpc: self.control.addr(), http: self.data.addr() }
    }

    /// Adds the node and its broker to `servers`, where they run until shutdown.
    pub(crate) fn start(
        self,
        context: &Arc<Context>,
        servers: &mut JoinSet<Result<(), Error>>,
        shutdown: &CancellationToken,
    ) {
        let Node { mut config, mqtt, folder, control, data } = self;
        config.broker = Some(mqtt.broker.clone());
        servers.spawn(broker::serve(mqtt, context.clone(), shutdown.clone()));
        let (dir, shutdown) = (folder.dir().to_owned(), shutdown.clone());
        servers.spawn(async move {
            match node::run(config, folder, control, data, shutdown).await {
                Ok(()) | Err(RunError::Enter(EnterError::Stopped)) => Ok(()),
                Err(RunError::Enter(error @ EnterError::Refused(_))) => Err(Error::NodeRefused(dir, error)),
                Err(error) => Err(Error::Node(Box::new(error))),
            }
        });
    }
}

fn tune(config: &mut NodeConfig, tuning: &Tuning) {
    config.reserve_bytes = tuning.reserve_bytes.unwrap_or(config.reserve_bytes);
    config.collect_every = tuning.collect_every.unwrap_or(config.collect_every);
    config.compaction.entries = tuning.snapshot_entries.unwrap_or(config.compaction.entries);
    config.compaction.keep = tuning.keep_entries.unwrap_or(config.compaction.keep);
    config.children = tuning.children.unwrap_or(config.children);
    config.leaders_replicas = tuning.leaders_replicas.unwrap_or(config.leaders_replicas);
    config.timing = tuning.timing;
    let seconds = std::env::var("GOSSAMER_ALERT_MINUTE").ok().and_then(|seconds| seconds.parse::<u64>().ok());
    config.alert_minute =
        seconds.filter(|seconds| (1..=60).contains(seconds)).map_or(config.alert_minute, Duration::from_secs);
}
