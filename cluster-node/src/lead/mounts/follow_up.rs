//! Adds a lookup to the answer to a mount's change, so that the mount needs no second request to learn what has changed (ADR 170).
//!
//! # Invariants
//! - The lookup needs no read barrier. This node has applied the change, which entered the log after the mount had sent it, and so after
//!   everything that was acknowledged by then.
//! - It is judged like a `LookUp` of the same requester. If it fails, the change is answered without it.

use gossamer_proto::rights::GUESTS;
use gossamer_proto::v1::{self, outcome, task};

use crate::lead::Lead;
use crate::steal::answer::Answer;

/// Returns what the task of a mount wants looked up after its change.
pub(in crate::lead) fn find_question(task: &task::Kind) -> Option<&v1::FollowUp> {
    let (operation, follow_up) = match task {
        task::Kind::Delete(delete) => (&delete.operation, &delete.follow_up),
        task::Kind::Copy(copy) => (&copy.operation, &copy.follow_up),
        task::Kind::ChangeMount(change) => (&change.operation, &change.follow_up),
        _ => return None,
    };
    follow_up.as_deref().filter(|_| operation.as_ref().is_some_and(|operation| operation.mount != 0))
}

/// Adds the lookup to the answer, if the change was made.
pub(in crate::lead) async fn add_to(lead: &Lead, answer: Answer, question: &v1::FollowUp, by: u64) -> Answer {
    let version = match &answer {
        // Queue servers refuse the lookups of guests, but pass their changes on.
        _ if by == GUESTS => return answer,
        Answer::Done(outcome::Kind::Written(written)) => written.version,
        Answer::Done(outcome::Kind::Deleted(deleted)) => deleted.version,
        _ => return answer,
    };
    let v1::FollowUp { name, folder, since } = question.clone();
    let look_up = v1::LookUp { name, folder, since, knows_quotas: true, ..Default::default() };
    let reads = lead.reads.clone();
    match lead.node.world.blocking.run(move || reads.judge_and_look_up(by, look_up)).await {
        Answer::Done(outcome::Kind::LookedUp(found)) => {
            Answer::Done(outcome::Kind::FollowedUp(Box::new(v1::FollowedUp { version, found: Some(*found) })))
        }
        _ => answer,
    }
}
