//! What the servers of this machine tell the user.

use std::path::Path;

use gossamer_client::endpoints::{Endpoint, Endpoints, Reach};
use gossamer_machine::{Event, Machine};
use gossamer_proto::health::Safety;

use super::{size, tell};

/// Prints an event to standard error.
pub(crate) fn event(event: Event<'_>) {
    match event {
        Event::MadePrivate(dir) => tell!(
            "{}: other users of this machine could read what is stored there; access is now restricted to its owner",
            dir.display()
        ),
        Event::NotPrivate(dir, error) => {
            tell!("{}: other users of this machine can read what is stored there: {error}", dir.display())
        }
        Event::Locked(dir, locked) => {
            tell!("{} is locked: {locked}. Waiting until it is unlocked", dir.display())
        }
        Event::DivergedMoved(to, bytes) => tell!(
            "This machine joins as a new node. Its old files, {}, are in {}: `gossamer rescue` recovers them \
             from there; delete that folder, and gossamer/diverged-* on any further disks, when it is no longer needed.",
            size::bytes(bytes),
            to.display()
        ),
        Event::TokenReplaced(cluster, file) => tell!(
            "This token of cluster {cluster} was replaced: {} has a newer one, which is used instead",
            file.display()
        ),
        Event::KeyDamaged(file) => lost_key(file, "is damaged"),
        Event::KeyGone(file) => lost_key(file, "is gone"),
        Event::QueueIgnored(error) => tell!("queue servers of other clusters are ignored: {error}"),
        Event::RegistryMember(addr) => tell!("member of a registry without a server on {addr}"),
        Event::MqttPortTaken(port) => {
            tell!(
                "MQTT is not served on port {port}, which is in use by another program: `ss -lntp` shows which"
            )
        }
        Event::StaysRoot(why) => tell!("warning: the server runs as root: {why}"),
        Event::RootUserIgnored => {
            tell!("warning: this root user and password do not work: only the first machine sets them")
        }
        Event::AwaitsOwnName => {
            tell!("Waiting until one of the listed host names resolves to an address of this machine")
        }
        Event::AwaitsHosts(hosts) => {
            tell!("A cluster is created only if no listed host has data. Waiting for {}", hosts.join(", "))
        }
        Event::AwaitsToken(hosts) => {
            tell!(
                "This host has no data, and asks the others for the token. Waiting for {}",
                hosts.join(", ")
            )
        }
        Event::Reachable(endpoints) => first_steps(endpoints),
        Event::Protected(protection) => safety(protection),
        Event::LateCluster(late, dir) => tell!(
            "On this network there is also {late}, which answered late. If this machine should have joined it, and \
             nothing is stored here yet: stop this process, delete everything in {}, and give the token when \
             you start it again. `gossamer token` on a machine of that cluster prints it",
            dir.display()
        ),
    }
}

/// Prints where other machines reach the cluster, and what a newcomer types there.
pub(crate) fn first_steps(endpoints: &Endpoints) {
    let Some(page) = endpoints.for_browsers() else {
        return tell!(
            "Other machines cannot sign in to these services. To allow that, run `gossamer config set lan tls`, and do not bind the \
            web UI to loopback. Alternatively, pass --cert and --key, or --plain if the network is safe"
        );
    };
    tell!("Cluster {} is at {}", endpoints.cluster, page.url());
    let others = [
        ("S3", endpoints.s3.first().map(Endpoint::url)),
        ("MQTT", endpoints.mqtt.first().map(Endpoint::mqtt_url)),
    ];
    for (service, url) in others {
        url.inspect(|url| tell!("  {service:<4}  {url}"));
    }
    let needs_root = page.is_encrypted && page.reach == Reach::Name && !endpoints.roots.is_empty();
    tell!("On a laptop:");
    tell!("  gossamer login                  # asks for the token");
    if needs_root {
        tell!("  gossamer trust --install        # lets browsers trust the web UI");
    }
    if !endpoints.s3.is_empty() {
        tell!("  gossamer connect aws");
        tell!("  aws s3 ls");
    }
    if needs_root {
        tell!("On a phone, start at http://{}/trust", page.authority());
    }
}

/// Prints how the files of a single machine are protected. With more machines, that changes while they start.
pub(crate) fn safety(safety: &Safety) {
    if safety.machines == 1 {
        tell!("Safety: {safety}");
    }
}

fn lost_key(file: &Path, how: &str) {
    tell!(
        "{} {how}: this machine generates a new key. If the cluster refuses it, start it once with \
         --token-file FILE; `gossamer token` on another machine prints the token",
        file.display()
    );
}

/// Prints where the queue server and the node listen, after `heading`.
pub(crate) fn addresses(heading: &str, machine: &Machine, dir: &Path) {
    let queue = machine.queue_server();
    let parts = [
        queue.map(|queue| format!("queue server on {}, ", queue.grpc)),
        machine.node().map(|node| format!("node on {} (gRPC) and {} (data), ", node.grpc, node.http)),
        queue.map(|queue| format!("http://{}/metrics, ", queue.http)),
    ];
    tell!("{heading}{}folder {}", parts.into_iter().flatten().collect::<String>(), dir.display());
}

/// Prints where MQTT clients are served, if anywhere.
pub(crate) fn mqtt(machine: &Machine) {
    let at: Vec<String> = machine.mqtt().map(|addr| addr.to_string()).collect();
    if !at.is_empty() {
        tell!("MQTT on {}", at.join(" and "));
    }
}
