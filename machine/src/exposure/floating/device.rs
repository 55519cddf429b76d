//! One floating address on one interface of Linux: netlink adds it, and a raw socket talks to the neighbours about it.

use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddrV6};
use std::num::NonZeroU32;
use std::time::Duration;

use futures_util::{FutureExt, TryStreamExt};
use gossamer_discovery::neighbour::{self, Heard, Mac, Say};
use rtnetlink::packet_route::address::{AddressFlags, AddressMessage};
use rtnetlink::packet_route::link::{LinkAttribute, LinkMessage};
use rtnetlink::{AddressMessageBuilder, Handle};
use rustix::thread::{CapabilitySet, capabilities};
use socket2::{Domain, Protocol, SockAddr, SockAddrStorage, SockRef, Socket, Type};
use tokio::net::UdpSocket;
use tokio_util::task::AbortOnDropHandle;

const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
/// With the last three bytes of an address, this is the group in which its host listens.
const SOLICITED_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00, 0);
/// Neighbours accept no other hop limit.
const HOP_LIMIT: u32 = 255;
/// Longer packets are cut off.
const PACKET_BYTES: usize = 128;
const LISTING_ATTEMPTS: usize = 10;

/// What keeps this process from holding any address. `advice` says how it gets privileges.
pub(super) fn obstacle(advice: &str) -> Option<String> {
    let needed = CapabilitySet::NET_ADMIN | CapabilitySet::NET_RAW;
    let may = capabilities(None).is_ok_and(|sets| sets.effective.contains(needed));
    (!may).then(|| format!("it lacks CAP_NET_ADMIN or CAP_NET_RAW: {advice}"))
}

pub(super) struct Device {
    index: u32,
    ip: IpAddr,
    mac: Mac,
    /// Of all interfaces. Linux answers ARP on each one that is in the same network.
    own_macs: Vec<Mac>,
    /// A raw socket. Its datagrams are received like those of UDP.
    socket: UdpSocket,
    netlink: Handle,
    _connection: AbortOnDropHandle<()>,
}

impl Device {
    pub(super) async fn open(index: u32, ip: IpAddr) -> io::Result<Device> {
        let (connection, netlink, _) = rtnetlink::new_connection()?;
        let _connection = AbortOnDropHandle::new(tokio::spawn(connection.map(drop)));
        let (mut mac, mut own_macs) = (None, Vec::new());
        for link in list_interfaces(&netlink).await? {
            let found = link.attributes.iter().find_map(|attribute| match attribute {
                LinkAttribute::Address(bytes) => bytes[..].try_into().ok().map(Mac),
                _ => None,
            });
            own_macs.extend(found.filter(|mac| *mac != Mac::default()));
            if link.header.index == index {
                mac = found;
            }
        }
        let mac =
            mac.ok_or_else(|| io::Error::other("its interface in that subnet has no Ethernet address"))?;
        Ok(Device {
            index,
            ip,
            mac,
            own_macs,
            socket: UdpSocket::from_std(socket(index, ip)?.into())?,
            netlink,
            _connection,
        })
    }

    /// Fails if the interface has the address already, which would otherwise begin to expire.
    pub(super) async fn add(&self, lifetime: Duration) -> io::Result<()> {
        self.netlink.address().add(self.message(lifetime)).execute().await.map_err(io_error)
    }

    pub(super) async fn renew(&self, lifetime: Duration) -> io::Result<()> {
        self.netlink.address().replace(self.message(lifetime)).execute().await.map_err(io_error)
    }

    pub(super) async fn remove(&self) -> io::Result<()> {
        self.netlink.address().del(self.message(Duration::ZERO)).execute().await.map_err(io_error)
    }

    /// The address has no subnet and is never preferred, so the kernel does not choose it as the source of connections.
    fn message(&self, lifetime: Duration) -> AddressMessage {
        let address = AddressMessageBuilder::<IpAddr>::new()
            .ifindex(self.index)
            .lifetimes(0, lifetime.as_secs() as u32);
        match self.ip {
            IpAddr::V4(_) => address.address(self.ip, 32).build(),
            IpAddr::V6(_) => {
                address.address(self.ip, 128).flags(AddressFlags::NoDad | AddressFlags::NoPrefixRoute).build()
            }
        }
    }

    pub(super) fn say(&self, say: Say) -> io::Result<()> {
        let group = |group| SockAddr::from(SocketAddrV6::new(group, 0, 0, self.index));
        let to = match (self.ip, say) {
            (IpAddr::V4(_), _) => arp_broadcast(self.index),
            (IpAddr::V6(ip), Say::Probe) => {
                group(SOLICITED_NODES | Ipv6Addr::from_bits(ip.to_bits() & 0xff_ffff))
            }
            (IpAddr::V6(_), Say::Announcement) => group(ALL_NODES),
        };
        match SockRef::from(&self.socket).send_to(&neighbour::encode(say, self.ip, self.mac), &to) {
            // A busy link loses a packet, and all are repeated.
            Err(error) if matches!(error.raw_os_error(), Some(libc::EAGAIN | libc::ENOBUFS)) => Ok(()),
            sent => sent.map(drop),
        }
    }

    /// Waits for the next packet of another host about the address.
    pub(super) async fn hear(&self) -> io::Result<Heard> {
        let mut buffer = [0; PACKET_BYTES];
        loop {
            // A flood must not keep the caller's timer from firing.
            tokio::task::yield_now().await;
            let length = self.socket.recv(&mut buffer).await?;
            if let Some(heard @ (Heard::Probe(mac) | Heard::Claim(mac))) =
                neighbour::decode(&buffer[..length], self.ip)
                && !self.own_macs.contains(&mac)
            {
                return Ok(heard);
            }
        }
    }
}

/// Linux asks for another attempt if an interface comes or goes during the listing, as when a container starts.
async fn list_interfaces(netlink: &Handle) -> io::Result<Vec<LinkMessage>> {
    for _ in 0..LISTING_ATTEMPTS {
        match netlink.link().dump().execute().try_collect().await {
            Err(rtnetlink::Error::IncompleteDump) => {}
            listed => return listed.map_err(io_error),
        }
    }
    Err(io::Error::other("its interfaces keep changing"))
}

fn socket(index: u32, ip: IpAddr) -> io::Result<Socket> {
    if ip.is_ipv4() {
        let socket = Socket::new(Domain::PACKET, Type::DGRAM.nonblocking(), None)?;
        socket.bind(&arp_broadcast(index))?;
        return Ok(socket);
    }
    let socket = Socket::new(Domain::IPV6, Type::RAW.nonblocking(), Some(Protocol::ICMPV6))?;
    socket.bind_device_by_index_v6(NonZeroU32::new(index))?;
    socket.set_multicast_hops_v6(HOP_LIMIT)?;
    socket.set_multicast_loop_v6(false)?;
    Ok(socket)
}

#[allow(unsafe_code, reason = "socket2 has no constructor for addresses of the link layer")]
fn arp_broadcast(index: u32) -> SockAddr {
    let address = libc::sockaddr_ll {
        sll_family: libc::AF_PACKET as u16,
        sll_protocol: (libc::ETH_P_ARP as u16).to_be(),
        sll_ifindex: index.cast_signed(),
        sll_hatype: 0,
        sll_pkttype: 0,
        sll_halen: 6,
        sll_addr: [0xff; 8],
    };
    let mut storage = SockAddrStorage::zeroed();
    // SAFETY: the storage has room for every kind of address, and family and length are those of the one that is written.
    unsafe {
        *storage.view_as() = address;
        SockAddr::new(storage, size_of_val(&address) as libc::socklen_t)
    }
}

fn io_error(error: rtnetlink::Error) -> io::Error {
    match error {
        rtnetlink::Error::NetlinkError(message) => message.to_io(),
        other => io::Error::other(other),
    }
}
