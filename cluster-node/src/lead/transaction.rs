//! `Transact`: decodes a transaction, and does for each of its names what precedes a task of its own.

use gossamer_proto::level;
use gossamer_proto::limits::RPC;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::v1::{self, Code, Failure, command, outcome};

use super::{Lead, mounts};
use crate::rights;
use crate::steal::Claim;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::client_keys::Missing;

/// `task` is that of the claim, with its requester.
pub(super) async fn transact(lead: &Lead, task: v1::Transact, claim: &Claim) -> Answer {
    let decoded = v1::Transaction::decode_within_limits(task.transaction.clone());
    let transaction = match decoded.and_then(|read| read.check(&level::newest().names).map(|()| read)) {
        Ok(transaction) => transaction,
        Err(invalid) => return definite(Code::Invalid, format!("the transaction is invalid: {invalid}")),
    };
    if claim.by != MEMBER && find_refusal(lead, claim.by, &transaction).is_some() {
        // A new leader may not have applied yet what was granted under its predecessor.
        if let Err(error) = lead.node.raft.barrier(RPC).await {
            return unavailable(error);
        }
        if let Some(refused) = find_refusal(lead, claim.by, &transaction) {
            return refused;
        }
    }
    for change in &transaction.changes {
        for name in change.affected_names() {
            mounts::make_way_to(lead, 0, name, claim.term).await;
        }
    }
    lead.write.transact(task, transaction, claim.term, claim.deadline).await
}

/// Returns the refusal for the first part for which the requester lacks a right.
fn find_refusal(lead: &Lead, by: u64, transaction: &v1::Transaction) -> Option<Answer> {
    let Some(access) = lead.node.catalogue.access() else {
        return Some(unavailable("this node is about to get the catalogue"));
    };
    let missing = access.clients.judge(by, &command::Kind::Transaction(transaction.clone())).err()?;
    let mut failure = Failure::new(Code::Refused, rights::text(&access.clients, by, &missing));
    if let Missing::Rights(_, name) = missing {
        failure.part = Some(Box::new(v1::FailedPart { name }));
    }
    Some(Answer::Done(outcome::Kind::Failure(failure)))
}
