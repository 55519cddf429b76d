//! Makes people administrators, and ends that.

use gossamer_proto::level;
use gossamer_proto::v1::{self, Code, command::Kind, outcome};

use crate::lead::Lead;
use crate::lead::level::lacks;
use crate::lead::tasks::failed_change;
use crate::steal::answer::{Answer, definite};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::administrators::{Administrators, Refusal};

pub(super) async fn change(
    lead: &Lead,
    operation: v1::Operation,
    set: v1::SetAdministrator,
    term: u64,
) -> Answer {
    if let Some(answer) = lacks(lead, level::ADMINISTRATORS, "an administrator").await {
        return answer;
    }
    let command = v1::Command { operation: Some(operation), kind: Some(Kind::SetAdministrator(set.clone())) };
    match lead.node.proposer.propose(command, term).await {
        Ok(Applied::Configured) => Answer::Done(outcome::Kind::KeyChanged(v1::KeyChanged {})),
        Ok(Applied::Invalid) => {
            let access = lead.node.catalogue.access();
            match access.and_then(|access| Administrators(&access.clients).plan(&set).err()) {
                Some(refusal @ Refusal::NoPerson(_)) => definite(Code::Refused, refusal),
                Some(refusal) => definite(Code::NotFound, refusal),
                None => definite(Code::Condition, "another change of keys came at the same time; try again"),
            }
        }
        other => failed_change(other, &format!("the key {} was changed", set.name)),
    }
}
