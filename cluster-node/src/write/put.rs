//! `Put`: writes a small file or a folder, whose content is part of the log entry.

use gossamer_proto::hash::Hash;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::name;
use gossamer_proto::v1::{self, Code, Failure, command, outcome::Kind};

use super::WriteContext;
use super::answer::{self, Stop};

/// Checks the task and proposes it.
pub(super) async fn put(context: &WriteContext, task: v1::Put, term: u64) -> Result<Kind, Stop> {
    let put = v1::PutSmall {
        name: task.name,
        condition: task.condition,
        data: task.data,
        blake3: task.blake3,
        attributes: task.attributes,
        object: task.object,
        lock: task.lock,
        revision: task.revision,
    };
    let operation = answer::check_operation(task.operation)?;
    check(&put)?;
    context.leads(term)?;
    claim_room(context, put.data.len() as u64, &operation).await?;
    let _open = context.node.proposer.unpaused().await;
    let name = put.name.clone();
    let command = v1::Command { operation: Some(operation), kind: Some(command::Kind::Put(put)) };
    answer::of(context.node.proposer.propose(command, term).await, &name)
}

/// Checks name, metadata and content.
pub(super) fn check(put: &v1::PutSmall) -> Result<(), Stop> {
    name::check_content(&put.name, put.data.len()).map_err(|error| answer::invalid(error.to_string()))?;
    if let Some(link) = put.revision.as_ref().map(|it| &it.hard_link).filter(|link| !link.is_empty()) {
        name::check_entry(link).map_err(|error| answer::invalid(error.to_string()))?;
    }
    answer::check_object(&put.object)?;
    if put.data.len() > INLINE_BYTES {
        let why =
            format!("{} bytes are too many for a put; over {INLINE_BYTES} open a write", put.data.len());
        return Err(answer::invalid(why));
    }
    if Hash::of(&put.data).as_bytes()[..] != put.blake3[..] {
        let why =
            format!("the bytes of {} do not match the hash sent with them", name::internal::owner(&put.name));
        return Err(answer::failed(Failure::new(Code::Corrupt, why)));
    }
    Ok(())
}

/// Apply must not fail, so it may use the reserve. Writes by clients are therefore refused here if they would need it, unless a mount has
/// accepted them.
pub(super) async fn claim_room(
    context: &WriteContext,
    bytes: u64,
    operation: &v1::Operation,
) -> Result<(), Stop> {
    let purpose = answer::find_purpose(operation);
    if !context.node.chunks.space.has_room_now(bytes, purpose)
        && let Err(refusal) = context.chunks(move |chunks| chunks.space.claim(bytes, purpose)).await
    {
        return Err(context.without_room(bytes, refusal.into()).await);
    }
    Ok(())
}
