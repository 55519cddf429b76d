//! The steps before a machine serves, for each role. Their order decides what a refused start leaves behind.

use std::time::Duration;

use gossamer_client::Client;
use gossamer_proto::identity::trust::Trust;
use gossamer_queue_server::Cluster;
use gossamer_world::World;

use crate::config::{GivenToken, Role, Surroundings};
use crate::credentials::{self, key};
use crate::minio::census::{self, Decision};
use crate::minio::{self, JoinServer, RootDuty, Setup};
use crate::servers::client_config;
use crate::servers::node::{self, Node};
use crate::servers::queue::QueueServer;
use crate::servers::s3::Gateway;
use crate::{Config, Error, Machine, container, folders, join, owner_only, place, wrong_cluster};

impl Machine {
    /// Checks the data folder, settles the token and binds all ports. Nothing is served yet. Waits while the folder is locked.
    pub async fn bind(config: Config) -> Result<Machine, Error> {
        let world = &World::real();
        Box::pin(folders::wait_until_unlocked(&config)).await;
        if let Some(mode) = &config.minio {
            mode.check(&config)?;
            minio::create_drives(&config.disks);
        }
        container::leave_root(&config)?;
        let bound = match config.role {
            Role::Up => up(world, config).await,
            Role::Node => only_node(world, config).await,
            Role::Queue => only_queue_server(world, config).await,
            Role::Dev { nodes } => dev(world, config, nodes).await,
        };
        bound.inspect(container::note)
    }
}

async fn up(world: &World, mut config: Config) -> Result<Machine, Error> {
    let join_server = Box::pin(use_join_secret(world, &mut config)).await?;
    let Config { dir, events, .. } = &config;
    folders::disks::unlisted(dir, &config.disks)?;
    let kept = join::token(&config).await?;
    owner_only::close(dir, events);
    let folder = node::open(world, &config)?;
    let is_member = folder.identity().member.is_some();
    if kept.is_new && (is_member || credentials::file(dir).exists()) {
        return Err(Error::Overtaken(config.dir));
    }
    let trust = key::trust(&config, Some(kept.token.clone()));
    key::keep(dir, &trust, events)?;
    let is_given_now = !kept.is_kept && !kept.is_new;
    let mut queues = if config.queues.is_exported && !is_given_now {
        wrong_cluster::of_cluster(&config.queues, &trust, events).await
    } else {
        wrong_cluster::check(&config.queues, &trust).await?;
        config.queues.addresses.clone()
    };
    if is_given_now {
        // The token has to be given only once: the next start needs none, even if this one fails.
        credentials::keep(dir, &kept)?;
    }

    let hosts = config.minio.as_ref().and_then(|mode| mode.hosts.as_ref());
    queues.extend(hosts.iter().flat_map(|hosts| hosts.others.iter().cloned()));
    let is_empty_host = hosts.is_some() && !is_member && !census::may_have_chunks(&config.disks);
    let may_found = match hosts {
        Some(hosts) if hosts.is_first() && is_empty_host => {
            census::decide(world, &queues, &kept.token, events).await == Decision::Found
        }
        Some(_) => false,
        None => kept.founder,
    };
    let duty = match hosts {
        Some(hosts) if hosts.is_first() => RootDuty::Set,
        Some(_) if !is_member => RootDuty::Await,
        None if kept.founder => RootDuty::Set,
        _ => RootDuty::Compare,
    };

    let mut queue = QueueServer::bind(world, &config, &trust).await?;
    let node = Node::bind(world, &config, folder, &trust).await?;
    let s3 = Some(Gateway::bind(world, &config, &trust, Setup::of(&config, duty)).await?);
    queues.insert(0, queue.local_address());
    folders::disks::provide(dir, kept.token.cluster(), &config.disks)?;
    if config.minio.is_some() && !is_member && !config.disks.is_empty() {
        // MinIO's drives are alike, so the first one takes its share of large files.
        folders::disks::edit(dir, |disks| {
            disks.use_folder();
            Ok::<_, Error>(())
        })?;
    }
    if is_empty_host {
        census::answer_no_data(&node.config);
    }
    if let Some(join_server) = join_server {
        join_server.follow(&node.config, trust.clone());
    }

    if kept.is_new {
        // The token is saved only now, because the cluster could not start if an address were taken.
        credentials::keep(dir, &kept)?;
        // There are no members to wait for.
        queue.config.grace = Duration::ZERO;
    }
    if !is_member {
        if config.surroundings == Surroundings::Lan {
            folders::note_token(dir, &kept.token);
        }
        if may_found {
            let name = kept.token.name().to_owned();
            queue.config.cluster = Cluster::Found { name, id: Some(*kept.token.cluster()) };
        }
    }
    let new_token = kept.is_new.then_some(kept.token);
    Ok(Machine { config, trust, new_token, queues, queue: Some(queue), nodes: vec![node], s3 })
}

/// If the listed hosts have a join secret, answers the others from now on, and gets the token from them if the folder needs it.
async fn use_join_secret(world: &World, config: &mut Config) -> Result<Option<JoinServer>, Error> {
    let Some(minio::Mode { join_secret: Some(secret), hosts: Some(hosts), .. }) = &config.minio else {
        return Ok(None);
    };
    let server = JoinServer::start(world, &config.dir, secret, hosts).await?;
    if let Some(token) = secret.fetch_token(world, &config.dir, &hosts.join_servers, &config.events).await {
        config.token = GivenToken::Token(token);
    }
    Ok(Some(server))
}

async fn only_node(world: &World, config: Config) -> Result<Machine, Error> {
    let Config { dir, events, .. } = &config;
    let kept = credentials::of_server(&config, false)?;
    let trust = key::trust(&config, kept.as_ref().map(|kept| kept.token.clone()));
    let queues = match (&config.queues.addresses[..], trust.token()) {
        ([], None) => vec![gossamer_client::Config::DEFAULT_QUEUE.to_owned()],
        (given, _) => given.to_vec(),
    };
    // This comes before the folder is created, so that a refused address leaves nothing behind.
    Client::new(client_config(world, queues.clone(), &trust))
        .map_err(|error| wrong_cluster::refused(&config.queues, error))?;
    join::prepare_node_folder(&config)?;
    wrong_cluster::check(&config.queues, &trust).await?;
    owner_only::close(dir, events);
    let folder = node::open(world, &config)?;
    if let Some(kept) = kept.filter(|kept| !kept.is_kept) {
        if folder.identity().member.is_some() {
            credentials::check(dir, &kept.token)?;
            folders::check_cluster(dir, &kept.token)?;
        }
        credentials::keep(dir, &kept)?;
    }
    key::keep(dir, &trust, events)?;
    if let Some(token) = trust.token() {
        folders::disks::provide(dir, token.cluster(), &[])?;
    }
    let nodes = vec![Node::bind(world, &config, folder, &trust).await?];
    Ok(Machine { config, trust, new_token: None, queues, queue: None, nodes, s3: None })
}

async fn only_queue_server(world: &World, config: Config) -> Result<Machine, Error> {
    let Config { dir, events, .. } = &config;
    folders::look(dir, config.role, config.token.get().is_some(), config.start_over)?;
    owner_only::close(dir, events);
    let kept = credentials::of_server(&config, dir.join("cluster").exists())?;
    if let Some(kept) = kept.as_ref().filter(|kept| !kept.is_kept) {
        // The folder may be that of a node, whose token this would replace.
        folders::check_cluster(dir, &kept.token)?;
        credentials::keep(dir, kept)?;
    }
    let trust = key::trust(&config, kept.map(|kept| kept.token));
    key::keep(dir, &trust, events)?;
    let queue = Some(QueueServer::bind(world, &config, &trust).await?);
    Ok(Machine { config, trust, new_token: None, queues: Vec::new(), queue, nodes: Vec::new(), s3: None })
}

async fn dev(world: &World, config: Config, count: u16) -> Result<Machine, Error> {
    folders::look(&config.dir, config.role, false, config.start_over)?;
    (1..=count).try_for_each(|number| folders::check_names(&place::dev_node(&config.dir, number)))?;
    owner_only::close(&config.dir, &config.events);
    let queue = QueueServer::bind_loopback(world, &config).await?;
    let s3 = Some(Gateway::bind_loopback(world).await?);
    let queues = vec![queue.local_address()];
    let mut nodes = Vec::new();
    for number in 1..=count {
        nodes.push(Node::bind_loopback(world, &config, number, &queues).await?);
    }
    Ok(Machine { config, trust: Trust::Loopback, new_token: None, queues, queue: Some(queue), nodes, s3 })
}
