//! The packets by which hosts ask for an address and claim it: ARP (RFC 826, 5227) and neighbour discovery (RFC 4861).

use std::fmt;
use std::net::IpAddr;

/// Ethernet, IPv4, the lengths of their addresses, and the high byte of the operation.
const ARP_HEAD: [u8; 7] = [0, 1, 8, 0, 6, 4, 0];
const ARP_REQUEST: u8 = 1;
const SOLICITATION: u8 = 135;
const ADVERTISEMENT: u8 = 136;
const OVERRIDE_FLAG: u8 = 0x20;
const SOURCE_MAC_OPTION: u8 = 1;
const TARGET_MAC_OPTION: u8 = 2;
/// Duplicate address detection has this option (RFC 7527), and the lookup of a client does not.
const NONCE_OPTION: u8 = 14;

/// An Ethernet address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mac(pub [u8; 6]);

impl fmt::Display for Mac {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.map(|byte| format!("{byte:02x}")).join(":"))
    }
}

/// What this machine sends.
#[derive(Clone, Copy, Debug)]
pub enum Say {
    /// Asks whether anybody has the address.
    Probe,
    /// Makes neighbours send the address's traffic here.
    Announcement,
}

/// What a host has sent. Its Ethernet address is zero if the packet lacks it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Heard {
    /// It wants to take the address.
    Probe(Mac),
    /// It has the address.
    Claim(Mac),
}

/// The ARP or ICMPv6 message about `ip` from the interface `mac`. The kernel fills in the checksum.
pub fn encode(say: Say, ip: IpAddr, Mac(mac): Mac) -> Vec<u8> {
    match (ip, say) {
        (IpAddr::V4(ip), _) => {
            let sender = if matches!(say, Say::Probe) { [0; 4] } else { ip.octets() };
            [&ARP_HEAD[..], &[ARP_REQUEST], &mac, &sender, &[0; 6], &ip.octets()].concat()
        }
        (IpAddr::V6(ip), Say::Probe) => [
            &[SOLICITATION][..],
            &[0; 7],
            &ip.octets(),
            &[SOURCE_MAC_OPTION, 1],
            &mac,
            &[NONCE_OPTION, 1],
            &mac,
        ]
        .concat(),
        (IpAddr::V6(ip), Say::Announcement) => [
            &[ADVERTISEMENT, 0, 0, 0, OVERRIDE_FLAG, 0, 0, 0][..],
            &ip.octets(),
            &[TARGET_MAC_OPTION, 1],
            &mac,
        ]
        .concat(),
    }
}

/// What a message says about `ip`. `None` for the lookup of a client, and for all else.
pub fn decode(packet: &[u8], ip: IpAddr) -> Option<Heard> {
    match ip {
        IpAddr::V4(ip) => {
            let (mac, rest) = packet.strip_prefix(&ARP_HEAD)?.get(1..)?.split_first_chunk()?;
            let (sender, target) = (rest.get(..4)?, rest.get(10..14)?);
            if sender == ip.octets() {
                return Some(Heard::Claim(Mac(*mac)));
            }
            (sender == [0; 4] && target == ip.octets()).then_some(Heard::Probe(Mac(*mac)))
        }
        IpAddr::V6(ip) => {
            let options = packet.get(8..)?.strip_prefix(&ip.octets())?;
            let mac = |kind| option(options, kind).map(Mac).unwrap_or_default();
            match *packet.first()? {
                ADVERTISEMENT => Some(Heard::Claim(mac(TARGET_MAC_OPTION))),
                SOLICITATION => option(options, NONCE_OPTION).map(|_| Heard::Probe(mac(SOURCE_MAC_OPTION))),
                _ => None,
            }
        }
    }
}

/// The first six bytes of an option. Lengths count units of eight bytes.
fn option(mut options: &[u8], wanted: u8) -> Option<[u8; 6]> {
    while let [kind, length @ 1..=u8::MAX, value @ ..] = options {
        if *kind == wanted {
            return value.first_chunk().copied();
        }
        options = options.get(usize::from(*length) * 8..)?;
    }
    None
}
