//! Finds records whose content is lost. Only they may be dropped whatever retains or locks them.
//!
//! # Invariants
//! - A chunk is lost only if every member has just said that it lacks it. A silent member may have the last copy, and so may a listed
//!   chunk disk that is not in use. Only a listing may skip those, to tell what cannot be read at present.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use gossamer_proto::disk::is_out;
use gossamer_proto::hash::Hash;
use gossamer_proto::level;
use gossamer_proto::limits::{HAVE_HASHES, RPC};
use gossamer_proto::v1::{self, Code, outcome};

use super::read;
use crate::lead::Lead;
use crate::lead::level::lacks;
use crate::raft::BarrierError;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::nodes::Nodes;
use crate::storage::extents::ChunkError;
use crate::storage::kv::backend::BackendError;

/// Number of hashes in one answer, which then has 256 KiB.
const PAGE_HASHES: usize = 8192;

/// How silent members, and disks that are out of use, are treated.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unheard {
    MayHaveAll,
    HaveNothing,
}

/// Why a record does not count as lost.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotLost {
    #[error(
        "node {0} does not answer, and may have what the others lack; start it or, if it is gone for ever, `gossamer node remove {0}`"
    )]
    Silent(u64),
    #[error(
        "a disk of node {0} is not in use, and may have what is missing; see `gossamer disk list` there, and bring it back or, if it is \
         gone for ever, `gossamer disk remove --lost`"
    )]
    DiskOut(u64),
    #[error("this version is not lost")]
    Held,
    #[error(transparent)]
    Barrier(#[from] BarrierError),
    #[error(transparent)]
    Catalogue(#[from] BackendError),
    #[error(transparent)]
    Chunks(#[from] ChunkError),
}

impl From<NotLost> for Answer {
    fn from(error: NotLost) -> Answer {
        match error {
            NotLost::Silent(_) | NotLost::DiskOut(_) | NotLost::Held => definite(Code::Refused, error),
            NotLost::Barrier(_) | NotLost::Catalogue(_) | NotLost::Chunks(_) => unavailable(error),
        }
    }
}

/// `ListLost`.
pub(in crate::lead) async fn list(lead: &Lead, task: v1::ListLost) -> Answer {
    if let Some(answer) = lacks(lead, level::HISTORY, "this").await {
        return answer;
    }
    let unheard = if task.skips_unheard { Unheard::HaveNothing } else { Unheard::MayHaveAll };
    match (page(lead, task.after.unwrap_or_default(), unheard).await, task.chunks_after) {
        (Err(error), _) => error.into(),
        (Ok((page, _)), None) => Answer::Done(outcome::Kind::HistoryPage(page)),
        (Ok((page, lost)), Some(after)) => {
            let mut rest: Vec<Hash> =
                lost.into_iter().filter(|hash| hash.as_bytes()[..] > after[..]).collect();
            rest.sort_unstable_by_key(|hash| *hash.as_bytes());
            let has_more = rest.len() > PAGE_HASHES;
            rest.truncate(PAGE_HASHES);
            let chunks = v1::LostChunks { hashes: Hash::join(&rest), has_more, next: page.next };
            Answer::Done(outcome::Kind::LostChunks(chunks))
        }
    }
}

/// Returns the next lost records, and their lost chunks.
async fn page(
    lead: &Lead,
    after: v1::HistoryCursor,
    unheard: Unheard,
) -> Result<(v1::HistoryPage, BTreeSet<Hash>), NotLost> {
    lead.node.raft.barrier(RPC).await?;
    if lead.node.chunks.missing_count() == 0 && !lead.node.catalogue.placement().is_selective() {
        return Ok(Default::default());
    }
    let (mut damaged, next) = read(lead, move |catalogue, chunks| catalogue.damaged(chunks, &after)).await?;
    let lacking: Vec<Hash> = damaged.iter().flat_map(|record| &record.lacking).copied().collect();
    let lost = lacking_everywhere(lead, &lacking, unheard).await?;
    damaged.retain(|record| record.lacking.iter().any(|hash| lost.contains(hash)));
    Ok((v1::HistoryPage { entries: damaged.into_iter().map(|record| record.entry).collect(), next }, lost))
}

/// Checks that a `DropLost` may be proposed.
pub(super) async fn check(lead: &Lead, lost: v1::DropLost) -> Result<(), NotLost> {
    let placement = lead.node.catalogue.placement();
    check_once(lead, lost.clone()).await?;
    // A chunk may have moved from a node that had yet to answer to one that had answered. Under one placement, it then stays there.
    if placement.is_selective() {
        check_once(lead, lost).await?;
    }
    if placement.index == lead.node.catalogue.placement().index { Ok(()) } else { Err(NotLost::Held) }
}

async fn check_once(lead: &Lead, v1::DropLost { name, version }: v1::DropLost) -> Result<(), NotLost> {
    lead.node.raft.barrier(RPC).await?;
    let is_past = lead.node.catalogue.applied().at.is_some_and(|at| version <= at.index);
    let may_drop =
        match read(lead, move |catalogue, chunks| catalogue.lacking_of(chunks, &name, version)).await? {
            Some(lacking) => !lacking_everywhere(lead, &lacking, Unheard::MayHaveAll).await?.is_empty(),
            // It cannot come back. Apply knows whether an earlier attempt has dropped it.
            None => is_past,
        };
    if may_drop { Ok(()) } else { Err(NotLost::Held) }
}

/// Returns those of the chunks that this node lacks that all other members lack, too.
async fn lacking_everywhere(
    lead: &Lead,
    lacking: &[Hash],
    unheard: Unheard,
) -> Result<BTreeSet<Hash>, NotLost> {
    let nodes = Nodes::of(&lead.node.catalogue, lead.node.world.blocking).await?;
    // Voters that are being removed are no members any more, but still have their chunks.
    let mut others: BTreeSet<u64> = nodes.members.iter().map(|member| member.id).collect();
    let silent = lead.node.raft.silent(RPC);
    others.extend(lead.nearest_nodes().into_iter().filter(|node| !silent.contains(node)));
    others.remove(&lead.node.raft.id());
    // A folder that has come back under a new id answers for its former ones.
    let census = lead.node.spread.census();
    for former in census
        .reports
        .values()
        .flat_map(|report| &report.replaces)
        .filter(|former| census.is_silent(former.node_id))
    {
        others.remove(&former.node_id);
    }
    if unheard == Unheard::HaveNothing {
        others.retain(|node| !silent.contains(node));
    }
    let mut lost = BTreeSet::new();
    for asked in lacking.chunks(HAVE_HASHES) {
        let answers = join_all(others.iter().map(|node| lead.node.peers.lacking(*node, asked))).await;
        let mut nowhere: BTreeSet<Hash> = asked.iter().copied().collect();
        for (node, answer) in others.iter().zip(answers) {
            match answer {
                Some(lacking) => {
                    nowhere = lacking.into_iter().filter(|hash| nowhere.contains(hash)).collect()
                }
                None if unheard == Unheard::HaveNothing => {}
                None => return Err(NotLost::Silent(*node)),
            }
        }
        lost.append(&mut nowhere);
    }
    if !lost.is_empty() && unheard == Unheard::MayHaveAll {
        check_disks(&lead.reporter.latest().borrow())?;
        let asked = others.iter().map(|node| lead.node.peers.report(*node, v1::StateRequest::default()));
        let reports = join_all(asked).await;
        for (node, report) in others.iter().zip(reports) {
            check_disks(&report.ok_or(NotLost::Silent(*node))?)?;
        }
    }
    Ok(lost)
}

/// Fails if a node has a chunk disk whose content it does not know at present.
fn check_disks(report: &v1::NodeReport) -> Result<(), NotLost> {
    let is_unknown = |disk: &v1::DiskReport| is_out(disk) || disk.state() == v1::DiskUse::Opening;
    if report.chunk_disks.iter().any(is_unknown) { Err(NotLost::DiskOut(report.id)) } else { Ok(()) }
}
