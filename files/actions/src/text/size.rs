//! Sizes and times for people.

use std::time::Duration;

use gossamer_client::Modified;
use gossamer_client::folders::Sum;
use gossamer_client::history::Usage;
pub use gossamer_client::json::{modified, time};
use gossamer_proto::history::{DAY_MS, YEAR_MS};
use gossamer_proto::input::date;
pub use gossamer_proto::size::bytes;
use indicatif::HumanCount;

/// A size that can be typed, such as `20MiB`: exact, in the largest unit without a fraction, and without a space.
pub fn typed(count: u64) -> String {
    let power = (count.trailing_zeros() / 10).min(4) as usize;
    if count == 0 {
        "0B".to_owned()
    } else {
        format!("{}{}", count >> (10 * power), ["B", "KiB", "MiB", "GiB", "TiB"][power])
    }
}

/// How long something is retained, as it can be typed: `0`, `30min`, `12h`, `3d`, `10y`.
pub fn retention(ms: u64) -> String {
    match ms {
        0 => "0".to_owned(),
        ms if ms % YEAR_MS == 0 => format!("{}y", ms / YEAR_MS),
        ms if ms % DAY_MS == 0 => format!("{}d", ms / DAY_MS),
        ms => {
            let text = humantime::format_duration(Duration::from_millis(ms)).to_string();
            text.split(' ').flat_map(|part| [part, if part.ends_with('m') { "in" } else { "" }]).collect()
        }
    }
}

/// A number with its digits grouped, such as `20,000`.
pub fn count(count: u64) -> String {
    HumanCount(count).to_string()
}

/// A size as by [`bytes()`] or, if `exact`, as plain digits.
pub fn of(count: u64, exact: bool) -> String {
    if exact { count.to_string() } else { bytes(count) }
}

/// Width of a column whose sizes are not all known yet: room for `1023.9 KiB`, or for the digits of a petabyte.
pub fn width(exact: bool) -> usize {
    if exact { 15 } else { 10 }
}

/// A time without seconds, such as `2026-11-20 03:12Z`. It is in UTC and says so, like the times in listings.
pub fn minute(unix_ms: u64) -> String {
    date::of_ms(unix_ms).strftime("%F %RZ").to_string()
}

/// A number of files, such as `1 file` or `20,000 files`.
pub fn files(count: u64) -> String {
    let files = if count == 1 { "file" } else { "files" };
    format!("{} {files}", self::count(count))
}

/// A number of files and their size, such as `3 files (1.5 MiB)`.
pub fn sum(sum: Sum) -> String {
    format!("{} ({})", files(sum.files), bytes(sum.bytes))
}

/// A number of old records and their size, such as `3 versions (1.5 MiB)`.
pub fn versions(usage: Usage) -> String {
    let noun = if usage.records == 1 { "version" } else { "versions" };
    format!("{} {noun} ({})", count(usage.records), bytes(usage.bytes))
}

/// A modification time in whole seconds, for listings.
pub fn modified_short(modified: Modified) -> String {
    date::of_seconds(modified.seconds)
        .map_or_else(|| format!("@{}", modified.seconds), |date| format!("{date}Z"))
}

#[cfg(test)]
mod tests {
    /// Digits are grouped by three from the right.
    #[test]
    fn counts() {
        for (count, text) in [(0, "0"), (999, "999"), (1000, "1,000"), (1_234_567, "1,234,567")] {
            assert_eq!(super::count(count), text);
        }
        assert_eq!((super::files(1).as_str(), super::files(20_000).as_str()), ("1 file", "20,000 files"));
    }

    /// Every size can be typed as it is shown.
    #[test]
    fn typed() {
        for (count, text) in
            [(0, "0B"), (1023, "1023B"), (1 << 20, "1MiB"), (1536 << 10, "1536KiB"), (5 << 50, "5120TiB")]
        {
            assert_eq!(super::typed(count), text);
            assert_eq!(crate::text::number::size(text), Ok(count));
        }
    }

    /// The unit changes where the printed value would reach 1024.
    #[test]
    fn units() {
        for (count, text) in [
            (0, "0 B"),
            (1023, "1023 B"),
            (1024, "1.0 KiB"),
            (1 << 20, "1.0 MiB"),
            ((1 << 20) - 1, "1.0 MiB"),
            (1_610_612_736, "1.5 GiB"),
            (u64::MAX, "16.0 EiB"),
        ] {
            assert_eq!(super::bytes(count), text);
        }
    }
}
