//! Four machines, one log and one file, and the steps that can be taken with them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use bytes::Bytes;
use gossamer_cluster_node::storage::catalogue::{Applied, Entry, Payload};
use gossamer_cluster_node::storage::copies::{Terms, counts_as_whole};
use gossamer_cluster_node::storage::extents::Purpose;
use gossamer_cluster_node::storage::position::Position;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CHUNK_BYTES;
use gossamer_proto::placement::{Quorum, SHARDS};
use gossamer_proto::v1::{self, Duty, PlacedNode, Placement, command::Kind};
use gossamer_world::memory::Memory;

use super::machine::Machine;

pub(super) const MACHINES: usize = 4;
pub(super) const NAME: &str = "files/large";
/// The stores take the word of the record that this is bulk.
pub(super) const CONTENT: &[u8] = b"the only chunk";
/// The first voters and the first placement.
const FOUNDING_ENTRIES: usize = 2;

pub(super) struct Cluster {
    pub(super) machines: Vec<Machine>,
    log: Vec<Entry>,
    /// Applies every entry at once, and stores nothing.
    pub(super) head: Machine,
    voters: Vec<u64>,
    /// The machines that the next placement drains.
    pub(super) draining: BTreeSet<usize>,
    /// The placement of the running seal, and the Collect number of each node that has confirmed.
    seal: Option<(Placement, BTreeMap<u64, u64>)>,
    /// How many machines have to hold the chunk.
    promised: usize,
    last_id: u64,
    pub(super) drops: usize,
}

impl Cluster {
    pub(super) fn new() -> Result<Cluster> {
        let last_id = MACHINES as u64;
        let machines = (1..=last_id).map(|id| Machine::start(id, Memory::new())).collect::<Result<_>>()?;
        let (log, voters, draining) = Default::default();
        let head = Machine::start(0, Memory::new())?;
        Ok(Cluster { machines, log, head, voters, draining, seal: None, promised: 0, last_id, drops: 0 })
    }

    /// Takes a step, as far as the rules allow it, and checks the number of copies if it may have changed.
    pub(super) async fn step(&mut self, action: &str, machines: &[usize]) -> Result<()> {
        let catalogue = self.head.stores.catalogue.clone();
        match action {
            "open" => self.seal = Some((Placement::clone(&catalogue.placement()), BTreeMap::new())),
            "commit" => self.commit()?,
            "delete" => {
                self.propose(Kind::Remove(v1::Remove { name: NAME.to_owned(), ..Default::default() }))?;
                self.promised = 0;
            }
            "collect" => {
                drop(self.propose(Kind::Collect(v1::Collect { number: catalogue.collect_number() + 1 }))?)
            }
            "drain" => self.draining.extend(machines),
            "place" => self.place(machines)?,
            "arbiter" => {
                let nodes = machines.iter().map(|at| self.listed(*at, Duty::Arbiter)).collect();
                self.propose(Kind::SetPlacement(Placement {
                    index: catalogue.placement().index,
                    nodes,
                    ..Default::default()
                }))?;
            }
            "vote" => self.vote(machines)?,
            _ => {
                for at in machines {
                    self.step_of(*at, action).await?;
                }
            }
        }
        if ["commit", "finish", "free", "remove", "vote"].contains(&action) { self.check() } else { Ok(()) }
    }

    async fn step_of(&mut self, at: usize, action: &str) -> Result<()> {
        let (hash, stores) = (Hash::of(CONTENT), self.machines[at].stores.clone());
        let put = || stores.chunks.put(hash, &Bytes::from_static(CONTENT), Purpose::Upload);
        match action {
            "apply" => self.machines[at].apply(&self.log, 1)?,
            "catch_up" => self.machines[at].apply(&self.log, usize::MAX)?,
            "barrier" => {
                self.machines[at].apply(&self.log, usize::MAX)?;
                stores.chunks.index.lock().replayed();
            }
            "free" => self.machines[at].free().await?,
            "receive" => put()?,
            "confirm" => {
                if let Some((placement, numbers)) = &mut self.seal
                    && stores.agrees(Terms { placed_under: placement.index, applied: 0 }).is_ok()
                {
                    numbers.insert(stores.node, stores.catalogue.collect_number());
                    put().and_then(|()| stores.chunks.sync())?;
                }
            }
            "begin" => self.machines[at].round = stores.begin_drop(None)?,
            "answer" => {
                for round in self.machines.iter_mut().filter_map(|machine| machine.round.as_mut()) {
                    if let Some(asked) = round.questions().get(&stores.node)
                        && let checksums = round.checksums_for(stores.node, asked)
                        && stores.compare_pieces(round.terms, asked, &checksums).is_ok()
                        && let Ok(missing) = stores.permit_drop(round.terms, asked)
                    {
                        round.confirmed(stores.node, &missing);
                    }
                }
            }
            "finish" => {
                if let Some(round) = self.machines[at].round.take() {
                    self.drops += stores.finish_drop(&round)?.len();
                }
            }
            "report" if stores.is_drained() => {
                self.machines[at].drained_under = Some(stores.catalogue.placement().index)
            }
            "remove"
                if self.machines[at].drained_under == Some(self.head.stores.catalogue.placement().index) =>
            {
                self.machines[at] = Machine::start(self.next_id(), Memory::new())?;
            }
            "report" | "remove" => {}
            "power_cut" | "rejoin" => {
                let id = if action == "rejoin" { self.next_id() } else { stores.node };
                self.machines[at] = self.machines[at].restarted(id)?;
                self.machines[at].apply(&self.log, FOUNDING_ENTRIES)?;
            }
            _ => bail!("there is no step {action}"),
        }
        Ok(())
    }

    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn commit(&mut self) -> Result<()> {
        let Some((placement, numbers)) = self.seal.take() else { return Ok(()) };
        let quorum = Quorum::new(&placement, &self.voters);
        let (size, lacking) = (quorum.size(), quorum.lacking(&numbers.keys().copied().collect::<Vec<_>>()));
        if lacking == 0 && self.propose_commit(placement.index, numbers.into_values().min().unwrap_or(0))? {
            self.promised = size;
        }
        Ok(())
    }

    /// Returns whether the commit was applied.
    pub(super) fn propose_commit(&mut self, placed_under: u64, seal_number: u64) -> Result<bool> {
        let hash = Hash::join(&[Hash::of(CONTENT)]);
        let commit = v1::Commit {
            name: NAME.to_owned(),
            size: CHUNK_BYTES as u64,
            blake3: hash.clone(),
            chunks: hash,
            sealed_under: self.head.stores.catalogue.applied().membership_at.map(Into::into),
            placed_under,
            seal_number,
            ..Default::default()
        };
        Ok(matches!(self.propose(Kind::Commit(commit))?[..], [Applied::Written { .. }]))
    }

    /// Assigns all shards to these machines. A single one is too few, as after a recovery.
    fn place(&mut self, assignees: &[usize]) -> Result<()> {
        let draining = std::mem::take(&mut self.draining);
        let duty =
            |at| if draining.contains(&at) && !assignees.contains(&at) { Duty::Draining } else { Duty::Data };
        let mut order: Vec<usize> = (0..MACHINES).collect();
        order.sort_by_key(|at| self.machines[*at].stores.node);
        let row: Vec<u32> = (0..)
            .zip(&order)
            .filter(|(_, at)| assignees.contains(at))
            .map(|(position, _)| position)
            .collect();
        let placement = Placement {
            index: self.head.stores.catalogue.placement().index,
            copies: row.len().max(2) as u32,
            nodes: order.into_iter().map(|at| self.listed(at, duty(at))).collect(),
            table: row.repeat(SHARDS),
            ..Placement::default()
        };
        self.promised = self.promised.min(placement.copies as usize / 2 + 1);
        ensure!(self.propose(Kind::SetPlacement(placement))? == [Applied::Configured]);
        Ok(())
    }

    pub(super) fn listed(&self, at: usize, duty: Duty) -> PlacedNode {
        PlacedNode {
            id: self.machines[at].stores.node,
            space_bytes: 1 << 30,
            zone: String::new(),
            duty: duty.into(),
        }
    }

    /// Lets these machines vote, if most of them hold everything.
    fn vote(&mut self, machines: &[usize]) -> Result<()> {
        let mut whole = 0;
        for machine in machines.iter().map(|at| &self.machines[*at]) {
            machine.apply(&self.log, usize::MAX)?;
            let stores = &machine.stores;
            whole += usize::from(
                stores.chunks.missing_count() == 0
                    && counts_as_whole(&stores.catalogue.placement(), stores.node),
            );
        }
        if whole * 2 > machines.len() {
            self.voters = machines.iter().map(|at| self.machines[*at].stores.node).collect();
            let configs = vec![v1::Voters { ids: self.voters.clone() }];
            self.append(Payload::Membership(v1::Membership { configs, nodes: self.voters.clone() }))?;
        }
        Ok(())
    }

    pub(super) fn propose(&mut self, kind: Kind) -> Result<Vec<Applied>> {
        let commands = vec![v1::Command { operation: None, kind: Some(kind) }];
        self.append(Payload::Batch(v1::Batch { commands, ..Default::default() }))
    }

    fn append(&mut self, payload: Payload) -> Result<Vec<Applied>> {
        let entry = Entry { at: Position { term: 1, node: 1, index: self.log.len() as u64 }, payload };
        self.log.push(entry.clone());
        Ok(self.head.stores.catalogue.apply(vec![entry])?.concat())
    }

    fn check(&self) -> Result<()> {
        let (is_spread, mut left) = (self.head.stores.catalogue.placement().is_spread(), 0);
        for machine in
            self.machines.iter().filter(|machine| is_spread || self.voters.contains(&machine.stores.node))
        {
            left += usize::from(left < self.promised && machine.holds(&Hash::of(CONTENT))?);
        }
        ensure!(left == self.promised, "{left} of {} copies are left", self.promised);
        Ok(())
    }
}
