//! Adds the tickets of other nodes to an answer, so that the client can read each chunk from a node that holds it. With parity
//! there are none: the node that answers decodes.

use gossamer_proto::hash::Hash;
use gossamer_proto::v1::{Serving, outcome};

use super::serve::Server;
use crate::data::ticket::Grant;
use crate::steal::Claim;
use crate::steal::answer::Answer;

/// An answer that waits for such tickets, or for the reason why there are none. The client's right to its chunks has been checked.
pub(super) struct Referral {
    pub(super) claim: Claim,
    pub(super) answer: Answer,
    pub(super) absent: Vec<Hash>,
}

impl Server {
    /// Returns the chunks of an answer that this node lacks. If there are any, adds a ticket for the others. Blocks.
    pub(super) fn split_off_absent(&self, answer: &mut Answer) -> Vec<Hash> {
        let Some(serving) = serving(answer).filter(|_| self.node.catalogue.placement().is_selective()) else {
            return Vec::new();
        };
        let hashes = Hash::list(&serving.hashes).unwrap_or_default();
        if self.node.catalogue.placement().has_parity() {
            return hashes.into_iter().filter(|hash| self.node.holders.has_missed(hash)).collect();
        }
        let (here, absent): (Vec<Hash>, Vec<Hash>) =
            hashes.iter().partition(|hash| self.node.chunks.has(hash).unwrap_or(false));
        if !here.is_empty() && !absent.is_empty() {
            let hashes = Hash::join(&here);
            let ticket = self.node.tickets.issue(&Grant::Read { list: Hash::of(&hashes) });
            serving.holders.push(Serving { ticket, hashes, ..serving.clone() });
        }
        absent
    }

    /// Completes the answer, and sends it.
    pub(super) async fn refer(&self, Referral { claim, mut answer, mut absent }: Referral) {
        if let Some(serving) = serving(&mut answer).filter(|_| !self.node.catalogue.placement().has_parity())
        {
            let tickets = self.node.holders.tickets(&absent).await;
            let offered: Vec<Hash> =
                tickets.iter().flat_map(|ticket| Hash::list(&ticket.hashes).unwrap_or_default()).collect();
            absent.retain(|hash| !offered.contains(hash));
            serving.holders.extend(tickets);
        }
        // Whoever has asked for the record of a large file may want other chunks than its first ones.
        let is_record = matches!(answer, Answer::Done(outcome::Kind::Found(_)));
        if !is_record && let Some(unreadable) = Box::pin(self.absent.explain(&absent)).await {
            answer = Answer::Done(outcome::Kind::Failure(unreadable.into()));
        }
        claim.answer(answer);
    }
}

fn serving(answer: &mut Answer) -> Option<&mut Serving> {
    match answer {
        Answer::Done(outcome::Kind::Serving(serving)) => Some(serving),
        Answer::Done(outcome::Kind::Found(found)) => found.serving.as_mut(),
        _ => None,
    }
}
