//! `gossamer pair FOLDER [NAME]`
//!
//! - `setup`: the pairing that the arguments ask for
//! - `session`: connects, and runs the engine; `watch`: does that again and again
//! - `reporter`: prints what happens, with a `meter`, a `summary` and notes on the `desktop`; `status`: what is left to do
//! - `pause`, `trash`: the options of these names
//! - `service`: a watch in the background

mod desktop;
mod merge;
mod meter;
mod pause;
mod reporter;
pub(super) mod service;
mod session;
mod setup;
mod status;
mod summary;
mod trash;
mod watch;

use gossamer_pair::state::StateFolder;
use gossamer_pair::state::relay::{self, Relayed, Request};
use gossamer_pair::{Mode, Order};
use tokio::sync::mpsc;

use self::reporter::{Audience, Reporter};
use self::service::Service;
use self::session::Session;
use self::setup::Setup;
use self::watch::Watch;
use crate::args::{Common, Pair};
use crate::failure::{Failure, NOT_FOUND};
use crate::here;
use crate::show::{inform, tell};

pub(super) async fn run(common: &Common, args: Pair) -> Result<(), Failure> {
    here::check(&args.here)?;
    let state = StateFolder::of(&args.here)?;
    let request = match (args.yes, args.refetch) {
        (true, _) => Request::Delete,
        (_, true) => Request::Refetch,
        _ => Request::Refresh,
    };
    let order = request.to_order().filter(|order| *order != Order::Refresh);
    if args.status {
        return Box::pin(status::show(common, &state)).await;
    } else if args.pause {
        return Box::pin(pause::pause(common, &state)).await;
    } else if args.resume {
        return pause::resume(common, &state);
    } else if args.trash {
        return Box::pin(trash::list(common, &state)).await;
    } else if let Some(path) = &args.restore {
        return Box::pin(trash::restore(common, &state, path, args.id.as_deref())).await;
    } else if args.end {
        return Box::pin(end_pairing(common, &state)).await;
    } else if args.remove {
        return Box::pin(remove_service(common, &state)).await;
    } else if args.unattended {
        return Box::pin(Watch::new(common, &state, Audience::Nobody).run(order)).await;
    }
    let setup = Setup::new(&state, &args)?;
    if args.dry_run {
        return Box::pin(preview(common, &state, &setup, order)).await;
    }
    let service = args.service.then(|| Service::of(state.root())).transpose()?;
    if let Some(service) = &service {
        service.check().await?;
        #[cfg(unix)]
        if !args.reset_options {
            service.check_options(common)?;
        }
    }
    Box::pin(setup.save(common, &state, args.service)).await?;
    match service {
        Some(service) => Box::pin(install_service(common, &state, &service)).await,
        None if args.watch => Box::pin(Watch::new(common, &state, Audience::Desktop).run(order)).await,
        None => Box::pin(sync_once(common, &state, request)).await,
    }
}

async fn sync_once(common: &Common, state: &StateFolder, request: Request) -> Result<(), Failure> {
    pause::refuse_if_paused(state)?;
    let _lock = match relay::lock_or_relay(state, request, common.timeout).await? {
        Relayed::Locked(lock) => lock,
        Relayed::Done => return Box::pin(status::show(common, state)).await,
    };
    let (orders, mut received) = mpsc::channel(1);
    if let Some(order) = request.to_order().filter(|order| *order != Order::Refresh) {
        let _ = orders.try_send(order);
    }
    let pairing = state.require_pairing()?;
    let reporter = Reporter::new(common, state, &pairing, Audience::Terminal);
    let ran = async {
        Session::connect(common, state, &pairing).await?.run(Mode::Once, &mut received, &reporter).await
    };
    tokio::select! {
        ran = Box::pin(ran) => ran.inspect_err(|failure| reporter.note_problem(failure))?,
        paused = pause::fail_when_paused(state) => paused?,
    }
    reporter.judge()
}

async fn preview(
    common: &Common,
    state: &StateFolder,
    setup: &Setup,
    order: Option<Order>,
) -> Result<(), Failure> {
    let _lock =
        if setup.is_new { None } else { Some(state.lock().await?.ok_or_else(|| state.refuse_busy())?) };
    let preview = Session::connect(common, state, &setup.pairing).await?.preview(order).await?;
    Reporter::new(common, state, &setup.pairing, Audience::Terminal).show_preview(&preview)
}

async fn install_service(common: &Common, state: &StateFolder, service: &Service) -> Result<(), Failure> {
    let there = state.require_pairing()?.there;
    let words = Box::pin(service.prepare(common, &there)).await?;
    drop(relay::stop_watch(state, common.timeout).await?);
    let hint = service.start(&words).await?;
    if !common.quiet {
        tell!(
            "gossamer: {} is synced with {there}, now and after every login; {hint}",
            state.root().display()
        );
        tell!("gossamer: `{} --status` shows its progress", state.command());
    }
    if state.is_paused() {
        tell!("gossamer: {}", pause::explain_pause(state));
    }
    Ok(())
}

async fn remove_service(common: &Common, state: &StateFolder) -> Result<(), Failure> {
    let root = state.root().display();
    if !Service::of(state.root())?.remove(common).await? {
        return Err(Failure::new(NOT_FOUND, format!("no service syncs {root}")));
    }
    if state.is_paired() {
        drop(relay::stop_watch(state, common.timeout).await?);
    }
    inform!(common, "gossamer: removed the service of {root}");
    Ok(())
}

async fn end_pairing(common: &Common, state: &StateFolder) -> Result<(), Failure> {
    let had_service = Service::of(state.root())?.remove(common).await?;
    let trash = match state.is_paired() {
        true => state.end(relay::stop_watch(state, common.timeout).await?)?,
        false if had_service => None,
        false => return Err(state.refuse_unpaired().into()),
    };
    inform!(common, "gossamer: {} is no longer paired; both sides keep their files", state.root().display());
    if let Some(trash) = trash {
        tell!("gossamer: its trash stays until you delete it: {}", trash.display());
    }
    Ok(())
}
