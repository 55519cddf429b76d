//! Writes the results into docs/benchmarks.md. The text around them stays.

use std::fmt::Write;
use std::fs;

use anyhow::{Context, Result};

use crate::goals::{Comparison, Headroom, Spread, comparisons, headrooms};
use crate::rounds::Round;
use crate::system::System;
use crate::{Arguments, machine};

/// The page, from the root of the checkout.
const PAGE: &str = "docs/benchmarks.md";
const END: &str = "<!-- to here -->\n";

/// A part of the page, which is written as a whole.
pub(crate) struct Part {
    /// The marker line that precedes the part.
    begin: &'static str,
    /// The file name of the part's chart, which is in the page's folder.
    chart: &'static str,
}

pub(crate) const IN_MEMORY: Part = Part {
    begin: "<!-- Written by bench/compare from here: in memory -->\n",
    chart: "benchmarks-memory.svg",
};
pub(crate) const ON_DISK: Part =
    Part { begin: "<!-- Written by bench/compare from here -->\n", chart: "benchmarks.svg" };

impl Part {
    /// Writes new results into the page, and their chart beside it.
    pub(crate) fn write(&self, results: &str, chart: &str) -> Result<()> {
        let page = fs::read_to_string(PAGE).context(PAGE)?;
        fs::write(PAGE, self.replaced(&page, results)?)?;
        let path = format!("docs/{}", self.chart);
        fs::write(&path, chart)?;
        println!("written to {PAGE} and {path}");
        Ok(())
    }

    /// The page with new results in this part.
    fn replaced(&self, page: &str, results: &str) -> Result<String> {
        let Part { begin, chart } = *self;
        let (before, rest) = page.split_once(begin).with_context(|| format!("no {begin}"))?;
        let (_, after) = rest.split_once(END).with_context(|| format!("no {END}"))?;
        let chart = format!("![Times as fast as others: the table below, as a picture]({chart})\n\n");
        Ok([before, begin, &chart, results, "\n", END, after].concat())
    }
}

/// The machine, the results for all goals, and how fast everything was.
pub(crate) fn results(arguments: &Arguments, rounds: &[Round]) -> Result<String> {
    let (machine, versions) = (machine::machine(&arguments.scratch)?, machine::versions(arguments)?);
    let mut page = format!("Rounds: {}. {machine}.\n{versions}.\n\n", rounds.len());
    page += "| | compared with | times as fast | lowest to highest | goal |\n|---|---|--:|--:|--:|\n";
    for Comparison { title, baseline, goal, speedup } in
        comparisons(arguments.quick, arguments.memory, rounds)
    {
        let Spread { lowest, median, highest } = speedup;
        let missed = if goal.is_some_and(|goal| median < goal) { ", missed" } else { "" };
        let goal = goal.map(|goal| goal.to_string()).unwrap_or_default();
        write!(page, "| {title} | {baseline} | **{median:.2}** | {lowest:.2} to {highest:.2} ")?;
        writeln!(page, "| {goal}{missed} |")?;
    }
    page += &headroom(&headrooms(arguments.quick, rounds));
    page += "\nMedians of all rounds:\n\n";
    Ok(page + &medians(arguments, rounds))
}

/// A table that tells a goal that Gossamer misses from one that is out of reach on this machine. Empty if there are no rows.
fn headroom(rows: &[Headroom]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let mut table = "\nTimes as fast as the limit. A goal that the limit with hashes misses leaves no time for a protocol or a catalogue:\n\n\
        | | goal | the limit with hashes | Gossamer |\n|---|--:|--:|--:|\n"
        .to_owned();
    for Headroom { title, goal, hashing_limit, gossamer } in rows {
        table += &format!("| {title} | {goal} | {:.2} | {:.2} |\n", hashing_limit.median, gossamer.median);
    }
    table
}

fn medians(arguments: &Arguments, rounds: &[Round]) -> String {
    let systems: Vec<System> = System::ALL.into_iter().filter(|of| arguments.measures(*of)).collect();
    let names = systems.iter().map(|system| system.name()).collect::<Vec<_>>().join(" | ");
    let mut table = format!("| | | {names} |\n|---|---|{}\n", "--:|".repeat(systems.len()));
    for work in arguments.loads() {
        for &of in work.figures() {
            let median = |system: &System| {
                let figures = rounds.iter().filter_map(|round| round.get(&(work, of, *system)).copied());
                Spread::of(figures.collect()).map(|spread| figure(spread.median)).unwrap_or_default()
            };
            let cells = systems.iter().map(median).collect::<Vec<_>>().join(" | ");
            table += &format!("| {} | {} | {cells} |\n", work.title(of, arguments.quick), work.unit(of));
        }
    }
    table
}

/// Formats a figure with about three significant digits, which is precise enough.
fn figure(value: f64) -> String {
    let digits = if value < 10.0 { 2 } else { usize::from(value < 100.0) };
    format!("{value:.digits$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each part has its own results, and the text around them stays.
    #[test]
    fn only_one_part_changes() -> Result<()> {
        let empty = ["before\n", IN_MEMORY.begin, END, "between\n", ON_DISK.begin, END, "after\n"].concat();
        let on_disk = ON_DISK.replaced(&empty, "9 ms\n")?;
        let both = IN_MEMORY.replaced(&on_disk, "1 ms\n")?;
        let at =
            ["before", "(benchmarks-memory.svg)", "1 ms", "between", "(benchmarks.svg)", "9 ms", "after"];
        assert!(at.map(|text| both.find(text)).is_sorted(), "{both}");
        assert_eq!(IN_MEMORY.replaced(&both, "1 ms\n")?, both);
        assert!(ON_DISK.replaced("without marks", "9 ms\n").is_err());
        Ok(())
    }

    #[test]
    fn three_digits() {
        assert_eq!([0.1234, 12.34, 1234.5].map(figure), ["0.12", "12.3", "1234"]);
    }
}
