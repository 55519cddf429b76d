//! Changes, lists and tests the receivers of alerts. Sending is not the leader's work: [`crate::alerts`].

use std::sync::Arc;
use std::time::Duration;

use gossamer_proto::alert::{MAX_MUTED, MAX_RECEIVERS};
use gossamer_proto::level;
use gossamer_proto::limits::RPC;
use gossamer_proto::v1::alert_change::Kind;
use gossamer_proto::v1::{self, Code, command, outcome};
use tokio::time::Instant;

use super::Lead;
use super::level::lacks;
use super::tasks::failed_change;
use crate::alerts::{complete_receiver, test_receiver};
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Applied;
use crate::storage::catalogue::access::Access;

/// A test ends this long before its client stops waiting, and would ask for another one.
const ANSWER_MARGIN: Duration = Duration::from_secs(1);

/// Proposes the change, and answers with the list.
pub(super) async fn change(lead: &Lead, task: v1::ChangeAlerts, term: u64) -> Answer {
    let operation = task.operation.filter(|operation| operation.session.len() == 16);
    let Some(mut kind) = task.change.and_then(|change| change.kind).filter(|_| operation.is_some()) else {
        return definite(Code::Invalid, "a change needs an operation with a session of 16 bytes");
    };
    if matches!(&kind, Kind::Add(receiver) if receiver.user.is_empty() && !receiver.password.is_empty())
        && let Some(answer) = lacks(lead, level::ALERT_TOKENS, "an access token").await
    {
        return answer;
    }
    if let Kind::Replace(receiver) = &mut kind
        && let Err(answer) = Box::pin(fill_edit(lead, receiver)).await
    {
        return *answer;
    }
    if let Kind::Add(receiver) | Kind::Replace(receiver) = &mut kind
        && let Err(why) = complete_receiver(&lead.node, receiver).await
    {
        return definite(Code::Invalid, why);
    }
    let change = v1::AlertChange { kind: Some(kind.clone()) };
    let command = v1::Command { operation, kind: Some(command::Kind::Alerts(change)) };
    match (lead.node.proposer.propose(command, term).await, kind) {
        (Ok(Applied::Configured), _) => list(lead).await,
        (Ok(Applied::Condition { .. }), Kind::Add(receiver)) => {
            definite(Code::Condition, format!("there is a receiver {} already", receiver.name))
        }
        (Ok(Applied::Condition { .. } | Applied::NotFound), Kind::Replace(receiver)) => {
            definite(Code::Condition, format!("the receiver {} was just changed or removed", receiver.name))
        }
        (Ok(Applied::Invalid), Kind::Add(_)) => {
            definite(Code::Invalid, format!("a cluster has at most {MAX_RECEIVERS} receivers"))
        }
        (Ok(Applied::Invalid), _) => {
            definite(Code::Invalid, format!("at most {MAX_MUTED} warnings can be muted"))
        }
        (Ok(Applied::NotFound), Kind::Remove(name)) => refuse_unknown(&name),
        (Ok(Applied::NotFound), _) => definite(Code::NotFound, "this warning is not muted"),
        (Ok(Applied::Denied), _) => definite(Code::Refused, "the right to do this was just revoked"),
        (other, _) => failed_change(other, "the alerts were changed"),
    }
}

/// Adds what an edit keeps of the stored receiver.
async fn fill_edit(lead: &Lead, edit: &mut v1::AlertReceiver) -> Result<(), Box<Answer>> {
    if let Some(answer) = lacks(lead, level::RECEIVER_EDITS, "editing a receiver").await {
        return Err(Box::new(answer));
    }
    let access = read_access(lead).await?;
    let stored = access.alerts.receiver(&edit.name).ok_or_else(|| refuse_unknown(&edit.name))?;
    edit.fill_from(stored);
    Ok(())
}

/// Answers with all that may be shown.
pub(super) async fn list(lead: &Lead) -> Answer {
    let access = match read_access(lead).await {
        Ok(access) => access,
        Err(answer) => return *answer,
    };
    let describe = |receiver: &v1::AlertReceiver| {
        let v1::AlertReceiver { name, kind, host, number, .. } = receiver.without_secrets();
        v1::ListedReceiver { name, kind, host, problem: lead.node.alerts.problem(number) }
    };
    Answer::Done(outcome::Kind::Alerts(v1::AlertList {
        receivers: access.alerts.receivers.iter().map(describe).collect(),
        muted: access.alerts.muted.clone(),
        is_paused: access.backups.is_expiry_paused(),
        sent: lead.node.alerts.list_sent(),
    }))
}

/// Sends a test from this node.
pub(super) async fn test(lead: &Lead, task: v1::TestReceiver, deadline: Instant) -> Answer {
    let access = match read_access(lead).await {
        Ok(access) => access,
        Err(answer) => return *answer,
    };
    let Some(receiver) = access.alerts.receiver(&task.name) else { return refuse_unknown(&task.name) };
    let limit = deadline.saturating_duration_since(Instant::now()).saturating_sub(ANSWER_MARGIN);
    if limit < ANSWER_MARGIN {
        return definite(Code::Invalid, "the time limit is too short for a test");
    }
    let problem = test_receiver(&lead.node, receiver, limit).await.err().unwrap_or_default();
    Answer::Done(outcome::Kind::ReceiverTested(v1::ReceiverTested { problem }))
}

/// A new leader may not have applied yet what its predecessor has changed.
async fn read_access(lead: &Lead) -> Result<Arc<Access>, Box<Answer>> {
    lead.node.raft.barrier(RPC).await.map_err(unavailable)?;
    Ok(lead.node.catalogue.access().ok_or_else(|| unavailable("this node is about to get the catalogue"))?)
}

fn refuse_unknown(name: &str) -> Answer {
    definite(Code::NotFound, format!("there is no receiver {name:.40}; `gossamer alert ls` lists them"))
}
