//! The same for placements with parity: K and the positions change, and the oracle decodes what is on the disks.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Result, ensure};
use bytes::Bytes;
use gossamer_cluster_node::storage::catalogue::Applied;
use gossamer_cluster_node::storage::copies::{Stripe, Terms};
use gossamer_cluster_node::storage::extents::{Pieces, Purpose};
use gossamer_cluster_node::storage::parity::Piece;
use gossamer_proto::hash::Hash;
use gossamer_proto::placement::{Form, Quorum, SHARDS, Shard, VACANT};
use gossamer_proto::v1::{Duty, Placement, command::Kind};
use gossamer_world::memory::Memory;

use super::cluster::{CONTENT, Cluster, MACHINES, NAME};
use super::machine::Machine;
use crate::decode::{Content, decode, find_fatal_loss};

/// `place2` and `place3` make a placement with this K, and the given machines in this order.
pub(super) const FOUNDING: &str = "vote:013 place2:012 barrier:0123";

/// Each of them loses the chunk, or may lose it, if one rule is left out.
pub(super) const SCHEDULES: [&str; 6] = [
    // An assignee is silent.
    "open piece:01 commit",
    // Two assignees replace their whole copies at the same time.
    "open confirm:01 commit catch_up:0123 repair:2 begin:01 answer:012 finish:01",
    // K changes, and the positions stay.
    "place3:0123 catch_up:0123 open piece:0123 commit place2:0123 catch_up:0123 repair:0123",
    // A row shifts.
    "open piece:012 commit place2:123 catch_up:0123 repair:123 begin:0 answer:123 finish:0",
    // The file is stored again, of which too few pieces are left.
    "open piece:012 commit wipe:12 open renew:0 commit",
    // An assignee has computed its parity wrongly. Random runs do without this: only the holder of a whole copy can notice it.
    "open confirm:01 commit catch_up:0123 miscode:2 begin:01 answer:012 finish:01",
];

/// Random runs also have these.
pub(super) const ORDINARY_SCHEDULES: [&str; 7] = [
    // K changes, and changes again halfway, to exchanged positions.
    "open piece:012 commit place3:0123 catch_up:0123 repair:0123 begin:012 answer:0123 finish:0 place2:210 catch_up:0123 \
     repair:012 begin:0123 answer:012 finish:0123",
    // To whole copies, and back.
    "open stripe:012 piece:012 commit place:23 catch_up:0123 repair:23 begin:012 answer:23 finish:012 place2:3120 \
     catch_up:0123 repair:01 begin:23 answer:0123 finish:23",
    // The file is stored again while an assignee is silent, also after it was deleted.
    "open piece:012 commit open renew:01 commit open delete collect collect catch_up:012 free:2 renew:01 commit",
    // A position is vacant.
    "open piece:012 commit place2:01 catch_up:0123 begin:2 answer:01 finish:2",
    // A machine that is no assignee makes up for a piece, which comes later and is not synced.
    "open piece:01 confirm:3 commit catch_up:0123 stripe:2 begin:3 answer:012 finish:3 power_cut:012",
    // A machine is drained, or lost.
    "open piece:012 commit drain:0 place2:312 catch_up:0123 repair:3 begin:0 answer:123 finish:0 report:0 remove:0",
    "open piece:012 commit wipe:0 place2:012 barrier:0123 repair:0 open renew:012 commit",
];

/// A seal that is under way.
struct Seal {
    placement: Placement,
    /// Whether a record named the chunk when it began.
    is_named: bool,
    /// The lowest Collect number so far.
    number: u64,
    confirmed: Vec<(u64, Form)>,
}

pub(super) struct ParityCluster {
    pub(super) cluster: Cluster,
    seal: Option<Seal>,
    /// How many machines the chunk has to survive the loss of. `None` if it need not be readable.
    spare: Option<usize>,
}

impl ParityCluster {
    pub(super) fn new() -> Result<Self> {
        Ok(ParityCluster { cluster: Cluster::new()?, seal: None, spare: None })
    }

    /// Takes a step, as far as the rules allow it, and decodes the chunk if less of it may be left.
    pub(super) async fn step(&mut self, action: &str, machines: &[usize]) -> Result<()> {
        let catalogue = self.cluster.head.stores.catalogue.clone();
        match action {
            "open" => {
                let placement = Placement::clone(&catalogue.placement());
                let is_named = catalogue.file(NAME)?.is_some();
                self.seal = Some(Seal {
                    placement,
                    is_named,
                    number: catalogue.collect_number(),
                    confirmed: Vec::new(),
                });
            }
            "commit" => self.commit()?,
            "place2" => self.place(2, machines)?,
            "place3" => self.place(3, machines)?,
            "confirm" | "piece" | "renew" | "stripe" | "miscode" | "repair" | "wipe" => {
                for at in machines {
                    self.step_of(*at, action).await?;
                }
            }
            _ => self.cluster.step(action, machines).await?,
        }
        match action {
            "delete" => self.spare = None,
            "commit" | "finish" | "free" | "remove" | "power_cut" | "rejoin" | "wipe" => {
                self.check_promise()?
            }
            "repair" => self.check_health()?,
            _ => {}
        }
        Ok(())
    }

    async fn step_of(&mut self, at: usize, action: &str) -> Result<()> {
        let hash = Hash::of(CONTENT);
        let stores = self.cluster.machines[at].stores.clone();
        let assigned = self.cluster.head.stores.catalogue.placement().form_of(stores.node, Shard::of(&hash));
        match (action, assigned) {
            ("repair", _) => self.cluster.machines[at].repair(self.read()?).await?,
            ("wipe", _) => {
                self.cluster.machines[at] = Machine::start(self.cluster.next_id(), Memory::new())?;
                self.spare = self.spare.and_then(|spare| spare.checked_sub(1));
                self.seal.iter_mut().for_each(|seal| seal.confirmed.clear());
            }
            ("stripe", Some(form)) => self.store(at, form)?,
            ("miscode", Some(Form::Piece(id))) => {
                let zeros = vec![0; CONTENT.len().div_ceil(id.data_pieces())];
                let wrong = Piece::of_body(&hash, id, CONTENT.len() as u32, zeros.into());
                Pieces(&stores.chunks).put(hash, &wrong, Purpose::Upload)?;
            }
            ("confirm" | "piece" | "renew", _) => self.confirm(at, action)?,
            _ => {}
        }
        Ok(())
    }

    /// `confirm` asks for a whole copy, the others for the machine's piece. With `renew`, the client has not sent the chunk.
    fn confirm(&mut self, at: usize, action: &str) -> Result<()> {
        let hash = Hash::of(CONTENT);
        let stores = self.cluster.machines[at].stores.clone();
        let Some(placement) = self.seal.as_ref().map(|seal| seal.placement.clone()) else { return Ok(()) };
        let form = if action == "confirm" {
            Some(Form::Whole)
        } else {
            placement.form_of(stores.node, Shard::of(&hash))
        };
        let agrees = stores.agrees(Terms { placed_under: placement.index, applied: 0 }).is_ok();
        let Some(form) = form.filter(|_| agrees) else { return Ok(()) };
        if action == "confirm" || !stores.pin_assigned(&placement, &[hash])?.is_empty() {
            if action == "renew" && self.read()?.is_none() {
                return Ok(());
            }
            self.store(at, form)?;
        }
        stores.chunks.sync()?;
        if let Some(seal) = &mut self.seal {
            seal.number = seal.number.min(stores.catalogue.collect_number());
            seal.confirmed.push((stores.node, form));
        }
        Ok(())
    }

    fn store(&self, at: usize, form: Form) -> Result<()> {
        let chunks = &self.cluster.machines[at].stores.chunks;
        let content = Bytes::from_static(CONTENT);
        match form {
            Form::Whole => chunks.put(Hash::of(CONTENT), &content, Purpose::Upload)?,
            Form::Piece(id) => Pieces(chunks).cut(Hash::of(CONTENT), &content, id, Purpose::Upload)?,
        }
        Ok(())
    }

    fn commit(&mut self) -> Result<()> {
        let Some(Seal { placement, is_named, number, confirmed }) = self.seal.take() else { return Ok(()) };
        let quorum = Quorum::new(&placement, &[]);
        let mut stripe = Stripe::new(&placement, &quorum);
        confirmed.into_iter().for_each(|(node, form)| stripe.add(node, form));
        let is_deduplicated = placement.has_parity() && is_named && stripe.suffices_for_named();
        if (stripe.survives_loss() || is_deduplicated)
            && self.cluster.propose_commit(placement.index, number)?
        {
            self.spare = self.spare.max(Some(stripe.survives_loss().into()));
        }
        Ok(())
    }

    /// Positions for which no machine is given stay vacant.
    fn place(&mut self, data_pieces: usize, assignees: &[usize]) -> Result<()> {
        let draining = std::mem::take(&mut self.cluster.draining);
        let duty =
            |at| if draining.contains(&at) && !assignees.contains(&at) { Duty::Draining } else { Duty::Data };
        let mut order: Vec<usize> = (0..MACHINES).collect();
        order.sort_by_key(|at| self.cluster.machines[*at].stores.node);
        let find =
            |at: &usize| order.iter().position(|listed| listed == at).map_or(VACANT, |place| place as u32);
        let mut row: Vec<u32> = assignees.iter().map(find).collect();
        row.resize(row.len().max(data_pieces + 1), VACANT);
        let placement = Placement {
            index: self.cluster.head.stores.catalogue.placement().index,
            copies: (row.len() - data_pieces + 1) as u32,
            nodes: order.iter().map(|at| self.cluster.listed(*at, duty(*at))).collect(),
            table: row.repeat(SHARDS),
            data_pieces: data_pieces as u32,
            may_have_pieces: true,
            ..Placement::default()
        };
        ensure!(self.cluster.propose(Kind::SetPlacement(placement))? == [Applied::Configured]);
        Ok(())
    }

    fn list_held(&self) -> Result<BTreeMap<usize, Content>> {
        self.cluster
            .machines
            .iter()
            .map(|machine| machine.content(&Hash::of(CONTENT)))
            .enumerate()
            .map(|(at, content)| Ok((at, content?)))
            .collect()
    }

    /// Reads the chunk as a node would from all others.
    fn read(&self) -> Result<Option<Bytes>> {
        Ok(decode(&Hash::of(CONTENT), self.list_held()?.values()))
    }

    /// Decodes what a power cut of all machines would leave, with each of them removed in turn.
    fn check_promise(&self) -> Result<()> {
        let Some(spare) = self.spare else { return Ok(()) };
        let hash = Hash::of(CONTENT);
        let mut durable = self.list_held()?;
        for (at, content) in &mut durable {
            let after_cut = self.cluster.machines[*at].restarted(0)?.content(&hash)?;
            content.retain(|form, _| after_cut.contains_key(form));
        }
        let fatal = find_fatal_loss(&hash, &durable, spare);
        ensure!(fatal.is_none(), "too few copies are left without the machines {fatal:?}");
        Ok(())
    }

    /// If no assignee misses anything, the chunk survives as many losses as the setting says.
    fn check_health(&self) -> Result<()> {
        let catalogue = &self.cluster.head.stores.catalogue;
        let hash = Hash::of(CONTENT);
        let placement: Arc<Placement> = catalogue.placement();
        let is_healthy = |machine: &&Machine| {
            placement.form_of(machine.stores.node, Shard::of(&hash)).is_some()
                && machine.stores.catalogue.applied().at == catalogue.applied().at
                && machine.stores.chunks.missing_count() == 0
        };
        let healthy = self.cluster.machines.iter().filter(is_healthy).count();
        if catalogue.file(NAME)?.is_some() && Some(healthy) == placement.scheme().machines() {
            let fatal = find_fatal_loss(&hash, &self.list_held()?, placement.copies as usize - 1);
            ensure!(
                fatal.is_none(),
                "nothing is missing, and too few copies are left without the machines {fatal:?}"
            );
        }
        Ok(())
    }
}
