//! Finds this machine among the hosts of MinIO's distributed command, and the queue servers of the others.
//!
//! # Invariants
//! - The port of a host's queue server follows from the command alone, so all hosts agree on it.

use std::net::IpAddr;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::net::lookup_host;
use tokio::time::{sleep, timeout};

use super::layout::Host;
use crate::place::QUEUE_PORT;
use crate::{Event, Events};

/// How long a name may take to be looked up. The next round tries again.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause before the names are looked up again. In Kubernetes, a pod may start before its name is known.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);
/// The distance between the ports of queue servers whose hosts have the same name. The ports between them are for their pages.
const PORT_STEP: u16 = 4;
/// The distance from the port of a host's queue server to that of its [join server](super::join_secret).
const JOIN_PORT_OFFSET: u16 = 3;

/// The listed hosts, as one of them sees them.
#[derive(Clone, Debug)]
pub struct Hosts {
    /// The position of this machine in the command.
    pub own: usize,
    /// The port of its queue server.
    pub queue_port: u16,
    /// The queue servers of all other hosts, as `host:port`.
    pub(crate) others: Vec<String>,
    /// The port of its join server, if it has one.
    pub(crate) join_port: u16,
    /// The join servers of all other hosts, as `host:port`.
    pub(crate) join_servers: Vec<String>,
}

/// Why this machine is not exactly one of the hosts.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum HostsError {
    #[error("no URL names this machine and port {0}, at which it serves S3")]
    NotListed(u16),
    #[error("both {0} and {1} are this machine; give it one name")]
    ListedTwice(String, String),
}

impl Hosts {
    /// Finds the host that has an address of this machine, and `port`. Waits while a name may still come to mean this machine.
    pub async fn locate(listed: &[Host], port: u16, events: &Events) -> Result<Hosts, HostsError> {
        let candidates: Vec<usize> = (0..listed.len()).filter(|at| listed[*at].port == port).collect();
        let is_named = |at: &usize| listed[*at].name.trim_matches(['[', ']']).parse::<IpAddr>().is_err();
        let mut is_told = false;
        loop {
            let found = join_all(candidates.iter().map(|at| is_this_machine(&listed[*at]))).await;
            let mut here = candidates.iter().zip(found).filter(|(_, is_here)| *is_here).map(|(at, _)| *at);
            match (here.next(), here.next()) {
                (Some(own), None) => return Ok(Hosts::seen_by(own, listed)),
                (Some(one), Some(other)) => {
                    return Err(HostsError::ListedTwice(
                        listed[one].name.clone(),
                        listed[other].name.clone(),
                    ));
                }
                _ if !candidates.iter().any(is_named) => return Err(HostsError::NotListed(port)),
                _ if is_told => {}
                _ => events.send(Event::AwaitsOwnName),
            }
            is_told = true;
            sleep(LOOKUP_INTERVAL).await;
        }
    }

    fn seen_by(own: usize, listed: &[Host]) -> Hosts {
        let port = |at: usize| {
            let before = listed[..at].iter().filter(|host| host.name == listed[at].name);
            before.fold(QUEUE_PORT, |port, _| port.saturating_add(PORT_STEP))
        };
        let list_others = |offset: u16| {
            let others = (0..listed.len()).filter(|at| *at != own);
            others
                .map(|at| format!("{}:{}", listed[at].name, port(at).saturating_add(offset)))
                .collect::<Vec<_>>()
        };
        Hosts {
            own,
            queue_port: port(own),
            others: list_others(0),
            join_port: port(own).saturating_add(JOIN_PORT_OFFSET),
            join_servers: list_others(JOIN_PORT_OFFSET),
        }
    }

    /// Whether this machine is the one that may found the cluster, and that sets its root user.
    pub(crate) fn is_first(&self) -> bool {
        self.own == 0
    }

    pub(crate) fn count(&self) -> usize {
        self.others.len() + 1
    }
}

async fn is_this_machine(host: &Host) -> bool {
    let Ok(Ok(mut found)) =
        timeout(LOOKUP_TIMEOUT, lookup_host(format!("{}:{}", host.name, host.port))).await
    else {
        return false;
    };
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    found.any(|addr| addr.ip().is_loopback() || interfaces.iter().any(|own| own.ip() == addr.ip()))
}
