//! The line that sums up a run, or one round of a watch.

use std::time::Instant;

use gossamer_pair::state::status::Remains;
use gossamer_pair::{Action, Side, Verb};
use serde::Serialize;

use crate::args::Common;
use crate::failure::Failure;
use crate::show::{self, inform, size};

#[derive(Default)]
pub(super) struct Summary {
    counts: Counts,
    is_dry_run: bool,
    began: Option<Instant>,
}

/// Folders do not count. Fields are only ever added.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize)]
struct Counts {
    stored: u64,
    stored_bytes: u64,
    fetched: u64,
    fetched_bytes: u64,
    moved: u64,
    deleted_here: u64,
    deleted_there: u64,
    new_conflicts: u64,
}

#[derive(Serialize)]
struct SummaryLine<'a> {
    verb: &'static str,
    dry_run: bool,
    seconds: f64,
    #[serde(flatten)]
    counts: Counts,
    #[serde(flatten)]
    remains: &'a Remains,
}

impl Summary {
    pub(super) fn of_dry_run() -> Summary {
        Summary { is_dry_run: true, ..Summary::default() }
    }

    /// Starts its clock, unless that runs already.
    pub(super) fn begin(&mut self) {
        self.began.get_or_insert_with(Instant::now);
    }

    pub(super) fn count(&mut self, action: &Action) {
        let counts = &mut self.counts;
        match (&action.verb, action.side) {
            (Verb::Conflict { .. }, _) => counts.new_conflicts += 1,
            _ if action.name.is_folder() => {}
            (Verb::Write { sent_bytes }, Side::There) => {
                counts.stored += 1;
                counts.stored_bytes += sent_bytes;
            }
            (Verb::Write { sent_bytes }, Side::Here) => {
                counts.fetched += 1;
                counts.fetched_bytes += sent_bytes;
            }
            (Verb::Move { .. }, _) => counts.moved += 1,
            (Verb::Delete, Side::Here) => counts.deleted_here += 1,
            (Verb::Delete, Side::There) => counts.deleted_there += 1,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.counts == Counts::default()
    }

    pub(super) fn show(&self, common: &Common, remains: &Remains) -> Result<(), Failure> {
        let seconds = self.began.map_or(0.0, |began| began.elapsed().as_secs_f64());
        if common.json {
            return show::json(&SummaryLine {
                verb: "paired",
                dry_run: self.is_dry_run,
                seconds,
                counts: self.counts,
                remains,
            });
        }
        inform!(common, "gossamer: {}", self.describe(remains));
        Ok(())
    }

    fn describe(&self, remains: &Remains) -> String {
        let Counts {
            stored, stored_bytes, fetched, fetched_bytes, moved, deleted_here, deleted_there, ..
        } = self.counts;
        let parts = [
            ("stored", stored, format!(", {}", size::bytes(stored_bytes))),
            ("fetched", fetched, format!(", {}", size::bytes(fetched_bytes))),
            ("moved", moved, String::new()),
            ("deleted", deleted_there, " in the store".to_owned()),
            ("put", deleted_here, " into the trash".to_owned()),
        ];
        let would = if self.is_dry_run { "would have " } else { "" };
        let done = parts.into_iter().filter(|(_, files, _)| *files > 0);
        let mut parts: Vec<String> =
            done.map(|(verb, files, rest)| format!("{would}{verb} {}{rest}", size::files(files))).collect();
        if parts.is_empty() {
            parts.push("nothing to do".to_owned());
        }
        if !self.is_dry_run {
            let held = (remains.held_here.len() + remains.held_there.len()) as u64;
            parts.push(format!("{} in sync", size::files(remains.files.saturating_sub(held))));
        }
        match remains.conflicts.len() {
            0 => {}
            1 => parts.push("1 conflict copy, see --status".to_owned()),
            copies => parts.push(format!("{} conflict copies, see --status", size::count(copies as u64))),
        }
        parts.join("; ")
    }
}
