//! Decodes the task of a client within a bound on its memory. `table.rs` declares each kind of task.

mod table;

use bytes::Buf;
use prost::Message;
use prost::encoding::{WireType, decode_key, decode_varint};
pub use table::{Audience, Availability, Need, Terms};

use crate::limits::{TASK_BYTES, TRANSACTION_BYTES};
use crate::v1::{Task, task};

/// Why a task cannot be performed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum TaskError {
    /// The task is longer than any valid one.
    #[error("the task has {0} bytes; at most {TASK_BYTES} are allowed")]
    TooLong(usize),
    /// The task is damaged, or comes from a later version.
    #[error("this node cannot read the task")]
    Unreadable,
}

/// Longest encoded `RenewMount`.
const RENEWAL_BYTES: usize = 5 << 10;
/// Longest encoded `ReportSmb`.
const SMB_REPORT_BYTES: usize = 20 << 10;
/// Longest encoded `Transact`, which has an operation and an id beside its transaction.
const TRANSACT_BYTES: usize = TRANSACTION_BYTES + (1 << 10);
/// The number of `transact` in `Task`.
const TRANSACT_FIELD: u32 = 470;

/// Checks the length first, because a list of empty names takes twelve times its bytes once it is decoded.
pub fn decode(task: impl Buf) -> Result<task::Kind, TaskError> {
    let is_transaction =
        || task.remaining() <= TRANSACT_BYTES && is_only_transact(task.chunk(), task.remaining());
    if task.remaining() > TASK_BYTES && !is_transaction() {
        return Err(TaskError::TooLong(task.remaining()));
    }
    Task::decode(task).ok().and_then(|task| task.kind).ok_or(TaskError::Unreadable)
}

/// Whether a task of `length` bytes that begins with `head` has no other field than a `Transact`, which has no lists.
fn is_only_transact(head: &[u8], length: usize) -> bool {
    let mut rest = head;
    let is_transact = matches!(decode_key(&mut rest), Ok((TRANSACT_FIELD, WireType::LengthDelimited)));
    is_transact
        && decode_varint(&mut rest).is_ok_and(|own| own == (length - (head.len() - rest.len())) as u64)
}

/// Whether an encoded task is a `Put`, a `CommitWrite`, a `PutMany` or a `Transact`. Reads only the number of its field.
pub fn stores_file(mut task: &[u8]) -> bool {
    matches!(decode_key(&mut task), Ok((2 | 3 | 26 | TRANSACT_FIELD, _)))
}

/// Whether an encoded task is a `RenewMount` or a `ReportSmb`, and nothing else.
pub fn renews_mount(task: &[u8]) -> bool {
    let is_report = matches!(decode_key(&mut &*task), Ok((90, _)));
    let max_bytes = if is_report { SMB_REPORT_BYTES } else { RENEWAL_BYTES };
    task.len() <= max_bytes
        && matches!(decode(task), Ok(task::Kind::RenewMount(_) | task::Kind::ReportSmb(_)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{INLINE_BYTES, NAME_BYTES, OBJECT_BYTES};
    use crate::v1;

    /// The numbers in [`stores_file`] are those of the protocol.
    #[test]
    fn storing_tasks() {
        let stores = |kind| stores_file(&Task { kind: Some(kind) }.encode_to_vec());
        assert!(
            stores(task::Kind::Put(v1::Put::default()))
                && stores(task::Kind::PutMany(v1::PutMany::default()))
        );
        assert!(stores(task::Kind::CommitWrite(v1::CommitWrite::default())));
        assert!(!stores(task::Kind::OpenWrite(v1::OpenWrite::default())) && !stores_file(&[]));
        let conflict = Some(v1::ByteLock { start: u64::MAX, end: u64::MAX, is_exclusive: true });
        let answer = Some(v1::LockAnswer { conflict, number: u64::MAX });
        let renewal = Task {
            kind: Some(task::Kind::RenewMount(v1::RenewMount {
                session: u64::MAX,
                answer,
                ..Default::default()
            })),
        };
        assert!(renews_mount(&renewal.encode_to_vec()) && !renews_mount(&[]));
    }

    /// The longest report of an SMB service passes a full queue, as a renewal does.
    #[test]
    fn reports_renew() {
        let cause = gossamer_world::alerts::one_line(&"😀".repeat(9999));
        let incident = v1::SmbIncident { kind: 1, person: "😀".repeat(64), cause: cause.clone() };
        let incidents = vec![incident; crate::report::smb::MAX_INCIDENTS];
        let last_failure = cause.clone();
        let machine = Some(v1::SmbMachine {
            node: u64::MAX,
            obstacle: 1,
            cause,
            incidents,
            failures: u32::MAX,
            last_failure,
        });
        let report = task::Kind::ReportSmb(v1::ReportSmb { machine, process: 1, session: 1 });
        assert!(renews_mount(&Task { kind: Some(report) }.encode_to_vec()));
    }

    /// The largest put is decoded, and a long list is refused by its length.
    #[test]
    fn bounded() {
        let encoded = |kind| Task { kind: Some(kind) }.encode_to_vec();
        let (data, object) = (vec![0; INLINE_BYTES].into(), vec![0; OBJECT_BYTES].into());
        let put =
            task::Kind::Put(v1::Put { name: "n".repeat(NAME_BYTES), data, object, ..Default::default() });
        assert_eq!(decode(&encoded(put.clone())[..]), Ok(put));
        let list = encoded(task::Kind::ReadMany(v1::ReadMany { names: vec![String::new(); TASK_BYTES / 2] }));
        assert_eq!(decode(&list[..]), Err(TaskError::TooLong(list.len())));
        assert_eq!(decode(&b"\xff"[..]), Err(TaskError::Unreadable));
        let transaction = vec![0; TRANSACTION_BYTES].into();
        let transact = task::Kind::Transact(v1::Transact { transaction, ..Default::default() });
        assert!(decode(&encoded(transact.clone())[..]) == Ok(transact));
        let hidden = [encoded(task::Kind::Transact(v1::Transact::default())), list].concat();
        assert_eq!(decode(&hidden[..]), Err(TaskError::TooLong(hidden.len())));
    }
}
