//! `CommitWrite`: seals the chunks, then proposes one small record. The large files of a transaction take the same steps.

use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{HASHES_PER_CHUNK, SEAL_PAUSE, SEALS};
use gossamer_proto::placement::is_bulk;
use gossamer_proto::trace::{self, Stage};
use gossamer_proto::v1::{self, command, outcome::Kind};
use gossamer_proto::{chunk_list, level};
use tokio::time::error::Elapsed;
use tokio::time::{Instant, sleep, timeout_at};

use super::WriteContext;
use super::answer::{self, Stop};
use super::bring::{self, Upload};
use super::bulk;
use super::gather::{gather, restore_whole};
use super::pin::{PinError, PinOutcome, pin};
use super::seal::Seal;
use crate::raft::View;
use crate::storage::catalogue::Applied;
use crate::storage::extents::Purpose;
use crate::storage::position::Position;

/// Number of files of one command that are sealed at the same time. They share the syncs of the disks.
const PARALLEL_SEALS: usize = 32;
/// Most chunks that one answer reports as missing: 1 MiB of hashes.
const MAX_MISSING: usize = HASHES_PER_CHUNK;

/// Checks the task, and seals and proposes its file.
pub(super) async fn commit(
    context: &WriteContext,
    task: v1::CommitWrite,
    term: u64,
    deadline: Instant,
) -> Result<Kind, Stop> {
    answer::check_name(&task.name)?;
    let operation = answer::check_operation(task.operation.clone())?;
    let mut commit = record(&task);
    if context.node.catalogue.level() >= level::UPLOAD_TREES {
        commit.tree = task.tree;
    }
    let command = v1::Command { operation: Some(operation), kind: Some(command::Kind::Commit(commit)) };
    let upload = Upload { id: &task.upload_id, originals: &task.originals };
    seal_and_propose(context, command, upload, &task.name, term, deadline).await
}

/// Seals the commits among the changes of a command, and proposes it. Seals again if a change of membership, partner or placement, or a
/// Collect, invalidated a seal. `subject` names the command in messages.
pub(super) async fn seal_and_propose(
    context: &WriteContext,
    mut command: v1::Command,
    upload: Upload<'_>,
    subject: &str,
    term: u64,
    deadline: Instant,
) -> Result<Kind, Stop> {
    let operation = answer::check_operation(command.operation.clone())?;
    let lists = commits(&mut command).map(|commit| check(commit)).collect::<Result<Vec<_>, _>>()?;
    if context.node.catalogue.placement().may_have_pieces {
        context.leads(term)?;
        let common =
            commits(&mut command).zip(&lists).filter(|(commit, _)| commit.depth > 0 || !is_bulk(commit.size));
        let hashes: Vec<Hash> = common.flat_map(|(_, hashes)| hashes).copied().collect();
        if !hashes.is_empty() {
            let restoring = Box::pin(restore_whole(context, &hashes, answer::find_purpose(&operation)));
            let late = |_| answer::unavailable("the pieces of a hash list did not arrive in time");
            timeout_at(deadline, restoring).await.map_err(late)?.map_err(answer::stopped_by)?;
        }
    }
    if bring::must_send_chunks(context, operation.by) {
        context.leads(term)?;
        let mut unsent = Vec::new();
        for (commit, hashes) in commits(&mut command).zip(&lists) {
            unsent.extend(bring::unsent(context, operation.by, upload, commit, hashes).await?);
        }
        if !unsent.is_empty() {
            return missing(context, operation, subject, &unsent).await;
        }
    }
    for _ in 0..SEALS {
        let (view, under) = settled(context, term, deadline).await?;
        let placement = context.node.catalogue.placement();
        let purpose = answer::find_purpose(&operation);
        let round = Round { context, view: &view, under, placement: &placement, deadline, purpose };
        match Box::pin(round.seal_all(&mut command, &lists)).await? {
            Sealed::At(_) => {}
            Sealed::Lacking(gone) => return missing(context, operation, subject, &gone).await,
            Sealed::Overtaken => continue,
        }
        // A seal may take long, so the voters may change during it. Apply refuses a seal that a change of membership has invalidated.
        let _open = timeout_at(deadline, context.node.proposer.unpaused()).await.map_err(changing)?;
        match context.node.proposer.propose(command.clone(), term).await {
            Ok(Applied::SealAgain) => {}
            Ok(Applied::PartRefused(part)) if part.cause == Applied::SealAgain => {}
            applied => return answer::of(applied, subject),
        }
    }
    Err(answer::unavailable(format!(
        "{SEALS} attempts were overtaken by changes of membership or collections"
    )))
}

fn commits(command: &mut v1::Command) -> impl Iterator<Item = &mut v1::Commit> {
    command.changes_mut().iter_mut().filter_map(|change| match &mut change.kind {
        Some(command::Kind::Commit(commit)) => Some(commit),
        _ => None,
    })
}

/// Checks the metadata and the list of chunks of a file, and returns that list.
fn check(commit: &v1::Commit) -> Result<Vec<Hash>, Stop> {
    answer::check_object(&commit.object)?;
    chunk_list::check(commit.size, &commit.blake3, &commit.chunks, commit.depth)
        .map_err(|error| answer::invalid(error.to_string()))
}

/// One attempt to seal the files of a command, all under the same membership, partner and placement.
struct Round<'a> {
    context: &'a WriteContext,
    view: &'a View,
    under: Position,
    placement: &'a Arc<v1::Placement>,
    deadline: Instant,
    purpose: Purpose,
}

impl Round<'_> {
    /// Seals each commit, and notes the seal in it. `lists` has the hashes of each.
    async fn seal_all(&self, command: &mut v1::Command, lists: &[Vec<Hash>]) -> Result<Sealed, Stop> {
        let _sealing = trace::enter(Stage::Seal);
        let mut waiting = commits(command).zip(lists);
        let mut running = FuturesUnordered::new();
        let (mut lowest, mut lacking) = (u64::MAX, Vec::new());
        loop {
            while running.len() < PARALLEL_SEALS
                && let Some((commit, hashes)) = waiting.next()
            {
                running.push(self.seal(commit, hashes));
            }
            match running.next().await.transpose()? {
                Some(Sealed::At(number)) => lowest = lowest.min(number),
                Some(Sealed::Lacking(gone)) => lacking.extend(gone),
                Some(Sealed::Overtaken) => return Ok(Sealed::Overtaken),
                None if lacking.is_empty() => return Ok(Sealed::At(lowest)),
                None => return Ok(Sealed::Lacking(lacking)),
            }
        }
    }

    async fn seal(&self, commit: &mut v1::Commit, hashes: &[Hash]) -> Result<Sealed, Stop> {
        let Round { context, view, under, placement, deadline, purpose } = *self;
        let seal =
            Seal { context, chunks: commit.chunks.clone(), depth: commit.depth, view, deadline, purpose };
        let partner = view.partner.paired();
        // Without `copies N`, the quorum of a shard is the voters alone.
        let is_placed = if partner.is_some() { placement.is_spread() } else { placement.index > 0 };
        let sealed = if is_placed && is_bulk(commit.size) {
            Box::pin(bulk::seal(seal, placement, hashes, commit.size)).await?
        } else {
            seal_on_voters(&seal, hashes, chunk_list::content_chunks(commit.size)).await?
        };
        if let Sealed::At(number) = sealed {
            (commit.sealed_under, commit.seal_number) = (Some(under.into()), number);
            (commit.partner, commit.placed_under) = (partner.unwrap_or(0), placement.index);
        }
        Ok(sealed)
    }
}

/// How a seal has ended.
pub(super) enum Sealed {
    /// Enough nodes have confirmed, and this is their lowest Collect number.
    At(u64),
    /// No node has these chunks.
    Lacking(Vec<Hash>),
    /// It has to begin again.
    Overtaken,
}

/// Seals all chunks on a majority of the voters. With their hash lists, they have to name `content` chunks.
pub(super) async fn seal_on_voters(seal: &Seal<'_>, hashes: &[Hash], content: u64) -> Result<Sealed, Stop> {
    let holding = timeout_at(seal.deadline, Box::pin(pin_all(seal, hashes)));
    let held =
        match holding.await.map_err(|_| answer::unavailable("missing chunks did not arrive in time"))?? {
            Ok(held) => held,
            Err(gone) => return Ok(Sealed::Lacking(gone)),
        };
    if held.content != content {
        return Err(answer::invalid(format!("the hash lists name {} chunks", held.content)));
    }
    tokio::select! {
        number = Box::pin(seal.run(held.collect_number, held.disks)) => number.map(Sealed::At),
        gone = keep(seal.context, hashes, seal.depth, held.collect_number) => gone.map(Sealed::Lacking),
        () = wait_for_release(seal) => Ok(Sealed::Overtaken),
    }
}

/// Resolves when the seal waits for a node that is no longer the partner.
async fn wait_for_release(seal: &Seal<'_>) {
    let Some(partner) = seal.view.partner.paired() else { return std::future::pending().await };
    // An error means that Raft has stopped, which the next attempt finds.
    let _ = seal.context.node.raft.view().wait_for(|view| view.partner.paired() != Some(partner)).await;
}

/// Protects all chunks, after fetching missing ones from other voters. If no voter has some of the chunks, returns those as the inner
/// error.
async fn pin_all(seal: &Seal<'_>, hashes: &[Hash]) -> Result<Result<PinOutcome, Vec<Hash>>, Stop> {
    let Seal { context, view, depth, purpose, .. } = *seal;
    loop {
        let held = pin(context, hashes.to_vec(), depth).await.map_err(pin_failed)?;
        if held.missing.is_empty() {
            return Ok(Ok(held));
        }
        let gone = gather(context, view, held.missing, purpose).await.map_err(answer::stopped_by)?;
        if !gone.is_empty() {
            return Ok(Err(gone.into_iter().collect()));
        }
    }
}

/// Protects the chunks again after each Collect, because the other voters may still be fetching them from this node. Returns
/// chunks that have been lost all the same.
async fn keep(
    context: &WriteContext,
    hashes: &[Hash],
    depth: u32,
    mut number: u64,
) -> Result<Vec<Hash>, Stop> {
    loop {
        sleep(SEAL_PAUSE).await;
        if context.node.catalogue.collect_number() > number {
            let held = pin(context, hashes.to_vec(), depth).await.map_err(pin_failed)?;
            if !held.missing.is_empty() {
                return Ok(held.missing);
            }
            number = held.collect_number;
        }
    }
}

/// Returns the chunks that the client has to send. If the commit was already applied under another leader, returns its result
/// instead: nothing has to be sent then, and a client that uploaded from a stream could not send it again.
async fn missing(
    context: &WriteContext,
    operation: v1::Operation,
    name: &str,
    missing: &[Hash],
) -> Result<Kind, Stop> {
    context.up_to_date().await?;
    match context.catalogue(move |catalogue| catalogue.outcome(&operation)).await? {
        Some(applied) => answer::of(Ok(applied), name),
        None => {
            Ok(Kind::Missing(v1::Missing { hashes: Hash::join(&missing[..missing.len().min(MAX_MISSING)]) }))
        }
    }
}

/// Returns the commit of a task, not yet sealed.
fn record(task: &v1::CommitWrite) -> v1::Commit {
    v1::Commit {
        name: task.name.clone(),
        condition: task.condition,
        size: task.size,
        blake3: task.blake3.clone(),
        chunks: task.chunks.clone(),
        depth: task.depth,
        attributes: task.attributes,
        object: task.object.clone(),
        lock: task.lock,
        revision: task.revision.clone(),
        ..Default::default()
    }
}

pub(super) fn pin_failed(error: PinError) -> Stop {
    match error {
        PinError::Chunks(error) => error.into(),
        PinError::List(..) => answer::invalid(error.to_string()),
    }
}

/// Waits until no change of membership is in progress.
async fn settled(context: &WriteContext, term: u64, deadline: Instant) -> Result<(View, Position), Stop> {
    let mut views = context.node.raft.view();
    loop {
        context.leads(term)?;
        let view = views.borrow_and_update().clone();
        if let Some(under) = view.membership_at {
            return Ok((view, under));
        }
        timeout_at(deadline, views.changed()).await.map_err(changing)?.map_err(|_| answer::not_leading())?;
    }
}

fn changing(_: Elapsed) -> Stop {
    answer::unavailable("a change of membership is under way")
}
