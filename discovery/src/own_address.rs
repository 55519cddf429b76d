//! Finds out at which of its addresses other machines reach this one.
//!
//! The kernel knows it, because it chooses an address for each destination. This also works where a link leads to a single
//! machine, as with a VPN, and where an address has no subnet, as in clouds.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use if_addrs::IfAddr;

/// The addresses at which others may reach this machine, IPv4 first. Loopback addresses are left out, and so are link-local IPv6 addresses,
/// which may belong to another machine on another link. Empty if there is no network.
pub fn addresses() -> Vec<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    let up = interfaces.iter().filter(|interface| interface.is_oper_up());
    let mut here: Vec<_> = up.filter(|interface| is_for_others(&interface.ip())).collect();
    // The sort is stable: within a family, the first interface stays the first.
    // An address without a subnet comes last, because it may be a floating one.
    here.sort_by_key(|interface| match &interface.addr {
        IfAddr::V4(own) => (false, own.prefixlen == 32),
        IfAddr::V6(own) => (true, own.prefixlen == 128),
    });
    here.into_iter().map(if_addrs::Interface::ip).collect()
}

/// Chooses this machine's own address. `sources` are the addresses from which the kernel reaches the queue servers on other
/// machines; the most frequent one is chosen. In a tie it is the former address, `before`, because each change is announced to all
/// machines. Without `sources` it is the one that the default route uses, or else the first of `here`.
pub fn own_address(sources: &[IpAddr], before: Option<IpAddr>, here: &[IpAddr]) -> Option<IpAddr> {
    let votes = |own: &IpAddr| sources.iter().filter(|source| *source == own).count();
    // `max_by_key` returns the last of several equal ones, so the order is reversed.
    let most = sources.iter().rev().max_by_key(|own| (votes(own), Some(**own) == before));
    let routed = || {
        let documentation: [IpAddr; 2] =
            [Ipv4Addr::new(192, 0, 2, 1).into(), Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1).into()];
        documentation.into_iter().filter_map(source).find(|own| here.contains(own))
    };
    most.copied().or_else(routed).or_else(|| here.first().copied())
}

/// The address from which the kernel would send to `to`. Connecting a datagram socket sends nothing.
fn source(to: IpAddr) -> Option<IpAddr> {
    let any: IpAddr = if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind(SocketAddr::new(any, 0)).ok()?;
    socket.connect(SocketAddr::new(to, 9)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Whether other machines can use this address to reach this one.
pub fn is_for_others(ip: &IpAddr) -> bool {
    let is_of_one_link = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
    !ip.is_loopback() && !ip.is_unspecified() && !is_of_one_link
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The known machines show which of several networks to use, and a tie changes nothing. Without known machines there is still
    /// an address, if this machine has one.
    #[test]
    fn where_the_others_are() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        let (lan, vpn, v6) = (ip("203.0.113.7"), ip("10.99.0.2"), ip("fd00::7"));
        let here = [lan, vpn, v6];
        assert_eq!(own_address(&[lan, vpn, vpn], Some(lan), &here), Some(vpn));
        assert_eq!(own_address(&[v6], None, &here), Some(v6));
        assert_eq!(own_address(&[lan, vpn], None, &here), Some(lan));
        assert_eq!(own_address(&[lan, vpn], Some(vpn), &here), Some(vpn));
        assert_eq!(own_address(&[lan, lan, vpn], Some(vpn), &here), Some(lan));
        // This machine does not have these addresses, so the route does not matter.
        assert_eq!(own_address(&[], None, &here), Some(lan));
        assert_eq!(own_address(&[], Some(vpn), &[v6]), Some(v6));
        assert_eq!(own_address(&[], Some(vpn), &[]), None);
        for only_here in ["127.0.0.1", "::1", "fe80::1", "0.0.0.0", "::"] {
            assert!(!is_for_others(&ip(only_here)), "{only_here}");
        }
        assert!(here.iter().all(is_for_others));
    }
}
