//! Passes changes of files on to the *subscriptions*, which are hooks and mirrors, while this node leads.
//!
//! # Layout
//! - this file: begins and ends the work on each subscription, wakes it when there are changes, and saves its progress in the log
//! - [`tracker`]: the progress of a subscription; [`work`]: passes its changes on; [`source`]: gets them from the feed
//! - [`hook`]: posts changes to a URL; [`mirror`]: makes the same changes in another cluster
//! - [`change`]: adds, ends and lists subscriptions
//!
//! # Invariants
//! - The feed is read once for all subscriptions, and wakes only those whose files have changed.
//! - The log gets at most one entry in [`NOTE_EVERY`] for each [`NOTED_AT_ONCE`] subscriptions, however much changes, and none while
//!   nothing changes.
//!
//! # What it does not guarantee
//! - That the next leader begins exactly where this one has ended: changes of the last seconds may be passed on again.

mod change;
mod hook;
mod mirror;
mod source;
mod tracker;
mod work;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gossamer_proto::limits::{RPC, WATCH_GATHER};
use gossamer_proto::v1::{self, command, subscription::Target};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::Lead;
use crate::storage::catalogue::Applied;
pub(super) use change::{change, list};
use hook::{Hook, Poster};
use mirror::Mirror;
use source::Source;
use tracker::Mark;
use work::{Room, Work};

/// How often the leader looks for subscriptions that were added or ended.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How often progress is saved while changes are passed on. After a change of leader, the changes since the last time are passed on again.
const NOTE_EVERY: Duration = Duration::from_secs(10);
/// Progress in one command: half a MiB with the longest names.
const NOTED_AT_ONCE: usize = 512;
/// Hooks that are posted to at the same time, and as many again that are slow. Each takes a connection and some hundred KiB.
const POSTS: usize = 32;
/// Subscriptions that ask other nodes for changes at the same time.
const ELSEWHERE: usize = 4;

/// The progress of all subscriptions. Clients can ask for it.
#[derive(Default)]
pub struct Board {
    marks: Mutex<BTreeMap<u64, Arc<Mark>>>,
    /// The last log entry whose changes were compared with all prefixes.
    routed: AtomicU64,
}

impl Board {
    fn marks(&self) -> MutexGuard<'_, BTreeMap<u64, Arc<Mark>>> {
        // No code panics halfway through a change.
        self.marks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn routed(&self) -> u64 {
        self.routed.load(Ordering::Relaxed)
    }

    /// Waits until the changes up to this log entry count in the progress. Returns false if that takes too long.
    async fn covers(&self, index: u64) -> bool {
        let routed = async {
            while self.routed() < index {
                sleep(WATCH_GATHER / 4).await;
            }
        };
        timeout(RPC, routed).await.is_ok()
    }

    /// Stops passing changes on to this subscription.
    fn end(&self, number: u64) {
        if let Some(mark) = self.marks().remove(&number) {
            mark.end();
        }
    }
}

/// Works until shutdown. Does nothing while the node does not lead.
pub(super) async fn run(lead: Lead, shutdown: CancellationToken) {
    shutdown.run_until_cancelled(lead_on(&lead)).await;
}

async fn lead_on(lead: &Lead) {
    loop {
        lead.pause(LOOK_EVERY).await;
        let Some(term) = lead.leading_term() else { continue };
        let mut view = lead.view.clone();
        let replaced = async {
            // An error means that Raft has ended, and this task soon will.
            let _ = view.wait_for(|view| view.term != term).await;
        };
        // Within a term no other node leads, so the progress known here stays valid while a quorum is silent.
        tokio::select! {
            () = replaced => {}
            () = Box::pin(pass_on(lead, term)) => {}
        }
        lead.subscriptions.marks().clear();
    }
}

/// Never returns.
async fn pass_on(lead: &Lead, term: u64) {
    // This node must have applied the progress that earlier leaders have saved.
    while lead.raft.barrier(RPC).await.is_err() {
        sleep(LOOK_EVERY).await;
    }
    let mut running = Running::new(lead, term);
    let mut changes = lead.catalogue.access_changes();
    loop {
        changes.mark_unchanged();
        running.follow_rows().await;
        running.note().await;
        if running.works.is_empty() {
            // Rows that could not be read are read again.
            if running.noted.is_none() || changes.changed().await.is_err() {
                sleep(LOOK_EVERY).await;
            }
            continue;
        }
        let routed = lead.subscriptions.routed();
        let mut latest = lead.changes.latest();
        let news = async {
            let _ = latest.wait_for(|latest| *latest > routed).await;
            // Lets changes gather, so that they are read together.
            sleep(WATCH_GATHER).await;
        };
        let _ = timeout(LOOK_EVERY, news).await;
        running.route().await;
    }
}

/// The work of a leader on all hooks and mirrors.
struct Running<'a> {
    lead: &'a Lead,
    term: u64,
    /// How many changes the catalogue had noted when its rows were last read.
    noted: Option<u64>,
    /// The prefix of each, and the task that works on it.
    works: BTreeMap<u64, (String, AbortOnDropHandle<()>)>,
    noted_at: Instant,
    poster: Arc<Poster>,
    room: Arc<Room>,
    elsewhere: Arc<Semaphore>,
}

impl<'a> Running<'a> {
    fn new(lead: &'a Lead, term: u64) -> Self {
        Running {
            lead,
            term,
            noted: None,
            works: BTreeMap::new(),
            noted_at: Instant::now(),
            poster: Arc::new(Poster::new(lead)),
            room: Arc::new(Room::new(POSTS)),
            elsewhere: Arc::new(Semaphore::new(ELSEWHERE)),
        }
    }

    /// Begins the work on subscriptions that were added, and ends the work on those that are gone.
    async fn follow_rows(&mut self) {
        let noted = self.lead.catalogue.noted();
        if self.noted == Some(noted) {
            return;
        }
        let catalogue = self.lead.catalogue.clone();
        let rows = match self.lead.config.world.blocking.run(move || catalogue.subscriptions()).await {
            Ok(rows) => rows,
            Err(error) => {
                tracing::warn!(%error, "hooks and mirrors cannot be read from the catalogue");
                return;
            }
        };
        self.noted = Some(noted);
        self.works.retain(|number, _| rows.iter().any(|(_, progress)| progress.number == *number));
        self.lead.subscriptions.marks().retain(|number, _| self.works.contains_key(number));
        if self.works.is_empty() {
            let feed = &self.lead.changes;
            let known = rows.iter().map(|(_, progress)| progress.index).filter(|index| feed.reaches(*index));
            let begin = known.min().unwrap_or_else(|| *feed.latest().borrow());
            self.lead.subscriptions.routed.store(begin, Ordering::Relaxed);
        }
        for (subscription, progress) in rows {
            if !self.works.contains_key(&progress.number) {
                self.begin(subscription, progress);
            }
        }
    }

    fn begin(&mut self, subscription: v1::Subscription, progress: v1::Progress) {
        let (lead, number, prefix) = (self.lead, progress.number, subscription.prefix.clone());
        let now_ms = lead.config.world.clock.unix_ms();
        let mark = Arc::new(Mark::new(progress, lead.subscriptions.routed(), now_ms));
        let (target, room): (Box<dyn work::Target>, _) = match subscription.target.clone() {
            Some(Target::Hook(hook)) => {
                let (prefix, poster) = (prefix.clone(), self.poster.clone());
                (Box::new(Hook { number, prefix, hook, poster }), Some(self.room.clone()))
            }
            Some(Target::Mirror(to)) => (Box::new(Mirror::new(lead, prefix.clone(), to)), None),
            // Of a later version.
            None => return,
        };
        let (lead, term, elsewhere) = (lead.clone(), self.term, self.elsewhere.clone());
        let source = Box::new(Source { lead, term, subscription, began: Instant::now(), elsewhere });
        let work = tokio::spawn(work::run(Work { mark: mark.clone(), source, target, room }));
        self.works.insert(number, (prefix, AbortOnDropHandle::new(work)));
        self.lead.subscriptions.marks().insert(number, mark);
    }

    /// Reads the new changes in the feed, and wakes the subscriptions with a matching prefix.
    async fn route(&self) {
        let board = &self.lead.subscriptions;
        let now_ms = self.lead.config.world.clock.unix_ms();
        loop {
            let (feed, after) = (self.lead.changes.clone(), board.routed());
            let latest = *feed.latest().borrow();
            if after >= latest {
                return;
            }
            let piece = self.lead.config.world.blocking.run(move || feed.read(after)).await;
            // If the feed has begun anew, it may have lost changes for any subscription, so all of them are woken.
            let last = piece.as_ref().map_or(latest, |piece| piece.last);
            let names: Option<Vec<&str>> = piece.as_ref().map(|piece| piece.names().collect());
            let marks = board.marks();
            for (number, (prefix, _)) in &self.works {
                let is_wanted = |names: &Vec<&str>| names.iter().any(|name| name.starts_with(prefix));
                if names.as_ref().is_none_or(is_wanted)
                    && let Some(mark) = marks.get(number)
                {
                    mark.wants(after, last, now_ms);
                }
            }
            board.routed.store(last, Ordering::Relaxed);
        }
    }

    /// Saves the progress of the subscriptions in the log, if it is worth an entry.
    async fn note(&mut self) {
        if self.noted_at.elapsed() < NOTE_EVERY {
            return;
        }
        let board = &self.lead.subscriptions;
        let routed = board.routed();
        let marks: Vec<Arc<Mark>> = board.marks().values().cloned().collect();
        let due = marks.iter().filter_map(|mark| Some((mark, mark.to_note(routed)?)));
        let due: Vec<(&Arc<Mark>, v1::Progress)> = due.collect();
        for part in due.chunks(NOTED_AT_ONCE) {
            self.noted_at = Instant::now();
            let progress = part.iter().map(|(_, progress)| progress.clone()).collect();
            let kind = command::Kind::NoteProgress(v1::NoteProgress { progress });
            let command = v1::Command { operation: None, kind: Some(kind) };
            match self.lead.proposer.propose(command, self.term).await {
                Ok(Applied::Configured) => {
                    part.iter().for_each(|(mark, progress)| mark.is_noted(progress.clone()));
                }
                other => {
                    tracing::debug!(?other, "how far hooks and mirrors are is yet to be noted");
                    return;
                }
            }
        }
    }
}
