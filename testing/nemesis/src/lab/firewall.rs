//! Network faults as firewall rules on the receiving host that match the sender. The lab script makes its own cuts in the table `filter`;
//! these rules are in the table `mangle`, change on all hosts at once, and count the packets that they drop.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::io::Write as _;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, bail, ensure};
use tokio::time::Instant;

use super::packets::{Impairment, PacketCounts, PacketThread};
use super::{Host, Lab};

/// All rules now in effect.
#[derive(Default)]
pub struct Firewall {
    /// Pairs of receiver and sender that are cut, with the number of packets dropped up to the last change of the receiver's rules.
    cuts: BTreeMap<(Host, Host), u64>,
    impairment: BTreeMap<Host, (Impairment, PacketThread)>,
    hosts: Vec<Host>,
}

impl Firewall {
    /// Starts without any faults between these hosts.
    pub fn new(hosts: Vec<Host>) -> Self {
        Firewall { hosts, ..Firewall::default() }
    }

    /// The first host of each pair no longer receives from the second. Returns the time at which the cut began.
    pub fn cut(&mut self, lab: &Lab, pairs: &[(Host, Host)]) -> anyhow::Result<Instant> {
        let receivers = receivers(pairs);
        self.count(lab, &receivers)?;
        for pair in pairs {
            self.cuts.entry(*pair).or_default();
        }
        self.apply(lab, &receivers)
    }

    /// Ends these cuts and returns how many packets they dropped; fails if they dropped none.
    pub fn repair(&mut self, lab: &Lab, pairs: &[(Host, Host)]) -> anyhow::Result<u64> {
        let receivers = receivers(pairs);
        self.count(lab, &receivers)?;
        let dropped_packets = pairs.iter().filter_map(|pair| self.cuts.remove(pair)).sum();
        self.apply(lab, &receivers)?;
        ensure!(dropped_packets > 0, "a cut swallowed nothing: {pairs:?}");
        Ok(dropped_packets)
    }

    /// Applies this impairment to all packets that a host sends from now on.
    pub fn begin_impairment(
        &mut self,
        lab: &Lab,
        host: Host,
        impairment: Impairment,
        seed: u64,
    ) -> anyhow::Result<()> {
        let packets = PacketThread::begin(lab, host, impairment, seed)?;
        self.impairment.insert(host, (impairment, packets));
        let changed = BTreeSet::from([host]);
        self.count(lab, &changed)?;
        self.apply(lab, &changed).map(drop)
    }

    /// Ends the impairment of a host's packets; fails if it affected no packet.
    pub fn end_impairment(&mut self, lab: &Lab, host: Host) -> anyhow::Result<PacketCounts> {
        let (_, packets) = self.impairment.remove(&host).with_context(|| format!("no weather in {host}"))?;
        let changed = BTreeSet::from([host]);
        self.count(lab, &changed)?;
        self.apply(lab, &changed)?;
        packets.end()
    }

    /// The pairs for a cut in both directions between two sets of hosts.
    pub fn between(some: &[Host], others: &[Host]) -> Vec<(Host, Host)> {
        some.iter().flat_map(|a| others.iter().flat_map(|b| [(*a, *b), (*b, *a)])).collect()
    }

    /// Saves how many packets the rules of these hosts have dropped: replacing the rules resets their counters.
    fn count(&mut self, lab: &Lab, receivers: &BTreeSet<Host>) -> anyhow::Result<()> {
        for receiver in receivers {
            if !self.cuts.keys().any(|(deaf, _)| deaf == receiver) {
                continue;
            }
            for (sender, packets) in dropped(lab, *receiver)? {
                if let Some(dropped_packets) = self.cuts.get_mut(&(*receiver, sender)) {
                    *dropped_packets += packets;
                }
            }
        }
        Ok(())
    }

    /// Changes the rules of all these hosts at the same moment: each `iptables-restore` is prepared up to its COMMIT
    /// line. Returns that moment.
    fn apply(&self, lab: &Lab, changed: &BTreeSet<Host>) -> anyhow::Result<Instant> {
        let restoring: anyhow::Result<Vec<_>> =
            changed.iter().map(|host| Restore::begin(lab, *host, self.rules(lab, *host))).collect();
        let mut restoring = restoring?;
        let now = Instant::now();
        restoring.iter_mut().try_for_each(Restore::commit)?;
        restoring.into_iter().try_for_each(Restore::end)?;
        Ok(now)
    }

    fn rules(&self, lab: &Lab, host: Host) -> String {
        let mut rules = String::from("*mangle\n:INPUT ACCEPT [0:0]\n:POSTROUTING ACCEPT [0:0]\n");
        for (_, sender) in self.cuts.keys().filter(|(receiver, _)| *receiver == host) {
            let mac = Lab::mac(*sender);
            let _ = writeln!(rules, "-A INPUT -i eth0 -m mac --mac-source {mac} -j DROP");
        }
        if let Some((Impairment { twice, .. }, PacketThread { number, .. })) = self.impairment.get(&host) {
            for other in self.hosts.iter().filter(|other| **other != host && *twice > 0.0) {
                let to = lab.address(*other);
                let _ = writeln!(
                    rules,
                    "-A POSTROUTING -o eth0 -d {to} -m statistic --mode random --probability {twice} -j TEE --gateway {to}"
                );
            }
            let _ = writeln!(rules, "-A POSTROUTING -o eth0 -j NFQUEUE --queue-num {number} --queue-bypass");
        }
        rules
    }
}

fn receivers(pairs: &[(Host, Host)]) -> BTreeSet<Host> {
    pairs.iter().map(|(receiver, _)| *receiver).collect()
}

/// An `iptables-restore` that has read a host's rules and waits for the COMMIT line.
struct Restore {
    host: Host,
    child: Child,
    rules: String,
}

impl Restore {
    fn begin(lab: &Lab, host: Host, rules: String) -> anyhow::Result<Restore> {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &lab.space(host), "iptables-restore", "-w", "5"]);
        let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().context("ip")?;
        // Everything but the COMMIT line, so that the program has started and parsed the rules by the time that line arrives.
        child.stdin.as_mut().context("a pipe")?.write_all(rules.as_bytes())?;
        Ok(Restore { host, child, rules })
    }

    fn commit(&mut self) -> anyhow::Result<()> {
        Ok(self.child.stdin.take().context("a pipe")?.write_all(b"COMMIT\n")?)
    }

    fn end(self) -> anyhow::Result<()> {
        let Restore { host, child, rules } = self;
        let ran = child.wait_with_output()?;
        if !ran.status.success() {
            bail!("iptables in {host}: {}\n{rules}", String::from_utf8_lossy(&ran.stderr));
        }
        Ok(())
    }
}

/// Packets that a host's cuts have dropped since its rules were last replaced, by sender.
fn dropped(lab: &Lab, host: Host) -> anyhow::Result<Vec<(Host, u64)>> {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", &lab.space(host)]);
    command.args(["iptables", "-w", "5", "-t", "mangle", "-nvxL", "INPUT"]);
    let listed = command.output().context("ip")?;
    if !listed.status.success() {
        bail!("iptables in {host}: {}", String::from_utf8_lossy(&listed.stderr));
    }
    // A line looks like this: `  12  720 DROP  all  --  eth0  *  0.0.0.0/0  0.0.0.0/0  MAC02:67:73:6d:00:03`
    let count = |line: &str| {
        let (_, mac) = line.rsplit_once("MAC")?;
        let sender = u8::from_str_radix(mac.trim().rsplit_once(':')?.1, 16).ok()?;
        Some((Host(sender), line.split_whitespace().next()?.parse().ok()?))
    };
    Ok(String::from_utf8_lossy(&listed.stdout).lines().filter_map(count).collect())
}
