//! A root certificate of the cluster, as clients get it.

use data_encoding::BASE64;
use ring::digest::{SHA256, digest};

use super::Constraints;
use crate::v1;

/// Bytes in a line of PEM, which has 64 characters.
const PEM_LINE_BYTES: usize = 48;

/// What a root vouches for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The names of the cluster. Such a root belongs into trust stores.
    Names,
    /// Whole networks, with their routers. Such a root is for single programs.
    Addresses,
}

/// A root certificate of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Root {
    /// What it vouches for.
    pub scope: Scope,
    /// The certificate.
    pub der: Vec<u8>,
    /// Whether machines use it. Otherwise it is to replace another one.
    pub is_in_use: bool,
    /// The names or networks that it is limited to, as the certificate itself says.
    pub permits: Vec<String>,
}

impl Root {
    /// Reads the roots in a message. A certificate without proper [`Constraints`] is left out, so nobody is led to trust it.
    pub fn all_of(roots: &v1::Roots) -> Vec<Root> {
        let root = |der: &bytes::Bytes| {
            let (scope, permits) = match Constraints::of(der)? {
                Constraints::Names(names) => (Scope::Names, names),
                Constraints::Addresses(networks) => {
                    let prefixes = networks.iter().map(|network| network.prefix());
                    (Scope::Addresses, prefixes.map(|(ip, bits)| format!("{ip}/{bits}")).collect())
                }
            };
            Some(Root { scope, der: der.to_vec(), is_in_use: roots.in_use.contains(der), permits })
        };
        roots.in_use.iter().chain(&roots.next).filter_map(root).collect()
    }

    /// The certificate in PEM.
    pub fn pem(&self) -> String {
        let lines: String = self.der.chunks(PEM_LINE_BYTES).map(|line| BASE64.encode(line) + "\n").collect();
        format!("-----BEGIN CERTIFICATE-----\n{lines}-----END CERTIFICATE-----\n")
    }

    /// Its SHA-256, as systems show it: `AB:CD:…`.
    pub fn fingerprint(&self) -> String {
        let hash = digest(&SHA256, &self.der);
        hash.as_ref().iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":")
    }

    /// The beginning of its SHA-256, for the names of files.
    pub fn id(&self) -> String {
        crate::hex(&digest(&SHA256, &self.der).as_ref()[..8])
    }
}
