//! `OpenWrite`: issues a ticket to upload the chunks of a file to this node, and returns which chunks need not be sent.

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{CHUNK_BYTES, FILE_BYTES, HAVE_HASHES};
use gossamer_proto::size;
use gossamer_proto::v1::{self, Code, Failure, condition, outcome::Kind};

use super::WriteContext;
use super::answer::{self, Stop};
use super::bring;
use crate::data;
use crate::data::ticket::Grant;
use crate::storage::catalogue::quotas::Quotas;
use crate::storage::extents::Purpose;

/// Checks the task and issues a ticket. Proposes nothing.
pub(super) async fn open(
    context: &WriteContext,
    task: v1::OpenWrite,
    by: u64,
    term: u64,
) -> Result<Kind, Stop> {
    answer::check_name(&task.name)?;
    let upload_id =
        task.upload_id[..].try_into().map_err(|_| answer::invalid("an upload id has 16 bytes"))?;
    if task.length.is_some_and(|length| length > FILE_BYTES) {
        return Err(answer::invalid(format!("a file may have at most {FILE_BYTES} bytes")));
    }
    if task.known.len() > HAVE_HASHES * Hash::BYTES {
        return Err(answer::invalid(format!("at most {HAVE_HASHES} hashes may be asked for at once")));
    }
    let known = Hash::list(&task.known).map_err(|error| answer::invalid(error.to_string()))?;
    context.leads(term)?;
    if context.node.spread.provision.is_arbiter && !context.node.spread.others_wait_for_content() {
        return Err(answer::unavailable(
            "an arbiter leads, and accepts no uploads; two nodes for data have to join or catch up, or it has to be started with \
             --no-arbiter",
        ));
    }
    if let Some(condition) = task.condition.and_then(|condition| condition.kind) {
        may_hold(context, task.name.clone(), condition).await?;
    }
    let is_reserved = task.is_reserved && context.node.catalogue.mounts().all().any(|mount| mount.by == by);
    // No quota refuses what a mount has accepted.
    let has_quota = !is_reserved && Quotas(&context.node.catalogue).applies_to(&task.name);
    let least_size = task.least_size.max(task.length.unwrap_or(0));
    if has_quota && least_size > 0 {
        Box::pin(may_fit_quota(context, &task.name, least_size, task.others_size)).await?;
    }
    let (tickets, has_to_bring) = (context.node.tickets.clone(), bring::must_send_chunks(context, by));
    let may_know = move |hash: &Hash| !has_to_bring || tickets.was_sent(by, upload_id, hash);
    let held = context.chunks(move |chunks| data::Held::look(chunks, known, may_know)).await?;
    let held = held.answer(&context.node.holders).await;
    let here = held.iter().map(|held| u64::from(*held)).sum::<u64>() * CHUNK_BYTES as u64;
    let to_come = task.length.unwrap_or(CHUNK_BYTES as u64).saturating_sub(here);
    if !is_reserved {
        Box::pin(context.node.spread.admit(task.length.map_or(0, |_| to_come)))
            .await
            .map_err(answer::failed)?;
        // With parity, the leader stores only its own piece of each chunk.
        let own_bytes = to_come.div_ceil(context.node.catalogue.placement().scheme().data_pieces() as u64);
        if let Err(refusal) = has_space(context, own_bytes).await {
            return Err(context.without_room(own_bytes, refusal).await);
        }
    }
    let grant = if has_to_bring { Grant::Bring { upload_id, key: by } } else { Grant::Upload { upload_id } };
    Ok(Kind::Opened(v1::Opened {
        ticket: context.node.tickets.issue_for(&grant, Purpose::of_upload(is_reserved)),
        data_addr: context.node.own_address.data(),
        chunk_bytes: CHUNK_BYTES as u32,
        held,
        has_quota,
    }))
}

/// Checks the condition early, which saves the client an upload that would fail. Apply makes the final decision.
async fn may_hold(context: &WriteContext, name: String, condition: condition::Kind) -> Result<(), Stop> {
    let holds = |found: Option<u64>| match condition {
        condition::Kind::IfAbsent(absent) => !absent || found.is_none(),
        condition::Kind::IfVersion(version) => found == Some(version),
    };
    if holds(version(context, &name).await?) {
        return Ok(());
    }
    // Only acknowledged state may cause a refusal, because the client treats the refusal as final.
    context.up_to_date().await?;
    let found = version(context, &name).await?;
    if holds(found) {
        return Ok(());
    }
    Err(answer::failed(Failure::new(Code::Condition, answer::condition(&name, found))))
}

/// Saves the client an upload for which its bucket has no room, in the same way. It precedes the check of the disk, for which undo may give
/// way.
async fn may_fit_quota(
    context: &WriteContext,
    name: &str,
    length: u64,
    others_size: Option<u64>,
) -> Result<(), Stop> {
    let foresee = || {
        let name = name.to_owned();
        context.catalogue(move |catalogue| match others_size {
            Some(others) => {
                Quotas(catalogue).foresee_refusal_of_transaction(&name, length.saturating_add(others))
            }
            None => Quotas(catalogue).foresee_refusal(&name, length),
        })
    };
    if foresee().await?.is_none() {
        return Ok(());
    }
    context.up_to_date().await?;
    foresee()
        .await?
        .map_or(Ok(()), |limit| Err(answer::failed(Failure::new(Code::NoSpace, limit.explain(name)))))
}

async fn version(context: &WriteContext, name: &str) -> Result<Option<u64>, Stop> {
    let name = name.to_owned();
    let file = context.catalogue(move |catalogue| catalogue.file(&name)).await?;
    Ok(file.map(|record| record.version))
}

/// Refuses an upload early that would fill the disk. The final check is made when chunks are stored.
async fn has_space(context: &WriteContext, to_come: u64) -> Result<(), Stop> {
    let reserve = context.node.chunks.space.min_free();
    let is_enough = |free: u64| free.saturating_sub(reserve) >= to_come;
    // Only the file system itself may cause a refusal, because space may have been freed a moment ago.
    if context.node.chunks.space.free_now().is_some_and(is_enough) {
        return Ok(());
    }
    context.chunks(move |chunks| chunks.space.would_fit(to_come)).await.map_err(|error| {
        let mut failure = answer::chunks_failed(&error);
        if failure.code() == Code::NoSpace {
            failure.message = format!("{} are needed on the leader, where {error}", size::bytes(to_come));
        }
        answer::stopped_by(failure)
    })
}
