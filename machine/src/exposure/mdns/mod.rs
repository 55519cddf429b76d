//! Answers to names below `.local` while this machine has a [`Claim`] to them. Only one machine answers, because a dead address
//! among several costs clients a long timeout.
//!
//! # Invariants
//! - A name that a stranger has is neither taken nor changed: people and certificates rely on it. So a lookup replaces the probing of
//!   RFC 6762, which renames.
//! - An owner that was without network, or whose `lease` has expired, looks for a successor before it answers again.
//!
//! # What it does not guarantee
//! - That a former owner is silent after an absence that it cannot notice, such as a cut behind its switch. It takes that for an outage
//!   until it hears the leader or its successor.

mod lease;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use futures_util::StreamExt;
use gossamer_world::alerts::About;
use mdns_sd::{HostnameResolutionEvent, ScopedIp, ServiceDaemon, ServiceInfo};
use tokio::time::{Instant, sleep, timeout_at};

use self::lease::Lease;
use super::claim::{Claim, Ownership};
use super::warning::Warning;
use super::{TICK, floating};

/// How long a lookup takes. It has to include the second query, because responders send a record only once a second.
const LOOKUP_TIME: Duration = Duration::from_millis(1300);
/// Pause between two lookups while all is well.
const QUIET_INTERVAL: Duration = Duration::from_secs(20);
/// The same while a name is taken, or another machine may have become the owner.
const WATCHFUL_INTERVAL: Duration = Duration::from_secs(2);

/// What is to be published.
#[derive(Clone, PartialEq)]
pub(super) struct Offer {
    names: Vec<String>,
    addresses: Vec<IpAddr>,
    /// Types of services, with their ports.
    services: Vec<(&'static str, u16)>,
}

/// A thread that speaks mDNS. When this is dropped, it withdraws its records and ends.
struct Daemon(ServiceDaemon);

impl Drop for Daemon {
    fn drop(&mut self) {
        // An error means that it has ended already.
        let _ = self.0.shutdown();
    }
}

/// Never returns.
pub(super) async fn run(claim: &dyn Claim) {
    let mut ticks = claim.ticks();
    let mut responder = Responder {
        answered: Vec::new(),
        lease: None,
        warning: Warning::new(claim.world(), About::Address),
        claim,
    };
    loop {
        let Some(offer) = claim.offer() else {
            responder.answered.clear();
            responder.warning.clear();
            claim.note_names(BTreeMap::new());
            ticks.next().await;
            continue;
        };
        let outdated = async {
            while claim.offer().as_ref() == Some(&offer) {
                ticks.next().await;
            }
        };
        let answering = async {
            let Err(error) = responder.answer(&offer).await;
            responder.warning.show("mDNS does not work", format!("{error}; {}", claim.advice().mdns_fails));
            claim.note_names(offer.names.iter().map(|name| (name.clone(), false)).collect());
            sleep(QUIET_INTERVAL).await;
        };
        tokio::select! {
            () = outdated => {}
            () = answering => {}
        }
    }
}

impl Offer {
    /// The names lead to the floating addresses that are `held`, or else to those of the machine. `None` without names.
    pub(super) fn new(
        names: Vec<String>,
        held: Vec<IpAddr>,
        services: Vec<(&'static str, u16)>,
    ) -> Option<Offer> {
        let mut addresses = held;
        // Most clients ask only for IPv4, so a floating IPv6 address alone is not enough.
        if !addresses.iter().any(IpAddr::is_ipv4) {
            let floats = !addresses.is_empty();
            // Those of other claims do not move with these names.
            let foreign = floating::list_floating();
            let own = gossamer_discovery::addresses().into_iter().filter(|ip| !foreign.contains(ip));
            addresses.extend(own.filter(|ip| ip.is_ipv4() || !floats));
        }
        (!names.is_empty()).then_some(Offer { names, addresses, services })
    }

    fn publish(&self, names: &[String], lease: &Lease) -> mdns_sd::Result<Daemon> {
        let daemon = Daemon(ServiceDaemon::new()?);
        lease.limit(&daemon.0)?;
        for name in names {
            for (kind, port) in &self.services {
                let instance = name.split('.').next().unwrap_or(name);
                let mut service =
                    ServiceInfo::new(kind, instance, &format!("{name}."), &self.addresses[..], *port, None)?;
                service.set_requires_probe(false);
                service.set_host_ttl(ServiceInfo::MIN_TTL)?;
                daemon.0.register(service)?;
            }
        }
        Ok(daemon)
    }
}

struct Responder<'a> {
    claim: &'a dyn Claim,
    /// The names that this machine has found free, and has not given up since.
    answered: Vec<String>,
    /// `None` while this machine has no network.
    lease: Option<Lease>,
    warning: Warning,
}

impl Responder<'_> {
    async fn answer(&mut self, offer: &Offer) -> mdns_sd::Result<!> {
        self.answered.retain(|name| offer.names.contains(name));
        loop {
            if offer.addresses.is_empty() {
                self.lease = None;
                self.watch(offer).await?;
                continue;
            }
            if !self.answered.is_empty() && self.may_have_successor() {
                let others = look_up(&self.answered).await?;
                self.answered.retain(|name| others.get(name).is_none_or(BTreeSet::is_empty));
            }
            let lease = self.lease.insert(Lease::new()).clone();
            let _daemon =
                (!self.answered.is_empty()).then(|| offer.publish(&self.answered, &lease)).transpose()?;
            tokio::select! {
                biased;
                () = lease.keep_renewing() => {}
                watched = self.watch(offer) => watched?,
            }
        }
    }

    fn may_have_successor(&self) -> bool {
        // After an absence, a confirmation may be one that has waited on its way.
        self.lease.as_ref().is_none_or(Lease::has_expired) || self.claim.ownership() != Ownership::Confirmed
    }

    /// Looks for other hosts with the names, until there is a name to take or to give up.
    async fn watch(&mut self, offer: &Offer) -> mdns_sd::Result<()> {
        let before = self.answered.clone();
        loop {
            let others = look_up(&offer.names).await?;
            let is_alone = self.judge(others);
            if self.answered != before {
                return Ok(());
            }
            let due = Instant::now() + QUIET_INTERVAL;
            sleep(WATCHFUL_INTERVAL).await;
            while is_alone && self.claim.ownership() == Ownership::Confirmed && Instant::now() < due {
                sleep(TICK).await;
            }
        }
    }

    /// Decides which names to answer, given the addresses of other hosts that answer. Returns whether this machine alone has all names.
    fn judge(&mut self, others: BTreeMap<String, BTreeSet<IpAddr>>) -> bool {
        let is_confirmed = self.claim.ownership() == Ownership::Confirmed;
        let ours = self.claim.former_addresses();
        let (before, mut outcomes) = (std::mem::take(&mut self.answered), BTreeMap::new());
        let mut taken = Vec::new();
        for (name, addresses) in others {
            let stranger = addresses.first().filter(|_| !ours.iter().any(|ip| addresses.contains(ip)));
            let answers = match before.contains(&name) {
                true => is_confirmed || addresses.is_empty(),
                false => is_confirmed && stranger.is_none(),
            };
            taken.extend(stranger.filter(|_| is_confirmed).map(|ip| (name.clone(), *ip)));
            outcomes.insert(name.clone(), answers);
            self.answered.extend(answers.then_some(name));
        }
        match taken.first() {
            Some((name, ip)) => self.warning.show(
                format!("the name {name} is taken"),
                format!(
                    "{ip} answers to it by mDNS; rename that host, or {}",
                    self.claim.advice().name_is_taken
                ),
            ),
            None => self.warning.clear(),
        }
        let is_alone = taken.is_empty() && self.answered.len() == outcomes.len();
        self.claim.note_names(outcomes);
        is_alone
    }
}

/// The addresses of other hosts for each name.
async fn look_up(names: &[String]) -> mdns_sd::Result<BTreeMap<String, BTreeSet<IpAddr>>> {
    let own = || if_addrs::get_if_addrs().unwrap_or_default().into_iter().map(|interface| interface.ip());
    let own_before = own();
    let found = resolve(names).await?;
    let own: BTreeSet<IpAddr> = own_before.chain(own()).collect();
    Ok(names.iter().cloned().zip(found.iter().map(|found| found - &own)).collect())
}

/// The addresses of each name, also those of this machine. A new daemon asks, because a cache would remember hosts that are gone.
pub(super) async fn resolve(names: &[String]) -> mdns_sd::Result<Vec<BTreeSet<IpAddr>>> {
    let (daemon, deadline) = (Daemon(ServiceDaemon::new()?), Instant::now() + LOOKUP_TIME);
    let mut lookups = Vec::new();
    for name in names {
        let events = daemon.0.resolve_hostname(&format!("{name}."), None)?;
        lookups.push(async move {
            let mut found = BTreeSet::new();
            while let Ok(Ok(event)) = timeout_at(deadline, events.recv_async()).await {
                if let HostnameResolutionEvent::AddressesFound(_, addresses) = event {
                    found.extend(addresses.iter().map(ScopedIp::to_ip_addr));
                }
            }
            found
        });
    }
    Ok(futures_util::future::join_all(lookups).await)
}
