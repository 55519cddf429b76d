//! Adds groups, and changes their members.

use gossamer_proto::level;
use gossamer_proto::v1::{self, Code, command::Kind, outcome};

use crate::lead::Lead;
use crate::lead::level::lacks;
use crate::lead::tasks::failed_change;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::key_groups::{Groups, Refusal};

pub(super) async fn change(
    lead: &Lead,
    operation: v1::Operation,
    change: v1::ChangeGroup,
    term: u64,
) -> Answer {
    if let Some(answer) = lacks(lead, level::GROUPS, "a group").await {
        return answer;
    }
    let command = v1::Command { operation: Some(operation), kind: Some(Kind::ChangeGroup(change.clone())) };
    match lead.node.proposer.propose(command, term).await {
        Ok(Applied::Configured) => Answer::Done(outcome::Kind::KeyChanged(v1::KeyChanged {})),
        Ok(Applied::Denied) => definite(Code::Refused, "the right to do this was just revoked"),
        Ok(Applied::SealAgain) => unavailable("another key was added a moment ago"),
        Ok(Applied::Invalid) => {
            match lead.node.catalogue.access().and_then(|access| Groups(&access.clients).plan(&change).err())
            {
                Some(refusal) => refuse(&refusal),
                None => definite(Code::Condition, "another change of keys came at the same time; try again"),
            }
        }
        other => failed_change(other, &format!("the group {} was changed", change.name)),
    }
}

/// Returns the refusal of a new key that cannot begin in the groups that it names.
pub(super) fn refuse_first(lead: &Lead, asked: &Kind) -> Option<Answer> {
    let Kind::AddKey(add) = asked else { return None };
    let access = lead.node.catalogue.access()?;
    Groups(&access.clients).plan_first(add).err().map(|refusal| refuse(&refusal))
}

fn refuse(refusal: &Refusal) -> Answer {
    use Refusal::*;
    let code = match refusal {
        NoGroup(_) | NoKey(_) | NoMember { .. } => Code::NotFound,
        Exists(_) => Code::Condition,
        Mapped { .. } => Code::Refused,
        Name(_) | Claim | CannotJoin(_) | TooManyGroups(_) | MemberCount | Full | Malformed => Code::Invalid,
    };
    definite(code, refusal)
}
