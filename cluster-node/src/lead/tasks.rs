//! Performs the tasks of the leader queue, after checking the rights of each requester.

use std::sync::Arc;

use gossamer_proto::limits::RPC;
use gossamer_proto::read_tasks;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::trace::Trace;
use gossamer_proto::v1::{self, Code, outcome, task};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::membership::remove;
use super::mounts::follow_up;
use super::{
    Lead, admit, alerts, authorities, backup, configure, history, keys, level, mounts, placement, provider,
    put_many, queue_servers, shares, subscriptions, token, transaction,
};
use crate::agreement::gate;
use crate::neighbours;
use crate::raft::ProposeError;
use crate::rights;
use crate::steal::Claim;
use crate::steal::answer::{Answer, TOO_OLD, awaiting_move, definite, unavailable};
use crate::storage::catalogue::Applied;

/// Works on claims concurrently, as many as there are credits, until the channel closes or shutdown.
pub(super) async fn run(lead: Arc<Lead>, mut claims: mpsc::Receiver<Claim>, shutdown: CancellationToken) {
    let working = TaskTracker::new();
    loop {
        let mut claim = tokio::select! {
            () = shutdown.cancelled() => break,
            claim = claims.recv() => match claim {
                Some(claim) => claim,
                None => break,
            },
        };
        let lead = lead.clone();
        working.spawn(claim.trace.scope(async move {
            let mut answer = perform(&lead, &claim).await;
            if let Some(question) = follow_up::find_question(&claim.task) {
                answer = Box::pin(follow_up::add_to(&lead, answer, question, claim.by)).await;
            }
            claim.trace = Trace::current();
            let tasks = match &answer {
                Answer::Done(outcome::Kind::PutOutcomes(many)) => many.outcomes.len(),
                _ => 1,
            };
            lead.reporter.count_leader_tasks(tasks);
            claim.answer(answer);
        }));
    }
    working.close();
    working.wait().await;
}

async fn perform(lead: &Lead, claim: &Claim) -> Answer {
    let term = claim.term;
    lead.node.key_use.note(claim.by);
    if claim.by != MEMBER
        && let Some(refused) = Box::pin(refusal(lead, claim.by, &claim.task)).await
    {
        return refused;
    }
    if gate::refusal(&lead.node.catalogue, &claim.task).is_some()
        && let Some(refused) = Box::pin(level::await_rise(lead, &claim.task)).await
    {
        return refused;
    }
    if let Some(refused) = crate::backup::refusal_while_filling(&lead.node.catalogue, &claim.task) {
        return refused;
    }
    mounts::make_way(lead, &claim.task, term).await;
    // Large futures are boxed. Otherwise the future of every small put would be as large as they are.
    match with_requester(claim.by, claim.task.clone()) {
        task::Kind::OpenWrite(open) => Box::pin(lead.write.open(open, claim.by, term)).await,
        task::Kind::Put(put) => lead.write.put(put, term).await,
        task::Kind::PutMany(many) => put_many::put_many(many, |put| put_one(lead, put, claim.by, term)).await,
        task::Kind::CommitWrite(commit) => {
            let (size, commit) = (commit.size, Box::pin(lead.write.commit(commit, term, claim.deadline)));
            Box::pin(lead.stuck_uploads.observe(size, || lead.node.peers.sent_bytes(), commit)).await
        }
        task::Kind::Transact(transact) => Box::pin(transaction::transact(lead, transact, claim)).await,
        task::Kind::Copy(copy) => lead.write.copy(copy, term).await,
        task::Kind::Delete(delete) => lead.write.delete(delete, term).await,
        task::Kind::ChangeHistory(change) => Box::pin(history::change(lead, change, term)).await,
        task::Kind::ReadHistory(_) => history::nothing(),
        task::Kind::ListLost(list) => Box::pin(history::lost::list(lead, list)).await,
        task::Kind::ChangeMount(change) => Box::pin(mounts::change(lead, change, term)).await,
        task::Kind::RenewMount(renew) => Box::pin(mounts::renew(lead, renew, claim.by, term)).await,
        task::Kind::ReadMounts(v1::ReadMounts { question: Some(question) }) => {
            Box::pin(mounts::test_lock(lead, question, claim.by, term)).await
        }
        task::Kind::ReadMounts(_) => Box::pin(mounts::list(lead, claim.by, term)).await,
        task::Kind::HandOver(request) => Box::pin(mounts::hand_over(lead, request, term)).await,
        task::Kind::ReportSmb(report) => Box::pin(shares::hear(lead, report, term)).await,
        task::Kind::ReadShares(_) => Box::pin(shares::list(lead, claim.by, term)).await,
        task::Kind::Mark(_) => mark(lead, term).await,
        task::Kind::Join(join) => Box::pin(admit::admit(lead, join, term)).await,
        task::Kind::Configure(configure) => configure::configure(lead, configure, term).await,
        task::Kind::ChangeRoots(change) => Box::pin(authorities::change(lead, change, term)).await,
        task::Kind::ChangeBackup(change) => Box::pin(backup::change(lead, change, term)).await,
        task::Kind::ChangeAlerts(change) => Box::pin(alerts::change(lead, change, term)).await,
        task::Kind::ReadAlerts(_) => Box::pin(alerts::list(lead)).await,
        task::Kind::TestReceiver(test) => Box::pin(alerts::test(lead, test, claim.deadline)).await,
        task::Kind::RemoveNode(remove) => Box::pin(remove::remove(lead, remove, term, claim.deadline)).await,
        task::Kind::DrainNode(drain) => Box::pin(placement::drain(lead, drain, term)).await,
        task::Kind::RenewToken(renew) => Box::pin(token::renew(lead, renew, term)).await,
        task::Kind::ReadQueueServers(_) => Box::pin(queue_servers::list(lead, term)).await,
        task::Kind::ChangeKey(change) => Box::pin(keys::change(lead, change, term)).await,
        task::Kind::BeginSignIn(begin) => Box::pin(provider::sign_in::begin(lead, begin)).await,
        task::Kind::FinishSignIn(finish) => Box::pin(provider::sign_in::finish(lead, finish, term)).await,
        task::Kind::ChangeSubscription(change) => Box::pin(subscriptions::change(lead, change, term)).await,
        task::Kind::ReadSubscriptions(read) => {
            Box::pin(subscriptions::list(lead, claim.by, read.place)).await
        }
        task::Kind::Ping(ping) => Box::pin(neighbours::ping(&lead.neighbours, ping, claim.deadline)).await,
        task::Kind::SendFile(send) => {
            Box::pin(neighbours::send(&lead.neighbours, send, claim.by, claim.deadline)).await
        }
        read_tasks!() => definite(Code::Invalid, "reads belong in the read queue"),
    }
}

/// Performs one of several puts as if it were a task of its own.
async fn put_one(lead: &Lead, put: v1::Put, by: u64, term: u64) -> Answer {
    let task = task::Kind::Put(put);
    if by != MEMBER
        && let Some(refused) = Box::pin(refusal(lead, by, &task)).await
    {
        return refused;
    }
    mounts::make_way(lead, &task, term).await;
    let task::Kind::Put(put) = with_requester(by, task) else { unreachable!("the kind stays") };
    lead.write.put(put, term).await
}

/// Returns a refusal if the requester may not do this, before any byte of a file is sent or proposed.
async fn refusal(lead: &Lead, by: u64, task: &task::Kind) -> Option<Answer> {
    rights::refusal(&lead.node.catalogue, by, task)?;
    // A new leader may not have applied yet what was granted under its predecessor.
    match lead.node.raft.barrier(RPC).await {
        Ok(_) => rights::refusal(&lead.node.catalogue, by, task),
        Err(error) => Some(unavailable(error)),
    }
}

/// Returns the task with the requester in its operation, whatever the client wrote there.
fn with_requester(by: u64, mut task: task::Kind) -> task::Kind {
    if let Some(operation) = task.operation_mut() {
        operation.by = by;
    }
    task
}

async fn mark(lead: &Lead, term: u64) -> Answer {
    let kind = v1::command::Kind::Mark(v1::MarkDigest {});
    match lead.propose(kind, term).await {
        Ok(Applied::Marked { index }) => Answer::Done(outcome::Kind::Marked(v1::Marked { index })),
        other => failed(other),
    }
}

/// The answer if a client's change has failed in a way that any change can. `done` completes "whether … is unknown".
pub(super) fn failed_change(result: Result<Applied, ProposeError>, done: &str) -> Answer {
    match result {
        Ok(Applied::TooOld) => definite(Code::Expired, TOO_OLD),
        Err(error @ ProposeError::Unknown(_)) => {
            definite(Code::Unknown, format!("whether {done} is unknown: {error}"))
        }
        other => failed(other),
    }
}

/// The answer if a command has an unexpected result. The command may be repeated.
pub(super) fn failed(result: Result<Applied, ProposeError>) -> Answer {
    match result {
        Err(ProposeError::NotLeader { .. }) => unavailable("this node no longer leads"),
        Err(error) => unavailable(error.to_string()),
        Ok(Applied::AwaitsMove { stepped_at }) => {
            Answer::Done(outcome::Kind::Failure(awaiting_move(stepped_at)))
        }
        Ok(other) => definite(
            Code::Internal,
            format!("the log answered {other:?}, which does not belong to this command"),
        ),
    }
}
