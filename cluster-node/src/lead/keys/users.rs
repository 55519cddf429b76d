//! Changes users, their policies, and access keys.

use gossamer_proto::level;
use gossamer_proto::v1::user_change::Kind as UserKind;
use gossamer_proto::v1::{self, Code, command::Kind, outcome};

use crate::lead::Lead;
use crate::lead::level::lacks;
use crate::lead::tasks::failed_change;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::users::{Refusal, Users};

pub(super) async fn change(
    lead: &Lead,
    operation: v1::Operation,
    change: Box<v1::UserChange>,
    term: u64,
) -> Answer {
    if matches!(change.kind, Some(UserKind::ChangeGroup(_) | UserKind::BindGroup(_)))
        && let Some(answer) = lacks(lead, level::GROUPS, "a group").await
    {
        return answer;
    }
    let command = v1::Command { operation: Some(operation), kind: Some(Kind::Users(change.clone())) };
    match lead.node.proposer.propose(command, term).await {
        Ok(Applied::Configured) => Answer::Done(outcome::Kind::KeyChanged(v1::KeyChanged {})),
        Ok(Applied::Denied) => definite(Code::Refused, "the right to do this was just revoked"),
        Ok(Applied::SealAgain) => unavailable("another key was added a moment ago"),
        Ok(Applied::Invalid) => {
            match lead.node.catalogue.access().and_then(|access| Users(&access.clients).plan(&change).err()) {
                Some(refusal) => definite(classify(&refusal), refusal.to_string()),
                None => definite(Code::Condition, "another change of users came at the same time; try again"),
            }
        }
        other => failed_change(other, "a user or policy was changed"),
    }
}

fn classify(refusal: &Refusal) -> Code {
    use Refusal::*;
    match refusal {
        NoUser(_) | NoGroup(_) | NoPolicy(_) | NoAccessKey(_) => Code::NotFound,
        IdTaken(_) | NameTaken(_) | PolicyInUse(_) | PolicyOfGroup(_) | GroupInUse(_) => Code::Condition,
        Canned(_) | Id | Secret | PolicyName | Length | Attached | Members | Full | Malformed => {
            Code::Invalid
        }
    }
}
