//! One connection to the cluster, and one run of the engine with it.

use std::path::Path;
use std::sync::Arc;

use gossamer_client::{Client, Progress, Silent};
use gossamer_pair::real::{ClusterStore, DiskFolder, SystemClock};
use gossamer_pair::state::git_clean::protect_state;
use gossamer_pair::state::{Pairing, StateFolder};
use gossamer_pair::{
    Base, BaseError, Engine, Event, IGNORE_FILE, MAX_IGNORE_FILE_BYTES, Mode, Order, Preview, Stop, Store,
    StoreError,
};
use gossamer_proto::history::bucket_of;
use gossamer_sync::{Exclude, ExcludeError};
use gossamer_world::World;
use tokio::sync::mpsc;

use super::reporter::Reporter;
use crate::args::Common;
use crate::command::own_client;
use crate::failure::{FAILED, Failure, REFUSED, UNAVAILABLE, USAGE};
use crate::show::tell;

pub(super) struct Session<'a> {
    state: &'a StateFolder,
    pairing: Pairing,
    pub(super) client: Client,
    /// The cluster that has answered, and the folder in it.
    pub(super) place: String,
}

impl<'a> Session<'a> {
    /// Refuses another cluster than that of the pairing. The base would, too, but it may be lost.
    pub(super) async fn connect(
        common: &Common,
        state: &'a StateFolder,
        pairing: &Pairing,
    ) -> Result<Session<'a>, Failure> {
        let client = Box::pin(own_client(common)).await?;
        client.limit_rate(pairing.limit_rate);
        let store = ClusterStore::new(client.clone(), &pairing.there, Arc::new(Silent));
        let place = store.identity().await.map_err(|error| convert_stop(state, error.into()))?.place;
        if !pairing.place.is_empty() && place != pairing.place {
            return Err(convert_stop(
                state,
                Stop::OtherPlace { paired: pairing.place.clone(), found: place },
            ));
        }
        Ok(Session { state, pairing: pairing.clone(), client, place })
    }

    pub(super) async fn warn_without_undo(&self) {
        let bucket = bucket_of(&self.pairing.there);
        if self.client.bucket_history(bucket).await.is_ok_and(|history| !history.can_undo()) {
            tell!(
                "gossamer: undo is off for {bucket}/, so what you delete or overwrite here cannot be restored from the store"
            );
        }
    }

    /// The caller holds the lock.
    pub(super) async fn run(
        &self,
        mode: Mode,
        orders: &mut mpsc::Receiver<Order>,
        reporter: &Reporter<'_>,
    ) -> Result<(), Failure> {
        if reporter.take_first_run() {
            self.warn_without_undo().await;
            for saved in &self.pairing.exclude {
                if let Err(error) = check_exclusion(saved, self.state.root(), &self.pairing.there) {
                    tell!(
                        "gossamer: a saved pattern may exclude nothing, and --drop-exclude removes it: {error}"
                    );
                }
            }
        }
        match Box::pin(self.run_engine(mode, orders, reporter)).await? {
            Err(Stop::Base(damage @ BaseError::Damaged(_))) => {
                tell!(
                    "gossamer: {damage}. The sides are merged again: nothing is deleted, and both versions of differing files are kept"
                );
                self.state.discard_base()?;
                Box::pin(self.run_engine(mode, orders, reporter)).await?
            }
            ran => ran,
        }
        .map_err(|stop| convert_stop(self.state, stop))
    }

    async fn run_engine(
        &self,
        mode: Mode,
        orders: &mut mpsc::Receiver<Order>,
        reporter: &Reporter<'_>,
    ) -> Result<Result<(), Stop>, Failure> {
        let mut engine = match self.state.open_base() {
            Ok(base) => self.assemble(base, reporter.meter())?,
            Err(error) => return Ok(Err(error.into())),
        };
        if mode == Mode::Watch
            && let Err(error) = engine.folder.listen(&self.pairing.exclude).await
        {
            reporter.warn_unwatched(&error);
        }
        protect_state(self.state, None);
        let on_event = |event: Event<'_>| {
            // A repository may have come or gone.
            if let Event::Settled(report) = &event {
                protect_state(self.state, Some(report));
            }
            reporter.take(event);
        };
        Ok(Box::pin(engine.run(mode, orders, &on_event)).await.map(drop))
    }

    pub(super) async fn preview(&self, order: Option<Order>) -> Result<Preview, Failure> {
        let base = match self.state.has_base().then(|| self.state.open_base()) {
            None | Some(Err(BaseError::Damaged(_))) => Base::in_memory(),
            Some(opened) => opened,
        };
        let mut engine =
            self.assemble(base.map_err(|error| Failure::new(FAILED, error))?, Arc::new(Silent))?;
        let ignore_file = format!("{}{IGNORE_FILE}", self.pairing.there);
        if !self.state.has_base()
            && let Ok((_, content)) =
                Box::pin(self.client.get_bytes(&ignore_file, MAX_IGNORE_FILE_BYTES as u64)).await
        {
            engine.folder.assume_ignore_file(content.to_vec());
        }
        Box::pin(engine.preview(order)).await.map_err(|stop| convert_stop(self.state, stop))
    }

    fn assemble(
        &self,
        base: Base,
        progress: Arc<dyn Progress>,
    ) -> Result<Engine<DiskFolder, ClusterStore, SystemClock>, Failure> {
        let root = self.state.root();
        let there = &self.pairing.there;
        let exclude = parse_exclusions(&self.pairing.exclude)?;
        Ok(Engine {
            folder: DiskFolder::new(root, there, exclude),
            store: ClusterStore::new(self.client.clone(), there, progress),
            clock: SystemClock::default(),
            base,
            device: World::real().host_name(),
        })
    }
}

pub(super) fn parse_exclusions(patterns: &[String]) -> Result<Exclude, Failure> {
    Exclude::of_saved(patterns).map_err(|error| Failure::new(USAGE, format!("--exclude: {error}")))
}

/// Looks for mistakes in a pattern.
pub(super) fn check_exclusion(pattern: &str, root: &Path, there: &str) -> Result<(), ExcludeError> {
    let pair = gossamer_sync::Pair { here: root.to_owned(), there: there.to_owned() };
    Exclude::new(&[pattern.to_owned()])?.check_within(&pair, |_| false)
}

fn convert_stop(state: &StateFolder, stop: Stop) -> Failure {
    let root = state.root().display();
    match stop {
        Stop::Unmounted => state.refuse_unpaired().into(),
        Stop::OtherPlace { paired, found } => {
            let why = format!("{root} is paired with {paired}, but this is {found}. Nothing was changed");
            Failure::new(
                REFUSED,
                format!("{why}. To pair it with this one, first run `{} --end`", state.command()),
            )
        }
        Stop::Base(BaseError::Locked) => state.refuse_busy().into(),
        Stop::Store(StoreError::Unreachable(why)) => Failure::new(UNAVAILABLE, why),
        Stop::Store(StoreError::LoggedOut(why)) => Failure::new(
            REFUSED,
            format!(
                "{root} is not synced: {why}. A service then gets a new key by `{} --service`",
                state.command()
            ),
        ),
        Stop::Store(StoreError::Denied(why)) => Failure::new(REFUSED, why),
        Stop::Store(_) | Stop::Folder(_) | Stop::Base(_) => Failure::new(FAILED, format!("{root}: {stop}")),
    }
}
