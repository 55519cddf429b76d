//! `Copy`: proposes one record and transfers no chunks.

use gossamer_proto::v1::{self, Code, Failure, command, outcome::Kind};
use gossamer_proto::{level, name};

use super::WriteContext;
use super::answer::{self, Stop};
use crate::storage::catalogue::Applied;

/// Checks the task and proposes it.
pub(super) async fn copy(context: &WriteContext, task: v1::Copy, term: u64) -> Result<Kind, Stop> {
    let v1::Copy { condition, remove, from_version, .. } = task;
    let check = if from_version == 0 { name::Rules::check_copy } else { name::Rules::check_restore };
    check(&level::newest().names, &task.from, &task.to)
        .map_err(|error| answer::invalid(error.to_string()))?;
    let operation = answer::check_operation(task.operation)?;
    context.leads(term)?;
    let _open = context.node.proposer.unpaused().await;
    let (from, to) = (task.from.clone(), task.to.clone());
    let copy = v1::CopyFile { from: task.from, to: task.to, condition, remove, from_version };
    let command = v1::Command { operation: Some(operation), kind: Some(command::Kind::CopyFile(copy)) };
    match context.node.proposer.propose(command, term).await {
        Ok(Applied::NotFound) => {
            Err(answer::failed(Failure::new(Code::NotFound, format!("there is no file {from}"))))
        }
        applied => answer::of(applied, &to),
    }
}
