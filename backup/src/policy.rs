//! When a job runs, and what it keeps. Each manifest of format 2 has a copy, so the policy outlives the job's machine.

use std::fmt;

use gossamer_proto::date;
use gossamer_proto::history::DAY_MS;
use serde::{Deserialize, Serialize};

use crate::{Retention, RetentionChange};

/// The options of a job that belong to its backups rather than to its machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// Which backups stay.
    pub retention: Retention,
    /// The interval between runs. 0: only on request.
    pub every_ms: u64,
    /// When they begin. The interval is then a number of days.
    pub time: Option<TimeOfDay>,
    /// How many in a hundred packs are read back in a day.
    pub read_back_percent: u8,
}

/// The options that a person has given. The others stay as they are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[allow(missing_docs, reason = "the fields are those of a policy")]
pub struct PolicyChange {
    pub retention: RetentionChange,
    pub every_ms: Option<u64>,
    /// `Some(None)` removes the time of day.
    pub time: Option<Option<TimeOfDay>>,
    pub read_back_percent: Option<u8>,
}

/// A time on the clocks of a zone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeOfDay {
    /// From 0 to 23.
    pub hour: u8,
    /// From 0 to 59.
    pub minute: u8,
    /// Such as `Europe/Berlin`. `None`: that of the job's machine.
    pub zone: Option<String>,
}

impl Policy {
    /// What applies to a new target if no option is given.
    pub const USUAL: Policy =
        Policy { retention: Retention::USUAL, every_ms: DAY_MS, time: None, read_back_percent: 1 };
}

impl PolicyChange {
    /// Whether it asks for a time of day together with an interval that is no number of days.
    pub fn is_contradictory(&self) -> bool {
        matches!(self.time, Some(Some(_))) && self.every_ms.is_some_and(|every_ms| !is_whole_days(every_ms))
    }

    /// Returns the changed policy, or that of a new target. A time of day or an interval that does not fit the given one gives way.
    pub fn apply_to(&self, former: Option<&Policy>) -> Policy {
        let retention = self.retention.apply_to(former.map(|former| former.retention));
        let former = former.cloned().unwrap_or(Policy::USUAL);
        let needs_days = matches!(self.time, Some(Some(_))) && !is_whole_days(former.every_ms);
        let every_ms = self.every_ms.unwrap_or(if needs_days { DAY_MS } else { former.every_ms });
        Policy {
            retention,
            every_ms,
            time: self.time.clone().unwrap_or(former.time).filter(|_| is_whole_days(every_ms)),
            read_back_percent: self.read_back_percent.unwrap_or(former.read_back_percent),
        }
    }
}

fn is_whole_days(every_ms: u64) -> bool {
    every_ms > 0 && every_ms.is_multiple_of(DAY_MS)
}

impl TimeOfDay {
    /// Returns when the next run is due after one at `then_ms`, unless the calendar ends before that.
    pub fn find_next(&self, then_ms: u64, every_ms: u64) -> Option<u64> {
        date::next_time_of_day(
            then_ms,
            every_ms.div_ceil(DAY_MS),
            (self.hour, self.minute),
            self.zone.as_deref(),
        )
    }
}

/// Such as `03:00 Europe/Berlin`.
impl fmt::Display for TimeOfDay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:02}:{:02} {}", self.hour, self.minute, self.zone.as_deref().unwrap_or("local time"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_given_changes() {
        let daily = RetentionChange { daily: Some(3), ..RetentionChange::default() };
        let keep_daily = PolicyChange { retention: daily, ..PolicyChange::default() };
        let only_daily = Retention { daily: 3, ..Retention::default() };
        let unknown = Policy { retention: Retention::ALL, ..Policy::USUAL };
        assert_eq!(PolicyChange::default().apply_to(None), Policy::USUAL);
        assert_eq!(PolicyChange::default().apply_to(Some(&unknown)), unknown);
        assert_eq!(keep_daily.apply_to(None).retention, only_daily);
        assert_eq!(keep_daily.apply_to(Some(&unknown)).retention, only_daily);
        assert_eq!(
            keep_daily.apply_to(Some(&Policy::USUAL)).retention,
            Retention { daily: 3, ..Retention::USUAL }
        );

        let time = Some(TimeOfDay { hour: 3, minute: 0, zone: None });
        let hourly = Policy { every_ms: DAY_MS / 24, ..Policy::USUAL };
        let nightly =
            PolicyChange { time: Some(time.clone()), ..PolicyChange::default() }.apply_to(Some(&hourly));
        assert_eq!(nightly, Policy { time, ..Policy::USUAL });
        let every_hour = PolicyChange { every_ms: Some(hourly.every_ms), ..PolicyChange::default() };
        assert_eq!(every_hour.apply_to(Some(&nightly)), hourly);
    }
}
