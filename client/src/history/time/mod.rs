//! Past times as people type them: `14:05`, `2h`, `yesterday 9:30`, `friday`, `2026-12-24T18:00Z`.
//!
//! # Invariants
//! - What can be read in two ways is an error.
//! - Whether a text is [no time at all](TimeError::NoTime) depends on neither clock nor zone, so the name of a snapshot never becomes a time.

mod calendar;
#[cfg(test)]
mod tests;

use gossamer_proto::input::typed;
use jiff::fmt::{friendly::SpanParser, rfc2822};
use jiff::{Span, Timestamp};

pub use jiff::tz::TimeZone;

/// Why a text names no past time.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimeError {
    /// It does not look like a time, and may be the name of a snapshot.
    #[error("not a time; write 14:05, 2h, yesterday or 2026-12-24T18:00")]
    NoTime,
    /// A number alone.
    #[error("a number alone can mean many things; write 14:00, 14m or 14h, or @ before seconds since 1970")]
    NoUnit,
    /// The unit `M`.
    #[error("M can mean minutes or months; write min or months")]
    MinutesOrMonths,
    /// A date such as `03/04/2026`.
    #[error("the order of day and month is ambiguous; write the date as 2026-12-24")]
    DateOrder,
    /// The name of today's weekday alone.
    #[error("this can mean today or a week ago; write `today`, or `last` before the weekday")]
    SameWeekday,
    /// A date with a weekday that it does not have.
    #[error("this date is on another weekday")]
    WrongWeekday,
    /// A date or time of day that is out of range.
    #[error("there is no such date or time of day")]
    Invalid,
    /// A zone that is unknown, or the abbreviation of another zone than the local one.
    #[error("the time zone is unknown or ambiguous; write Z, +01:00 or Europe/Rome")]
    Zone,
    /// A time that the clocks have shown twice, first with one offset and then with the other.
    #[error(
        "this time is ambiguous, because the clocks were set back; add {0} for the first one or {1} for the second"
    )]
    Fold(String, String),
    /// A time that the clocks have skipped.
    #[error("this time did not exist, because the clocks were set forward")]
    Gap,
    /// A time that is still to come, as it was understood.
    #[error("{0} is in the future")]
    Future(String),
    /// A time before 1970.
    #[error("this is too long ago")]
    TooEarly,
}

/// Reads a past time as Unix time in milliseconds. It is in `zone` unless it names its own. A day alone stands for its beginning.
pub fn read(text: &str, now_ms: u64, zone: &TimeZone) -> Result<u64, TimeError> {
    let text = typed::plain(text).split_whitespace().collect::<Vec<_>>().join(" ");
    let time = timestamp(&text, of_ms(now_ms), zone)?;
    match u64::try_from(time.as_millisecond()) {
        Ok(unix_ms) if unix_ms <= now_ms => Ok(unix_ms),
        Ok(unix_ms) => Err(TimeError::Future(shown(unix_ms, zone))),
        Err(_) => Err(TimeError::TooEarly),
    }
}

/// Whether a text would be taken for a time or a log index, valid or not.
pub fn looks_like_time(text: &str) -> bool {
    read(text, 0, &TimeZone::UTC) != Err(TimeError::NoTime)
}

/// Prints a time so that [`read`] takes it in any zone: `Tue 2026-12-29 14:05:00 +01:00`.
pub fn shown(unix_ms: u64, zone: &TimeZone) -> String {
    of_ms(unix_ms).to_zoned_datetime(zone.clone()).strftime("%a %F %T %:z").to_string()
}

/// Formats a time in UTC, by a pattern of `strftime`.
pub fn format_utc(unix_ms: u64, pattern: &str) -> String {
    of_ms(unix_ms).strftime(pattern).to_string()
}

fn of_ms(unix_ms: u64) -> Timestamp {
    i64::try_from(unix_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok()).unwrap_or(Timestamp::MAX)
}

fn timestamp(text: &str, now: Timestamp, zone: &TimeZone) -> Result<Timestamp, TimeError> {
    let lower = text.to_ascii_lowercase();
    if lower == "now" {
        return Ok(now);
    }
    if is_number(text) {
        return Err(TimeError::NoUnit);
    }
    if let Some(seconds) = text.strip_prefix('@').and_then(typed::digits) {
        return Timestamp::from_second(seconds).map_err(|_| TimeError::Invalid);
    }
    if let Some(span) = span_ago(&lower) {
        if text.split(|letter: char| !letter.is_alphabetic()).any(|unit| unit == "M") {
            return Err(TimeError::MinutesOrMonths);
        }
        // In UTC every day has 24 hours, as in the setting `keep`.
        let then = now.to_zoned_datetime(TimeZone::UTC).checked_sub(span);
        return then.map(|then| then.timestamp()).map_err(|_| TimeError::Invalid);
    }
    // The form of HTTP and mail. Its parser would take unknown abbreviations for UTC.
    if (lower.ends_with(" gmt") || lower.ends_with(|last: char| last.is_ascii_digit()))
        && let Ok(time) = rfc2822::parse(text)
    {
        return Ok(time.timestamp());
    }
    calendar::read(&lower, now, zone)
}

/// Reads `2h`, `-2h`, `1h 30min`, `2 hours ago` or `an hour ago`. `+2h` is negative.
fn span_ago(text: &str) -> Option<Span> {
    let one = text.strip_prefix("a ").or_else(|| text.strip_prefix("an ")).map(|unit| format!("1 {unit}"));
    // jiff would read `14:05:00` as a duration.
    let span =
        SpanParser::new().parse_span(one.as_deref().unwrap_or(text)).ok().filter(|_| !text.contains(':'))?;
    Some(if text.starts_with('+') { span.negate() } else { span.abs() })
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
