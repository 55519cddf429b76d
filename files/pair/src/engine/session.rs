//! A run within one epoch of the store, as a sequence of turns: take in what has happened, read what was touched, plan, save, start batches.
//!
//! # Invariants
//! - The planner changes only within a turn. While a side is read, the set of claimed names stays the same.
//! - Nothing is saved before both sides have been read and, if necessary, joined.
//! - What a batch has done is saved before any step that follows from it begins.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::mem;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use futures_util::future::try_join;
use tokio::sync::mpsc;

use super::jobs::{Jobs, Ticket};
use super::ledger::Ledger;
use super::listing::{Listing, follow_change, list_store};
use super::walk::Walk;
use crate::base::Notes;
use crate::batch::{self, Guard, Halt, Review, Sides, TRASH_DELAY};
use crate::known_bug::{self, KnownBug};
use crate::plan::{Fact, Here, Lane, Load, Planner, Step, Task, There, find_ignore_files};
use crate::{
    Clock, Event, Feed, Folder, IGNORE_FILE, Join, Mode, Name, Order, Report, Side, Stamp, Stop, Store,
    StoreError, Touched,
};

/// How often both sides are read anew, for new rights and for changes that the system does not report.
const REFRESH_PERIOD: Duration = Duration::from_secs(600);
/// How often a watch that has work reports its troubles.
const TROUBLE_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Sync(Mode),
    /// Steps that change something are predicted instead, and nothing is saved.
    Preview,
}

pub(super) struct Session<'a, S: Sides> {
    guard: Guard<'a, S>,
    purpose: Purpose,
    on_event: &'a dyn Fn(Event<'_>),
    ledger: Ledger<'a>,
    planner: Planner,
    jobs: Jobs<'a>,
    /// `None` if both sides have to be read.
    feed: Option<<S::Store as Store>::Feed>,
    refresh_at: Duration,
    is_restored: bool,
    /// Files that have just gone to the trash, and when they are looked at again.
    trashed: Option<(Duration, BTreeMap<Name, Option<Stamp>>)>,
    /// Something has happened since the pair was last reported as settled.
    has_news: bool,
    /// When troubles are reported next, unless the pair settles.
    troubles_at: Duration,
    /// The ignore files as they were when their rules were read. `None` if these have to be read.
    ignore_files: Option<Vec<Here>>,
}

impl<'a, S: Sides> Session<'a, S> {
    pub(super) async fn begin(
        sides: &'a S,
        purpose: Purpose,
        join: Option<Join>,
        on_event: &'a dyn Fn(Event<'_>),
    ) -> Result<Self, Stop> {
        let engine = sides.engine();
        let marker = engine.folder.marker().await?;
        let ledger = Ledger::open(&engine.base, marker)?;
        let may_lack_marker = purpose == Purpose::Preview && ledger.header.is_none()
            || known_bug::is_back(KnownBug::MarkerIgnored);
        if marker.is_none() && !may_lack_marker {
            return Err(Stop::Unmounted);
        }
        let store = engine.store.identity().await?;
        let is_continued =
            ledger.header.as_ref().map_or(Ok(true), |header| store.continues(&header.store))?;
        if ledger.is_copied() {
            on_event(Event::Joined(Join::CopiedState));
        }
        let guard = Guard::new(sides, marker, store);
        if purpose != Purpose::Preview
            && marker.is_some()
            && let Err(error) = batch::prepare_state_folder(&engine.folder).await
        {
            return Err(if engine.folder.marker().await? == marker { error.into() } else { Stop::Unmounted });
        }
        let mode = if purpose == Purpose::Sync(Mode::Watch) { Mode::Watch } else { Mode::Once };
        let mut planner = ledger.load_planner(&engine.folder, mode)?;
        planner.repositories.load(Notes::read_all(&engine.base)?);
        let is_restored = join.is_some() || !is_continued;
        let jobs = Jobs::default();
        Ok(Session {
            guard,
            purpose,
            on_event,
            ledger,
            planner,
            jobs,
            feed: None,
            refresh_at: Duration::ZERO,
            is_restored,
            trashed: None,
            has_news: true,
            troubles_at: Duration::ZERO,
            ignore_files: None,
        })
    }

    pub(super) async fn run(mut self, orders: &mut mpsc::Receiver<Order>) -> Result<Report, Halt> {
        let ended = self.take_turns(orders).await;
        // Each upload that is not saved now makes a needless conflict if its file is edited before the cluster is back.
        if matches!(ended, Err(Halt::Stop(Stop::Store(_)))) && !self.jobs.is_empty() {
            self.jobs.drain().await;
            let _ = self.take_outcomes();
        }
        ended
    }

    async fn take_turns(&mut self, orders: &mut mpsc::Receiver<Order>) -> Result<Report, Halt> {
        let is_watching = self.purpose == Purpose::Sync(Mode::Watch);
        loop {
            while let Ok(order) = orders.try_recv() {
                self.take_order(order);
            }
            self.take_outcomes()?;
            if self.feed.is_none() || is_watching && self.now() >= self.refresh_at {
                self.read_sides().await?;
            }
            self.planner.retry_due(self.now());
            self.read_touched().await?;
            self.follow_ignore_file().await?;
            let can_advance = self.start_batches()?;
            if self.jobs.is_empty() && self.planner.is_settled() {
                if mem::take(&mut self.has_news) {
                    (self.on_event)(Event::Settled(&self.planner.report()));
                }
                if !is_watching {
                    return Ok(self.planner.report());
                }
            }
            if is_watching && self.has_news && self.now() >= self.troubles_at {
                self.troubles_at = self.now() + TROUBLE_INTERVAL;
                (self.on_event)(Event::Troubled(&self.planner.report().unsynced));
            }
            if can_advance {
                continue;
            } else if is_watching {
                self.wait_for_news(orders).await?;
            } else if !self.jobs.is_empty() {
                poll_fn(
                    |context| if self.jobs.poll_finished(context) { Poll::Ready(()) } else { Poll::Pending },
                )
                .await;
            } else if let Some(due) = self.planner.repositories.next_deadline() {
                self.guard.clock().sleep(due.saturating_sub(self.now())).await;
            }
        }
    }

    fn now(&self) -> Duration {
        self.guard.clock().uptime()
    }

    pub(super) fn take_order(&mut self, order: Order) {
        self.has_news = true;
        match order {
            Order::Refresh => self.feed = None,
            Order::Delete | Order::Refetch => self.planner.take_order(order),
        }
    }

    /// Takes in the finished jobs, and saves what they have done even if one of them was halted.
    fn take_outcomes(&mut self) -> Result<(), Halt> {
        let finished = self.jobs.take_finished();
        let mut first_halt = None;
        if finished.is_empty() {
            return Ok(());
        }
        for finished in finished {
            self.learn_facts(finished.claimed, finished.outcome.facts);
            first_halt = first_halt.or(finished.outcome.halt);
        }
        self.save()?;
        first_halt.map_or(Ok(()), Err)
    }

    fn learn_facts(&mut self, claimed: Vec<Name>, facts: Vec<Fact>) {
        let now = self.now();
        self.has_news |= !facts.is_empty();
        for fact in &facts {
            match fact {
                Fact::Did(action) => (self.on_event)(Event::Did(action)),
                Fact::Wrote(_, record) | Fact::Answered(_, There::Present(record))
                    if self.purpose != Purpose::Preview =>
                {
                    self.guard.store.index = self.guard.store.index.max(record.version);
                }
                Fact::InTrash(name, stamp) => {
                    self.ledger.trash.insert(name.clone(), *stamp);
                    // A review does not lead to another one.
                    if !claimed.is_empty() && self.purpose == Purpose::Sync(Mode::Watch) {
                        self.trashed
                            .get_or_insert_with(|| (now + TRASH_DELAY, BTreeMap::new()))
                            .1
                            .insert(name.clone(), *stamp);
                    }
                }
                Fact::LeftTrash(name) => drop(self.ledger.trash.insert(name.clone(), None)),
                _ => {}
            }
        }
        self.planner.finish_batch(claimed, facts, now);
    }

    fn save(&mut self) -> Result<(), Stop> {
        if self.purpose != Purpose::Preview {
            self.ledger.save(&mut self.planner, &self.guard.store)?;
        }
        Ok(())
    }

    /// Walks the whole folder while it lists the store, and joins them if the store has gone back in time.
    async fn read_sides(&mut self) -> Result<(), Halt> {
        self.feed = None;
        self.planner.touched.clear();
        let tree = RefCell::new(&mut self.planner.tree);
        let walk = Walk { guard: &self.guard, tree: &tree };
        let both = try_join(list_store(&self.guard, &tree), walk.read_paths(BTreeSet::from([Name::top()])));
        let (Listing { feed, refused, index }, ()) = self.jobs.beside(Box::pin(both)).await?;
        if mem::take(&mut self.is_restored) {
            self.planner.tree.join();
            (self.on_event)(Event::Joined(Join::RestoredStore));
        } else if self.planner.tree.has_fallen() && !known_bug::is_back(KnownBug::EpochIgnored) {
            return Err(Halt::Restored);
        }
        self.ledger.mark_rows_copied(&mut self.planner);
        self.planner.refresh(refused);
        self.ignore_files = None;
        self.feed = Some(feed);
        self.refresh_at = self.now() + REFRESH_PERIOD;
        self.has_news = true;
        self.guard.store.index = index;
        if self.purpose != Purpose::Preview && !self.jobs.is_reviewing() {
            self.start_review(Review::Whole(self.ledger.base.read_trash().map_err(Stop::Base)?));
        }
        Ok(())
    }

    fn start_review(&mut self, review: Review) {
        self.jobs.start(
            Ticket::REVIEW,
            Vec::new(),
            Box::pin(batch::review_trash(self.guard.clone(), review)),
        );
    }

    async fn read_touched(&mut self) -> Result<(), Halt> {
        let touched = mem::take(&mut self.planner.touched);
        if touched.is_empty() {
            return Ok(());
        }
        self.has_news = true;
        let tree = RefCell::new(&mut self.planner.tree);
        let walk = Walk { guard: &self.guard, tree: &tree };
        self.jobs.beside(Box::pin(walk.read_paths(touched))).await
    }

    /// Ends the session if the rules have changed. The next one drops the rows of ignored names, so no deletion follows from their absence.
    async fn follow_ignore_file(&mut self) -> Result<(), Halt> {
        let found = find_ignore_files(&self.planner.tree);
        if found.is_some() && found != self.ignore_files {
            self.ignore_files = found;
            if self.guard.folder().reload_ignore_file().await {
                self.take_outcomes()?;
                self.save()?;
                return Err(Halt::IgnoreFileChanged(self.planner.unfinished_order()));
            }
        }
        if let Err(trouble) = self.guard.folder().check_ignore_file() {
            self.planner.refuse(IGNORE_FILE.to_owned(), Some(trouble));
        }
        Ok(())
    }

    /// Plans, and fills the lanes. Says whether another turn should follow at once.
    fn start_batches(&mut self) -> Result<bool, Halt> {
        let now = self.now();
        let holds = |planner: &Planner| [Side::Here, Side::There].map(|side| planner.is_held(side));
        let held = holds(&self.planner);
        self.planner.plan(self.jobs.load(), now);
        self.has_news |= held != holds(&self.planner);
        self.start_repository_jobs()?;
        let queued = self.planner.count_left();
        for lane in [Lane::Small, Lane::Large] {
            while self.jobs.has_room(lane) {
                let tasks = self.planner.take_batch(lane, now);
                if tasks.is_empty() {
                    break;
                }
                self.start_batch(lane, tasks);
            }
        }
        if let Some((_, files)) = self.trashed.take_if(|(due, _)| *due <= now) {
            self.start_review(Review::Recent(files));
        }
        let left = self.planner.count_left();
        let load = self.jobs.load();
        if load != Load::Idle {
            let (names_left, bytes_left) = self.jobs.count_with(left);
            (self.on_event)(Event::Progress { names_left, bytes_left });
        }
        // If the queues have emptied without a batch that explores, no outcome will bring the next turn.
        Ok(self.planner.can_advance() || self.feed.is_none() || left != queued && load != Load::Exploring)
    }

    /// Also saves the base.
    fn start_repository_jobs(&mut self) -> Result<(), Stop> {
        let is_preview = self.purpose == Purpose::Preview;
        let turn = self.planner.plan_repositories(self.now(), self.guard.clock().now(), is_preview);
        self.save()?;
        let notes = self.planner.repositories.take_unsaved();
        if !is_preview {
            Notes::save_all(self.ledger.base, &notes)?;
        }
        self.has_news |= turn.has_news;
        self.feed.take_if(|_| turn.wants_listing);
        for job in turn.jobs {
            let job = batch::run_repository_job(self.guard.clone(), job);
            self.jobs.start(Ticket::REPOSITORY, Vec::new(), Box::pin(job));
        }
        Ok(())
    }

    fn start_batch(&mut self, lane: Lane, mut tasks: Vec<Task>) {
        self.has_news = true;
        let ticket = Ticket::of(lane, &tasks);
        let guard = self.guard.clone();
        let claimed = tasks.iter().flat_map(Task::names).cloned().collect();
        let is_predicted = |task: &mut Task| {
            self.purpose == Purpose::Preview && !matches!(task.step, Step::Hash(_) | Step::Stat { .. })
        };
        let predicted: Vec<Task> = tasks.extract_if(.., is_predicted).collect();
        let job = batch::run_batch(guard, tasks, predicted, lane);
        self.jobs.start(ticket, claimed, Box::pin(job));
    }

    /// Waits for a job, a change of either side, an order or a deadline. It takes all that is ready, so that none of them can starve.
    async fn wait_for_news(&mut self, orders: &mut mpsc::Receiver<Order>) -> Result<(), Halt> {
        let now = self.now();
        let deadlines = [self.planner.next_deadline(now), self.trashed.as_ref().map(|(due, _)| *due)];
        let deadlines = deadlines.into_iter().chain([self.has_news.then_some(self.troubles_at)]);
        let deadline = deadlines.flatten().fold(self.refresh_at, Duration::min);
        let Some(feed) = &mut self.feed else { return Ok(()) };
        let (changes, touched, order) = {
            let mut changes = Box::pin(feed.changes());
            let mut touched = Box::pin(self.guard.folder().touched());
            let mut sleep = pin!(self.guard.clock().sleep(deadline.saturating_sub(now)));
            let poll = poll_fn(|context| {
                let is_due = self.jobs.poll_finished(context) | sleep.as_mut().poll(context).is_ready();
                let news = (
                    ready(changes.as_mut().poll(context)),
                    ready(touched.as_mut().poll(context)),
                    ready(orders.poll_recv(context)).flatten(),
                );
                if is_due || !matches!(news, (None, None, None)) { Poll::Ready(news) } else { Poll::Pending }
            });
            poll.await
        };
        order.into_iter().for_each(|order| self.take_order(order));
        match touched {
            Some(Touched::Names(names)) => self.planner.touched.extend(names),
            Some(Touched::Everything) => drop(self.planner.touched.insert(Name::top())),
            None => {}
        }
        match changes.transpose() {
            Err(StoreError::Gap) => self.feed = None,
            changes => {
                for change in changes?.into_iter().flatten() {
                    self.guard.store.index = self.guard.store.index.max(change.index);
                    self.has_news |= follow_change(&self.guard, &mut self.planner, change);
                }
            }
        }
        Ok(())
    }
}

fn ready<T>(poll: Poll<T>) -> Option<T> {
    match poll {
        Poll::Ready(value) => Some(value),
        Poll::Pending => None,
    }
}
