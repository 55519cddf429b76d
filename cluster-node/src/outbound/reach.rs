//! Decides which addresses a hook may reach. The owner of a single folder can add a hook. That owner must not be able to use the leader to
//! reach services that are open only to machines of the cluster: services on the machines themselves, and the metadata services that give
//! cloud machines their credentials.
//!
//! The rest of the LAN is open, because receivers are there. A setting of the cluster opens more; changing it requires the token or an
//! administrator.
//!
//! Only those add receivers of alerts, so those may be on the cluster's machines. No setting opens the other addresses to them.
//!
//! # What it does not guarantee
//! - A member may not be recognized at each of its addresses. The leader knows all of its own addresses, but of another member only the one
//!   at which it reaches that member. If that is a name, the member is recognized only while the name can be looked up.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_proto::input::networks::Networks;
use gossamer_proto::setting::TextSetting;
use gossamer_world::World;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::context::NodeContext;

/// How long the lookup of a name may take. A client may be waiting for it.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the lookup of the names of members may take. Posts wait for it.
const MEMBER_RESOLVE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the addresses of these names are used before they are looked up again.
const MEMBER_RESOLVE_INTERVAL: Duration = Duration::from_secs(10);
/// Metadata services of clouds that are not at link-local addresses: those of Alibaba, Azure, Oracle, AWS and Google.
const METADATA_ADDRESSES: [IpAddr; 6] = [
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V4(Ipv4Addr::new(168, 63, 129, 16)),
    IpAddr::V4(Ipv4Addr::new(192, 0, 0, 192)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x23)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
    IpAddr::V6(Ipv6Addr::new(0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254)),
];

/// Whose rules hold for a connection.
pub(crate) enum Reach {
    Hooks(Members),
    Alerts,
    /// The host that the token has named as the provider. It may be where a receiver of alerts may.
    Provider,
}

impl Reach {
    pub(crate) fn of_hooks() -> Reach {
        Reach::Hooks(Members::default())
    }
}

/// Finds the addresses of the cluster's machines, which may be known by name. It keeps the last lookup, so that not every post asks for all
/// names.
#[derive(Default)]
pub(crate) struct Members(Mutex<Option<Lookup>>);

/// The addresses that some names had.
struct Lookup {
    when: Instant,
    names: BTreeSet<String>,
    ips: BTreeSet<IpAddr>,
}

impl Members {
    /// Returns the addresses of machines that are given as `host:port`. Leaves out names that cannot be looked up.
    async fn ips(&self, world: &World, addrs: Vec<String>) -> BTreeSet<IpAddr> {
        let (mut ips, mut names) = (BTreeSet::new(), BTreeSet::new());
        for addr in addrs {
            match addr.parse::<SocketAddr>() {
                Ok(at) => ips.insert(real_destination(at.ip())),
                Err(_) => names.insert(addr),
            };
        }
        let mut last = self.0.lock().await;
        let is_current = last
            .as_ref()
            .is_some_and(|last| last.names == names && last.when.elapsed() < MEMBER_RESOLVE_INTERVAL);
        if !is_current {
            let found = join_all(names.iter().map(|name| look_up(world, name))).await;
            let found = found.into_iter().flatten().map(|at| real_destination(at.ip())).collect();
            *last = Some(Lookup { when: Instant::now(), names, ips: found });
        }
        if let Some(last) = last.as_ref() {
            ips.extend(&last.ips);
        }
        ips
    }
}

async fn look_up(world: &World, addr: &str) -> Vec<SocketAddr> {
    match timeout(MEMBER_RESOLVE_TIMEOUT, world.network.resolve(addr)).await {
        Ok(Ok(found)) => found,
        _ => Vec::new(),
    }
}

/// Returns the addresses of `host:port` that may be reached. There is at least one. An error says why there is none, and who can change
/// that.
pub(crate) async fn allowed(
    node: &NodeContext,
    reach: &Reach,
    addr: &str,
) -> Result<Vec<SocketAddr>, String> {
    let found = resolve(&node.world, addr).await?;
    match reach {
        Reach::Hooks(members) => keep_for_hooks(node, members, found).await,
        Reach::Alerts => keep_for_operator("alerts", found),
        Reach::Provider => keep_for_operator("the cluster", found),
    }
}

/// Fails if `host:port` has an address that receivers of alerts may not have. It is for a sender, named by `who`, that looks the name up
/// again when it connects, and so cannot be kept to some of the addresses.
pub async fn check_operator_address(world: &World, who: &str, addr: &str) -> Result<(), String> {
    for found in resolve(world, addr).await? {
        keep_for_operator(who, vec![found])?;
    }
    Ok(())
}

/// Returns at least one address.
async fn resolve(world: &World, addr: &str) -> Result<Vec<SocketAddr>, String> {
    let found = timeout(RESOLVE_TIMEOUT, world.network.resolve(addr)).await;
    let found = found.map_err(|_| format!("{addr}: the name server does not answer"))?;
    let found = found.map_err(|error| format!("{addr}: {error}"))?;
    if found.is_empty() {
        return Err(format!("{addr} has no address"));
    }
    Ok(found)
}

/// `who` names the sender in the error.
fn keep_for_operator(who: &str, mut found: Vec<SocketAddr>) -> Result<Vec<SocketAddr>, String> {
    let refuse = |at: &SocketAddr| {
        let ip = real_destination(at.ip());
        why_not(ip).filter(|_| !ip.is_loopback()).map(|why| format!("{who} may not reach {ip}, {why}"))
    };
    let refusal = found.iter().find_map(refuse);
    found.retain(|at| refuse(at).is_none());
    refusal.filter(|_| found.is_empty()).map_or(Ok(found), Err)
}

async fn keep_for_hooks(
    node: &NodeContext,
    members: &Members,
    found: Vec<SocketAddr>,
) -> Result<Vec<SocketAddr>, String> {
    // The setting was checked when it was set. If a later version has allowed a value that this one cannot read, it opens nothing here.
    let open: Networks = node.catalogue.text(TextSetting::HookTargets).parse().unwrap_or_default();
    let (mut allowed, mut refused) = (Vec::new(), None);
    for at in found {
        let ip = real_destination(at.ip());
        let why = match why_not(ip) {
            None => of_cluster(node, members, ip).await,
            why => why,
        };
        match why {
            Some(why) if !open.contain(ip) => refused = Some((ip, why)),
            _ => allowed.push(at),
        }
    }
    match refused {
        Some((ip, why)) if allowed.is_empty() => {
            // A new value replaces the former one, so the text reminds the user of the networks in it.
            let others = if open == Networks::default() { "" } else { ", with those that it has already" };
            Err(format!(
                "hooks may not reach {ip}, {why}. The token allows it: gossamer config set hook-targets {ip}{others}"
            ))
        }
        _ => Ok(allowed),
    }
}

/// The address at which a packet to `ip` arrives. Several ranges of IPv6 stand for IPv4 addresses.
fn real_destination(ip: IpAddr) -> IpAddr {
    let IpAddr::V6(v6) = ip else { return ip };
    let (high, low) = match v6.segments() {
        // IPv4-mapped addresses, and those that a NAT64 gateway translates.
        [0, 0, 0, 0, 0, 0xffff, high, low] | [0x64, 0xff9b, 0, 0, 0, 0, high, low] => (high, low),
        // IPv4-compatible addresses, which are deprecated. `::` and `::1` are not among them.
        [0, 0, 0, 0, 0, 0, high, low] if high > 0 => (high, low),
        // Addresses of 6to4 tunnels.
        [0x2002, high, low, ..] => (high, low),
        _ => return ip,
    };
    Ipv4Addr::from_bits((u32::from(high) << 16) | u32::from(low)).into()
}

/// Why an address is closed to hooks, independent of where the cluster is. `None` if it is not.
fn why_not(ip: IpAddr) -> Option<&'static str> {
    let (is_link_local, is_other) = match ip {
        // 0.0.0.0/8 stands for this machine. The addresses from 224.0.0.0 on are for multicast, reserved, or for broadcast.
        IpAddr::V4(ip) => (ip.is_link_local(), ip.octets()[0] == 0 || ip.octets()[0] >= 224),
        // Each network translates 64:ff9b:1::/48 in its own way.
        IpAddr::V6(ip) => {
            let is_translated = ip.segments()[..3] == [0x64, 0xff9b, 1];
            (ip.is_unicast_link_local(), ip.is_unspecified() || ip.is_multicast() || is_translated)
        }
    };
    match ip {
        _ if ip.is_loopback() => Some("which is the machine that leads the cluster"),
        _ if is_link_local => Some("which only machines on the same link can reach"),
        _ if METADATA_ADDRESSES.contains(&ip) => Some("where clouds keep the credentials of their machines"),
        _ if is_other => Some("which is no address of a single machine"),
        _ => None,
    }
}

/// Why an address is closed if it belongs to a machine of the cluster.
async fn of_cluster(node: &NodeContext, members: &Members, ip: IpAddr) -> Option<&'static str> {
    let mut nodes = node.peers.all();
    // The addresses of removed nodes stay known. Other machines may have them by now.
    nodes.retain(|(id, _)| !node.catalogue.has_removed(*id));
    let mut addrs: Vec<String> = node.config.queues.borrow().clone();
    addrs.extend(nodes.into_iter().map(|(_, address)| address.control));
    let is_known = members.ips(&node.world, addrs).await.contains(&ip);
    // For one of its own addresses, the system uses that address as the source, too. This call only looks up the route.
    let to = SocketAddr::new(ip, 1).to_string();
    let from = node.world.network.local_address_towards(&to).await;
    let is_own = from.is_ok_and(|from| from.to_canonical() == ip);
    (is_known || is_own).then_some("which is a machine of the cluster")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A member is recognized by its address also if it advertises a name, and as soon as it has joined.
    #[tokio::test]
    async fn members_with_names() {
        let (members, world) = (Members::default(), World::real());
        let (numeric, named) = (IpAddr::from([127, 0, 0, 7]), IpAddr::from(Ipv4Addr::LOCALHOST));
        let mut addrs = vec!["127.0.0.7:4168".to_owned()];
        assert_eq!(members.ips(&world, addrs.clone()).await, BTreeSet::from([numeric]));
        addrs.push("localhost:4168".to_owned());
        for _ in 0..2 {
            let ips = members.ips(&world, addrs.clone()).await;
            assert!(ips.contains(&numeric) && ips.contains(&named), "{ips:?}");
        }
    }

    /// Alerts reach the machine itself, but no metadata, even if a name has both.
    #[test]
    fn what_alerts_reach() {
        let at = |ip: &str| SocketAddr::new(ip.parse().unwrap(), 80);
        for closed in
            ["169.254.169.254", "::ffff:169.254.169.254", "fd00:ec2::254", "100.100.100.200", "0.0.0.0"]
        {
            assert!(
                keep_for_operator("alerts", vec![at(closed)])
                    .unwrap_err()
                    .starts_with("alerts may not reach"),
                "{closed}"
            );
            for open in ["127.0.0.1", "::1", "10.1.0.7"] {
                assert_eq!(keep_for_operator("alerts", vec![at(closed), at(open)]), Ok(vec![at(open)]));
            }
        }
    }

    /// The machine itself, link-local addresses and the metadata of clouds are closed, however they are written. Addresses of LANs and of
    /// the internet are open.
    #[test]
    fn what_is_closed() {
        let is_open = |ip: &str| why_not(real_destination(ip.parse().unwrap())).is_none();
        for closed in [
            "127.0.0.1",
            "127.9.9.9",
            "0.0.0.0",
            "::1",
            "::",
            "::ffff:127.0.0.1",
            "64:ff9b::7f00:1",
            "169.254.169.254",
            "64:ff9b::a9fe:a9fe",
            "64:ff9b:1::7f00:1",
            "2002:7f00:1::",
            "::127.0.0.1",
            "fe80::1",
            "fd00:ec2::254",
            "100.100.100.200",
            "224.0.0.1",
            "255.255.255.255",
            "ff02::1",
        ] {
            assert!(!is_open(closed), "{closed}");
        }
        for open in ["10.1.0.7", "192.168.1.1", "100.64.0.1", "203.0.113.9", "fd00::7", "2001:db8::1"] {
            assert!(is_open(open), "{open}");
        }
    }
}
