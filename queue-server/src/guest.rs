//! The requester: a member, a guest, or a person or program with a key. Guests are clients of other clusters. They may use files, but may
//! not manage the cluster.

use gossamer_proto::listener::Origin;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::task::TaskError;
use gossamer_proto::v1::{Code, Failure, task};

/// Returns the requester, as defined in [`rights`](gossamer_proto::rights).
pub(crate) fn requester<T>(request: &tonic::Request<T>) -> u64 {
    request.extensions().get::<Origin>().map_or(MEMBER, |origin| origin.by)
}

/// Refuses tasks that guests may not submit. A queue server does not decode the tasks of clients that may do everything.
pub(crate) fn check(task: &[u8]) -> Result<(), Failure> {
    use task::Kind::{
        ChangeBackup, ChangeHistory, ChangeKey, ChangeMount, ChangeRoots, ChangeSubscription, CommitWrite,
        Configure, Copy, Delete, DrainNode, Join, List, ListLost, LookUp, Mark, OpenWrite, Ping, Put,
        PutMany, Read, ReadBackups, ReadHistory, ReadKeys, ReadLogins, ReadMany, ReadMounts, ReadNeighbours,
        ReadNotes, ReadPast, ReadPublished, ReadQueueServers, ReadRoots, ReadSettings, ReadSubscriptions,
        RemoveNode, RenewMount, RenewToken, SendFile, Serve, Watch,
    };
    let decoded = gossamer_proto::task::decode(task);
    if let Err(error @ TaskError::TooLong(_)) = decoded {
        return Err(Failure::new(Code::Invalid, error.to_string()));
    }
    match decoded.ok() {
        Some(OpenWrite(_) | Put(_) | PutMany(_) | CommitWrite(_) | Delete(_) | Copy(_)) => Ok(()),
        Some(Read(_) | ReadMany(_) | Serve(_) | List(_) | Watch(_) | Ping(_) | SendFile(_)) => Ok(()),
        Some(ReadSubscriptions(_)) => Ok(()),
        Some(Mark(_) | Join(_) | Configure(_) | RemoveNode(_) | RenewToken(_) | ChangeSubscription(_))
        | Some(ReadSettings(_) | ReadNeighbours(_) | ChangeKey(_) | ReadKeys(_) | ReadNotes(_))
        | Some(
            ReadLogins(_) | ReadPublished(_) | ReadQueueServers(_) | ReadRoots(_) | DrainNode(_)
            | ChangeRoots(_),
        )
        | Some(ChangeHistory(_) | ReadPast(_) | ReadHistory(_) | ListLost(_))
        | Some(ChangeBackup(_) | ReadBackups(_))
        | Some(ChangeMount(_) | RenewMount(_) | ReadMounts(_) | LookUp(_))
        | None => Err(Failure::new(
            Code::Refused,
            "this is not for guests; ask for it with the cluster's own token",
        )),
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::limits::TASK_BYTES;
    use gossamer_proto::v1::{self, Task};
    use prost::Message;

    use super::*;

    /// Guests may use files but not manage the cluster. Invalid tasks are refused, too.
    #[test]
    fn what_guests_may() {
        let refused = |kind: task::Kind| check(&Task { kind: Some(kind) }.encode_to_vec()).is_err();
        assert!(
            !refused(task::Kind::Read(v1::Read::default())) && !refused(task::Kind::Put(v1::Put::default()))
        );
        assert!(refused(task::Kind::Join(v1::Join::default())));
        assert!(refused(task::Kind::Configure(v1::Configure::default())));
        assert!(refused(task::Kind::RemoveNode(v1::RemoveNode::default())));
        assert!(refused(task::Kind::RenewToken(v1::RenewToken::default())));
        assert!(refused(task::Kind::ReadNeighbours(v1::ReadNeighbours {})), "it has tokens of guests in it");
        assert!(check(&[]).is_err() && check(b"\xff").is_err());
        assert_eq!(check(&vec![0; TASK_BYTES + 1]).unwrap_err().code(), Code::Invalid);
    }
}
