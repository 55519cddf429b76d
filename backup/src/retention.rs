//! Which backups stay. The rules have the meaning that they have in restic, with days in UTC.

use std::collections::BTreeSet;

use gossamer_proto::date;
use gossamer_proto::history::DAY_MS;
use serde::{Deserialize, Serialize};

use crate::format::BackupId;

/// For how many periods of each length the newest backup stays. Periods without a backup do not count, so a pause removes nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "each field is a number of such periods")]
pub struct Retention {
    /// This many of the newest backups stay, and at least one.
    pub last: u32,
    pub hourly: u32,
    pub daily: u32,
    pub weekly: u32,
    pub monthly: u32,
    pub yearly: u32,
}

impl Retention {
    /// What applies if no rule is given.
    pub const USUAL: Retention =
        Retention { last: 24, hourly: 0, daily: 7, weekly: 4, monthly: 12, yearly: 0 };

    /// Returns those of the backups that any rule keeps. They are given from the oldest to the newest.
    pub(crate) fn kept(&self, backups: &[BackupId]) -> BTreeSet<BackupId> {
        let mut kept: BTreeSet<_> = backups.iter().rev().take(self.last.max(1) as usize).copied().collect();
        let mut keep = |count: u32, period: fn(u64) -> u64| {
            let mut seen = BTreeSet::new();
            kept.extend(
                backups.iter().rev().filter(|id| seen.insert(period(id.unix_ms()))).take(count as usize),
            );
        };
        keep(self.hourly, |ms| ms / (DAY_MS / 24));
        keep(self.daily, |ms| ms / DAY_MS);
        // Weeks begin on Monday, and 1970 began on a Thursday.
        keep(self.weekly, |ms| (ms / DAY_MS + 3) / 7);
        keep(self.monthly, |ms| date::of_ms(ms).year() as u64 * 12 + date::of_ms(ms).month() as u64);
        keep(self.yearly, |ms| date::of_ms(ms).year() as u64);
        kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two backups a day, from November to Wednesday, 6 January.
    #[test]
    fn newest_of_each_period() {
        let first_ms = date::read_rfc3339("2026-11-01T00:00:00Z").unwrap();
        let all: Vec<_> = (0..134).map(|at| BackupId::new(at, first_ms + at * DAY_MS / 2)).collect();
        let kept = |rules: Retention| {
            rules.kept(&all).iter().map(|id| id.to_string()[4..11].to_owned()).collect::<Vec<_>>()
        };
        let none = Retention::default();
        assert_eq!(kept(none), ["0106T12"]);
        assert_eq!(kept(Retention { last: 2, daily: 2, ..none }), ["0105T12", "0106T00", "0106T12"]);
        assert_eq!(kept(Retention { weekly: 2, yearly: 9, ..none }), ["1231T12", "0103T12", "0106T12"]);
        assert_eq!(
            kept(Retention { hourly: 2, monthly: 3, ..none }),
            ["1130T12", "1231T12", "0106T00", "0106T12"]
        );
    }
}
