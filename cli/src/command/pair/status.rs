//! Shows what a pair has left to do, and turns that into an exit code.

use std::path::Path;

use gossamer_client::Kind;
use gossamer_pair::state::status::{Remains, Status};
use gossamer_pair::state::{Pairing, StateFolder};
use serde::Serialize;

use super::merge::{explain_kept, explain_merge};
use super::trash::TrashUsage;
use crate::args::Common;
use crate::failure::{FAILED, Failure, USAGE};
use crate::show::{self, size};

/// What `--status` prints in JSON. Fields are only ever added.
#[derive(Serialize)]
struct StatusLine<'a> {
    path: &'a str,
    name: &'a str,
    exclude: &'a [String],
    limit_rate: Option<u64>,
    running: bool,
    paused: bool,
    trash: Option<TrashUsage>,
    synced_ms: Option<u64>,
    problem: Option<&'a str>,
    files_left: u64,
    #[serde(flatten)]
    remains: &'a Remains,
}

/// For each side with held deletions: a sentence about them, and their names.
pub(super) fn explain_held<'a>(
    remains: &'a Remains,
    state: &StateFolder,
) -> impl Iterator<Item = (String, &'a [String])> {
    let command = state.command();
    let sides = [(&remains.held_there, "here", "in the store"), (&remains.held_here, "in the store", "here")];
    sides.into_iter().filter(|(names, ..)| !names.is_empty()).map(move |(names, gone, kept)| {
        let files = size::files(names.len() as u64);
        let choice = format!("`{command} --yes` deletes them, --refetch brings them back");
        (format!("deleted {gone}, but still kept {kept}: {files}. {choice}"), &names[..])
    })
}

/// The exit code. All has been printed already.
pub(super) fn judge(remains: &Remains, has_conflicts: bool) -> Result<(), Failure> {
    let code = match () {
        () if has_conflicts => Kind::Condition.exit_code(),
        () if !remains.held_here.is_empty() || !remains.held_there.is_empty() => USAGE,
        () if remains.unsynced.iter().any(|left| !left.passing && !left.skipped) => FAILED,
        () => return Ok(()),
    };
    Err(Failure::new(code, ""))
}

/// `--status`
pub(super) async fn show(common: &Common, state: &StateFolder) -> Result<(), Failure> {
    let pairing = state.require_pairing()?;
    let mut status = Status::read(state);
    let is_running = state.try_lock()?.is_none();
    status.remains.conflicts.retain(|name| state.root().join(Path::new(name)).exists());
    let trash = TrashUsage::measure(state).await;
    if common.json {
        show::json(&StatusLine {
            path: &state.root().to_string_lossy(),
            name: &pairing.there,
            exclude: &pairing.exclude,
            limit_rate: pairing.limit_rate.map(Into::into),
            running: is_running,
            paused: state.is_paused(),
            trash,
            synced_ms: status.synced_ms,
            problem: status.problem.as_ref().map(|problem| problem.message.as_str()),
            files_left: status.files_left,
            remains: &status.remains,
        })?;
    } else {
        let lines = describe(state, &pairing, &status, is_running).into_iter();
        lines.chain(trash.map(|trash| trash.describe())).try_for_each(|line| show::line(&line))?;
    }
    match &status.problem {
        Some(problem) => Err(Failure::new(problem.code, "")),
        None => judge(&status.remains, !status.remains.conflicts.is_empty()),
    }
}

fn describe(state: &StateFolder, pairing: &Pairing, status: &Status, is_running: bool) -> Vec<String> {
    let Status { synced_ms, problem, files_left, remains, .. } = status;
    let mut lines = vec![format!("{} is paired with {}", state.root().display(), pairing.there)];
    lines.extend(pairing.limit_rate.map(|rate| format!("limited to {}/s", size::bytes(rate.get()))));
    lines.push(match synced_ms {
        Some(ms) => format!("last synced {}: {}", size::minute(*ms), size::files(remains.files)),
        None => "not synced yet".to_owned(),
    });
    lines.push(match (is_running, files_left) {
        _ if state.is_paused() => format!("paused; `{} --resume` continues", state.command()),
        (true, 0) => "running".to_owned(),
        (true, left) => format!("running, {} to go", size::files(*left)),
        (false, _) => "not running".to_owned(),
    });
    lines.extend(
        problem
            .iter()
            .map(|problem| format!("the last attempt failed: {}", problem.message.replace('\n', " "))),
    );
    let unsynced: Vec<String> =
        remains.unsynced.iter().map(|left| format!("{}: {}", left.name, left.why)).collect();
    let explain = |copy: &String| match (explain_kept(state.root(), copy), explain_merge(state.root(), copy))
    {
        (Some(kept), _) => kept,
        (None, Some(merge)) => format!("{copy} is a git repository. {merge}"),
        (None, None) => copy.clone(),
    };
    let conflicts: Vec<String> = remains.conflicts.iter().map(explain).collect();
    let lists =
        [("excluded:", &pairing.exclude), ("conflict copies:", &conflicts), ("not synced:", &unsynced)];
    let lists = lists.into_iter().map(|(heading, names)| (heading.to_owned(), &names[..]));
    for (heading, names) in lists.chain(explain_held(remains, state)).filter(|(_, names)| !names.is_empty()) {
        lines.push(heading);
        lines.extend(names.iter().map(|name| format!("  {name}")));
    }
    lines
}
