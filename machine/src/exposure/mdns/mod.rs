//! Answers to the cluster's names below `.local` while this machine is the address owner. Only one machine answers, because a dead address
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
use std::sync::Arc;
use std::time::Duration;

use gossamer_proto::domain;
use gossamer_proto::v1::ServicePort;
use gossamer_world::alerts::About;
use mdns_sd::{HostnameResolutionEvent, ScopedIp, ServiceDaemon, ServiceInfo};
use tokio::time::{Instant, sleep, timeout_at};

use self::lease::Lease;
use super::warning::Warning;
use super::{Context, Ownership, TICK};

/// How long a lookup takes. It has to include the second query, because responders send a record only once a second.
const LOOKUP_TIME: Duration = Duration::from_millis(1300);
/// Pause between two lookups while all is well.
const QUIET_INTERVAL: Duration = Duration::from_secs(20);
/// The same while a name is taken, or another machine may have become the owner.
const WATCHFUL_INTERVAL: Duration = Duration::from_secs(2);

/// What is to be published.
#[derive(Clone, PartialEq)]
struct Offer {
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
pub(super) async fn run(context: Arc<Context>) {
    let mut changes = context.changes();
    let mut responder = Responder {
        answered: Vec::new(),
        lease: None,
        warning: Warning::new(&context.world, About::Address),
        context: &context,
    };
    loop {
        let Some(offer) = Offer::of(&context) else {
            responder.answered.clear();
            responder.warning.clear();
            context.note(|status| status.mdns.clear());
            changes.next_or_tick().await;
            continue;
        };
        let outdated = async {
            while Offer::of(&context).as_ref() == Some(&offer) {
                changes.next_or_tick().await;
            }
        };
        let answering = async {
            let Err(error) = responder.answer(&offer).await;
            responder.warning.show(
                "mDNS does not work",
                format!("{error}; `gossamer config set mdns off` does without it"),
            );
            context
                .note(|status| status.mdns = offer.names.iter().map(|name| (name.clone(), false)).collect());
            sleep(QUIET_INTERVAL).await;
        };
        tokio::select! {
            () = outdated => {}
            () = answering => {}
        }
    }
}

impl Offer {
    fn of(context: &Context) -> Option<Offer> {
        if context.ownership() == Ownership::No || !context.plan.borrow().has_mdns {
            return None;
        }
        let settings = context.stored.borrow().settings.clone();
        let names: Vec<String> = settings.names().into_iter().filter(|name| domain::is_mdns(name)).collect();
        let mut addresses = settings.addresses();
        addresses.retain(|ip| context.status.borrow().holds(ip));
        // Most clients ask only for IPv4, so a floating IPv6 address alone is not enough.
        if !addresses.iter().any(IpAddr::is_ipv4) {
            let floats = !addresses.is_empty();
            addresses
                .extend(gossamer_discovery::addresses().into_iter().filter(|ip| ip.is_ipv4() || !floats));
        }
        let page =
            if context.plan.borrow().has_certificate { "_https._tcp.local." } else { "_http._tcp.local." };
        let mqtt = context.services.borrow().mqtt.and_then(|ServicePort { port, encrypted }| {
            Some((
                if encrypted { "_secure-mqtt._tcp.local." } else { "_mqtt._tcp.local." },
                port.try_into().ok()?,
            ))
        });
        let services = [(page, context.page?.port())].into_iter().chain(mqtt).collect();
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
    context: &'a Context,
    /// The names that this machine has found free, and has not given up since.
    answered: Vec<String>,
    /// `None` while this machine has no network.
    lease: Option<Lease>,
    warning: Warning,
}

impl Responder<'_> {
    async fn answer(&mut self, offer: &Offer) -> mdns_sd::Result<std::convert::Infallible> {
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
        self.lease.as_ref().is_none_or(Lease::has_expired) || self.context.ownership() != Ownership::Confirmed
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
            while is_alone && self.context.ownership() == Ownership::Confirmed && Instant::now() < due {
                sleep(TICK).await;
            }
        }
    }

    /// Decides which names to answer, given the addresses of other hosts that answer. Returns whether this machine alone has all names.
    fn judge(&mut self, others: BTreeMap<String, BTreeSet<IpAddr>>) -> bool {
        let is_confirmed = self.context.ownership() == Ownership::Confirmed;
        let mut ours = self.context.stored.borrow().settings.addresses();
        // A former owner that is cut off from the cluster yields once it hears this one.
        ours.extend(self.context.order.borrow().former_owner);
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
                    "{ip} answers to it by mDNS; rename that host, or `gossamer config set names OTHER.local`"
                ),
            ),
            None => self.warning.clear(),
        }
        let is_alone = taken.is_empty() && self.answered.len() == outcomes.len();
        self.context.note(|status| status.mdns = outcomes);
        is_alone
    }
}

/// The addresses of other hosts for each name. A new daemon asks, because a cache would remember hosts that are gone.
async fn look_up(names: &[String]) -> mdns_sd::Result<BTreeMap<String, BTreeSet<IpAddr>>> {
    let own = || if_addrs::get_if_addrs().unwrap_or_default().into_iter().map(|interface| interface.ip());
    let (daemon, deadline, own_before) = (Daemon(ServiceDaemon::new()?), Instant::now() + LOOKUP_TIME, own());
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
    let found = futures_util::future::join_all(lookups).await;
    let own: BTreeSet<IpAddr> = own_before.chain(own()).collect();
    Ok(names.iter().cloned().zip(found.iter().map(|found| found - &own)).collect())
}
