//! Times of the form `[DAY] [TIME OF DAY [ZONE]]`. All texts here are in lower case, with single spaces.

use jiff::civil::{Date, DateTime, Time, Weekday};
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::{AmbiguousOffset, TimeZone};
use jiff::{Timestamp, ZonedDateTime};

use super::{TimeError, is_number};

const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

#[derive(Clone, Copy)]
enum Day<'a> {
    Today,
    Yesterday,
    Weekday(Weekday),
    Last(Weekday),
    Date(&'a str, Option<Weekday>),
}

pub(super) fn read(text: &str, now: Timestamp, local: &TimeZone) -> Result<Timestamp, TimeError> {
    if is_regional_date(first_word(text).0) {
        return Err(TimeError::DateOrder);
    }
    let text = in_order(text);
    let (day, rest) = match split_day(&text) {
        Some((Day::Weekday(weekday), "")) if weekday == local.to_datetime(now).weekday() => {
            return Err(TimeError::SameWeekday);
        }
        Some((day, "")) => {
            let beginning = day.date(local.to_datetime(now).date())?.to_zoned_datetime(local.clone());
            return beginning.map(|time| time.timestamp()).map_err(|_| TimeError::Invalid);
        }
        Some(split) => split,
        None => (Day::Today, &*text),
    };
    let (time, zone) = split_time(rest)?;
    let on_clocks =
        |zone: &TimeZone| day.date(zone.to_datetime(now).date()).map(|date| date.to_datetime(time));
    let zone = match zone {
        "" => local.clone(),
        "z" | "utc" | "gmt" => TimeZone::UTC,
        _ if zone.bytes().all(|byte| byte.is_ascii_alphabetic()) => {
            return with_abbreviation(on_clocks(local)?, local, zone);
        }
        // jiff checks that offset and zone agree in `2026-12-24T18:00+01:00[Europe/Rome]`.
        _ if zone.find('[').is_some_and(|at| at > 0) => {
            return text.parse::<ZonedDateTime>().map(|time| time.timestamp()).map_err(|_| TimeError::Zone);
        }
        // `UTC+2` is two hours ahead for people, and two hours behind for POSIX.
        _ if !zone.starts_with(['+', '-']) && zone.contains(|letter: char| letter.is_ascii_digit()) => {
            return Err(TimeError::Zone);
        }
        _ => DateTimeParser::new()
            .parse_time_zone(zone.trim_matches(['[', ']']))
            .map_err(|_| TimeError::Zone)?,
    };
    unambiguous(on_clocks(&zone)?, &zone)
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').map_or((text, ""), |(word, rest)| (word.trim_end_matches(','), rest))
}

/// Whether a word is like `3/4`, `03/04/26` or `3.4.2026`, but not like the version number `1.2.3`.
fn is_regional_date(word: &str) -> bool {
    let parts: Vec<&str> = word.split(['/', '.', '-']).collect();
    parts.iter().all(|part| is_number(part))
        && (word.contains('/')
            || matches!(parts[..], [first, _, year] if first.len() <= 2 && year.len() == 4))
}

/// Moves the day to the front in `14:05 yesterday`, and in what the program `date` prints.
fn in_order(text: &str) -> String {
    let words: Vec<&str> = text.split(' ').collect();
    if let [weekday, month, day, time @ .., year] = &words[..]
        && let Ok(date) = Date::strptime("%b %d %Y", format!("{month} {day} {year}"))
    {
        return format!("{weekday} {date} {}", time.join(" "));
    }
    match text.rsplit_once(' ') {
        Some((time, day @ ("today" | "yesterday"))) => format!("{day} {time}"),
        _ => text.to_owned(),
    }
}

fn split_day(text: &str) -> Option<(Day<'_>, &str)> {
    if let Some((date, rest)) = split_date(text) {
        return Some((Day::Date(date, None), rest));
    }
    Some(match first_word(text) {
        ("today", rest) => (Day::Today, rest),
        ("yesterday", rest) => (Day::Yesterday, rest),
        ("last", rest) => {
            let (word, rest) = first_word(rest);
            (Day::Last(weekday(word)?), rest)
        }
        (word, rest) => match split_date(rest) {
            Some((date, rest)) => (Day::Date(date, Some(weekday(word)?)), rest),
            None => (Day::Weekday(weekday(word)?), rest),
        },
    })
}

/// Splits off `2026-12-24` or `20261224`.
fn split_date(text: &str) -> Option<(&str, &str)> {
    let (date, rest) = text.split_at(text.find([' ', ',', 't']).unwrap_or(text.len()));
    let shape = date.replace(|letter: char| letter.is_ascii_digit(), "0");
    matches!(&*shape, "0000-00-00" | "00000000").then(|| (date, rest.trim_start_matches([',', ' '])))
}

fn weekday(word: &str) -> Option<Weekday> {
    let mut days = WEEKDAYS.into_iter().zip(Weekday::Monday.cycle_forward());
    days.find(|(name, _)| word == *name || word == &name[..3]).map(|(_, day)| day)
}

/// Splits off `14:05`, `at 9:30:15.5`, `2 pm` or `t140500`.
fn split_time(text: &str) -> Result<(Time, &str), TimeError> {
    let bare = text.strip_prefix("at ").or_else(|| text.strip_prefix('t')).unwrap_or(text);
    let end = bare.find(|letter| !matches!(letter, '0'..='9' | ':' | '.' | ','));
    let (digits, rest) = bare.split_at(end.unwrap_or(bare.len()));
    let (hour, minutes) = digits.split_at(digits.find(':').unwrap_or(digits.len()));
    let (added_hours, zone) = match first_word(rest.trim_start()) {
        ("am", zone) => (Some(0), zone),
        ("pm", zone) => (Some(12), zone),
        _ => (None, rest.trim_start()),
    };
    let is_compact = text.starts_with('t') && hour.len() == "140500".len();
    if !is_number(hour) || (minutes.is_empty() && added_hours.is_none() && !is_compact) {
        return Err(TimeError::NoTime);
    }
    let time = match (added_hours, hour.parse::<u8>()) {
        (None, _) => format!("T{hour:0>2}{minutes}"),
        (Some(added), Ok(hour @ 1..=12)) => format!("T{:02}{minutes}", hour % 12 + added),
        _ => return Err(TimeError::Invalid),
    };
    Ok((time.parse().map_err(|_| TimeError::Invalid)?, zone))
}

impl Day<'_> {
    fn date(self, today: Date) -> Result<Date, TimeError> {
        let date = match self {
            Day::Today => Some(today),
            Day::Yesterday => today.yesterday().ok(),
            // `gossamer status` prints a time of today so.
            Day::Weekday(weekday) if weekday == today.weekday() => Some(today),
            Day::Weekday(weekday) | Day::Last(weekday) => today.nth_weekday(-1, weekday).ok(),
            Day::Date(date, _) => date.parse().ok(),
        };
        match (self, date.ok_or(TimeError::Invalid)?) {
            (Day::Date(_, Some(weekday)), date) if weekday != date.weekday() => Err(TimeError::WrongWeekday),
            (_, date) => Ok(date),
        }
    }
}

fn unambiguous(time: DateTime, zone: &TimeZone) -> Result<Timestamp, TimeError> {
    match zone.to_ambiguous_timestamp(time).offset() {
        AmbiguousOffset::Unambiguous { offset } => offset.to_timestamp(time).map_err(|_| TimeError::Invalid),
        AmbiguousOffset::Gap { .. } => Err(TimeError::Gap),
        AmbiguousOffset::Fold { before, after } => {
            Err(TimeError::Fold(before.to_string(), after.to_string()))
        }
    }
}

/// Many zones share abbreviations such as CST, so only that of the local zone counts.
fn with_abbreviation(time: DateTime, local: &TimeZone, abbreviation: &str) -> Result<Timestamp, TimeError> {
    let fits = |at: &Timestamp| {
        local.to_datetime(*at) == time
            && local.to_offset_info(*at).abbreviation().eq_ignore_ascii_case(abbreviation)
    };
    let readings = [local.to_ambiguous_timestamp(time).earlier(), local.to_ambiguous_timestamp(time).later()];
    match readings.map(|reading| reading.ok().filter(fits)) {
        [Some(_), Some(_)] => unambiguous(time, local),
        [earlier, later] => earlier.or(later).ok_or(TimeError::Zone),
    }
}
