//! Connects the servers of a machine to each other and to the network, and runs them.

use std::sync::Arc;

use gossamer_client::Client;
use gossamer_client::connect::HintFile;
use gossamer_discovery as discovery;
use gossamer_proto::health::{Safety, connected_reports};
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::limits::BEAT;
use gossamer_proto::report::standing::Standing;
use gossamer_proto::v1::backup_jobs_server::BackupJobsServer;
use gossamer_world::workers::Workers;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::backup::runner::Runner;
use crate::backup::service::Service as BackupService;
use crate::config::{Role, Surroundings};
use crate::credentials::members;
use crate::exposure::Context;
use crate::minio::Redundancy;
use crate::servers::{client_config, s3};
use crate::{Error, Event, Events, Machine, container, folders, lan, memory_limit, notify, wrong_cluster};

impl Machine {
    /// Serves until `stop` is cancelled. If one server ends, this cancels it and waits for the others.
    pub async fn run(mut self, stop: CancellationToken) -> Result<(), Error> {
        let _stop_gateway = stop.clone().drop_guard();
        // In MinIO mode the S3 gateway stops first, because it needs the other servers to finish its requests.
        let shutdown = if self.config.minio.is_some() { CancellationToken::new() } else { stop.clone() };
        let _stop_tasks = shutdown.clone().drop_guard();
        memory_limit::log_limit();
        let context = Context::new(&self.config, &self.trust, self.queue_server().map(|queue| queue.http));
        let discovery = match self.config.role {
            Role::Up | Role::Node => self.follow_node(&context, &shutdown).await,
            Role::Queue => self.follow_queue_server(&shutdown).await,
            Role::Dev { .. } => None,
        };
        if let Some(handle) =
            discovery.clone().filter(|_| self.new_token.is_some() && self.config.minio.is_none())
        {
            let (name, dir) = (self.config.cluster_name.clone(), self.config.dir.clone());
            tokio::spawn(wrong_cluster::warn_of_late_cluster(handle, name, dir, self.config.events.clone()));
        }
        if let Some(certificate) = self.config.certificate.clone() {
            tokio::spawn(shutdown.clone().run_until_cancelled_owned(certificate.monitor()));
        }
        // A heartbeat passes through several tasks. If each waited behind thousands of connections, the followers would elect another leader.
        let has_both = self.queue.is_some() && !self.nodes.is_empty();
        let apart = has_both.then(|| Workers::start("clients")).transpose().map_err(Error::Workers)?;
        let for_clients = apart.as_ref().map_or_else(Handle::current, |workers| workers.handle().clone());
        let locking =
            shutdown.clone().run_until_cancelled_owned(folders::notice_locking(self.config.dir.clone()));
        let losing = shutdown
            .clone()
            .run_until_cancelled_owned(container::notice_lost_access(self.config.dir.clone()));
        let mut servers = self.start(discovery, &context, &for_clients, &stop, &shutdown)?;
        servers.spawn(async move { locking.await.map_or(Ok(()), Err) });
        servers.spawn(async move { losing.await.map_or(Ok(()), Err) });
        let mut ended = Ok(());
        while let Some(server) = servers.join_next().await {
            stop.cancel();
            shutdown.cancel();
            ended = ended.and_then(|()| server.map_err(Error::part)?);
        }
        ended
    }

    /// Keeps the node informed of the network, and its folder and systemd of the node.
    async fn follow_node(
        &mut self,
        context: &Context,
        shutdown: &CancellationToken,
    ) -> Option<discovery::Handle> {
        let announce = self.queue_server().map(|queue| queue.grpc);
        let listens = Some(self.node()?.grpc.ip()).filter(|ip| !ip.is_unspecified());
        let (config, node) = (&self.config, &mut self.nodes.first_mut()?.config);
        let has_token = self.trust.token().is_some();
        let is_on_lan = config.surroundings == Surroundings::Lan;
        let options = lan::SearchOptions {
            trust: self.trust.clone(),
            tokens: members::follow(&config.dir, &self.trust, &node.access),
            announce,
            fixed: self.queues.clone(),
            // Without a token, nothing proves that what other nodes report belongs to the same cluster.
            told: if has_token { node.told.subscribe() } else { watch::Sender::default().subscribe() },
            advertise: config.advertise.clone().or_else(|| listens.map(|ip| ip.to_string())),
            floating: context.status.subscribe(),
            search: is_on_lan && (announce.is_some() || config.queues.addresses.is_empty()),
            remembered: has_token.then(|| HintFile::of_server(&config.dir)),
        };
        let network = lan::search(options, shutdown).await;
        node.own_queues.clone_from(&self.queues);
        node.queues = network.queues;
        node.advertise = network.host;
        if is_on_lan {
            folders::note_member(node, &config.dir);
        }
        tokio::spawn(notify::follow(node.standing.subscribe()));
        network.counters
    }

    /// Announces a queue server without a node, and keeps its folder and systemd informed.
    async fn follow_queue_server(&self, shutdown: &CancellationToken) -> Option<discovery::Handle> {
        let queue = self.queue.as_ref()?;
        folders::note_queue(&queue.config);
        tokio::spawn(notify::follow(queue.config.standing.subscribe()));
        // Discovery needs a token.
        self.trust.token()?;
        let options = lan::SearchOptions {
            trust: self.trust.clone(),
            tokens: members::follow(&self.config.dir, &self.trust, &queue.config.access),
            announce: Some(queue.addresses().grpc),
            fixed: Vec::new(),
            told: watch::Sender::default().subscribe(),
            advertise: None,
            floating: watch::Sender::default().subscribe(),
            search: self.config.surroundings == Surroundings::Lan,
            remembered: None,
        };
        lan::search(options, shutdown).await.counters
    }

    fn start(
        self,
        discovery: Option<discovery::Handle>,
        context: &Arc<Context>,
        for_clients: &Handle,
        stop_s3: &CancellationToken,
        shutdown: &CancellationToken,
    ) -> Result<JoinSet<Result<(), Error>>, Error> {
        let Machine { config, trust, queue, mut nodes, s3, .. } = self;
        let mut servers = JoinSet::new();
        if let Some(node) = nodes.first_mut() {
            node.config.exposure = Some(context.link());
            context.start(&config, node.config.advertise.clone(), &mut servers, shutdown);
        }
        if let Some(mut queue) = queue {
            let _spawns_there = for_clients.enter();
            queue.config.certificate = Some(context.certificate.clone());
            queue.config.leaders_beside = context.leaders_beside.clone();
            for node in &mut nodes {
                node.config.page = Some((queue.addresses().http.port(), config.certificate.is_some()));
            }
            if let Some(node) = nodes.first() {
                queue.expect_node(&node.config);
            }
            if let (Some(node), Trust::Cluster(credentials), Role::Up) =
                (nodes.first_mut(), &trust, &config.role)
            {
                let client = client_config(&queue.config.world, vec![queue.local_address()], &trust);
                let client = Client::new(client).map_err(Error::part)?;
                let service = BackupService::new(config.dir.clone(), client, credentials.clone(), shutdown);
                node.config.services.add_service(BackupJobsServer::new(service));
            }
            // Of the nodes of `dev`, none is nearer than the others.
            let own_node = nodes.first().filter(|_| config.role == Role::Up);
            let client = || client_config(&queue.config.world, vec![queue.local_address()], &trust);
            if let Some(gateway) = s3 {
                let near = own_node.map_or_else(Arc::default, |node| s3::node_of(&node.config));
                let local_port = own_node.map(|node| node.config.local_port.clone()).unwrap_or_default();
                let standing =
                    own_node.map_or(&queue.config.standing, |node| &node.config.standing).subscribe();
                servers.spawn(gateway.serve(
                    client(),
                    near,
                    local_port,
                    standing,
                    context.clone(),
                    stop_s3.clone(),
                ));
            }
            if let Some(node) = own_node.filter(|_| config.minio.is_none()) {
                let telling =
                    tell_endpoints(client(), node.config.standing.subscribe(), config.events.clone());
                tokio::spawn(shutdown.clone().run_until_cancelled_owned(Box::pin(telling)));
            }
            if let Some((node, mode)) = own_node.zip(config.minio.as_ref())
                && let Some(redundancy) = Redundancy::of(mode, &node.config.world.alerts)
            {
                let client = Client::new(client()).map_err(Error::part)?;
                let watching = redundancy.watch(client, node.config.member.subscribe());
                tokio::spawn(shutdown.clone().run_until_cancelled_owned(Box::pin(watching)));
            }
            if let (Some(node), Trust::Cluster(credentials)) = (own_node, &trust) {
                let backups = Runner {
                    world: node.config.world.clone(),
                    dir: config.dir.clone(),
                    link: node.config.backup.clone(),
                    client: Client::new(client()).map_err(Error::part)?,
                    credentials: credentials.clone(),
                };
                tokio::spawn(shutdown.clone().run_until_cancelled_owned(Box::pin(backups.run())));
            }
            if let Some(registry) = &config.registry {
                registry.start(client(), shutdown)?;
            }
            let broker = nodes.first().map(|node| node.mqtt.broker.clone());
            queue.add_page(
                client(),
                broker,
                own_node.map(|node| &node.config),
                &config,
                context,
                shutdown,
            )?;
            if let Some(discovery) = discovery {
                discovery.publish(&queue.config.world.metrics);
            }
            servers.spawn(queue.serve(shutdown.clone()));
        }
        for node in nodes {
            node.start(context, &mut servers, shutdown);
        }
        Ok(servers)
    }
}

/// Tells the user where the cluster is reached and how its files are protected, once the node has caught up.
async fn tell_endpoints(
    client: gossamer_client::Config,
    mut standing: watch::Receiver<Standing>,
    events: Events,
) {
    if standing.wait_for(|standing| *standing == Standing::Whole).await.is_err() {
        return;
    }
    let Ok(client) = Client::new(client) else { return };
    // After a restore, the queue server listens for a former majority before it accepts the node.
    while client.describe().await.is_ok_and(|cluster| connected_reports(&cluster).next().is_none()) {
        tokio::time::sleep(BEAT).await;
    }
    match Box::pin(client.endpoints()).await {
        Ok(endpoints) => events.send(Event::Reachable(&endpoints)),
        Err(error) => tracing::info!(%error, "it is not known where other machines reach the cluster"),
    }
    if let Some(safety) = client.describe().await.ok().as_ref().and_then(Safety::of) {
        events.send(Event::Protected(&safety));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use gossamer_proto::report::outage::Outage;

    use super::*;
    use crate::Config;

    /// From its first answer until it has a leader, a machine never asks for a node to be started.
    #[tokio::test]
    async fn from_bind_to_shutdown() {
        let dir = tempfile::tempdir().unwrap();
        let config = Config { role: Role::Dev { nodes: 1 }, dir: dir.path().to_owned(), ..Config::default() };
        let mut machine = Machine::bind(config).await.unwrap();
        // The node cannot found the cluster before the first answer.
        machine.queue.as_mut().unwrap().config.grace = Duration::from_secs(3);
        let client = Client::new(client_config(
            &gossamer_world::World::real(),
            machine.queues.clone(),
            &Trust::Loopback,
        ))
        .unwrap();
        let shutdown = CancellationToken::new();
        let running = tokio::spawn(machine.run(shutdown.clone()));
        let mut seen = Vec::new();
        while let Some(outage) = Outage::of(&client.describe().await.unwrap()) {
            assert!(!matches!(outage, Outage::NotFounded | Outage::NoNode) && seen.len() < 6000, "{outage}");
            seen.push(outage);
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(seen.first(), Some(&Outage::Starting));
        shutdown.cancel();
        running.await.unwrap().unwrap();
    }
}
