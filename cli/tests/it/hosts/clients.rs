//! Clients of a cluster, on any host: they have its token, but know no address.

use gossamer_testbed::Loopback;
use serde_json::Value;

use super::{Hosts, Network};
use crate::cluster::{WAIT_TIMEOUT, wait, wait_lasting};
use crate::content;
use crate::program::CommandResult;

/// The users of one cluster.
pub(crate) struct Clients<'hosts, N = Loopback> {
    hosts: &'hosts Hosts<N>,
    /// The cluster's token.
    pub(crate) token: String,
}

impl<'hosts, N: Network> Clients<'hosts, N> {
    /// Clients of the cluster that this token belongs to.
    pub(crate) fn new(hosts: &'hosts Hosts<N>, token: String) -> Self {
        Clients { hosts, token }
    }

    /// Waits until a host has a new token, and returns clients with that token. The cluster replaces its token when a machine is removed.
    #[track_caller]
    pub(crate) fn renewed(&self, host: &str) -> Self {
        let token = wait_lasting("the next token", || {
            Some(self.hosts.token_now(host)).filter(|now| *now != self.token)
        });
        Clients::new(self.hosts, token)
    }

    /// Adds a key, and returns clients that use it.
    #[track_caller]
    pub(crate) fn add_key(&self, host: &str, args: &[&str]) -> Self {
        let printed = self.run(host, &[&["key", "add"], args].concat()).ok().text();
        Clients::new(self.hosts, printed.trim().to_owned())
    }

    /// Starts `gossamer up` with the token on these hosts.
    #[track_caller]
    pub(crate) fn up(&self, hosts: &[&str]) {
        hosts.iter().for_each(|host| self.hosts.up(host, &["--token", &self.token]));
    }

    /// Runs a client command in a host to its end.
    #[track_caller]
    pub(crate) fn run(&self, host: &str, args: &[&str]) -> CommandResult {
        self.hosts.run(host, &[&["gossamer", "--token", &self.token], args].concat())
    }

    /// Puts a file with `length` bytes of [`content::bytes`].
    #[track_caller]
    pub(crate) fn put(&self, host: &str, name: &str, seed: u64, length: usize) {
        let path = self.hosts.path(host).join("to-put");
        content::write(&path, seed, length);
        self.run(host, &["put", path.to_str().unwrap(), name, "--quiet", "--timeout", &patience()]).ok();
    }

    /// Gets a file and compares it with [`content::bytes`].
    #[track_caller]
    pub(crate) fn check(&self, host: &str, name: &str, seed: u64, length: usize) {
        let got = self.run(host, &["cat", name, "--timeout", &patience()]).ok().stdout;
        assert!(got == content::bytes(seed, length), "{name} differs on {host}: {} bytes", got.len());
    }

    /// The output of `gossamer status --json`; None if no cluster with a leader answers.
    pub(crate) fn status(&self, host: &str) -> Option<Value> {
        let ran = self.run(host, &["status", "--json", "--timeout", "5s"]);
        if ran.code == 0 { ran.json().into_iter().next() } else { None }
    }

    /// Waits until a host sees at least this many voters that hold all data; returns the status.
    #[track_caller]
    pub(crate) fn wait_voters(&self, host: &str, voters: u64) -> Value {
        wait_lasting(&format!("{voters} voters, seen from {host}"), || {
            self.status(host).filter(|status| {
                status["leader"].is_u64() && status["voters"].as_u64().is_some_and(|count| count >= voters)
            })
        })
    }

    /// Waits until the cluster has at least this level.
    #[track_caller]
    pub(crate) fn wait_level(&self, host: &str, level: u32) {
        wait_lasting(&format!("level {level}"), || {
            self.status(host).filter(|status| status["level"].as_u64() >= Some(level.into()))
        });
    }

    /// The output of `gossamer nodes --json`, without nodes that are not connected.
    pub(crate) fn nodes(&self, host: &str) -> Vec<Value> {
        let ran = self.run(host, &["nodes", "--json", "--timeout", "5s"]);
        let nodes = if ran.code == 0 { ran.json() } else { Vec::new() };
        nodes.into_iter().filter(|node| node["connected"] == true).collect()
    }

    /// The id of the node that runs on `of`; waits until it is known.
    #[track_caller]
    pub(crate) fn id(&self, host: &str, of: &str) -> u64 {
        let pid = self.hosts.pid(of);
        wait_lasting(&format!("the node's id on {of}"), || {
            self.nodes(host).into_iter().find(|node| node["pid"] == pid)?["id"].as_u64()
        })
    }

    /// The host in `of` on which the leader runs; waits until there is a leader.
    #[track_caller]
    pub(crate) fn leader<'h>(&self, host: &str, of: &[&'h str]) -> &'h str {
        wait("a leader", || {
            let nodes = self.nodes(host);
            let pid = nodes.iter().find(|node| node["role"] == "leader")?["pid"].as_u64()?;
            of.iter().copied().find(|host| u64::from(self.hosts.pid(host)) == pid)
        })
    }

    /// Waits until this many nodes have applied everything and lack no chunk, then asserts that they hold the same
    /// data, reading every chunk again.
    #[track_caller]
    pub(crate) fn verify(&self, host: &str, nodes: usize) {
        wait_lasting("all nodes to be even", || {
            let all = self.nodes(host);
            let even = all.iter().filter(|node| node["lag"] == 0 && node["missing_chunks"] == 0);
            (all.len() == nodes && even.count() == nodes).then_some(())
        });
        let report = self.run(host, &["verify", "--json"]).ok().json();
        assert_eq!(report.len(), nodes, "every node is verified: {report:?}");
    }
}

fn patience() -> String {
    format!("{}s", WAIT_TIMEOUT.as_secs())
}
