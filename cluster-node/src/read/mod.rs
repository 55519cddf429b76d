//! Reads: claim, barrier, serve.
//!
//! # Layout
//! - this file: the loop that takes claims; `barrier.rs`: read barriers and the claims that wait for them
//! - `serve.rs`: names, records and chunks; `belongs.rs`: which chunks a client may fetch; `list.rs`: pages of names; `watch.rs`: tickets
//!   to follow changes; `past.rs`: old records; `settings.rs`, `keys.rs`; `direct.rs`: tickets of other nodes; `usage.rs`: quotas
//! - `absent.rs`: why chunks do not come; `access/`: who has access to a place
//! - `look_up.rs`: names and changes for mounts; `folder_times.rs`: the times of their folders
//!
//! # Invariants
//! - A look-up in the catalogue follows a read barrier that was asked for after the task was claimed, so it sees every
//!   write acknowledged before the read began, and the end of every key.
//! - Chunks are named by their content, so members get permission to fetch them without a barrier. A client with a key needs a barrier,
//!   because its permission depends on the file that has the chunks.
//!
//! # What it does not guarantee
//! - Chunks named in a ticket may be gone when they are fetched: the second `Collect` after a file's removal frees its chunks.

mod absent;
mod access;
mod barrier;
mod belongs;
mod direct;
mod folder_times;
mod keys;
mod list;
mod look_up;
mod past;
mod serve;
mod settings;
mod usage;
mod users;
mod watch;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_proto::leader_tasks;
use gossamer_proto::limits::{READ_CREDITS, READ_TOGETHER};
use gossamer_proto::rights::MEMBER;
use gossamer_proto::v1::{self, Code, task};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use barrier::Barriers;
pub use barrier::ReadIndex;
use direct::Referral;
use serve::Served;
pub(crate) use serve::Server;

use crate::agreement::gate;
use crate::rights;
use crate::steal::Claim;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Catalogue;

/// Number of reads that one thread serves in a row: waking a thread takes longer than reading a small file that is in memory. On a
/// slow disk the last read waits for the others. A task with more reads has a thread of its own.
const READS_PER_GROUP: usize = 8;
/// Number of groups served at once: enough to keep a disk busy, too few to use up the blocking threads.
const PARALLEL_GROUPS: usize = 16;
/// How long the answers of a group are collected before they are sent together. They then travel in one packet, which wakes each process on
/// its way only once. The answers also wait for the task that is running when this time ends, however slow that task is.
const ANSWER_BATCH_WINDOW: Duration = Duration::from_micros(500);
/// How long shutdown waits for tasks in progress.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Serves claims of the read queue until the channel closes or the node shuts down. Claims that were not started are given back.
pub(crate) async fn run(server: Server, claims: mpsc::Receiver<Claim>, shutdown: CancellationToken) {
    let read_index = server.node.raft.clone();
    let server = Arc::new(server);
    let dispatcher =
        Dispatcher { server, permits: Arc::new(Semaphore::new(PARALLEL_GROUPS)), tasks: TaskTracker::new() };
    take(claims, Barriers::new(read_index), |claims| dispatcher.serve(claims), &shutdown).await;
    dispatcher.tasks.close();
    // Tasks that have not finished by then are dropped with the runtime.
    let _ = tokio::time::timeout(SHUTDOWN_TIMEOUT, dispatcher.tasks.wait()).await;
}

/// Takes claims, passes those with a look-up through a barrier, and hands them to `serve`.
async fn take<R: ReadIndex>(
    mut claims: mpsc::Receiver<Claim>,
    mut barriers: Barriers<R>,
    serve: impl Fn(Vec<Claim>),
    shutdown: &CancellationToken,
) {
    let mut taken = Vec::with_capacity(READ_CREDITS as usize);
    loop {
        tokio::select! {
            biased;
            () = shutdown.cancelled() => return,
            passed = barriers.passed() => serve(passed),
            count = claims.recv_many(&mut taken, READ_CREDITS as usize) => {
                if count == 0 {
                    return;
                }
                let (look_up, others) = taken.drain(..).partition(looks_up);
                barriers.gather(look_up);
                serve(others);
            }
        }
        barriers.ask();
    }
}

/// Whether a claim waits for a read barrier. Every read does, except a member's request for chunks.
fn looks_up(claim: &Claim) -> bool {
    // A node that lags behind would refuse a new key, and judge by an earlier version of the file.
    let is_exempt = claim.by == MEMBER && matches!(claim.task, task::Kind::Serve(_));
    claim.task.queue() == v1::Queue::ReadQueue && !is_exempt
}

/// Returns the number of reads that a task stands for.
fn reads(claim: &Claim) -> usize {
    match &claim.task {
        task::Kind::ReadMany(many) => many.names.len().clamp(1, READ_TOGETHER),
        _ => 1,
    }
}

/// Divides claims into groups, each for one thread.
fn groups(claims: Vec<Claim>) -> Vec<Vec<Claim>> {
    let (mut groups, mut room) = (Vec::<Vec<Claim>>::new(), 0);
    for claim in claims {
        let reads = reads(&claim);
        match groups.last_mut() {
            Some(group) if reads <= room => group.push(claim),
            _ => {
                room = READS_PER_GROUP;
                groups.push(vec![claim]);
            }
        }
        room = room.saturating_sub(reads);
    }
    groups
}

/// Serves claims concurrently. Their number is bounded by the credits that the sessions offer.
struct Dispatcher {
    server: Arc<Server>,
    permits: Arc<Semaphore>,
    tasks: TaskTracker,
}

impl Dispatcher {
    fn serve(&self, claims: Vec<Claim>) {
        for group in groups(claims) {
            let (server, permits) = (self.server.clone(), self.permits.clone());
            self.tasks.spawn(async move {
                // The semaphore is never closed. If it were, the claims would be given back.
                let Ok(permit) = permits.acquire_owned().await else { return };
                let blocking = server.node.world.blocking;
                let (referrals, server) = blocking.run(move || (server.answer(group), server)).await;
                drop(permit);
                join_all(referrals.into_iter().map(|referral| server.refer(referral))).await;
            });
        }
    }
}

/// Answers that are sent together, at the latest when this is dropped. So they are not lost if the next task panics.
struct AnswerBatch(Vec<(Claim, Answer)>);

impl AnswerBatch {
    fn send(&mut self) {
        self.0.drain(..).for_each(|(claim, answer)| claim.answer(answer));
    }
}

impl Drop for AnswerBatch {
    fn drop(&mut self) {
        self.send();
    }
}

impl Server {
    /// Serves claims and sends the answers, except those that it returns. Blocks.
    fn answer(&self, claims: Vec<Claim>) -> Vec<Referral> {
        let mut referrals = Vec::new();
        let mut answered = AnswerBatch(Vec::with_capacity(claims.len()));
        let mut since = Instant::now();
        for claim in claims {
            let now = Instant::now();
            if now >= since + ANSWER_BATCH_WINDOW {
                answered.send();
                since = now;
            }
            let Served { mut answer, lacking } = if claim.deadline <= now {
                definite(Code::Deadline, "the deadline passed before the task was started").into()
            } else {
                self.judge(claim.by, &claim.task)
            };
            if matches!(answer, Answer::Done(_)) {
                self.reporter.count_reads(reads(&claim));
            }
            match if lacking.is_empty() { self.split_off_absent(&mut answer) } else { lacking } {
                absent if absent.is_empty() => answered.0.push((claim, answer)),
                absent => referrals.push(Referral { claim, answer, absent }),
            }
        }
        referrals
    }

    fn judge(&self, by: u64, task: &task::Kind) -> Served {
        self.node.key_use.note(by);
        if let Some(refusal) = rights::refusal(&self.node.catalogue, by, task) {
            return refusal.into();
        }
        if let Some(refusal) = gate::refusal(&self.node.catalogue, task) {
            return refusal.into();
        }
        if let Some(refusal) = crate::backup::refusal_while_filling(&self.node.catalogue, task) {
            return refusal.into();
        }
        let answer = match task {
            task::Kind::Read(read) => return self.read(by, read),
            task::Kind::ReadMany(many) => self.read_many(by, many, |read| self.read(by, read)),
            task::Kind::ReadPast(read) => return self.read_past(by, read),
            task::Kind::ReadHistory(read) => self.read_history(by, read),
            task::Kind::Serve(serve) => return self.serve(by, serve),
            task::Kind::List(list) => list::list(&self.node.catalogue, by, list),
            task::Kind::ReadPublished(read) => list::published(&self.node.catalogue, read),
            task::Kind::ReadAccess(read) => access::answer(&self.node, by, read),
            task::Kind::LookUp(task) => self.look_up(by, task),
            task::Kind::Watch(watch) => self.watch(watch),
            task::Kind::ReadLogins(read) => keys::logins(&self.node.catalogue, by, read),
            task::Kind::ReadKeys(read) => keys::keys(&self.node.catalogue, by, read),
            task::Kind::ReadProvider(_) => keys::provider(&self.node.catalogue),
            task::Kind::ReadNotes(read) => keys::notes(&self.node.catalogue, read),
            task::Kind::ReadSettings(_) => {
                settings::settings(&self.node.catalogue, &self.node.exposure.settings())
            }
            task::Kind::ReadRoots(_) => settings::roots(&self.node.exposure),
            task::Kind::ReadBackups(_) => backups(&self.node.catalogue),
            task::Kind::ReadNeighbours(_) => self.neighbours.list().map_or_else(
                || unavailable("this node has not read the registry yet"),
                |known| Answer::Done(v1::outcome::Kind::Neighbours(known)),
            ),
            leader_tasks!() => definite(Code::Invalid, "this task does not belong in the read queue"),
        };
        answer.into()
    }
}

/// Answers with the backup jobs.
pub(crate) fn backups(catalogue: &Catalogue) -> Answer {
    catalogue.access().map_or_else(
        || unavailable("this node is about to get the catalogue"),
        |access| Answer::Done(v1::outcome::Kind::Backups(access.backups.clone())),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node that lags behind must not answer with the backup jobs as they were.
    #[test]
    fn backup_jobs_are_read_after_a_barrier() {
        let (answers, _answered) = mpsc::channel(2);
        let waits = |task| looks_up(&Claim::new(0, task, Instant::now(), 0, answers.clone()));
        assert!(waits(task::Kind::ReadBackups(v1::ReadBackups {})));
        assert!(!waits(task::Kind::Serve(v1::Serve::default())));
    }

    /// Single reads share a thread. Tasks with many names do not wait for each other, because on a slow disk that would take long.
    #[test]
    fn groups_count_names() {
        let (answers, _answered) = mpsc::channel(64);
        let claim = |names: usize| {
            let task = match names {
                1 => task::Kind::Read(v1::Read::default()),
                _ => task::Kind::ReadMany(v1::ReadMany { names: vec![String::new(); names] }),
            };
            Claim::new(0, task, Instant::now(), 0, answers.clone())
        };
        let groups = groups([1, 1, 6, 1, 16, 16, 1, 7, 2].map(claim).into());
        let reads: Vec<Vec<usize>> = groups.iter().map(|group| group.iter().map(reads).collect()).collect();
        assert_eq!(reads, [vec![1, 1, 6], vec![1], vec![16], vec![16], vec![1, 7], vec![2]]);
    }
}
