//! Prints the plan, the progress, the problems and the result of an import.

use std::collections::HashSet;

use gossamer_client::{Hash, Progress};
use gossamer_import::{Changes, Comparison, Count, Depth, Observer, Plan};
use parking_lot::Mutex;
use serde::Serialize;

use crate::args::Common;
use crate::failure::{FAILED, Failure};
use crate::show::progress::Bar;
use crate::show::{self, size, tell};

/// How many objects with problems are named without `--json`.
const MAX_SHOWN_PROBLEMS: usize = 50;
/// Several steps meet the same problem. Beyond this many, one may be printed again.
const MAX_REMEMBERED_PROBLEMS: usize = 100_000;

/// A line of `--json`.
#[derive(Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Event<'a> {
    Bucket(&'a Plan),
    Plan {
        source: Count,
        to_copy: Count,
        free_bytes: Option<u64>,
        /// Always true. JSON fields are never removed.
        keeps_times: bool,
    },
    Problem {
        name: &'a str,
        why: &'a str,
    },
    Result {
        complete: bool,
        #[serde(flatten)]
        changes: &'a Changes,
        #[serde(flatten)]
        comparison: &'a Comparison,
    },
}

pub(super) struct Report<'a> {
    common: &'a Common,
    bar: Bar,
    problems: Mutex<HashSet<Hash>>,
}

impl<'a> Report<'a> {
    pub(super) fn new(common: &'a Common) -> Self {
        Report { common, bar: Bar::looking(common.quiet), problems: Mutex::default() }
    }

    /// Replaces the bar by that of the next step.
    pub(super) fn begin(&mut self, bar: Bar) {
        self.bar = bar;
    }

    pub(super) fn plan(&self, plan: &Plan) -> Result<(), Failure> {
        let mut lines =
            vec![format!("{}: {}; to copy: {}", plan.bucket, amount(plan.source), amount(plan.to_copy))];
        if plan.to_delete > 0 {
            lines.push(format!("  to delete here: {}", objects(plan.to_delete)));
        }
        for (label, items) in [("with", &plan.settings), ("left behind", &plan.left_behind)] {
            lines.extend((!items.is_empty()).then(|| format!("  {label}: {}", items.join(", "))));
        }
        lines.extend(plan.warnings.iter().map(|warning| format!("  warning: {warning}")));
        self.print(&Event::Bucket(plan), &lines)
    }

    pub(super) fn totals(
        &self,
        source: Count,
        to_copy: Count,
        free_bytes: Option<u64>,
    ) -> Result<(), Failure> {
        let free = free_bytes.map(|free| format!("; the fullest machine has {} free", size::of(free, false)));
        let mut lines = vec![
            format!("space needed: {}{}", size::of(to_copy.bytes, false), free.unwrap_or_default()),
            "never imported: old versions, version ids, access control lists, encryption".to_owned(),
            "MinIO's users and their keys are imported separately, with --users".to_owned(),
        ];
        if free_bytes.is_some_and(|free| free < to_copy.bytes) {
            lines.push("warning: that may not fit; the import stops if the cluster is full".to_owned());
        }
        self.print(&Event::Plan { source, to_copy, free_bytes, keeps_times: true }, &lines)
    }

    pub(super) fn result(
        &self,
        changes: &Changes,
        comparison: &Comparison,
        depth: Depth,
    ) -> Result<(), Failure> {
        let (mut lines, compared) = match depth {
            Depth::Listing => (
                vec![format!("copied {}, deleted {}", amount(changes.copied), size::count(changes.deleted))],
                "sizes and ETags",
            ),
            Depth::Content => (Vec::new(), "all bytes, headers and tags"),
        };
        lines.push(format!(
            "compared {compared}: {} equal, {} missing or different",
            amount(comparison.equal),
            size::count(comparison.missing)
        ));
        if comparison.only_here > 0 {
            lines.push(format!(
                "only here: {}; --delete removes imported ones, and with --overwrite all",
                objects(comparison.only_here)
            ));
        }
        let complete = self.problems.lock().is_empty();
        self.print(&Event::Result { complete, changes, comparison }, &lines)
    }

    /// Fails if there was any problem.
    pub(super) fn outcome(&self) -> Result<(), Failure> {
        let count = self.problems.lock().len();
        let place = if count > MAX_SHOWN_PROBLEMS && !self.common.json {
            "--json lists all problems"
        } else {
            "the problems are above"
        };
        if count == 0 {
            Ok(())
        } else {
            Err(Failure::new(FAILED, format!("the copy is incomplete; {place}")))
        }
    }

    fn print(&self, event: &Event<'_>, lines: &[String]) -> Result<(), Failure> {
        show::unless_closed(self.bar.suspend(|| match self.common {
            Common { json: true, .. } => show::json(event),
            Common { quiet: true, .. } => Ok(()),
            _ => lines.iter().try_for_each(|line| show::line(line)),
        }))
    }
}

impl Observer for Report<'_> {
    fn read(&self, bytes: u64) {
        self.bar.moved(bytes);
    }

    fn object_done(&self) {
        self.bar.file_done();
    }

    fn problem(&self, name: &str, why: &str) {
        // The first problem of an object is the cause of its later ones. A bucket can have several.
        let is_object = name.contains('/');
        let id = Hash::of(format!("{name} {}", if is_object { "" } else { why }).as_bytes());
        let mut problems = self.problems.lock();
        if problems.contains(&id) {
            return;
        }
        if problems.len() < MAX_REMEMBERED_PROBLEMS {
            problems.insert(id);
        }
        let is_printed = self.common.json && self.print(&Event::Problem { name, why }, &[]).is_ok();
        if !is_printed && (!is_object || problems.len() <= MAX_SHOWN_PROBLEMS) {
            self.bar.suspend(|| tell!("gossamer: {name}: {why}"));
        }
    }
}

fn amount(count: Count) -> String {
    format!("{} ({})", objects(count.objects), size::of(count.bytes, false))
}

fn objects(count: u64) -> String {
    if count == 1 { "1 object".to_owned() } else { format!("{} objects", size::count(count)) }
}
