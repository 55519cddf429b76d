//! Values of the settings that are numbers.

use std::time::Duration;

use gossamer_proto::input::typed;
use gossamer_proto::placement::Copies;
use gossamer_proto::setting::{Allowed, OFF, Setting, Unit, join_choices};

use crate::text::{number, size};
use crate::{Error, usage};

/// Reads a value as people type it, and checks it.
pub fn parse_number(setting: Setting, value: &str) -> Result<u64, Error> {
    let number =
        parsed(setting, value).map_err(|error| usage(format!("{} {value}: {error}", setting.key())))?;
    setting.check(number).map_err(usage)?;
    Ok(number)
}

fn parsed(setting: Setting, value: &str) -> Result<u64, String> {
    let declared = &setting.entry().value;
    let plain = typed::plain(value);
    match declared.unit {
        Unit::Count => plain.parse().map_err(|_| match declared.allowed {
            Allowed::OneOf(choices) => format!("not a number; write {}", join_choices(choices)),
            Allowed::AtLeast(_) | Allowed::AtMost(_) => "not a whole number".to_owned(),
        }),
        Unit::Copies => plain.parse().map(Copies::to_setting).map_err(|error| error.to_string()),
        Unit::RateOrOff if plain == OFF => Ok(0),
        Unit::Rate | Unit::RateOrOff => number::size(typed::bare(value).trim_end_matches("/s")),
        Unit::Retention => number::retention_ms(value),
        Unit::Duration => {
            u64::try_from(number::duration(value)?.as_millis()).map_err(|_| "this is too long".to_owned())
        }
    }
}

/// A value with its unit, as `config set` takes it.
pub fn shown(setting: Setting, value: u64) -> String {
    match setting.entry().value.unit {
        Unit::Copies if let Some(copies) = Copies::from_setting(value) => copies.to_string(),
        Unit::Count | Unit::Copies => value.to_string(),
        Unit::RateOrOff if value == 0 => OFF.to_owned(),
        // Without a space, so that it can be typed as it is shown.
        Unit::Rate | Unit::RateOrOff => size::typed(value),
        Unit::Retention => size::retention(value),
        Unit::Duration => {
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
            [("5m", 300_000), ("90s", 90_000), ("1500ms", 1500), ("2s", 2000), ("36h", 129_600_000)]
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
        assert!(parsed(Setting::ScrubEvery, "30").is_err() && parsed(Setting::Keep, "2m").is_err());
    }
}
