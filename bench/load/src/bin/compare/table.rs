//! The results as a table: the median of each system, and how many times as fast Gossamer is.
//!
//! # Invariants
//! - Ratios are taken within a round, because the speed of a machine drifts.

use crate::Arguments;
use crate::rounds::Round;
use crate::system::System;
use crate::work::{Figure, Work};

/// What Gossamer is compared with. Of several systems, the fastest counts.
const BASELINES: [(&str, &[System]); 4] = [
    ("× the other build", &[System::Other]),
    ("× without a token", &[System::Plain]),
    ("× without undo", &[System::NoUndo]),
    ("× the fastest peer", &[System::Garage, System::Seaweedfs, System::Minio, System::EncryptedEtcd]),
];

/// The table in Markdown.
pub(crate) fn table(arguments: &Arguments, rounds: &[Round]) -> String {
    let has_run = |system: &System| rounds.iter().flat_map(Round::keys).any(|(_, _, of)| of == system);
    let systems: Vec<_> = System::ALL.into_iter().filter(has_run).collect();
    let baselines: Vec<_> = BASELINES.into_iter().filter(|(_, of)| of.iter().any(has_run)).collect();
    let names = systems.iter().map(|system| system.name());
    let names: Vec<_> = names.chain(baselines.iter().map(|(name, _)| *name)).collect();
    let mut table = format!("| | | {} |\n|---|---|{}\n", names.join(" | "), "--:|".repeat(names.len()));
    for work in arguments.loads() {
        for &figure in work.figures() {
            let medians = systems.iter().map(|system| median(rounds, work, figure, *system));
            let ratios = baselines.iter().map(|(_, others)| ratio(rounds, work, figure, others));
            let cells: Vec<_> = medians.chain(ratios).map(Option::unwrap_or_default).collect();
            let title = work.title(figure, arguments.quick);
            table += &format!("| {title} | {} | {} |\n", work.unit(figure), cells.join(" | "));
        }
    }
    table
}

/// The median of a system, with about three significant digits.
fn median(rounds: &[Round], work: Work, figure: Figure, system: System) -> Option<String> {
    let figures = rounds.iter().filter_map(|round| round.get(&(work, figure, system)).copied());
    let Spread { median, .. } = Spread::of(figures.collect())?;
    let digits = if median < 10.0 { 2 } else { usize::from(median < 100.0) };
    Some(format!("{median:.digits$}"))
}

fn ratio(rounds: &[Round], work: Work, figure: Figure, others: &[System]) -> Option<String> {
    let ratios = rounds.iter().filter_map(|round| {
        let own = round.get(&(work, figure, System::Gossamer))?;
        let others = others.iter().filter_map(|other| round.get(&(work, figure, *other)));
        others.map(|other| work.ratio(figure, *own, *other)).min_by(f64::total_cmp)
    });
    let Spread { lowest, median, highest } = Spread::of(ratios.collect())?;
    Some(format!("**{median:.2}** ({lowest:.2}–{highest:.2})"))
}

/// Figures of several rounds.
struct Spread {
    lowest: f64,
    median: f64,
    highest: f64,
}

impl Spread {
    fn of(mut figures: Vec<f64>) -> Option<Self> {
        figures.sort_by(f64::total_cmp);
        let (&lowest, &highest) = (figures.first()?, figures.last()?);
        let median = f64::midpoint(figures[(figures.len() - 1) / 2], figures[figures.len() / 2]);
        Some(Spread { lowest, median, highest })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fastest_peer_of_each_round_counts() {
        let systems = [System::Gossamer, System::Garage, System::Seaweedfs];
        let keys = systems.map(|system| (Work::Large, Figure::Put, system));
        let rounds =
            [[8.0, 4.0, 1.0], [40.0, 5.0, 10.0]].map(|speeds| keys.into_iter().zip(speeds).collect());
        let ratio = |others| ratio(&rounds, Work::Large, Figure::Put, others);
        assert_eq!(ratio(&systems[1..]).as_deref(), Some("**3.00** (2.00–4.00)"));
        assert_eq!(ratio(&[System::Etcd]), None);
    }
}
