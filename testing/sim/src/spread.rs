//! Clusters with `copies N`, parity or an arbiter: what their administrator does, and how many copies each commit and each drop has to leave.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::{Result, ensure};
use gossamer_client::Client;
use gossamer_cluster_node::storage::catalogue::Applied;
use gossamer_cluster_node::storage::copies::{DROP_TIMEOUT, Terms};
use gossamer_cluster_node::storage::extents::{Chunks, Pieces};
use gossamer_proto::hash::Hash;
use gossamer_proto::health::connected_reports;
use gossamer_proto::placement::{self, Form};
use gossamer_proto::report::outage;
use gossamer_proto::v1::{self, Duty, command::Kind};
use rand::RngExt;
use rand::rngs::SmallRng;
use tokio::time::{Instant, sleep};

use crate::coverage::Counter;
use crate::setup::Setup;
use crate::workload::{Phase, RunState};

/// Short enough that a crash often leads to a rebuild.
const REBUILD_AFTER_MS: u64 = 1000;
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// What the administrator of a cluster with parity sets. It begins with the first.
const PARITY_SETTINGS: [&str; 8] = ["2+1", "2+1", "2+1", "3+1", "2+2", "3+2", "2", "all"];

/// Chunks that have to be on the disks of so many machines now.
#[derive(Debug)]
pub struct Obligation {
    /// What has just happened.
    pub after: &'static str,
    /// The chunks.
    pub chunks: Vec<Hash>,
    /// The number of machines.
    pub copies: usize,
    /// Whether pieces count. The chunks then have to be decodable after the loss of one machine fewer than `copies`.
    pub may_have_pieces: bool,
}

/// What the log says about large files and placements.
#[derive(Default)]
pub struct Copies {
    /// The number of copies under each placement, by its index. 0 stands for all.
    placements: BTreeMap<u64, usize>,
    /// The current large files, with version and chunks.
    files: BTreeMap<String, (u64, Vec<Hash>)>,
    may_have_pieces: bool,
    /// With pieces: all chunks that were ever committed. If one is committed again, it need only be as safe as it was.
    committed: BTreeSet<Hash>,
    stores: BTreeMap<String, Weak<Chunks>>,
    /// What has yet to be checked.
    due: Vec<Obligation>,
    /// When a fault of chunk disks was last seen, if that was lately. A node forgets chunks that are still on such a disk.
    disk_fault_at: Option<Duration>,
}

impl Copies {
    /// Follows a command that was applied while so many nodes voted.
    pub fn apply(
        &mut self,
        index: u64,
        command: &v1::Command,
        result: &Applied,
        voters: usize,
        counter: &Counter,
    ) {
        if matches!(result, Applied::Removed { .. })
            || matches!(result, Applied::Written { version, .. } if *version == index)
        {
            command.affected_names().for_each(|name| drop(self.files.remove(name)));
        }
        let present = self.placements.values().next_back().copied();
        match (&command.kind, result) {
            (Some(Kind::SetPlacement(placement)), Applied::Configured) => {
                placement
                    .nodes
                    .iter()
                    .for_each(|node| counter.happened(&format!("placed: {:?}", node.duty())));
                if present > Some(0) && placement.copies == 0 {
                    counter.happened("returned to all copies");
                }
                self.may_have_pieces = placement.may_have_pieces;
                if placement.may_have_pieces {
                    counter.happened(&format!("placed with copies {}", placement.scheme()));
                }
                self.placements.insert(index, placement.copies as usize);
            }
            (Some(Kind::Commit(commit)), Applied::Written { version, .. }) if *version == index => {
                let chunks = Hash::list(&commit.chunks).unwrap_or_default();
                self.files.insert(commit.name.clone(), (index, chunks.clone()));
                let all = present.map(|copies| if copies == 0 { voters } else { copies });
                let Some(all) = all else { return };
                let may_have_pieces = self.may_have_pieces;
                let (new, again) =
                    chunks.into_iter().partition(|hash| !may_have_pieces || self.committed.insert(*hash));
                let obligations: [(_, Vec<Hash>, _); 2] =
                    [("a commit", new, all / 2 + 1), ("another commit", again, 1)];
                for (after, chunks, copies) in
                    obligations.into_iter().filter(|(_, chunks, _)| !chunks.is_empty())
                {
                    self.due.push(Obligation { after, chunks, copies, may_have_pieces });
                }
            }
            _ => {}
        }
    }

    /// Notes a drop. A file that was replaced since it began may have been collected, and a later placement may have fewer copies.
    pub fn dropped(&mut self, dropped: &[Hash], terms: Terms) {
        let lasting = self.files.values().filter(|(version, _)| *version <= terms.applied);
        let chunks: Vec<Hash> =
            lasting.flat_map(|(_, chunks)| chunks).copied().filter(|hash| dropped.contains(hash)).collect();
        let copies =
            self.placements.range(terms.placed_under..).map(|(_, copies)| *copies).min().unwrap_or(0).max(2);
        if !chunks.is_empty() {
            self.due.push(Obligation {
                after: "a drop",
                chunks,
                copies,
                may_have_pieces: self.may_have_pieces,
            });
        }
    }

    /// Returns what has to be checked now.
    pub fn take_due(&mut self, now: Duration, has_disk_fault: bool) -> Vec<Obligation> {
        self.disk_fault_at =
            if has_disk_fault { Some(now) } else { self.disk_fault_at.filter(|at| now < *at + DROP_TIMEOUT) };
        std::mem::take(&mut self.due)
    }

    /// Notes the chunk store of the process that now runs on a host.
    pub fn opened(&mut self, host: &str, chunks: &Arc<Chunks>) {
        self.stores.insert(host.to_owned(), Arc::downgrade(chunks));
    }

    /// Whether the process on this host knows of no such form of the chunk. Its bytes may still be in an extent.
    pub fn is_unknown(&self, host: &str, hash: &Hash, form: Form) -> bool {
        self.stores
            .get(host)
            .filter(|_| self.disk_fault_at.is_none())
            .and_then(Weak::upgrade)
            .is_some_and(|chunks| Pieces(&chunks).forms(hash).is_ok_and(|forms| !forms.contains(form)))
    }
}

/// Changes the number of copies and drains nodes while the faults last. Any request may be refused.
pub async fn administer(client: &Client, setup: &Setup, state: &RunState, mut random: SmallRng) {
    let mut draining = None;
    while state.phase.get() == Phase::Working {
        sleep(Duration::from_millis(random.random_range(500..5000))).await;
        let Ok(description) = client.describe().await else { continue };
        let node = connected_reports(&description).nth(random.random_range(0..6)).map(|report| report.id);
        let is_done = match (draining.take(), node) {
            (Some(node), _) => client.cancel_drain(node).await.is_ok(),
            (None, Some(node)) if random.random() => client.drain_node(*draining.insert(node)).await.is_ok(),
            _ if setup.has_parity => {
                set_copies(client, PARITY_SETTINGS[random.random_range(0..PARITY_SETTINGS.len())])
                    .await
                    .is_ok()
            }
            _ => client.configure("copies", [0, 2, 2, 3, 4][random.random_range(0..5)]).await.is_ok(),
        };
        tracing::info!(?draining, is_done, "administered");
    }
}

/// Sets `copies 2` or `2+1` in a cluster that has just formed.
pub async fn begin(client: &Client, setup: &Setup) -> Result<()> {
    client.configure("rebuild-after", REBUILD_AFTER_MS).await?;
    set_copies(client, if setup.has_parity { PARITY_SETTINGS[0] } else { "2" }).await
}

async fn set_copies(client: &Client, value: &str) -> Result<()> {
    Ok(client.configure("copies", value.parse::<placement::Copies>()?.to_setting()).await?)
}

/// Cancels all drains, and waits until large files can be written.
pub async fn end_drains(client: &Client, until: Instant) -> Result<()> {
    loop {
        let index = client.mark().await?;
        sleep(POLL_INTERVAL).await;
        let description = client.describe().await?;
        let mut is_calm = outage::leader(&description)
            .is_some_and(|leader| leader.spread.as_ref().is_none_or(|spread| spread.can_seal));
        for report in connected_reports(&description) {
            is_calm &= report.applied_index >= index;
            if report.share.as_ref().is_some_and(|share| share.duty() == Duty::Draining) {
                let cancelled = client.cancel_drain(report.id).await;
                tracing::info!(report.id, ?cancelled, "a drain has to end");
                is_calm = false;
            }
        }
        if is_calm {
            return Ok(());
        }
        ensure!(Instant::now() < until, "drains did not end: {description:?}");
    }
}

/// Waits until no node has surplus, or chunks that have yet to move to it.
pub async fn wait_until_dropped(client: &Client, until: Instant) -> Result<()> {
    loop {
        let description = client.describe().await?;
        let shares: Vec<_> =
            connected_reports(&description).filter_map(|report| report.share.as_ref()).collect();
        if shares.iter().all(|share| share.surplus_bytes == 0 && share.moving_chunks == 0) {
            return Ok(());
        }
        ensure!(Instant::now() < until, "surplus stays: {shares:?}");
        sleep(POLL_INTERVAL).await;
    }
}
