//! Gossamer's speedup over other systems: the goals, and the measured values.

use crate::rounds::Round;
use crate::system::System;
use crate::work::{Figure, Work};

/// A comparison with the best of some other systems. Most comparisons have a goal.
struct Goal {
    work: Work,
    figure: Figure,
    baseline: &'static [System],
    speedup: Option<f64>,
}

const LIMIT: &[System] = &[System::Limit];
const HASHING_LIMIT: &[System] = &[System::HashingLimit];
const ENCRYPTED_LIMIT: &[System] = &[System::EncryptedLimit];
const S3: &[System] = &[System::Garage, System::Seaweedfs];
const ETCD: &[System] = &[System::Etcd];
const ENCRYPTED_ETCD: &[System] = &[System::EncryptedEtcd];
const ITSELF: [&[System]; 2] = [&[System::Other], &[System::Plain]];

/// With files in memory, these goals come first, and replace the matching ones in [`GOALS`]: no disk hides how much work a store does.
const IN_MEMORY: [Goal; 9] = [
    Goal { work: Work::Large, figure: Figure::Put, baseline: LIMIT, speedup: Some(0.7) },
    Goal { work: Work::Large, figure: Figure::Get, baseline: LIMIT, speedup: Some(0.9) },
    Goal { work: Work::Medium, figure: Figure::Put, baseline: LIMIT, speedup: Some(0.6) },
    Goal { work: Work::Medium, figure: Figure::Get, baseline: LIMIT, speedup: Some(0.9) },
    Goal { work: Work::Small, figure: Figure::Put, baseline: ETCD, speedup: Some(3.0) },
    Goal { work: Work::Large, figure: Figure::Put, baseline: HASHING_LIMIT, speedup: None },
    Goal { work: Work::Large, figure: Figure::Get, baseline: HASHING_LIMIT, speedup: None },
    Goal { work: Work::Medium, figure: Figure::Put, baseline: HASHING_LIMIT, speedup: None },
    Goal { work: Work::Medium, figure: Figure::Get, baseline: HASHING_LIMIT, speedup: None },
];

const GOALS: [Goal; 26] = [
    Goal { work: Work::Large, figure: Figure::Put, baseline: LIMIT, speedup: Some(0.55) },
    Goal { work: Work::Large, figure: Figure::Get, baseline: LIMIT, speedup: Some(0.35) },
    Goal { work: Work::Large, figure: Figure::Put, baseline: ENCRYPTED_LIMIT, speedup: None },
    Goal { work: Work::Large, figure: Figure::Get, baseline: ENCRYPTED_LIMIT, speedup: None },
    Goal { work: Work::Large, figure: Figure::Put, baseline: S3, speedup: Some(4.0) },
    Goal { work: Work::Large, figure: Figure::Get, baseline: S3, speedup: Some(1.3) },
    Goal { work: Work::Medium, figure: Figure::Put, baseline: S3, speedup: Some(4.0) },
    Goal { work: Work::Medium, figure: Figure::Get, baseline: S3, speedup: Some(1.3) },
    Goal { work: Work::Small, figure: Figure::Put, baseline: ETCD, speedup: Some(2.0) },
    Goal { work: Work::Small, figure: Figure::Get, baseline: ETCD, speedup: Some(1.5) },
    Goal { work: Work::Small, figure: Figure::Put, baseline: ENCRYPTED_ETCD, speedup: None },
    Goal { work: Work::Small, figure: Figure::Get, baseline: ENCRYPTED_ETCD, speedup: None },
    Goal { work: Work::Alone, figure: Figure::Put, baseline: ETCD, speedup: Some(1.0) },
    Goal { work: Work::Alone, figure: Figure::Get, baseline: ETCD, speedup: Some(1.0) },
    Goal { work: Work::Folder, figure: Figure::Put, baseline: S3, speedup: Some(5.0) },
    Goal { work: Work::Folder, figure: Figure::Get, baseline: S3, speedup: Some(5.0) },
    Goal { work: Work::S3Large, figure: Figure::Put, baseline: S3, speedup: Some(1.0) },
    Goal { work: Work::S3Large, figure: Figure::Get, baseline: S3, speedup: Some(1.0) },
    Goal { work: Work::S3Medium, figure: Figure::Put, baseline: S3, speedup: Some(1.0) },
    Goal { work: Work::S3Medium, figure: Figure::Get, baseline: S3, speedup: Some(1.0) },
    Goal { work: Work::S3Small, figure: Figure::Put, baseline: S3, speedup: Some(2.0) },
    Goal { work: Work::S3Small, figure: Figure::Get, baseline: S3, speedup: Some(2.0) },
    Goal { work: Work::Million, figure: Figure::Put, baseline: ETCD, speedup: None },
    Goal { work: Work::Million, figure: Figure::Get, baseline: ETCD, speedup: None },
    Goal { work: Work::Large, figure: Figure::Processors, baseline: LIMIT, speedup: None },
    Goal { work: Work::Large, figure: Figure::Processors, baseline: S3, speedup: None },
];

/// The result for one goal.
pub(crate) struct Comparison {
    /// The work that was done.
    pub(crate) title: String,
    /// The systems that Gossamer is compared with.
    pub(crate) baseline: String,
    /// How many times as fast Gossamer should be, if there is a goal.
    pub(crate) goal: Option<f64>,
    /// How many times as fast Gossamer was, over all rounds.
    pub(crate) speedup: Spread,
}

/// A goal that is a part of the limit, and what the hashes leave of it. All three figures say how many times as fast as the limit.
pub(crate) struct Headroom {
    /// The work that was done.
    pub(crate) title: String,
    pub(crate) goal: f64,
    pub(crate) hashing_limit: Spread,
    pub(crate) gossamer: Spread,
}

/// Figures of several rounds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Spread {
    pub(crate) lowest: f64,
    pub(crate) median: f64,
    pub(crate) highest: f64,
}

/// The results of all comparisons for which something was measured. Comparisons of Gossamer with itself cover every kind of work.
pub(crate) fn comparisons(quick: bool, memory: bool, rounds: &[Round]) -> Vec<Comparison> {
    let builds = Work::ALL.into_iter().flat_map(|work| {
        work.figures()
            .iter()
            .flat_map(move |&figure| ITSELF.map(|baseline| Goal { work, figure, baseline, speedup: None }))
    });
    let compare = |goal: Goal| {
        let baseline: Vec<&str> = goal.measured(rounds).map(System::name).collect();
        Some(Comparison {
            title: goal.work.title(goal.figure, quick),
            baseline: baseline.join(" or "),
            goal: goal.speedup,
            speedup: goal.speedup_of(System::Gossamer, rounds)?,
        })
    };
    let is_replaced =
        |goal: &Goal| memory && IN_MEMORY.iter().any(|other| other.compares() == goal.compares());
    let goals =
        IN_MEMORY.into_iter().filter(|_| memory).chain(GOALS.into_iter().filter(|goal| !is_replaced(goal)));
    goals.chain(builds).filter_map(compare).collect()
}

/// The goals that are parts of the limit, if the limit with hashes was measured, too.
pub(crate) fn headrooms(quick: bool, rounds: &[Round]) -> Vec<Headroom> {
    let headroom = |goal: Goal| {
        Some(Headroom {
            title: goal.work.title(goal.figure, quick),
            goal: goal.speedup?,
            hashing_limit: goal.speedup_of(System::HashingLimit, rounds)?,
            gossamer: goal.speedup_of(System::Gossamer, rounds)?,
        })
    };
    IN_MEMORY.into_iter().filter(|goal| goal.baseline == LIMIT).filter_map(headroom).collect()
}

impl Goal {
    fn compares(&self) -> (Work, Figure, &'static [System]) {
        (self.work, self.figure, self.baseline)
    }

    /// The systems of this goal that took part.
    fn measured(&self, rounds: &[Round]) -> impl Iterator<Item = System> {
        let did = |round: &Round, system| round.contains_key(&(self.work, self.figure, system));
        self.baseline.iter().copied().filter(move |&system| rounds.iter().any(|round| did(round, system)))
    }

    /// How many times as fast a system was, over all rounds.
    fn speedup_of(&self, system: System, rounds: &[Round]) -> Option<Spread> {
        Spread::of(rounds.iter().filter_map(|round| self.speedup_in(system, round)).collect())
    }

    /// How many times as fast a system was in a round. The ratio to the fastest other system is the lowest of all.
    fn speedup_in(&self, system: System, round: &Round) -> Option<f64> {
        let figure = |system| round.get(&(self.work, self.figure, system)).copied();
        let ours = figure(system)?;
        let others = self.baseline.iter().filter_map(|&system| figure(system));
        others.map(|other| self.work.ratio(self.figure, ours, other)).min_by(f64::total_cmp)
    }
}

impl Spread {
    /// The spread of some figures; `None` if there are none.
    pub(crate) fn of(mut figures: Vec<f64>) -> Option<Self> {
        figures.sort_by(f64::total_cmp);
        let (&lowest, &highest) = (figures.first()?, figures.last()?);
        // An even number of figures has two in the middle.
        let middle = [(figures.len() - 1) / 2, figures.len() / 2];
        let median = middle.map(|at| figures[at]).iter().sum::<f64>() / 2.0;
        Some(Spread { lowest, median, highest })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_middle_of_all() {
        let median = |figures: &[f64]| Spread::of(figures.to_vec()).map(|spread| spread.median);
        assert_eq!(median(&[]), None);
        assert_eq!(median(&[3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(&[4.0, 1.0, 2.0, 3.0]), Some(2.5));
        let spread = Spread::of(vec![3.0, 1.0, 2.0]);
        assert_eq!(spread, Some(Spread { lowest: 1.0, median: 2.0, highest: 3.0 }));
    }

    /// Each round has its own fastest peer, and the ratios are taken before the median.
    #[test]
    fn beside_the_faster() {
        let round = |ours, garage, seaweedfs| {
            let figures =
                [(System::Gossamer, ours), (System::Garage, garage), (System::Seaweedfs, seaweedfs)];
            figures.map(|(system, figure)| ((Work::Medium, Figure::Put, system), figure)).into()
        };
        let rounds = [round(400.0, 100.0, 50.0), round(100.0, 10.0, 20.0), round(300.0, 50.0, 50.0)];
        let comparisons = comparisons(false, false, &rounds);
        assert_eq!(comparisons.len(), 1);
        assert_eq!(comparisons[0].speedup, Spread { lowest: 4.0, median: 5.0, highest: 6.0 });
        assert_eq!(comparisons[0].baseline, "Garage or SeaweedFS");
    }

    /// A comparison that has another goal in memory is shown once, with that goal.
    #[test]
    fn goals_in_memory() {
        let figures = [(System::Gossamer, 1.0), (System::Limit, 2.0)];
        let rounds = [figures.map(|(system, figure)| ((Work::Large, Figure::Put, system), figure)).into()];
        let goals =
            |memory| comparisons(false, memory, &rounds).iter().map(|row| row.goal).collect::<Vec<_>>();
        assert_eq!([goals(false), goals(true)], [[Some(0.55)], [Some(0.7)]]);
    }

    /// Both the limit with hashes and Gossamer are compared with the limit. Without the former there is no such row.
    #[test]
    fn what_the_hashes_leave() {
        let round = |figures: &[(System, f64)]| -> Round {
            figures.iter().map(|&(system, figure)| ((Work::Large, Figure::Get, system), figure)).collect()
        };
        let figures = [(System::Gossamer, 1.0), (System::Limit, 4.0), (System::HashingLimit, 3.0)];
        let rows = headrooms(false, &[round(&figures)]);
        let rows: Vec<_> =
            rows.iter().map(|row| [row.goal, row.hashing_limit.median, row.gossamer.median]).collect();
        assert_eq!(rows, [[0.9, 0.75, 0.25]]);
        assert!(headrooms(false, &[round(&figures[..2])]).is_empty());
    }

    /// For durations and processor time, less is better.
    #[test]
    fn twice_as_good_takes_half_as_long() {
        for (work, of) in [(Work::Alone, Figure::Put), (Work::Large, Figure::Processors)] {
            let figures = [(System::Gossamer, 1.0), (System::Other, 2.0)];
            let round = figures.map(|(system, figure)| ((work, of, system), figure)).into();
            assert_eq!(comparisons(false, false, &[round])[0].speedup.median, 2.0);
        }
    }
}
