//! ARP and neighbour discovery, which any host on the link can send to the address owner.

use std::net::IpAddr;

use gossamer_discovery::neighbour::{Heard, Mac, Say, decode, encode};

/// Only a packet that contains the address says something about it, and padding changes nothing.
pub fn run(bytes: &[u8]) {
    let mac = Mac(bytes.first_chunk().copied().unwrap_or_default());
    for (ip, octets) in [(IpAddr::from([10; 4]), &[10; 4][..]), (IpAddr::from([0xfd_u8; 16]), &[0xfd; 16])] {
        assert!(decode(bytes, ip).is_none() || bytes.windows(octets.len()).any(|part| part == octets));
        for (say, heard) in [(Say::Probe, Heard::Probe(mac)), (Say::Announcement, Heard::Claim(mac))] {
            assert_eq!(decode(&[&encode(say, ip, mac), bytes].concat(), ip), Some(heard));
        }
    }
}
