//! Prints what the engine does, and saves the status.
//!
//! # Invariants
//! - Conflicts, held deletions and names that are not synced are printed even with `--quiet`. A watch prints each of them once.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use gossamer_client::Progress;
use gossamer_pair::state::notices::Due;
use gossamer_pair::state::relay::Request;
use gossamer_pair::state::status::{Problem, Remains, Status, Unsynced, now_ms};
use gossamer_pair::state::{Pairing, STATUS_FILE, StateFolder};
use gossamer_pair::{Action, Event, Join, Order, Preview, Side, Verb};
use gossamer_world::small_file::Durability;
use tokio::sync::mpsc;

use super::desktop;
use super::merge::{explain_kept, explain_merge};
use super::meter::Meter;
use super::status::{explain_held, judge};
use super::summary::Summary;
use crate::args::Common;
use crate::copier::say;
use crate::failure::Failure;
use crate::show::{size, tell};

/// How many names that are not synced are printed. `--status` has all.
const MAX_NAMES_SHOWN: usize = 10;
/// How often the status is saved during work.
const SAVE_INTERVAL: Duration = Duration::from_secs(2);

/// The places where a run is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Audience {
    /// Somebody waits for its end.
    Terminal,
    /// It watches in a terminal that may be out of sight.
    Desktop,
    /// It is a service. Only the desktop reaches its user.
    Nobody,
}

pub(super) struct Reporter<'a> {
    common: &'a Common,
    state: &'a StateFolder,
    pairing: Pairing,
    audience: Audience,
    meter: Arc<Meter>,
    status: RefCell<Status>,
    saved: Cell<Instant>,
    /// What was done since the last summary.
    summary: RefCell<Summary>,
    /// What the last summary has left; `None` before the first.
    told: RefCell<Option<Remains>>,
    /// Where the last request went. It has no outcome while the engine has yet to take it from there.
    orders: RefCell<Option<mpsc::Sender<Order>>>,
    has_run: Cell<bool>,
    has_settled: Cell<bool>,
    has_made_conflicts: Cell<bool>,
    has_warned: Cell<bool>,
}

impl<'a> Reporter<'a> {
    pub(super) fn new(
        common: &'a Common,
        state: &'a StateFolder,
        pairing: &Pairing,
        audience: Audience,
    ) -> Reporter<'a> {
        Reporter {
            common,
            state,
            pairing: pairing.clone(),
            audience,
            meter: Arc::new(Meter::new(common.quiet)),
            status: RefCell::new(Status { is_asked: false, ..Status::read(state) }),
            saved: Cell::new(Instant::now()),
            summary: RefCell::default(),
            told: RefCell::default(),
            orders: RefCell::default(),
            has_run: Cell::default(),
            has_settled: Cell::default(),
            has_made_conflicts: Cell::default(),
            has_warned: Cell::default(),
        }
    }

    pub(super) fn is_of(&self, pairing: &Pairing) -> bool {
        self.pairing == *pairing
    }

    pub(super) fn meter(&self) -> Arc<dyn Progress> {
        self.meter.clone()
    }

    /// True at the first call.
    pub(super) fn take_first_run(&self) -> bool {
        !self.has_run.replace(true)
    }

    /// Whether the sides have been in sync since the last call.
    pub(super) fn take_settled(&self) -> bool {
        self.has_settled.take()
    }

    pub(super) fn take(&self, event: Event<'_>) {
        match event {
            Event::Did(action) => self.note_action(action),
            Event::Progress { names_left, bytes_left } => {
                self.summary.borrow_mut().begin();
                self.meter.set_left(names_left, bytes_left);
                if self.saved.get().elapsed() >= SAVE_INTERVAL {
                    self.save(|status| (status.files_left, status.problem) = (names_left, None));
                }
            }
            Event::Settled(report) => self.settle(Remains::of(report)),
            Event::Troubled([]) => {}
            Event::Troubled(unsynced) => self.note_troubles(unsynced.iter().map(Unsynced::of).collect()),
            Event::Joined(join) => {
                let why = match join {
                    Join::CopiedState => "this folder is a copy of a paired one",
                    Join::RestoredStore => "the cluster was restored or recovered",
                };
                self.meter.suspend(|| tell!("gossamer: {why}, so the sides are merged again: nothing is deleted in the store, and \
                    both versions of edited files are kept"));
            }
        }
    }

    pub(super) fn note_problem(&self, failure: &Failure) {
        self.meter.clear();
        let problem = Problem { code: failure.code, message: failure.message.clone() };
        self.status.borrow_mut().notices.doubt_all();
        self.save(|status| (status.problem, status.is_asked) = (Some(problem), false));
    }

    /// Notes that the run has been ended for a pause.
    pub(super) fn note_pause(&self) {
        self.meter.clear();
        self.status.borrow_mut().notices.doubt_all();
        self.save(|status| status.is_asked = false);
    }

    /// Adds to the status what a watch has found while it still has work.
    fn note_troubles(&self, mut unsynced: Vec<Unsynced>) {
        self.save(|status| {
            status.notices.add(&unsynced, now_ms());
            let known: HashSet<_> = status.remains.unsynced.iter().map(|left| &left.name).collect();
            unsynced.retain(|left| !known.contains(&left.name));
            status.remains.unsynced.append(&mut unsynced);
        });
    }

    /// Tells the desktop of the names that have not been synced for too long.
    pub(super) fn notify_unsynced(&self) {
        let Some(Due { name, why, others }) = self.status.borrow_mut().notices.take_due(now_ms()) else {
            return;
        };
        self.save(|_| {});
        let more = match others {
            0 => String::new(),
            _ => format!(". `{} --status` lists {} more", self.state.command(), size::count(others as u64)),
        };
        let summary = format!("Not everything in {} is synced", self.state.root().display());
        desktop::notify(&summary, &format!("{name}: {why}{more}"));
    }

    pub(super) fn note_request(&self, request: Request, orders: &mpsc::Sender<Order>) {
        self.orders.replace(Some(orders.clone()));
        self.save(|status| status.is_asked = request.to_order().is_some());
    }

    pub(super) fn warn_unwatched(&self, error: &io::Error) {
        if !self.has_warned.replace(true) {
            let root = self.state.root().display();
            let remedy =
                if cfg!(unix) { "; raise fs.inotify.max_user_watches or max_user_instances" } else { "" };
            tell!(
                "gossamer: the system does not report changes in {root} ({error}), so they are detected with a delay{remedy}"
            );
        }
    }

    /// The exit code of a run that has ended.
    pub(super) fn judge(&self) -> Result<(), Failure> {
        judge(&self.status.borrow().remains, self.has_made_conflicts.get())
    }

    pub(super) fn show_preview(&self, preview: &Preview) -> Result<(), Failure> {
        let mut summary = Summary::of_dry_run();
        for action in &preview.actions {
            summary.count(action);
            let (would, name) = self.describe(action);
            say(self.common, would, &name)?;
        }
        let remains = Remains::of(&preview.report);
        self.tell_remains(&remains, &Remains::default());
        summary.show(self.common, &remains)
    }

    fn note_action(&self, action: &Action) {
        self.summary.borrow_mut().count(action);
        self.status.borrow_mut().notices.remove(action.name.as_str());
        if let Verb::Conflict { copy } = &action.verb {
            self.has_made_conflicts.set(true);
            let merge = explain_merge(self.state.root(), copy.as_str());
            let merge = merge.map(|sentence| format!(". {sentence}")).unwrap_or_default();
            let origin = if action.side == Side::Here { "here" } else { "the store" };
            self.meter.suspend(|| {
                tell!(
                    "gossamer: conflict: {} was changed on both sides; the version from {origin} is now {copy}{merge}",
                    action.name
                )
            });
        } else if self.common.verbose > 0 {
            let (verb, name) = self.describe(action);
            self.meter.suspend(|| tell!("{verb} {name}"));
        }
    }

    /// A verb, and the path or full name that is changed.
    fn describe(&self, action: &Action) -> (&'static str, String) {
        let verb = match (&action.verb, action.side) {
            (Verb::Write { .. }, Side::Here) => "get",
            (Verb::Write { .. }, Side::There) => "put",
            (Verb::Move { .. }, _) => "move",
            (Verb::Delete, _) => "delete",
            (Verb::Conflict { .. }, _) => "conflict",
        };
        match action.side {
            Side::Here => (verb, self.state.root().join(action.name.as_str()).display().to_string()),
            Side::There => (verb, format!("{}{}", self.pairing.there, action.name)),
        }
    }

    fn settle(&self, remains: Remains) {
        self.meter.clear();
        self.has_settled.set(true);
        let summary = self.summary.take();
        let told = self.told.replace(Some(remains.without_reasons()));
        let mut notices = std::mem::take(&mut self.status.borrow_mut().notices);
        notices.replace(&remains.unsynced, now_ms());
        let now =
            Status { synced_ms: Some(now_ms()), remains: remains.clone(), notices, ..Status::default() };
        let before = self.status.replace(now).remains;
        let is_waiting = |orders: &mpsc::Sender<Order>| orders.capacity() < orders.max_capacity();
        self.save(|status| status.is_asked = self.orders.borrow().as_ref().is_some_and(is_waiting));
        if summary.is_empty() && told == *self.told.borrow() {
            return;
        }
        self.tell_remains(&remains, &told.unwrap_or_default());
        if self.audience != Audience::Terminal {
            self.notify_desktop(&remains, &before);
        }
        // The folder is synced whether or not anybody reads this.
        let _ = summary.show(self.common, &remains);
    }

    fn tell_remains(&self, now: &Remains, before: &Remains) {
        let known: HashSet<_> = before.unsynced.iter().map(|left| (&left.name, left.passing)).collect();
        let new: Vec<_> =
            now.unsynced.iter().filter(|left| !known.contains(&(&left.name, left.passing))).collect();
        new.iter()
            .take(MAX_NAMES_SHOWN)
            .for_each(|left| tell!("gossamer: {} is not synced: {}", left.name, left.why));
        if new.len() > MAX_NAMES_SHOWN {
            tell!(
                "gossamer: nor are {} more; --status lists them",
                size::count((new.len() - MAX_NAMES_SHOWN) as u64)
            );
        }
        for name in &now.conflicts {
            if let Some(kept) = explain_kept(self.state.root(), name)
                && !before.conflicts.contains(name)
            {
                tell!("gossamer: conflict: {kept}");
            }
        }
        if (&now.held_here, &now.held_there) != (&before.held_here, &before.held_there) {
            explain_held(now, self.state).for_each(|(sentence, _)| tell!("gossamer: {sentence}"));
        }
    }

    /// `before` is from the saved status, so a new start of the service repeats nothing.
    fn notify_desktop(&self, now: &Remains, before: &Remains) {
        let root = self.state.root().display();
        let known: HashSet<_> = before.conflicts.iter().collect();
        let new = now.conflicts.iter().filter(|name| !known.contains(name));
        let new: Vec<&str> = new.take(MAX_NAMES_SHOWN).map(String::as_str).collect();
        if !new.is_empty() {
            desktop::notify(
                &format!("Conflict in {root}"),
                &format!("Both versions were kept. See {}", new.join(", ")),
            );
        }
        if explain_held(before, self.state).next().is_none() {
            explain_held(now, self.state).for_each(|(sentence, _)| {
                desktop::notify(&format!("Deletions in {root} wait for you"), &sentence)
            });
        }
    }

    /// A status that cannot be saved holds up nothing: the disk may be full, or gone. The former one then goes, so that `--status` does not
    /// call the pair synced, and this usually makes room.
    fn save(&self, change: impl FnOnce(&mut Status)) {
        let mut status = self.status.borrow_mut();
        change(&mut status);
        self.saved.set(Instant::now());
        let write = || self.state.write_json(STATUS_FILE, &*status, Durability::Unsynced);
        if let Err(failure) = write().or_else(|_| self.state.remove(STATUS_FILE).and_then(|()| write())) {
            tracing::debug!(failure.message, "the status of the pair was not saved");
        }
    }
}
