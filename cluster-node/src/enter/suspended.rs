//! The way back for a node whose folder was set back to an older copy, or whose cluster was recovered without it. The node no longer knows
//! what it promised, or its promises no longer count, so it takes no part. It waits for a leader that has a majority without it. If that
//! leader holds everything that the copy holds, the node gives up the copy and comes back as a new node (ADR 8). If the leader lacks
//! something, the node keeps the copy, and a person has to decide. If too many nodes were set back for a leader to be elected, the nodes
//! with the latest entries go on with their copies ([`all_there`](super::all_there)).
//!
//! # Invariants
//! - The file `successor` is written before the folder is marked as suspended. So the node always asks under the same storage id, and gets
//!   one node id, however often it is restarted before it may come back.
//! - The node gives up nothing unless the leader has compared its log with the copy.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::limits::{LEADERLESS, SERVED};
use gossamer_proto::v1::{EnterRequest, PairedHolding};
use gossamer_proto::{hex, unhex};
use gossamer_world::World;
use tokio::time::{Instant, sleep};

use super::member::Verdict;
use super::{AdmissionClient, Client, EnterError, EnterReply, shut_out};
use crate::folder::{read, replace};
use crate::identity::Member;
use crate::storage::position::Position;

const FILE: &str = "successor";
/// How often the node asks whether it may come back.
const ASK_INTERVAL: Duration = Duration::from_secs(1);

/// The new identity of a suspended node, and what a leader must hold before the node gets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Successor {
    /// The storage id under which the node joins again.
    pub storage_id: [u8; 16],
    /// The last entry of the copy that is known to be committed; after a recovery of the cluster, the last one with a client's change.
    pub holding: Option<Position>,
    /// The voters, as far as the copy knows.
    pub voters: Vec<u64>,
    /// What is enough instead of `holding`, if the log ends paired and the other node has continued the cluster.
    pub paired: Option<PairedHolding>,
}

/// How a node ceases to be suspended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReturnOutcome {
    /// A leader has admitted the successor, and holds what the copy holds.
    AsNewNode,
    /// The node goes on with the copy. Either no other node has later entries, or the node that has them needs this node's vote.
    WithCopy,
    /// The node stays barred, because a leader lacks something that the copy holds.
    Diverged(String),
}

/// Whether a leader has the entries that a node has named.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LogComparison {
    Holds,
    Lacks(String),
    Unknown { waiting_for: String },
}

impl Successor {
    /// Reads what an earlier start has written. None if there is no file or it is incomplete.
    pub(crate) fn read(world: &World, dir: &Path) -> io::Result<Option<Successor>> {
        Ok(read(world, &dir.join(FILE))?.and_then(|text| Successor::decode(&text)))
    }

    /// Writes the file `successor`, which is durable when this returns.
    pub(crate) fn write(&self, world: &World, dir: &Path) -> io::Result<()> {
        replace(world, dir, FILE, self.encode())
    }

    fn encode(&self) -> String {
        let voters: Vec<String> = self.voters.iter().map(u64::to_string).collect();
        let mut text = format!("storage {}\nvoters {}\n", hex(&self.storage_id), voters.join(" "));
        if let Some(Position { term, node, index }) = self.holding {
            text += &format!("holding {term} {node} {index}\n");
        }
        if let Some(PairedHolding { other, committed: Some(at) }) = self.paired {
            text += &format!("paired {other} {} {} {}\n", at.term, at.node, at.index);
        }
        text + "end\n"
    }

    fn decode(text: &str) -> Option<Successor> {
        let mut lines = text.strip_suffix("\nend\n")?.lines();
        let storage_id = unhex(lines.next()?.strip_prefix("storage ")?)?.try_into().ok()?;
        let voters = numbers(lines.next()?.strip_prefix("voters ")?)?;
        let (mut holding, mut paired) = (None, None);
        for line in lines {
            let (key, values) = line.split_once(' ')?;
            match (key, &numbers(values)?[..]) {
                ("holding", &[term, node, index]) => holding = Some(Position { term, node, index }),
                ("paired", &[other, term, node, index]) => {
                    paired =
                        Some(PairedHolding { other, committed: Some(Position { term, node, index }.into()) });
                }
                _ => return None,
            }
        }
        Some(Successor { storage_id, holding, voters, paired })
    }
}

fn numbers(text: &str) -> Option<Vec<u64>> {
    text.split_whitespace().map(|number| number.parse().ok()).collect()
}

impl AdmissionClient {
    /// Returns once it is decided how the node goes on. Until then it calls `say` with what the node waits for. Fails if the member was
    /// removed meanwhile, or was told to stop.
    pub async fn come_back(
        &self,
        member: &Member,
        successor: &Successor,
        say: impl Fn(&str),
    ) -> Result<ReturnOutcome, EnterError> {
        let (began, mut clients) = (Instant::now(), BTreeMap::new());
        let mut said = String::new();
        loop {
            let queues: Vec<String> = self.queues.borrow().iter().take(SERVED).cloned().collect();
            let answers = self.round(&mut clients, member, queues.clone()).await?;
            // Its copy of the log may be from before its removal.
            let own = shut_out::OwnKnowledge {
                node: member.node_id,
                is_removed: false,
                is_leaderless: began.elapsed() > LEADERLESS,
            };
            if let Some(why) = shut_out::why(&answers, queues.len(), &own) {
                return Err(EnterError::Refused(why));
            }
            let verdict = self.verdict(answers, member);
            if let Verdict::Refused(why) = verdict {
                return Err(EnterError::Refused(why));
            }
            let returned = async {
                match verdict {
                    Verdict::In => {
                        self.admit_successor(&mut clients, member, successor, &queues, member.epoch).await
                    }
                    Verdict::LaterEpoch(epoch) => {
                        self.admit_successor(&mut clients, member, successor, &queues, epoch).await
                    }
                    Verdict::Elsewhere(why) => Err(format!("the end of another process: {why}")),
                    _ => self
                        .check_needed(&mut clients, member, &queues)
                        .await
                        .map(|()| ReturnOutcome::WithCopy),
                }
            };
            match self.shutdown.run_until_cancelled(returned).await.ok_or(EnterError::Stopped)? {
                Ok(returned) => return Ok(returned),
                Err(waiting_for) if waiting_for != said => {
                    tracing::info!(waiting_for, "not yet back");
                    say(&waiting_for);
                    said = waiting_for;
                }
                Err(_) => {}
            }
            if self.shutdown.run_until_cancelled(sleep(ASK_INTERVAL)).await.is_none() {
                return Err(EnterError::Stopped);
            }
        }
    }

    /// Asks the leader of this epoch to admit the successor. An error names what this node waits for.
    async fn admit_successor(
        &self,
        clients: &mut BTreeMap<String, Client>,
        member: &Member,
        successor: &Successor,
        queues: &[String],
        epoch: u64,
    ) -> Result<ReturnOutcome, String> {
        let request = self.successor_request(member, successor);
        match self.ask_leader(clients, member, &request, queues, epoch).await {
            LogComparison::Holds => Ok(ReturnOutcome::AsNewNode),
            LogComparison::Lacks(why) => Ok(ReturnOutcome::Diverged(why)),
            LogComparison::Unknown { waiting_for } => Err(waiting_for),
        }
    }

    /// Asks the leader of this epoch whether it holds the entry `last`, and knows the member under its present id.
    pub(crate) async fn compare_logs(
        &self,
        member: &Member,
        last: Option<Position>,
        epoch: u64,
    ) -> LogComparison {
        let queues: Vec<String> = self.queues.borrow().iter().take(SERVED).cloned().collect();
        let request =
            EnterRequest { set_back: true, holding: last.map(Into::into), ..self.request(Some(member)) };
        self.ask_leader(&mut BTreeMap::new(), member, &request, &queues, epoch).await
    }

    /// Sends `request` to the leader of this epoch, through one queue server after the other.
    async fn ask_leader(
        &self,
        clients: &mut BTreeMap<String, Client>,
        member: &Member,
        request: &EnterRequest,
        queues: &[String],
        epoch: u64,
    ) -> LogComparison {
        let mut waiting_for = "a leader".to_owned();
        for queue in queues {
            let Ok(client) = self.client(clients, queue, Some(member)) else { continue };
            // After a recovery another cluster may answer here, which must neither admit the successor nor judge the copy.
            match self.ask(client.clone(), queue.clone(), self.request(Some(member))).await {
                EnterReply::In(answer) if answer.epoch != epoch => continue,
                EnterReply::In(_) => {}
                EnterReply::Wait(not_yet) => {
                    waiting_for = not_yet;
                    continue;
                }
                _ => continue,
            }
            match self.ask(client, queue.clone(), request.clone()).await {
                EnterReply::In(answer) if answer.holds => return LogComparison::Holds,
                EnterReply::In(_) if request.node_id != 0 => {
                    return LogComparison::Lacks("the leader lacks the admission of this node".to_owned());
                }
                EnterReply::Lacked(why) => return LogComparison::Lacks(why),
                EnterReply::Wait(not_yet) => waiting_for = not_yet,
                _ => {}
            }
        }
        LogComparison::Unknown { waiting_for }
    }

    fn successor_request(&self, member: &Member, successor: &Successor) -> EnterRequest {
        EnterRequest {
            storage_id: Bytes::copy_from_slice(&successor.storage_id),
            set_back: true,
            holding: successor.holding.map(Into::into),
            paired: successor.paired,
            node_id: 0,
            ..self.request(Some(member))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file that was written can be read again. An incomplete one counts as none.
    #[test]
    fn there_and_back() {
        let holding = Some(Position { term: 70_000, node: 3, index: 12 });
        for (holding, voters) in [(holding, vec![1, 3, 12]), (None, vec![1]), (holding, vec![])] {
            let paired = (voters == [1])
                .then_some(PairedHolding { other: 4, committed: Some(Position::default().into()) });
            let successor = Successor { storage_id: [0xab; 16], holding, voters, paired };
            let text = successor.encode();
            (0..text.len()).for_each(|length| assert_eq!(Successor::decode(&text[..length]), None));
            assert_eq!(Successor::decode(&text), Some(successor));
        }
    }
}
