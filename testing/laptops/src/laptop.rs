//! The process of `gossamer pair` on one laptop: it opens the base, runs the engine, and can be killed between any two polls.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use gossamer_pair::{Base, BaseError, Engine, Event, Mode, Order, Report, Stop};
use tokio::sync::mpsc;

use crate::disk::{BaseFile, LocalFolder, Mount};
use crate::store::Connection;
use crate::world::Seat;

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

struct Process {
    run: Pin<Box<dyn Future<Output = Result<Report, Stop>>>>,
    orders: mpsc::Sender<Order>,
    base: BaseFile,
    woken: Arc<Woken>,
}

pub(crate) struct Laptop {
    pub(crate) seat: Seat,
    pub(crate) mode: Mode,
    /// No run is started.
    pub(crate) is_paused: bool,
    /// What the engine has said last.
    report: Rc<RefCell<Report>>,
    process: Option<Process>,
}

impl Laptop {
    pub(crate) fn new(seat: Seat, mode: Mode) -> Laptop {
        Laptop { seat, mode, is_paused: false, report: Rc::default(), process: None }
    }

    pub(crate) fn read_report(&self) -> Report {
        self.report.borrow().clone()
    }

    pub(crate) fn is_running(&self) -> bool {
        self.process.is_some()
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.woken.0.load(Ordering::Relaxed))
    }

    /// Starts a run unless there is one, or the disk is away. Then passes the order on.
    pub(crate) fn start(&mut self, order: Option<Order>) {
        if self.process.is_none()
            && !self.is_paused
            && self.seat.enter().disks[self.seat.laptop].mount == Mount::Mounted
        {
            self.process = Some(self.spawn());
        }
        if let (Some(process), Some(order)) = (&self.process, order)
            && process.orders.try_send(order).is_ok()
        {
            self.log(format_args!("gets the order {order:?}"));
        }
    }

    fn spawn(&self) -> Process {
        self.log(format_args!("starts: {:?}", self.mode));
        let (base, base_file) = {
            let disk = &mut self.seat.enter().disks[self.seat.laptop];
            disk.make_state_folder();
            disk.touched = Some(BTreeSet::new());
            let mut base = Base::with_backend(disk.base.open());
            if matches!(base, Err(BaseError::Damaged(_))) && !disk.base.is_power_cut_due() {
                disk.base = BaseFile::default();
                base = Base::with_backend(disk.base.open());
            }
            (base, disk.base.clone())
        };
        let (orders, mut received) = mpsc::channel(4);
        let seat = self.seat.clone();
        let mode = self.mode;
        let report = self.report.clone();
        let run = async move {
            let mut engine = Engine {
                folder: LocalFolder(seat.clone()),
                store: Connection(seat.clone()),
                clock: seat.clone(),
                base: base?,
                device: seat.name().into(),
            };
            let note_event = |event: Event<'_>| {
                if let Event::Settled(settled) = event {
                    report.replace(settled.clone());
                }
                if !matches!(event, Event::Progress { .. }) {
                    seat.enter().log(seat.name(), format_args!("says {event:?}"));
                }
            };
            engine.run(mode, &mut received, &note_event).await
        };
        Process { run: Box::pin(run), orders, base: base_file, woken: Arc::new(Woken(true.into())) }
    }

    /// Lets the engine go on to its next calls. Returns why it has stopped, if it has.
    pub(crate) fn poll(&mut self) -> Result<(), Stop> {
        let Some(process) = &mut self.process else { return Ok(()) };
        process.woken.0.store(false, Ordering::Relaxed);
        let waker = Waker::from(process.woken.clone());
        let Poll::Ready(ended) = process.run.as_mut().poll(&mut Context::from_waker(&waker)) else {
            return Ok(());
        };
        self.process = None;
        self.log(format_args!("ends: {:?}", ended.as_ref().map(drop)));
        self.report.replace(ended?);
        Ok(())
    }

    pub(crate) fn kill(&mut self) {
        if let Some(process) = self.process.take() {
            process.base.end_process();
            self.log("is killed");
        }
    }

    pub(crate) fn pause(&mut self) {
        self.kill();
        self.is_paused = true;
    }

    fn log(&self, what: impl std::fmt::Display) {
        self.seat.enter().log(self.seat.name(), what);
    }
}
