//! The batches that are running. They advance whenever the session waits, but their outcomes reach the planner only between its turns.

use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll};

use futures_util::future::LocalBoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt};

use crate::Name;
use crate::batch::Outcome;
use crate::plan::{Lane, Load, Step, Task};

/// One batch can use the network while the other uses the disk.
const MAX_SMALL_BATCHES: usize = 2;
const MAX_LARGE_BATCHES: usize = 4;

/// What is known of a job before it ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Ticket {
    /// `None` for a review of the trash, and for the job of a repository.
    lane: Option<Lane>,
    load: Load,
    names: u64,
    bytes: u64,
}

impl Ticket {
    pub(super) const REVIEW: Ticket = Ticket { lane: None, load: Load::Idle, names: 0, bytes: 0 };

    pub(super) const REPOSITORY: Ticket = Ticket { lane: None, load: Load::Exploring, names: 1, bytes: 0 };

    pub(super) fn of(lane: Lane, tasks: &[Task]) -> Ticket {
        let explores = lane == Lane::Small || tasks.iter().any(|task| matches!(task.step, Step::Hash(_)));
        let bytes = tasks.iter().fold(0, |sum: u64, task| sum.saturating_add(task.step.bytes()));
        Ticket {
            lane: Some(lane),
            load: if explores { Load::Exploring } else { Load::Sending },
            names: tasks.len() as u64,
            bytes,
        }
    }
}

pub(super) struct Finished {
    ticket: Ticket,
    pub(super) claimed: Vec<Name>,
    pub(super) outcome: Outcome,
}

#[derive(Default)]
pub(super) struct Jobs<'a> {
    running: FuturesUnordered<LocalBoxFuture<'a, Finished>>,
    finished: Vec<Finished>,
    /// Of both of these.
    tickets: Vec<Ticket>,
}

impl<'a> Jobs<'a> {
    pub(super) fn start(&mut self, ticket: Ticket, claimed: Vec<Name>, job: LocalBoxFuture<'a, Outcome>) {
        self.tickets.push(ticket);
        self.running.push(Box::pin(async move { Finished { ticket, claimed, outcome: job.await } }));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tickets.is_empty()
    }

    pub(super) fn has_room(&self, lane: Lane) -> bool {
        let limit = if lane == Lane::Small { MAX_SMALL_BATCHES } else { MAX_LARGE_BATCHES };
        self.tickets.iter().filter(|ticket| ticket.lane == Some(lane)).count() < limit
    }

    pub(super) fn is_reviewing(&self) -> bool {
        self.tickets.contains(&Ticket::REVIEW)
    }

    pub(super) fn load(&self) -> Load {
        self.tickets.iter().map(|ticket| ticket.load).max().unwrap_or(Load::Idle)
    }

    /// Adds the names that are running, and their size.
    pub(super) fn count_with(&self, left: (u64, u64)) -> (u64, u64) {
        self.tickets
            .iter()
            .fold(left, |(names, bytes), ticket| (names + ticket.names, bytes.saturating_add(ticket.bytes)))
    }

    /// Advances the jobs, and says whether one has finished.
    pub(super) fn poll_finished(&mut self, context: &mut Context<'_>) -> bool {
        while let Poll::Ready(Some(finished)) = self.running.poll_next_unpin(context) {
            self.finished.push(finished);
        }
        !self.finished.is_empty()
    }

    pub(super) fn take_finished(&mut self) -> Vec<Finished> {
        for finished in &self.finished {
            if let Some(at) = self.tickets.iter().position(|ticket| *ticket == finished.ticket) {
                self.tickets.swap_remove(at);
            }
        }
        std::mem::take(&mut self.finished)
    }

    /// Waits for something else, while the jobs go on.
    pub(super) async fn beside<T>(&mut self, other: impl Future<Output = T>) -> T {
        let mut other = pin!(other);
        poll_fn(|context| {
            self.poll_finished(context);
            other.as_mut().poll(context)
        })
        .await
    }

    pub(super) async fn drain(&mut self) {
        while let Some(finished) = self.running.next().await {
            self.finished.push(finished);
        }
    }
}
