//! Why a write ends early, and how its result is answered.

use gossamer_world::files;

use gossamer_proto::limits::{OBJECT_BYTES, TRANSACTION_RECORD_BYTES};
use gossamer_proto::name::{self, internal};
use gossamer_proto::v1::{self, Code, Failure, outcome::Kind};

use crate::raft::ProposeError;
use crate::steal::answer::{Answer, NO_AGREED_TIME, TOO_OLD, awaiting_move};
use crate::storage::catalogue::Applied;
use crate::storage::extents::{ChunkError, Purpose};
use crate::storage::kv::backend::BackendError;

/// How long a client waits before it asks again for room that is being freed, in milliseconds.
pub(super) const FREEING_RETRY_MS: u64 = 500;

/// Why a task ended early.
#[derive(Debug)]
pub(super) enum Stop {
    /// A definite failure or an unknown outcome, for the client.
    Failed(Failure),
    /// Nothing was proposed: see [`Answer::Refused`].
    Refused(Failure),
}

impl Stop {
    /// Names the part of a transaction that has failed.
    pub(super) fn for_part(mut self, name: &str) -> Self {
        let (Stop::Failed(failure) | Stop::Refused(failure)) = &mut self;
        failure.part = Some(Box::new(v1::FailedPart { name: name.to_owned() }));
        self
    }
}

impl From<Result<Kind, Stop>> for Answer {
    fn from(result: Result<Kind, Stop>) -> Self {
        match result {
            Ok(done) => Answer::Done(done),
            Err(Stop::Failed(failure)) => Answer::Done(Kind::Failure(failure)),
            Err(Stop::Refused(failure)) => Answer::Refused(failure),
        }
    }
}

impl From<ChunkError> for Stop {
    fn from(error: ChunkError) -> Self {
        stopped_by(chunks_failed(&error))
    }
}

impl From<BackendError> for Stop {
    fn from(error: BackendError) -> Self {
        failed(Failure::new(Code::Internal, error.to_string()))
    }
}

/// Converts an error of the chunk store.
pub(super) fn chunks_failed(error: &ChunkError) -> Failure {
    let code = match error {
        ChunkError::Freeing { .. } => {
            return Failure::new(Code::Full, error.to_string()).retry_after(FREEING_RETRY_MS);
        }
        ChunkError::NoSpace { .. } | ChunkError::FilledByUploads { .. } => Code::NoSpace,
        ChunkError::Io(error) if files::is_full(error) => Code::NoSpace,
        ChunkError::Corrupt(_) => Code::Corrupt,
        // This node is stopping or cannot write. The next leader may be able to.
        ChunkError::Failed(_) | ChunkError::DiskLeft | ChunkError::Io(_) => Code::Unavailable,
        ChunkError::Newer { .. } | ChunkError::Index(_) => Code::Internal,
    };
    Failure::new(code, error.to_string())
}

/// Ends a task because of a storage error. The task is given back if another node might succeed; otherwise the failure is final. Nothing
/// was proposed.
pub(super) fn stopped_by(failure: Failure) -> Stop {
    if failure.code() == Code::Unavailable { Stop::Refused(failure) } else { Stop::Failed(failure) }
}

/// Ends the task with a definite failure.
pub(super) fn failed(failure: Failure) -> Stop {
    Stop::Failed(failure)
}

/// Ends a task that can never succeed.
pub(super) fn invalid(why: impl Into<String>) -> Stop {
    failed(Failure::new(Code::Invalid, why))
}

/// Ends a task that cannot be done now. Nothing was proposed.
pub(super) fn unavailable(why: impl Into<String>) -> Stop {
    Stop::Refused(Failure::new(Code::Unavailable, why))
}

/// Ends the task because this node no longer leads.
pub(super) fn not_leading() -> Stop {
    unavailable("this node does not lead any more")
}

/// Refuses an invalid name of a file. It may be internal.
pub(super) fn check_name(name: &str) -> Result<(), Stop> {
    let checked = if internal::is_internal(name) { name::check_record(name) } else { name::check(name) };
    checked.map_err(|error| invalid(error.to_string()))
}

/// Refuses an invalid name of a file or folder. It may be internal.
pub(super) fn check_entry(name: &str) -> Result<(), Stop> {
    name::check_record(name).map_err(|error| invalid(error.to_string()))
}

/// Refuses the metadata of S3 clients if it is too long, because every listing reads it.
pub(super) fn check_object(object: &[u8]) -> Result<(), Stop> {
    if object.len() > OBJECT_BYTES {
        return Err(invalid(format!(
            "{} bytes of metadata; at most {OBJECT_BYTES} are allowed",
            object.len()
        )));
    }
    Ok(())
}

/// Refuses an operation without the id that distinguishes it from others.
pub(super) fn check_operation(operation: Option<v1::Operation>) -> Result<v1::Operation, Stop> {
    match operation {
        Some(operation) if operation.session.len() == 16 => Ok(operation),
        Some(_) => Err(invalid("a session has 16 bytes")),
        None => Err(invalid("a write needs an operation: session, sequence, known index")),
    }
}

/// Returns the purpose for which the content of an operation is stored.
pub(super) fn find_purpose(operation: &v1::Operation) -> Purpose {
    Purpose::of_upload(operation.is_reserved && operation.mount != 0)
}

/// Converts the result of a proposed command for the client.
pub(super) fn of(applied: Result<Applied, ProposeError>, name: &str) -> Result<Kind, Stop> {
    let name = internal::owner(name);
    let definite = |code, why: String| Err(failed(Failure::new(code, why)));
    match applied {
        Ok(Applied::Written { version, modified_ms }) => {
            Ok(Kind::Written(v1::Written { version, modified_ms, version_id: None }))
        }
        Ok(Applied::Removed { version }) => Ok(Kind::Deleted(v1::Deleted { version, marker: None })),
        Ok(Applied::VersionWritten { version, modified_ms, id }) => {
            Ok(Kind::Written(v1::Written { version, modified_ms, version_id: Some(id.into()) }))
        }
        Ok(Applied::MarkerAdded { version, id }) => {
            Ok(Kind::Deleted(v1::Deleted { version, marker: Some(id.into()) }))
        }
        Ok(Applied::Transacted { version, modified_ms, version_id }) => {
            Ok(Kind::Written(v1::Written { version, modified_ms, version_id: version_id.map(Into::into) }))
        }
        Ok(Applied::PartRefused(part)) => {
            of(Ok(part.cause), &part.name).map_err(|stop| stop.for_part(&part.name))
        }
        Ok(Applied::TooLarge) => definite(
            Code::Invalid,
            format!(
                "the records of the files that it replaces or deletes take more than {TRANSACTION_RECORD_BYTES} bytes; split it"
            ),
        ),
        Ok(Applied::Refused(refusal)) => Err(failed(refusal.into())),
        Ok(Applied::MountRefused(refused)) => Err(failed((*refused).into())),
        Ok(Applied::AwaitsMove { stepped_at }) => Err(failed(awaiting_move(stepped_at))),
        Ok(Applied::Moving { stepped_at }) => {
            let why = format!("{name} is being moved, and the cluster will finish the move automatically");
            Err(failed(Failure { move_stepped_at: stepped_at, ..Failure::new(Code::Unknown, why) }))
        }
        Ok(Applied::NoAgreedTime) => definite(Code::Unavailable, NO_AGREED_TIME.to_owned()),
        Ok(Applied::Condition { found }) => definite(Code::Condition, condition(name, found)),
        Ok(Applied::NotFound) => definite(Code::NotFound, format!("there is no file {name}")),
        Ok(Applied::Denied) => definite(
            Code::Refused,
            format!(
                "the right to write {name} was revoked while the request was in progress, or the write would make it public, which \
                requires --own"
            ),
        ),
        Ok(Applied::LinkFull) => definite(Code::NoSpace, "the link has reached its limit".to_owned()),
        Ok(Applied::OverQuota(limit)) => definite(Code::NoSpace, limit.explain(name)),
        Ok(Applied::TooOld) => definite(Code::Expired, TOO_OLD.to_owned()),
        Ok(Applied::Invalid) => definite(Code::Invalid, format!("the write of {name} is invalid")),
        Ok(other) => definite(Code::Internal, format!("a write of {name} was applied as {other:?}")),
        Err(ProposeError::NotLeader { .. }) => Err(not_leading()),
        Err(error @ (ProposeError::Refused(_) | ProposeError::Stopped(_))) => {
            Err(unavailable(error.to_string()))
        }
        Err(error @ ProposeError::Later(_)) => definite(Code::Invalid, error.to_string()),
        Err(error @ ProposeError::Unknown(_)) => {
            definite(Code::Unknown, format!("whether {name} was written is unknown: {error}"))
        }
    }
}

/// Explains why a condition does not hold.
pub(super) fn condition(name: &str, found: Option<u64>) -> String {
    let name = internal::owner(name);
    match found {
        Some(version) => format!("{name} exists in version {version}"),
        None => format!("{name} does not exist"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node stops when its disk has failed. The client must therefore try again with the next leader.
    #[test]
    fn failed_storage_is_not_definite() {
        let failure = chunks_failed(&ChunkError::Failed("an fdatasync failed".to_owned()));
        assert_eq!(failure.code(), Code::Unavailable);
    }
}
