//! The options that backups and schedules of snapshots share.

use std::time::Duration;

use clap::Args;
use gossamer_proto::input::date;
use gossamer_proto::schedule::{RetentionChange, TimeOfDay, TimingChange};

/// A value of an option that can be turned off.
#[derive(Clone, Debug)]
pub(crate) struct OrNone<T>(pub(crate) Option<T>);

#[derive(Args, Debug)]
pub(super) struct KeepOptions {
    /// Keep the newest N
    #[arg(long, value_name = "N")]
    keep_last: Option<u32>,
    /// Keep the newest one per hour, for the last N hours that have one
    #[arg(long, value_name = "N")]
    keep_hourly: Option<u32>,
    /// Keep the newest one per day, for the last N days that have one
    #[arg(long, value_name = "N")]
    keep_daily: Option<u32>,
    /// Keep the newest one per week, for the last N weeks that have one
    #[arg(long, value_name = "N")]
    keep_weekly: Option<u32>,
    /// Keep the newest one per month, for the last N months that have one
    #[arg(long, value_name = "N")]
    keep_monthly: Option<u32>,
    /// Keep the newest one per year, for the last N years that have one
    #[arg(long, value_name = "N")]
    keep_yearly: Option<u32>,
}

impl KeepOptions {
    pub(super) fn change(&self) -> RetentionChange {
        RetentionChange {
            last: self.keep_last,
            hourly: self.keep_hourly,
            daily: self.keep_daily,
            weekly: self.keep_weekly,
            monthly: self.keep_monthly,
            yearly: self.keep_yearly,
        }
    }
}

/// Fails if `--every` and `--time` contradict each other.
pub(super) fn timing_change(
    every: Option<Duration>,
    time: Option<OrNone<TimeOfDay>>,
) -> Result<TimingChange, &'static str> {
    let change = TimingChange {
        every_ms: every.map(|every| u64::try_from(every.as_millis()).unwrap_or(u64::MAX)),
        time: time.map(|time| time.0),
    };
    if change.is_contradictory() {
        Err("with --time, --every has to be a number of days")
    } else {
        Ok(change)
    }
}

pub(super) fn time_of_day(typed: &str) -> Result<OrNone<TimeOfDay>, &'static str> {
    if typed == "any" {
        return Ok(OrNone(None));
    }
    let (hour, minute) = date::read_time_of_day(typed).ok_or("a time from 00:00 to 23:59, or `any`")?;
    Ok(OrNone(Some(TimeOfDay { hour, minute, zone: date::local_zone() })))
}
