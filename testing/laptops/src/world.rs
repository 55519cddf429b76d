//! All that the engines can observe, and the means by which their calls wait.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeSet;
use std::fmt::Display;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;

use gossamer_pair::{Clock, Modified};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::content::Content;
use crate::disk::Disk;
use crate::history::History;
use crate::ledger::Ledger;
use crate::setup::{LAPTOPS, Setup};
use crate::store::Cluster;

pub(crate) struct World {
    pub(crate) setup: Setup,
    pub(crate) random: SmallRng,
    pub(crate) disks: Vec<Disk>,
    pub(crate) cluster: Cluster,
    pub(crate) ledger: Ledger,
    pub(crate) history: History,
    pub(crate) trace: Vec<String>,
    /// For each laptop, the path of its engine's last call. Users like to strike there.
    pub(crate) busy_paths: [String; LAPTOPS.len()],
    now: Duration,
    waiting: Vec<Waker>,
    /// The earliest time for which a call waits.
    alarm: Option<Duration>,
}

impl World {
    pub(crate) fn new(seed: u64) -> World {
        let mut random = SmallRng::seed_from_u64(seed);
        let setup = Setup::draw(seed, &mut random);
        World {
            disks: (0..LAPTOPS.len()).map(|laptop| Disk::new(laptop, setup.tick, &mut random)).collect(),
            trace: vec![format!("{setup:?}")],
            setup,
            random,
            cluster: Cluster::default(),
            ledger: Ledger::default(),
            history: History::default(),
            busy_paths: Default::default(),
            now: Duration::ZERO,
            waiting: Vec::new(),
            alarm: None,
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    pub(crate) fn alarm(&self) -> Option<Duration> {
        self.alarm
    }

    pub(crate) fn pass_time(&mut self, duration: Duration) {
        self.now += duration;
        self.cluster.now = self.now;
        self.disks.iter_mut().for_each(|disk| disk.pass_time(duration));
        if self.alarm.is_some_and(|alarm| alarm <= self.now) {
            self.wake_all();
        }
    }

    pub(crate) fn set_alarm(&mut self, at: Duration) {
        self.alarm = Some(self.alarm.map_or(at, |alarm| alarm.min(at)));
    }

    /// Lets all waiting calls look at the world again.
    pub(crate) fn wake_all(&mut self) {
        self.alarm = None;
        self.waiting.drain(..).for_each(Waker::wake);
    }

    pub(crate) fn log(&mut self, who: &str, what: impl Display) {
        self.trace.push(format!("{:9.3} {who:<11} {what}", self.now.as_secs_f64()));
    }

    /// True once in so many times.
    pub(crate) fn one_in(&mut self, times: u32) -> bool {
        self.random.random_ratio(1, times)
    }

    pub(crate) fn pick<T: Clone>(&mut self, choices: &[T]) -> Option<T> {
        choices.choose(&mut self.random).cloned()
    }

    pub(crate) fn draw_path(&mut self) -> String {
        let folder = self.setup.folders.choose(&mut self.random).copied().unwrap_or_default();
        let leaf = self.setup.leaves.choose(&mut self.random).copied().unwrap_or_default();
        format!("{folder}{leaf}")
    }

    /// What users can see in their folders and in the store.
    pub(crate) fn list_visible_contents(&self) -> BTreeSet<Content> {
        let local = self.disks.iter().flat_map(|disk| disk.volume.list_visible_contents());
        local.chain(self.cluster.files.values().map(|file| file.content)).collect()
    }
}

/// The world, as the parts of one laptop share it with all others.
#[derive(Clone)]
pub(crate) struct Seat {
    pub(crate) world: Rc<RefCell<World>>,
    pub(crate) laptop: usize,
}

impl Seat {
    pub(crate) fn enter(&self) -> RefMut<'_, World> {
        self.world.borrow_mut()
    }

    pub(crate) fn name(&self) -> &'static str {
        LAPTOPS[self.laptop]
    }

    /// Lets others run. Now and then it takes long, so that calls overtake each other.
    pub(crate) async fn pause(&self) {
        let mut polls_left = {
            let mut world = self.enter();
            let most = if world.one_in(25) { 40 } else { 2 };
            world.random.random_range(1..=most)
        };
        poll_fn(|context| {
            if polls_left == 0 {
                return Poll::Ready(());
            }
            polls_left -= 1;
            context.waker().wake_by_ref();
            Poll::Pending
        })
        .await;
    }

    /// Tries again whenever something has happened. An attempt that waits for a time sets the alarm.
    pub(crate) async fn wait_for<T>(&self, mut attempt: impl FnMut(&mut World) -> Option<T>) -> T {
        poll_fn(|context| {
            let mut world = self.enter();
            if let Some(found) = attempt(&mut world) {
                return Poll::Ready(found);
            }
            if !world.waiting.iter().any(|waker| waker.will_wake(context.waker())) {
                world.waiting.push(context.waker().clone());
            }
            Poll::Pending
        })
        .await
    }
}

impl Clock for Seat {
    fn now(&self) -> Modified {
        Modified::of_ms(self.enter().disks[self.laptop].wall_clock.as_millis() as u64)
    }

    fn uptime(&self) -> Duration {
        self.enter().now
    }

    async fn sleep(&self, duration: Duration) {
        let end = self.uptime().saturating_add(duration);
        self.wait_for(|world| {
            if world.now < end {
                world.set_alarm(end);
            }
            (world.now >= end).then_some(())
        })
        .await;
    }
}
