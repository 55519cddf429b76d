//! Where browsers and clients of S3 and MQTT reach the cluster, and the root certificates by which they recognize it.

use std::net::SocketAddr;
use std::time::Duration;

pub use gossamer_proto::certificate::{Root, Scope};
use gossamer_proto::input::domain;
use gossamer_proto::level;
use gossamer_proto::report::outage::is_heard;
use gossamer_proto::v1::{
    AuthorityStep, ChangeRoots, Configured, Description, NodeReport, ReadRoots, Roots, ServicePort, Services,
    task,
};
use tokio::time::{Instant, sleep};

use crate::{AskError, Client};

/// How long a cluster may take to open its ports, or to move its address.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(8);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The endpoints of a cluster. Each list has the best one first, and is empty if other machines are not served.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Endpoints {
    /// The name of the cluster.
    pub cluster: String,
    /// Where people can sign in to the page.
    pub page: Vec<Endpoint>,
    /// Where S3 is served.
    pub s3: Vec<Endpoint>,
    /// Where MQTT is served.
    pub mqtt: Vec<Endpoint>,
    /// The cluster's own root certificates.
    pub roots: Vec<Root>,
    /// The URL of the page behind a reverse proxy.
    pub public_url: Option<String>,
    /// Whether all machines were told to listen on loopback.
    pub is_on_loopback: bool,
}

/// One place at which a service is reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// A name, or an address without brackets.
    pub host: String,
    /// The TCP port.
    pub port: u16,
    /// Whether it speaks TLS.
    pub is_encrypted: bool,
    /// What the host stands for.
    pub reach: Reach,
}

/// What the host of an endpoint stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    /// The floating address, which moves to a machine that works.
    Floating,
    /// A name of the cluster.
    Name,
    /// One machine, with which the endpoint fails.
    Machine,
}

/// A decision about the cluster's certificate authorities.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RootChange {
    /// Publishes new roots beside the present ones.
    New,
    /// Uses the new roots, and forgets the former ones.
    Switch,
    /// Stays with the present roots, although a removed machine has their authorities' keys. Drops new ones.
    Keep,
}

impl Endpoint {
    /// `host:port`.
    pub fn authority(&self) -> String {
        let Endpoint { host, port, .. } = self;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }

    /// The URL of the page or of S3, without a final slash.
    pub fn url(&self) -> String {
        format!("{}://{}", if self.is_encrypted { "https" } else { "http" }, self.authority())
    }

    /// The URL of an MQTT broker.
    pub fn mqtt_url(&self) -> String {
        format!("{}://{}", if self.is_encrypted { "mqtts" } else { "mqtt" }, self.authority())
    }

    /// Whether the host needs multicast DNS, which statically linked programs lack.
    pub fn is_mdns(&self) -> bool {
        domain::is_mdns(&self.host)
    }
}

impl Endpoints {
    /// The endpoints that the machines report, without roots and public URL.
    pub fn of(description: &Description) -> Endpoints {
        let list = |port_of: fn(&Services) -> Option<ServicePort>| {
            let mut all = Vec::new();
            for report in heard(description) {
                let services = report.services.clone().unwrap_or_default();
                let Some(ServicePort { port, encrypted: is_encrypted }) = port_of(&services) else {
                    continue;
                };
                let Ok(port) = u16::try_from(port) else { continue };
                let floating = services.floating.into_iter().map(|host| (Reach::Floating, host));
                let names = services.names.into_iter().map(|host| (Reach::Name, host));
                let hosts = floating.chain(names).chain([(Reach::Machine, machine_host(report).to_owned())]);
                all.extend(hosts.map(|(reach, host)| Endpoint { host, port, is_encrypted, reach }));
            }
            all.sort_by_key(|endpoint| endpoint.reach);
            all
        };
        Endpoints {
            cluster: description.cluster_name.clone(),
            page: list(|services| services.page),
            s3: list(|services| services.s3),
            mqtt: list(|services| services.mqtt),
            is_on_loopback: heard(description).next().is_some()
                && heard(description).all(listens_on_loopback),
            ..Endpoints::default()
        }
    }

    /// The best endpoint of the page. A name comes first, because browsers get only the root for names.
    pub fn for_browsers(&self) -> Option<&Endpoint> {
        self.page.iter().min_by_key(|endpoint| endpoint.reach != Reach::Name)
    }

    /// All roots in PEM.
    pub fn bundle(&self) -> String {
        self.roots.iter().map(Root::pem).collect()
    }
}

/// The host, without brackets, under which third-party clients reach a node's machine.
pub fn machine_host(report: &NodeReport) -> &str {
    match &report.services {
        Some(services) if !services.certified_host.is_empty() => &services.certified_host,
        _ => report.control_addr.rsplit_once(':').map_or("", |(host, _)| host.trim_matches(['[', ']'])),
    }
}

/// The node that answers to the cluster's names and floating address.
pub fn address_owner(description: &Description) -> Option<&NodeReport> {
    heard(description).find(|report| report.services.as_ref().is_some_and(|services| services.is_owner))
}

fn heard(description: &Description) -> impl Iterator<Item = &NodeReport> {
    description.nodes.iter().filter(|node| is_heard(node)).filter_map(|node| node.report.as_ref())
}

fn listens_on_loopback(report: &NodeReport) -> bool {
    report.control_addr.parse::<SocketAddr>().is_ok_and(|at| at.ip().to_canonical().is_loopback())
}

/// Whether the endpoints are about to change.
fn is_changing(description: &Description) -> bool {
    let is_rising = |report: &NodeReport| report.level < level::OLDEST_SERVED;
    let has_owner = address_owner(description).is_some();
    let mut services = heard(description).filter_map(|report| report.services.as_ref());
    heard(description).all(is_rising) || services.any(|it| it.is_changing || (it.is_candidate && !has_owner))
}

impl Client {
    /// The endpoints and roots of the cluster. Every key may ask. Waits some seconds for a cluster that is just starting, or moving its
    /// address.
    pub async fn endpoints(&self) -> Result<Endpoints, AskError> {
        let deadline = Instant::now() + SETTLE_TIMEOUT;
        let mut description = self.description(&*self.0.progress).await?;
        while is_changing(&description) && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            description = self.description(&*self.0.progress).await?;
        }
        let endpoints = Endpoints::of(&description);
        // Without a node, nobody could answer.
        if heard(&description).next().is_none() {
            return Ok(endpoints);
        }
        let roots = self.read_roots().await?;
        Ok(Endpoints {
            roots: Root::all_of(&roots),
            public_url: Some(roots.public_url).filter(|url| !url.is_empty()),
            ..endpoints
        })
    }

    /// Only the roots, without waiting.
    pub async fn roots(&self) -> Result<Vec<Root>, AskError> {
        Ok(Root::all_of(&self.read_roots().await?))
    }

    async fn read_roots(&self) -> Result<Roots, AskError> {
        self.query("read the root certificates", task::Kind::ReadRoots(ReadRoots {})).await
    }

    /// Replaces or keeps the certificate authorities. This takes the token.
    pub async fn change_roots(&self, change: RootChange) -> Result<(), AskError> {
        let step = match change {
            RootChange::New => AuthorityStep::New,
            RootChange::Switch => AuthorityStep::Switch,
            RootChange::Keep => AuthorityStep::Keep,
        };
        let mut budget = self.budget(&*self.0.progress, "change the root certificates".to_owned());
        let change = ChangeRoots { operation: Some(self.operation(&mut budget).await?), step: step.into() };
        self.ask_for::<Configured>(task::Kind::ChangeRoots(change), &mut budget).await.map(drop)
    }
}
