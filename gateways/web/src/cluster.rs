//! `GET /api/cluster`: the state of the cluster, for everybody. It names machines, but no file and no topic.

use std::time::Duration;

use gossamer_actions::health::{Conversion, Summary, Wording};
use gossamer_client::best_informed;
use gossamer_client::endpoints::{Endpoint, Endpoints, Reach, machine_host};
use gossamer_proto::health::connected_reports;
use gossamer_proto::report::disk::is_out;
use gossamer_proto::report::far::FarReplica;
use gossamer_proto::report::outage::{is_heard, replicas};
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{Description, NodeReport, NodeState, RelayReport, SmbState};
use gossamer_queue_server::Peer;
use hyper::Response;
use serde::Serialize;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::answer::json;
use crate::page::Page;
use crate::refusal::Refusal;

/// How long a description is cached. Every open page asks each second.
const CACHE_TTL: Duration = Duration::from_millis(500);

/// The last description of the cluster. Requests that wait for the next one share it.
#[derive(Default)]
pub(crate) struct DescriptionCache(Mutex<Option<(Instant, Description)>>);

/// The answer of `/api/cluster`. Fields are only ever added.
#[derive(Serialize)]
struct ClusterResponse<'a> {
    name: &'a str,
    version: &'a str,
    health: Summary,
    machines: Vec<Machine<'a>>,
    /// The URLs of the page that outlive each machine, the best one first.
    urls: Vec<String>,
    relays: Vec<Relay<'a>>,
    /// Null unless a machine serves SMB shares.
    shares: Option<ServedShares>,
    files: Files,
    /// The space for large files, each counted once; null with `copies all`.
    space: Option<Space>,
    /// Null unless large files are being converted or moved.
    conversion: Option<Conversion>,
    can_lose: usize,
    /// Whether this connection may carry uploads: nobody else can read it, or `--plain` says that this does not matter.
    takes_uploads: bool,
    /// The address of the page behind a reverse proxy.
    public_url: Option<String>,
}

#[derive(Serialize)]
struct ServedShares {
    url: Option<String>,
    machine: u64,
}

#[derive(Serialize)]
struct Files {
    count: u64,
    bytes: u64,
}

#[derive(Serialize)]
struct Space {
    used: u64,
    size: u64,
}

/// One machine. Unknown values are null.
#[derive(Default, Serialize)]
struct Machine<'a> {
    id: u64,
    address: Option<&'a str>,
    name: Option<&'a str>,
    /// What the web UI calls it: its name, unless that is missing or shared.
    label: String,
    /// The URL of its page.
    http: Option<String>,
    role: &'static str,
    alive: bool,
    age_ms: Option<u64>,
    parent: Option<u64>,
    lag: Option<u64>,
    missing_chunks: Option<u64>,
    disk: Option<Disk>,
    /// Its part of the space for large files.
    space: Option<Space>,
    load: Option<LoadCounters>,
    clients: Option<u64>,
    mqtt: Option<&'a str>,
}

/// One MQTT relay.
#[derive(Serialize)]
struct Relay<'a> {
    address: &'a str,
    /// Of its key.
    name: &'a str,
    /// The node at the top of its tree.
    machine: u64,
    /// The address of the relay above it; null directly below the machine.
    parent: Option<&'a str>,
    clients: u64,
}

#[derive(Serialize)]
struct Disk {
    used: u64,
    free: u64,
    size: u64,
    /// Number of chunk disks, and of those that are absent, hang or have failed.
    count: usize,
    out: usize,
}

/// Counted since the node's start.
#[derive(Serialize)]
struct LoadCounters {
    reads: u64,
    writes: u64,
    bytes_in: u64,
    bytes_out: u64,
}

impl Page {
    /// The state of the cluster, which may be half a second old, and a second more if the cluster is idle.
    pub(crate) async fn description(&self) -> Result<Description, Refusal> {
        let mut last = self.cluster.0.lock().await;
        if let Some((_, description)) = last.as_ref().filter(|(at, _)| at.elapsed() < CACHE_TTL) {
            return Ok(description.clone());
        }
        let mut description = self.clients.member().describe_passively().await?;
        // A machine without power closes no connection. People should see within three seconds that it is gone.
        for node in description.nodes.iter_mut().chain(&mut description.far) {
            node.connected = is_heard(node);
        }
        *last = Some((Instant::now(), description.clone()));
        Ok(description)
    }

    pub(crate) async fn show_cluster(&self, peer: Peer) -> Result<Response<Body>, Refusal> {
        let description = self.description().await?;
        let health = Summary::of(&description);
        let best = best_informed(&description);
        let stored = connected_reports(&description).map(|report| report.stored_bytes).max();
        Ok(json(&ClusterResponse {
            name: &description.cluster_name,
            version: env!("CARGO_PKG_VERSION"),
            can_lose: health.can_lose,
            health,
            machines: machines(&description, peer),
            urls: cluster_urls(&description),
            relays: gossamer_proto::report::relays::all(&description.nodes).into_iter().map(relay).collect(),
            shares: SmbState::of(&description)
                .filter(|smb| smb.server != 0)
                .map(|smb| ServedShares { url: smb.url(), machine: smb.server }),
            files: Files { count: best.map_or(0, |report| report.files), bytes: stored.unwrap_or_default() },
            space: best
                .and_then(|best| best.spread.as_ref())
                .filter(|spread| spread.copies > 0)
                .map(|spread| Space { used: spread.used_bytes, size: spread.capacity_bytes }),
            conversion: best.and_then(|best| best.spread.as_ref()).and_then(Conversion::of),
            takes_uploads: self.check_private(peer).is_ok(),
            public_url: self.public_url().map(|url| url.to_string()),
        }))
    }
}

/// All members, and any other nodes that are connected.
fn machines(description: &Description, peer: Peer) -> Vec<Machine<'_>> {
    let voters = best_informed(description).map(|best| &best.voters[..]).unwrap_or_default();
    let members: Vec<u64> = voters.iter().copied().chain(replicas(description)).collect();
    let last = connected_reports(description).map(|report| report.last_log_index).max().unwrap_or_default();
    let heard = description.nodes.iter().filter_map(|node| Some((node, node.report.as_ref()?)));
    // A machine that was replaced or removed is not shown as missing.
    let heard = heard.filter(|(node, report)| node.connected || members.contains(&report.id));
    let mut all: Vec<Machine<'_>> =
        heard.map(|(node, report)| machine(node, report, voters, last, peer)).collect();
    for id in members {
        if all.iter().all(|machine| machine.id != id) {
            let name = description.remembered_names.get(&id).map(String::as_str);
            // It has not reported since the queue server started.
            all.push(Machine { id, name, role: role(id, voters), ..Machine::default() });
        }
    }
    for replica in FarReplica::all(description) {
        let id = replica.status.id;
        let known = match replica.node.and_then(|node| Some((node, node.report.as_ref()?))) {
            Some((node, report)) => machine(node, report, voters, last, peer),
            None => Machine {
                id,
                name: description.remembered_names.get(&id).map(String::as_str),
                ..Machine::default()
            },
        };
        // It gets the log from the leader, and has no part of the space.
        let parent = best_informed(description).filter(|best| best.leading).map(|leader| leader.id);
        all.push(Machine { role: "far", parent, space: None, ..known });
    }
    let wording = Wording::of(description);
    for machine in &mut all {
        machine.label = wording.label(machine.id);
    }
    all.sort_by_key(|machine| machine.id);
    all
}

fn cluster_urls(description: &Description) -> Vec<String> {
    let page = Endpoints::of(description).page;
    let with = |reach| page.iter().filter(move |endpoint| endpoint.reach == reach);
    with(Reach::Name).chain(with(Reach::Floating)).map(Endpoint::url).collect()
}

/// Where the browser at `peer` finds the page of a machine. It hardly trusts the cluster's root for addresses, so that is only used where
/// an encrypted page could not reach an unencrypted one anyway.
fn page_url(report: &NodeReport, peer: Peer) -> Option<String> {
    let port = u16::try_from(report.page_port).ok().filter(|port| *port > 0)?;
    let speaks_tls =
        report.services.as_ref().and_then(|services| services.page).is_some_and(|page| page.encrypted);
    let is_encrypted = report.page_encrypted || (speaks_tls && peer.is_encrypted);
    Some(Endpoint { host: machine_host(report).to_owned(), port, is_encrypted, reach: Reach::Machine }.url())
}

fn relay<'a>((machine, relay): (&NodeReport, &'a RelayReport)) -> Relay<'a> {
    let parent = Some(relay.parent.as_str()).filter(|parent| !parent.is_empty());
    Relay { address: &relay.addr, name: &relay.name, machine: machine.id, parent, clients: relay.clients }
}

fn role(id: u64, voters: &[u64]) -> &'static str {
    if voters.contains(&id) { "voter" } else { "replica" }
}

fn machine<'a>(
    node: &NodeState,
    report: &'a NodeReport,
    voters: &[u64],
    last: u64,
    peer: Peer,
) -> Machine<'a> {
    let leads = report.leading && node.connected;
    // The leader serves the voters and some others itself.
    let parent = if report.parent > 0 { report.parent } else { report.leader };
    let (free, size) = (report.disk_free_bytes, report.disk_total_bytes);
    Machine {
        id: report.id,
        address: Some(&report.control_addr),
        name: Some(report.host_name.as_str()).filter(|name| !name.is_empty()),
        label: String::new(),
        http: page_url(report, peer),
        role: if leads { "leader" } else { role(report.id, voters) },
        alive: node.connected,
        age_ms: Some(node.age_ms),
        parent: Some(parent).filter(|parent| *parent > 0 && *parent != report.id),
        lag: Some(last.saturating_sub(report.applied_index)),
        disk: (size > 0).then(|| Disk {
            used: size.saturating_sub(free),
            free,
            size,
            count: report.chunk_disks.len().saturating_sub(1),
            out: report.chunk_disks.iter().filter(|disk| is_out(disk)).count(),
        }),
        missing_chunks: Some(report.endangered_chunks()),
        space: report.share.as_ref().filter(|share| share.is_spread && share.space_bytes > 0).map(|share| {
            Space {
                used: share.space_bytes.min(share.assigned_bytes + share.surplus_bytes),
                size: share.space_bytes,
            }
        }),
        load: Some(LoadCounters {
            reads: report.reads_served,
            writes: report.writes_served,
            bytes_in: report.received_bytes,
            bytes_out: report.sent_bytes,
        }),
        clients: Some(report.mqtt_clients),
        mqtt: Some(report.mqtt_addr.as_str()).filter(|at| !at.is_empty()),
    }
}
