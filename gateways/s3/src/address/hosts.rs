//! What a host name says about the bucket.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

/// Longest name in DNS, in bytes.
const MAX_HOST_BYTES: usize = 253;
const LOCALHOST: &str = "localhost";
/// Domains that mDNS and routers append to the name of a machine.
const LAN_DOMAINS: [&str; 7] = ["fritz.box", "home", "home.arpa", "internal", "lan", "local", "localdomain"];
/// What people call the gateway itself, as in `s3.localhost`.
const GATEWAY_LABELS: [&str; 5] = ["files", "gossamer", "minio", "s3", "storage"];

/// The names of a cluster, in lower case.
#[derive(Default)]
pub(crate) struct Hosts {
    /// The entries of the setting `s3-domains`.
    domains: Vec<String>,
    /// The names of the machines, and that of the cluster.
    machines: BTreeSet<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Host<'a> {
    /// A name of the cluster. The bucket is in the path.
    Own,
    /// This bucket, below a domain of the setting.
    Bucket(&'a str),
    /// Below `localhost` or the name of a machine, where people also invent names for the gateway itself.
    BucketIfExists(&'a str),
    Unlisted,
}

impl Hosts {
    /// `domains` is the value of the setting.
    pub(crate) fn new(domains: &str, machines: BTreeSet<String>) -> Self {
        let domains = domains.split(',').map(|domain| domain.trim().trim_matches('.').to_ascii_lowercase());
        Hosts { domains: domains.filter(|domain| !domain.is_empty()).collect(), machines }
    }

    pub(crate) fn classify<'a>(&self, host: &'a str) -> Host<'a> {
        if self.is_set(host) || self.is_machine(host) {
            return Host::Own;
        }
        // The longest domain counts.
        let found = splits(host).find_map(|(bucket, domain)| match domain {
            _ if self.is_set(domain) => Some(Host::Bucket(bucket)),
            _ => self.is_machine(domain).then_some(Host::BucketIfExists(bucket)),
        });
        found.unwrap_or(Host::Unlisted)
    }

    fn is_set(&self, name: &str) -> bool {
        self.domains.iter().any(|domain| domain == name)
    }

    fn is_machine(&self, name: &str) -> bool {
        let is_known = |name: &str| name == LOCALHOST || self.machines.contains(name);
        is_known(name)
            || name
                .split_once('.')
                .is_some_and(|(first, rest)| is_known(first) && LAN_DOMAINS.contains(&rest))
    }
}

/// The name in a `Host` header, in lower case and without the port. None if it cannot begin with a bucket: it is an address, a single
/// label, or no name at all.
pub(crate) fn dotted_name(header: &str) -> Option<String> {
    let name = header.split(':').next()?.trim_end_matches('.');
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    let is_name =
        name.len() <= MAX_HOST_BYTES && name.parse::<Ipv4Addr>().is_err() && name.split('.').all(is_label);
    (is_name && name.contains('.')).then(|| name.to_ascii_lowercase())
}

/// Whether a host begins with a usual name of the gateway.
pub(super) fn is_usual_name(host: &str) -> bool {
    host.split_once('.').is_some_and(|(first, _)| GATEWAY_LABELS.contains(&first))
}

/// All ways to split a host into a bucket and a domain, with the shortest bucket first.
pub(super) fn splits(host: &str) -> impl Iterator<Item = (&str, &str)> {
    host.match_indices('.').map(|(at, _)| (&host[..at], &host[at + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The cluster's own names never name a bucket, even below one of its domains.
    #[test]
    fn classes() {
        let machines = ["nas", "one.example.org"].map(str::to_owned);
        let hosts = Hosts::new("example.org,S3.example.org.", machines.into());
        for (header, class) in [
            ("s3.example.org", Host::Own),
            ("one.example.org", Host::Own),
            ("nas.local:4070", Host::Own),
            ("App.S3.example.org.:4070", Host::Bucket("app")),
            ("my.app.example.org", Host::Bucket("my.app")),
            ("app.localhost", Host::BucketIfExists("app")),
            ("nas.localhost", Host::BucketIfExists("nas")),
            ("app.nas.local", Host::BucketIfExists("app")),
            ("app.notexample.org", Host::Unlisted),
            ("app.127.0.0.1", Host::Unlisted),
        ] {
            assert_eq!(hosts.classify(&dotted_name(header).unwrap()), class, "{header}");
        }
        for header in
            ["10.0.0.1:4070", "[::ffff:10.0.0.1]:4070", "nas", "nas.", "a/b.localhost", ".localhost", ""]
        {
            assert_eq!(dotted_name(header), None, "{header}");
        }
    }
}
