//! Sums up in one line what was done.

use std::cell::Cell;

use serde::Serialize;
use tokio::time::Instant;

use super::compare::Plan;
use super::{Entry, Options, Pair, may_delete};
use crate::args::Common;
use crate::failure::Failure;
use crate::many::{FailureJson, Failures};
use crate::show::{self, size, tell};

/// Counters for files that are copied concurrently.
pub(crate) struct Tally {
    began: Instant,
    pub(crate) files: Count,
    pub(crate) bytes: Count,
    /// The part of `bytes` that the target had already.
    pub(crate) resumed_bytes: Count,
    pub(crate) deleted: Count,
    /// Files that could not be recovered because a part of them is missing in every folder; only for a rescue.
    pub(crate) missing: Option<Count>,
}

/// A counter.
#[derive(Default)]
pub(crate) struct Count(Cell<u64>);

impl Count {
    pub(crate) fn add(&self, more: u64) {
        self.0.set(self.0.get() + more);
    }
}

/// What `--dry-run` prints for a file in JSON. Fields are only ever added.
#[derive(Serialize)]
struct DryRunLine<'a> {
    /// `put`, `get` or `delete`.
    would: &'a str,
    name: &'a str,
}

/// The summary in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Outcome<'a> {
    /// `stored`, `fetched` or `rescued`.
    verb: &'static str,
    dry_run: bool,
    files: u64,
    bytes: u64,
    resumed_bytes: u64,
    deleted: u64,
    unchanged: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    missing: Option<u64>,
    failed: usize,
    seconds: f64,
    failures: Vec<FailureJson<'a>>,
}

impl Tally {
    /// Measures time from now on.
    pub(crate) fn begin() -> Self {
        Tally {
            began: Instant::now(),
            files: Count::default(),
            bytes: Count::default(),
            resumed_bytes: Count::default(),
            deleted: Count::default(),
            missing: None,
        }
    }

    /// Also counts missing files, for a source of which a part may be lost.
    pub(crate) fn with_missing(self) -> Self {
        Tally { missing: Some(Count::default()), ..self }
    }

    /// Counts and prints what the plans would do. `verb` is for files that would be copied; `target` says to where.
    pub(crate) fn would(
        &self,
        common: &Common,
        plans: &[(Pair, Plan)],
        verb: &str,
        target: impl Fn(&Pair, &Entry) -> String,
    ) -> Result<(), Failure> {
        let deletes = may_delete(plans, 0);
        for (pair, plan) in plans {
            let deleted = plan.clear.iter().chain(&plan.delete);
            for entry in deleted.filter(|entry| deletes && !entry.is_folder() && entry.is_deletable()) {
                self.deleted.add(1);
                say(common, "delete", &target(pair, entry))?;
            }
            let blocked = plan.blocked.iter().filter(|entry| deletes && !entry.is_folder());
            for entry in plan.files.iter().chain(blocked) {
                self.files.add(1);
                self.bytes.add(entry.size);
                say(common, verb, &target(pair, entry))?;
            }
        }
        Ok(())
    }

    /// Reports what was done or, with `--dry-run`, would be. Fails if anything failed. `verb`: `stored`, `fetched` or
    /// `rescued`.
    pub(crate) fn end<'a>(
        &self,
        common: &Common,
        options: &Options,
        verb: &'static str,
        plans: impl Iterator<Item = &'a Plan>,
        failures: Failures,
    ) -> Result<(), Failure> {
        let unchanged = plans.map(|plan| plan.unchanged).sum();
        let outcome = Outcome {
            verb,
            dry_run: options.dry_run,
            files: self.files.0.get(),
            bytes: self.bytes.0.get(),
            resumed_bytes: self.resumed_bytes.0.get(),
            deleted: self.deleted.0.get(),
            unchanged,
            missing: self.missing.as_ref().map(|missing| missing.0.get()),
            failed: failures.count(),
            seconds: self.began.elapsed().as_secs_f64(),
            failures: failures.kept().iter().map(FailureJson::of).collect(),
        };
        if common.json {
            show::unless_closed(show::json(&outcome))?;
        } else if failures.count() == 0 && !common.quiet {
            tell!("gossamer: {}", outcome.line());
        }
        failures.end(common, &outcome.line())
    }
}

/// Prints what would be done to a file.
pub(crate) fn say(common: &Common, verb: &str, name: &str) -> Result<(), Failure> {
    if common.json {
        show::json(&DryRunLine { would: verb, name })
    } else {
        show::line(&format!("{verb} {name}"))
    }
}

impl Outcome<'_> {
    fn line(&self) -> String {
        let would = |done: &str| if self.dry_run { format!("would have {done}") } else { done.to_owned() };
        let mut line =
            format!("{} {}, {}", would(self.verb), size::files(self.files), size::bytes(self.bytes));
        if self.resumed_bytes > 0 {
            line += &format!(" ({} of it was there already)", size::bytes(self.resumed_bytes));
        }
        if self.deleted > 0 {
            line += &format!("; {} {}", would("deleted"), size::count(self.deleted));
        }
        if let Some(missing) = self.missing.filter(|missing| *missing > 0) {
            line += &format!("; {} missing", size::count(missing));
        }
        if self.unchanged > 0 {
            line += &format!("; {} unchanged", size::count(self.unchanged));
        }
        if !self.dry_run {
            line += &format!("; {:.1} s", self.seconds);
        }
        line
    }
}
