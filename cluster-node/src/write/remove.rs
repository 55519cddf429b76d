//! `Delete`: proposes one record. This works on a full disk, too.

use gossamer_proto::level;
use gossamer_proto::v1::{self, command, outcome::Kind};

use super::WriteContext;
use super::answer::{self, Stop};

/// Checks the task and proposes it.
pub(super) async fn remove(context: &WriteContext, task: v1::Delete, term: u64) -> Result<Kind, Stop> {
    answer::check_entry(&task.name)?;
    let operation = answer::check_operation(task.operation)?;
    context.leads(term)?;
    let mut remove = v1::Remove { name: task.name.clone(), condition: task.condition, ..Default::default() };
    if context.node.catalogue.level() >= level::HISTORY {
        (remove.marks_missing, remove.if_object) = (task.marks_missing, task.if_object);
    }
    let command = v1::Command { operation: Some(operation), kind: Some(command::Kind::Remove(remove)) };
    answer::of(context.node.proposer.propose(command, term).await, &task.name)
}
