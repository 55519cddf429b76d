//! One seed from beginning to end: users and faults, healing, and the checks.

use std::cell::{RefCell, RefMut};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::time::Duration;

use gossamer_pair::known_bug::{self, KnownBug};
use gossamer_pair::{Hold, Mode, Order, Trouble};
use rand::RngExt;

use crate::Violation;
use crate::accidents::Accident;
use crate::agreement::check_agreement;
use crate::content::Content;
use crate::faults::{Fault, Nemesis};
use crate::history::{check_converged, check_whole};
use crate::laptop::Laptop;
use crate::repositories::share_repository;
use crate::setup::{LAPTOPS, Scenario};
use crate::users::{DatabaseUser, LocalUser, RemoteUser};
use crate::world::{Seat, World};

const ACTS: u32 = 60;
const TURNS: u32 = 6;
const ACCIDENTS: u32 = 2;
const MAX_POLLS_TO_REST: u32 = 100_000;
const MAX_ROUNDS_TO_REST: u32 = 12;
/// Watchers have to agree by events alone: this is longer than a deletion waits, and shorter than the time between two listings.
pub(crate) const PROMPTLY: Duration = Duration::from_secs(30);
/// No event tells of a new right, or of a write in the trash.
const AFTER_A_LISTING: Duration = Duration::from_secs(11 * 60);

/// What a seed has done.
#[derive(Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The first invariant that was broken.
    pub result: Result<(), Violation>,
    /// A line for each act, fault and call.
    pub trace: Vec<String>,
}

/// Runs one seed on this thread, with engines that have this bug.
pub fn run_seed(seed: u64, bug: Option<KnownBug>) -> Outcome {
    known_bug::bring_back(bug);
    let world = Rc::new(RefCell::new(World::new(seed)));
    let ran = catch_unwind(AssertUnwindSafe(|| Run::new(&world).play()));
    let result = ran.unwrap_or_else(|_| Err(Violation::Stopped("a panic".into())));
    let trace = std::mem::take(&mut world.borrow_mut().trace);
    Outcome { result, trace }
}

pub(crate) struct Run {
    world: Rc<RefCell<World>>,
    pub(crate) laptops: Vec<Laptop>,
    pub(crate) nemesis: Nemesis,
    /// Whether a fault can explain that a run stops.
    may_stop: bool,
}

impl Run {
    fn new(world: &Rc<RefCell<World>>) -> Run {
        let build_laptop = |laptop| {
            let mode = if world.borrow_mut().one_in(3) { Mode::Once } else { Mode::Watch };
            Laptop::new(Seat { world: world.clone(), laptop }, mode)
        };
        let laptops = (0..LAPTOPS.len()).map(build_laptop).collect();
        let may_stop = matches!(world.borrow().setup.scenario, Scenario::Faults | Scenario::Repositories);
        Run { world: world.clone(), laptops, nemesis: Nemesis::default(), may_stop }
    }

    pub(crate) fn world(&self) -> RefMut<'_, World> {
        self.world.borrow_mut()
    }

    pub(crate) fn draw_below(&self, end: usize) -> usize {
        self.world().random.random_range(0..end)
    }

    fn play(mut self) -> Result<(), Violation> {
        let scenario = self.world().setup.scenario;
        if scenario == Scenario::Turns {
            (0..TURNS).try_for_each(|_| self.take_turn())?;
            self.edit_side_by_side()?;
        } else if scenario == Scenario::Databases {
            self.share_database()?;
            self.heal()?;
        } else if scenario == Scenario::Accidents {
            (0..ACCIDENTS).try_for_each(|number| Accident::play(&mut self, number))?;
        } else if scenario == Scenario::Repositories {
            share_repository(&mut self)?;
            self.heal()?;
        } else {
            (0..ACTS).try_for_each(|_| self.disturb())?;
            self.heal()?;
        }
        self.check_sides()?;
        self.check_fresh_runs()
    }

    fn take_turn(&mut self) -> Result<(), Violation> {
        let laptop = self.draw_below(LAPTOPS.len());
        let changes_before = self.world().disks[laptop].engine_changes;
        for _ in 0..=self.draw_below(10) {
            LocalUser { world: &mut self.world(), laptop }.act();
            self.let_engines_work()?;
        }
        self.world().disks[laptop].volume.open.clear();
        self.come_to_rest(PROMPTLY, Some(Order::Delete))?;
        self.check_sides()?;
        if self.world().disks[laptop].engine_changes != changes_before {
            return Err(Violation::Meddled(format!(
                "{}'s engine has changed the folder in its turn",
                LAPTOPS[laptop]
            )));
        }
        self.check_no_conflict()
    }

    /// All users edit at once, but no two of them the same file.
    fn edit_side_by_side(&mut self) -> Result<(), Violation> {
        let files: Vec<String> = self.world().cluster.files.keys().cloned().collect();
        for file in files {
            let laptop = self.draw_below(LAPTOPS.len());
            LocalUser { world: &mut self.world(), laptop }.edit(&file);
            if self.world().one_in(2) {
                self.let_engines_work()?;
            }
        }
        self.come_to_rest(PROMPTLY, Some(Order::Delete))?;
        self.check_no_conflict()
    }

    fn check_no_conflict(&self) -> Result<(), Violation> {
        match self.world().cluster.files.keys().find(|name| name.contains(" (conflict, ")) {
            Some(copy) => Err(Violation::Meddled(format!("there is {copy:?}"))),
            None => Ok(()),
        }
    }

    fn share_database(&mut self) -> Result<(), Violation> {
        let mut users: Vec<DatabaseUser> = (0..LAPTOPS.len()).map(DatabaseUser::new).collect();
        for _ in 0..ACTS {
            let laptop = self.draw_below(LAPTOPS.len());
            if self.world().one_in(6) {
                self.nemesis.strike(Fault::Kill, &mut self.laptops[laptop]);
            }
            let may_open = !self.laptops[laptop].is_ready();
            users[laptop].act(&mut self.world(), may_open);
            self.let_engines_work()?;
        }
        users.iter_mut().for_each(|user| user.close(&mut self.world()));
        Ok(())
    }

    fn disturb(&mut self) -> Result<(), Violation> {
        let laptop = self.draw_below(LAPTOPS.len());
        let faults = self.world().setup.faults.clone();
        let fault = self.world().pick(&faults);
        match (self.draw_below(20), fault) {
            (0..5, Some(fault)) => self.nemesis.strike(fault, &mut self.laptops[laptop]),
            (5..7, _) => RemoteUser(&mut self.world()).act(),
            (7, _) => {
                let order =
                    self.world().pick(&[Order::Delete, Order::Delete, Order::Refetch, Order::Refresh]);
                self.laptops[laptop].start(order);
            }
            _ => LocalUser { world: &mut self.world(), laptop }.act(),
        }
        if self.world().one_in(4) {
            self.apply_late_write();
        }
        self.let_engines_work()
    }

    fn apply_late_write(&self) {
        let mut world = self.world();
        let Some(write) = world.cluster.late_writes.pop() else { return };
        let applied = world.cluster.apply(&write);
        world.log("FAULT", format_args!("a late write of {:?} arrives: {applied:?}", write.name));
    }

    /// For a while, which may end in the middle of anything. One laptop may stand still meanwhile.
    pub(crate) fn let_engines_work(&mut self) -> Result<(), Violation> {
        self.world().wake_all();
        for laptop in 0..LAPTOPS.len() {
            if self.world().one_in(3) {
                self.laptops[laptop].start(None);
            }
        }
        let stalled = self.draw_below(3 * LAPTOPS.len());
        let pace = self.world().setup.pace as usize;
        for _ in 0..self.draw_below(pace) {
            if !self.poll_one(Some(stalled))? {
                let idle = self.world().pick(&[10, 500, 3000, 6000]).unwrap_or_default();
                self.world().pass_time(Duration::from_millis(idle));
                if self.world().one_in(2) {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns whether an engine had something to do.
    fn poll_one(&mut self, stalled: Option<usize>) -> Result<bool, Violation> {
        let is_ready = |at: &usize| Some(*at) != stalled && self.laptops[*at].is_ready();
        let ready: Vec<usize> = (0..LAPTOPS.len()).filter(is_ready).collect();
        let Some(at) = self.world().pick(&ready) else { return Ok(false) };
        self.world().pass_time(Duration::from_millis(1));
        let changes_before = self.count_changes();
        let polled = self.laptops[at].poll();
        if self.count_changes() != changes_before {
            [Some(at), None].into_iter().try_for_each(|place| check_whole(&self.world.borrow(), place))?;
        }
        if self.world().disks[at].base.is_power_cut_due() {
            self.nemesis.strike(Fault::PowerCut, &mut self.laptops[at]);
        }
        if self.world().disks[at].volume.list_visible_contents().any(|content| content == Content::Half) {
            return Err(Violation::HalfFile(LAPTOPS[at].into()));
        }
        if let Some(removed) = self.world().ledger.wrongly_removed {
            return Err(Violation::Removed(removed.to_string()));
        }
        match polled {
            Err(stop) if !self.may_stop => Err(Violation::Stopped(format!("{}: {stop}", LAPTOPS[at]))),
            _ => Ok(true),
        }
    }

    fn heal(&mut self) -> Result<(), Violation> {
        self.world().log("HEALING", "");
        self.laptops.iter_mut().for_each(|laptop| self.nemesis.heal(laptop));
        while !self.world().cluster.late_writes.is_empty() {
            self.apply_late_write();
        }
        RemoteUser(&mut self.world()).finish_saves();
        self.world().disks.iter_mut().for_each(|disk| disk.volume.open.clear());
        // Runs that have met a fault may still end because of it.
        self.work_for(AFTER_A_LISTING)?;
        self.may_stop = false;
        let consent = if self.world().one_in(4) { Order::Refetch } else { Order::Delete };
        self.come_to_rest(AFTER_A_LISTING, Some(consent))
    }

    /// Lets this much time pass, and the engines finish what they have begun.
    pub(crate) fn work_for(&mut self, duration: Duration) -> Result<(), Violation> {
        self.world().wake_all();
        let end = self.world().now() + duration;
        for _ in 0..MAX_POLLS_TO_REST {
            if self.poll_one(None)? {
                continue;
            }
            let mut world = self.world();
            let next = world.alarm().map_or(end, |alarm| alarm.min(end));
            if world.now() >= end {
                return Ok(());
            }
            let idle = next.saturating_sub(world.now());
            world.pass_time(idle);
        }
        Err(Violation::Restless("an engine goes on without end".into()))
    }

    fn count_changes(&self) -> u64 {
        let world = self.world();
        world.disks.iter().map(|disk| disk.engine_changes).sum::<u64>() + world.cluster.count_changes() as u64
    }

    /// Runs all laptops until a round changes nothing. Watchers are not started anew.
    pub(crate) fn come_to_rest(&mut self, round: Duration, consent: Option<Order>) -> Result<(), Violation> {
        let holds = |laptop: &Laptop| {
            let report = laptop.read_report();
            let has_old_files =
                report.unsynced.iter().any(|left| left.trouble == Trouble::Held(Hold::OldFile));
            consent.is_some()
                && (has_old_files || !report.held_here.is_empty() || !report.held_there.is_empty())
        };
        // A single run that has begun before the last edit is no round.
        self.work_for(Duration::ZERO)?;
        for _ in 0..MAX_ROUNDS_TO_REST {
            let changes_before = self.count_changes();
            self.laptops.iter_mut().for_each(|laptop| laptop.start(consent.filter(|_| holds(laptop))));
            self.work_for(round)?;
            if self.count_changes() == changes_before && !self.laptops.iter().any(holds) {
                return Ok(());
            }
        }
        Err(Violation::Restless(format!("{MAX_ROUNDS_TO_REST} rounds have all changed or held something")))
    }

    pub(crate) fn check_sides(&self) -> Result<(), Violation> {
        let world = self.world();
        if let Some(lost) = world.ledger.find_lost(&world.list_visible_contents()) {
            return Err(Violation::Lost(lost.to_string()));
        }
        check_converged(&world)?;
        self.laptops
            .iter()
            .try_for_each(|laptop| check_agreement(&world, laptop.seat.laptop, &laptop.read_report()))
    }

    /// A run that starts from the base alone must find nothing that its predecessor has missed.
    fn check_fresh_runs(&mut self) -> Result<(), Violation> {
        self.world().log("FRESH RUNS", "");
        let changes_before = self.count_changes();
        for laptop in &mut self.laptops {
            laptop.kill();
            laptop.mode = Mode::Once;
            laptop.start(Some(Order::Delete));
        }
        self.work_for(PROMPTLY)?;
        if self.count_changes() != changes_before || self.laptops.iter().any(Laptop::is_running) {
            return Err(Violation::Restless("a fresh run has found work".into()));
        }
        self.check_sides()
    }
}
