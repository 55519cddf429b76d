//! Network faults: links cut in one or both directions, and links that are lossy or slow.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::{Injector, Kind, Undo};
use crate::lab::{Firewall, Host, Impairment};

/// Bandwidth of slow links, Mbit/s.
const SLOW_LINK_MBITS: std::ops::RangeInclusive<u32> = 2..=20;

impl Injector<'_> {
    /// Cuts links. There is only one cut at a time, whatever else is broken.
    pub(super) fn cut(&mut self, kind: Kind) -> anyhow::Result<Option<Undo>> {
        if self.is_cut {
            return Ok(None);
        }
        let Some((leader, others)) = self.roles() else { return Ok(None) };
        let nodes = self.cluster.first_nodes();
        // Nodes that are down are on one side of the cut as well.
        let mut rest = others.clone();
        rest.extend(nodes.iter().filter(|host| **host != leader && !others.contains(host)));
        let (Some(other), minority) = (others.first().copied(), (nodes.len() - 1) / 2) else {
            return Ok(None);
        };
        let without =
            |host: Host| -> Vec<Host> { nodes.iter().copied().filter(|node| *node != host).collect() };
        let pairs = match kind {
            Kind::IsolateLeader => Firewall::between(&[leader], &rest),
            Kind::IsolateFollower => Firewall::between(&[other], &without(other)),
            Kind::Mute => rest.iter().map(|receiver| (*receiver, leader)).collect(),
            Kind::Deaf => rest.iter().map(|sender| (leader, *sender)).collect(),
            Kind::MinorityWithLeader => halves(leader, &rest, minority),
            Kind::MajorityWithLeader => halves(leader, &rest, minority + 1),
            Kind::Partial => Firewall::between(&[leader], &[other]),
            Kind::Ring => ring(&nodes),
            _ => return Ok(None),
        };
        self.firewall.cut(&self.cluster.lab, &pairs)?;
        self.is_cut = true;
        Ok(Some(Undo::Reconnect(pairs)))
    }

    /// Delays, reorders, drops and duplicates the packets of all nodes, each packet at random.
    pub(super) fn impair_packets(&mut self) -> anyhow::Result<Option<Undo>> {
        if self.is_impaired {
            return Ok(None);
        }
        let mut ms = |most| Duration::from_millis(self.random.random_range(1..most));
        let (delay, jitter) = (ms(20), ms(20));
        let impairment = Impairment { delay, jitter, loss: self.random.random_range(0.0..0.05), twice: 0.05 };
        let nodes = self.cluster.first_nodes();
        for host in &nodes {
            self.firewall.begin_impairment(&self.cluster.lab, *host, impairment, self.random.random())?;
        }
        self.is_impaired = true;
        Ok(Some(Undo::EndImpairment(nodes)))
    }

    /// Limits the bandwidth of one node's link, or of all.
    pub(super) fn slow_links(&mut self) -> anyhow::Result<Option<Undo>> {
        if !self.slow_hosts.is_empty() {
            return Ok(None);
        }
        let mut nodes = self.cluster.first_nodes();
        if self.random.random() {
            nodes = vec![nodes[self.random.random_range(0..nodes.len())]];
        }
        for host in &nodes {
            self.set_rate(*host)?;
        }
        self.slow_hosts.clone_from(&nodes);
        Ok(Some(Undo::RestoreBandwidth(nodes)))
    }

    /// Blocks broadcasts, as a newly configured firewall does: existing connections stay.
    pub(super) fn block_broadcasts(&mut self) -> anyhow::Result<Option<Undo>> {
        if self.is_muted {
            return Ok(None);
        }
        let nodes = self.cluster.nodes();
        self.cluster.set_mute("mute", &nodes)?;
        self.is_muted = true;
        Ok(Some(Undo::Unmute(nodes)))
    }

    /// Changes the bandwidth of one of the slow links.
    pub fn change_a_link(&mut self) -> anyhow::Result<()> {
        match self.slow_hosts.choose(&mut self.random).copied() {
            Some(host) => self.set_rate(host),
            None => Ok(()),
        }
    }

    fn set_rate(&mut self, host: Host) -> anyhow::Result<()> {
        let rate = format!("{}mbit", self.random.random_range(SLOW_LINK_MBITS));
        self.cluster.lab.call(&["slow", &host.to_string(), &rate]).map(drop)
    }
}

/// Cuts between two groups: `size` nodes with the leader among them, and the others.
fn halves(leader: Host, rest: &[Host], size: usize) -> Vec<(Host, Host)> {
    let (with, without) = rest.split_at(size.saturating_sub(1).min(rest.len()));
    Firewall::between(&[&[leader], with].concat(), without)
}

/// Cuts that leave a ring, in which each node hears only its nearest neighbours: just enough for a majority.
fn ring(nodes: &[Host]) -> Vec<(Host, Host)> {
    let count = nodes.len();
    let near = (count / 2).div_ceil(2);
    let distance = |a: usize, b: usize| a.abs_diff(b).min(count - a.abs_diff(b));
    let pairs = (0..count).flat_map(|a| (0..count).map(move |b| (a, b)));
    pairs.filter(|(a, b)| distance(*a, *b) > near).map(|(a, b)| (nodes[a], nodes[b])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In a ring each node hears a majority, itself included, and no two hear the same set.
    #[test]
    fn a_ring_of_majorities() {
        for (count, majority) in [(5, 3), (6, 5), (7, 5), (8, 5), (9, 5)] {
            let nodes: Vec<Host> = (1..=count).map(Host).collect();
            let cut = ring(&nodes);
            let heard = |receiver: Host| -> Vec<Host> {
                nodes.iter().copied().filter(|sender| !cut.contains(&(receiver, *sender))).collect()
            };
            let all: std::collections::BTreeSet<Vec<Host>> = nodes.iter().map(|host| heard(*host)).collect();
            assert_eq!(all.len(), nodes.len());
            assert!(all.iter().all(|heard| heard.len() == majority), "{all:?}");
        }
    }

    /// Each side has the size that the name of the fault says.
    #[test]
    fn sides() {
        let rest = [Host(2), Host(3), Host(4), Host(5)];
        assert_eq!(halves(Host(1), &rest, 2).len(), 2 * 2 * 3);
        assert_eq!(halves(Host(1), &rest, 3).len(), 2 * 3 * 2);
        assert_eq!(halves(Host(1), &rest, 1), Firewall::between(&[Host(1)], &rest));
    }
}
