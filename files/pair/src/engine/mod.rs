//! Runs a pair: reads both sides into the planner, starts its batches, and saves what they have done.

mod jobs;
mod ledger;
mod listing;
mod session;
mod walk;

use std::cell::RefCell;

use tokio::sync::mpsc;

use self::session::{Purpose, Session};
use crate::batch::Halt;
use crate::{Base, Clock, Event, Folder, Join, Preview, Report, Stop, Store, StoreError};

/// How often one run begins anew because the store has gone back in time.
const MAX_SESSIONS: u32 = 16;

/// How long a run lasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Until all that it found at its start is done. It sleeps only for a few seconds, while a git repository comes to rest.
    Once,
    /// Until it is dropped or stopped. It follows the changes of both sides.
    Watch,
}

/// What the user tells a run. An order that is sent before the run is carried out once both sides have been read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Carry out the deletions that are known now, however many they are.
    Delete,
    /// Bring the files of these deletions back, from the side that still has them.
    Refetch,
    /// Read both sides anew, and try again what has failed.
    Refresh,
}

/// A pair, with all that it needs to run.
pub struct Engine<F, S, C> {
    /// The local side.
    pub folder: F,
    /// The side in the store.
    pub store: S,
    /// The clocks.
    pub clock: C,
    /// The base, from the state folder of `folder`.
    pub base: Base,
    /// The name of this laptop, for conflict copies.
    pub device: String,
}

impl<F: Folder, S: Store<File = F::File>, C: Clock> Engine<F, S, C> {
    /// Syncs the pair. The future may be dropped at any moment, as the process may be killed. Each run starts from the base alone.
    ///
    /// It blocks its thread while it commits the base. Nobody has to hold the sender of `orders`.
    pub async fn run(
        &mut self,
        mode: Mode,
        orders: &mut mpsc::Receiver<Order>,
        on_event: &dyn Fn(Event<'_>),
    ) -> Result<Report, Stop> {
        self.run_sessions(Purpose::Sync(mode), orders, on_event).await
    }

    /// Finds out what a run would do after this order, and changes nothing. With an empty base, it needs no state folder.
    pub async fn preview(&mut self, order: Option<Order>) -> Result<Preview, Stop> {
        let (sender, mut orders) = mpsc::channel(1);
        if let Some(order) = order {
            // There is room for it.
            let _ = sender.try_send(order);
        }
        let actions = RefCell::new(Vec::new());
        let collect = |event: Event<'_>| match event {
            Event::Did(action) => actions.borrow_mut().push(action.clone()),
            Event::Joined(Join::RestoredStore) => actions.borrow_mut().clear(),
            _ => {}
        };
        let report = self.run_sessions(Purpose::Preview, &mut orders, &collect).await?;
        let mut actions = actions.into_inner();
        actions.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(Preview { actions, report })
    }

    /// Whatever a session has planned is void once the store has gone back in time or the ignore file has changed, so it is dropped as a whole.
    async fn run_sessions(
        &self,
        purpose: Purpose,
        orders: &mut mpsc::Receiver<Order>,
        on_event: &dyn Fn(Event<'_>),
    ) -> Result<Report, Stop> {
        let mut restores = 0;
        let mut join = None;
        let mut unfinished = None;
        while restores < MAX_SESSIONS {
            let run = async {
                let mut session = Session::begin(self, purpose, join, on_event).await?;
                if let Some(order) = unfinished.take() {
                    session.take_order(order);
                }
                session.run(orders).await
            };
            match Box::pin(run).await {
                Ok(report) => return Ok(report),
                Err(Halt::Stop(stop)) => return Err(stop),
                Err(Halt::Restored) => (restores, join) = (restores + 1, Some(Join::RestoredStore)),
                Err(Halt::IgnoreFileChanged(order)) => (join, unfinished) = (None, order),
            }
        }
        Err(StoreError::Unreachable("the cluster is restored again and again".to_owned()).into())
    }
}
