//! Finds the operation in a task: the name under which a change is applied once, however often it is sent.

use crate::v1::Operation;
use crate::v1::task::Kind;

/// Returns the operation in a task. `None` if the task has none, for example because it changes nothing.
pub fn of(task: &mut Kind) -> Option<&mut Operation> {
    let operation = match task {
        Kind::Put(task) => &mut task.operation,
        Kind::CommitWrite(task) => &mut task.operation,
        Kind::Copy(task) => &mut task.operation,
        Kind::Delete(task) => &mut task.operation,
        Kind::ChangeRoots(task) => &mut task.operation,
        Kind::ChangeBackup(task) => &mut task.operation,
        Kind::Configure(task) => &mut task.operation,
        Kind::RemoveNode(task) => &mut task.operation,
        Kind::RenewToken(task) => &mut task.operation,
        Kind::ChangeKey(task) => &mut task.operation,
        Kind::ChangeSubscription(task) => &mut task.operation,
        Kind::ChangeHistory(task) => &mut task.operation,
        Kind::ChangeMount(task) => &mut task.operation,
        _ => return None,
    };
    operation.as_mut()
}
