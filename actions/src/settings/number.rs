//! Values of the settings that are numbers.

use std::time::Duration;

use gossamer_proto::setting::{Setting, SettingError};
use gossamer_proto::typed;

use crate::text::{number, size};
use crate::{Error, usage};

/// The value of `copies` with which every node has every file.
const ALL_COPIES: &str = "all";

/// Reads a value as people type it, and checks it.
pub fn parse_number(setting: Setting, value: &str) -> Result<u64, Error> {
    let number =
        parsed(setting, value).map_err(|error| usage(format!("{} {value}: {error}", setting.key())))?;
    setting.check(number).map_err(usage)?;
    Ok(number)
}

fn parsed(setting: Setting, value: &str) -> Result<u64, String> {
    match setting {
        Setting::Voters => {
            typed::plain(value).parse().map_err(|_| "not a number; write 1, 3, 5 or 7".to_owned())
        }
        Setting::Copies => parse_copies(value),
        Setting::KeepRows => typed::plain(value).parse().map_err(|_| "not a whole number".to_owned()),
        Setting::ScrubRate => number::size(typed::bare(value).trim_end_matches("/s")),
        Setting::Keep | Setting::ComplianceMax => number::retention_ms(value),
        Setting::ReplaceAfter | Setting::ScrubEvery | Setting::RebuildAfter => {
            u64::try_from(number::duration(value)?.as_millis()).map_err(|_| "this is too long".to_owned())
        }
    }
}

/// Reads a value of the setting `copies`.
fn parse_copies(value: &str) -> Result<u64, String> {
    let value = typed::plain(value);
    if value == ALL_COPIES {
        return Ok(0);
    }
    value.parse().ok().filter(|copies| *copies > 0).ok_or_else(|| SettingError::Copies.to_string())
}

/// A value with its unit, as `config set` takes it.
pub fn shown(setting: Setting, value: u64) -> String {
    match setting {
        Setting::Copies if value == 0 => ALL_COPIES.to_owned(),
        Setting::Voters | Setting::KeepRows | Setting::Copies => value.to_string(),
        // Without a space, so that it can be typed as it is shown.
        Setting::ScrubRate => size::typed(value),
        Setting::Keep | Setting::ComplianceMax => size::retention(value),
        Setting::ReplaceAfter | Setting::ScrubEvery | Setting::RebuildAfter => {
            humantime::format_duration(Duration::from_millis(value)).to_string().replace(' ', "")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every value can be typed as it is shown.
    #[test]
    fn there_and_back() {
        for (text, number) in
            [("5m", 300_000), ("90s", 90_000), ("1500ms", 1500), ("2", 2000), ("36h", 129_600_000)]
        {
            assert_eq!(parsed(Setting::ReplaceAfter, text), Ok(number));
            let again = parsed(Setting::ReplaceAfter, &shown(Setting::ReplaceAfter, number));
            assert_eq!(again, Ok(number), "{text}");
        }
        assert_eq!(parsed(Setting::ScrubRate, "20MiB"), Ok(20 << 20));
        assert_eq!(parsed(Setting::ScrubRate, "2.5 MiB/s"), Ok(5 << 19));
        assert_eq!(parsed(Setting::Voters, " ３"), Ok(3));
        assert_eq!(shown(Setting::ScrubRate, 20 << 20), "20MiB");
        assert!(parsed(Setting::Voters, "five").is_err());
    }
}
