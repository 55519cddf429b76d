//! `--pause` and `--resume`. The pause is a file in the state folder, which each run looks for.

use std::time::Duration;

use gossamer_pair::state::StateFolder;
use gossamer_pair::state::relay::{self, Request};

use crate::args::Common;
use crate::failure::{Failure, USAGE};
use crate::show::inform;

/// How often a single run looks for a pause.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns when nothing is synced any more.
pub(super) async fn pause(common: &Common, state: &StateFolder) -> Result<(), Failure> {
    state.require_pairing()?;
    state.pause()?;
    drop(relay::lock_or_relay(state, Request::Pause, common.timeout).await?);
    inform!(common, "gossamer: {}", explain_pause(state));
    Ok(())
}

pub(super) fn resume(common: &Common, state: &StateFolder) -> Result<(), Failure> {
    state.require_pairing()?;
    let change = if state.is_paused() { "is no longer paused" } else { "was not paused" };
    state.resume()?;
    let hint = match state.try_lock()? {
        Some(_) => format!("; nothing is running, and `{}` syncs it", state.command()),
        None => String::new(),
    };
    inform!(common, "gossamer: {} {change}{hint}", state.root().display());
    Ok(())
}

pub(super) fn explain_pause(state: &StateFolder) -> String {
    format!("{} is paused; `{} --resume` continues", state.root().display(), state.command())
}

/// Fails a single run of a paused pair.
pub(super) fn refuse_if_paused(state: &StateFolder) -> Result<(), Failure> {
    if state.is_paused() { Err(Failure::new(USAGE, explain_pause(state))) } else { Ok(()) }
}

/// Returns only when the pair is paused.
pub(super) async fn fail_when_paused(state: &StateFolder) -> Result<(), Failure> {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        refuse_if_paused(state)?;
    }
}
