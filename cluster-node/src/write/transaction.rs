//! `Transact`: checks the small files of a transaction, seals its large ones, and proposes all as one command.

use gossamer_proto::v1::{self, command, outcome::Kind};
use tokio::time::Instant;

use super::answer::{self, Stop};
use super::bring::Upload;
use super::{WriteContext, commit, put};

/// `transaction` is that of `task`, decoded and checked.
pub(super) async fn transact(
    context: &WriteContext,
    task: v1::Transact,
    transaction: v1::Transaction,
    term: u64,
    deadline: Instant,
) -> Result<Kind, Stop> {
    let operation = answer::check_operation(task.operation)?;
    if operation.mount != 0 {
        return Err(answer::invalid("a mount session cannot send a transaction"));
    }
    let mut inline_bytes = None;
    for change in &transaction.changes {
        if let Some(command::Kind::Put(put)) = &change.kind {
            put::check(put).map_err(|stop| stop.for_part(&put.name))?;
            *inline_bytes.get_or_insert(0) += put.data.len() as u64;
        }
    }
    context.leads(term)?;
    // Deletions and conditions work on a full disk, too.
    if let Some(bytes) = inline_bytes {
        put::claim_room(context, bytes, &operation).await?;
    }
    let command =
        v1::Command { operation: Some(operation), kind: Some(command::Kind::Transaction(transaction)) };
    let upload = Upload { id: &task.upload_id, originals: &[] };
    commit::seal_and_propose(context, command, upload, "the transaction", term, deadline).await
}
