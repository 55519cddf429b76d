//! Settings of the whole cluster. They are kept in the catalogue and are the same for every node.

mod text;

use std::ops::RangeInclusive;

pub use text::{
    ENCRYPTED_CHUNKS, KEYS_FOR_TOPICS, OFF, ON, OPEN_TOPICS, PLAIN_CHUNKS, PLAIN_LAN, TLS_LAN, TextSetting,
};

use crate::{history, level, limits};

/// The settings that are numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Setting {
    /// Number of voters that the cluster grows or shrinks to.
    Voters,
    /// How long a voter may be silent before a replica takes its place, in milliseconds.
    ReplaceAfter,
    /// How often each node begins to re-read everything that it holds, in milliseconds.
    ScrubEvery,
    /// How fast each node re-reads what it holds, in bytes per second.
    ScrubRate,
    /// How long undo retains a record, in milliseconds, unless its bucket says otherwise. In upgraded clusters the default is 0.
    Keep,
    /// Maximum number of catalogue rows for undo: three for each old record, and one for each MiB of it.
    KeepRows,
    /// Longest compliance retention, in milliseconds.
    ComplianceMax,
    /// On how many machines the content of large files is stored. 0 stands for all.
    Copies,
    /// How long a node may be silent before others get its shards, in milliseconds.
    RebuildAfter,
}

/// Why a setting cannot have a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SettingError {
    /// There is no such setting.
    #[error("there is no setting {0:?}; there are: {known}", known = known())]
    Unknown(String),
    /// The number of voters is even.
    #[error(
        "{0} voters: the number must be odd (1, 3, 5 or 7), because a majority of an even number survives no more \
         failures than one of the odd number below it, and has to wait for one more answer"
    )]
    Even(u64),
    /// The number of voters is not one of those allowed.
    #[error("{0} voters: the number must be 1, 3, 5 or 7")]
    Voters(u64),
    /// The time is so short that a voter would be replaced when it is only busy.
    #[error("replace-after must be at least 1s, or voters that are only busy would be replaced")]
    TooSoon,
    /// The interval is so short that nodes would do nothing but scrub.
    #[error("scrub-every must be at least 1s, or nodes would do nothing else")]
    TooOften,
    /// The text is not valid for this setting.
    #[error("this is not a valid value of the setting")]
    Text,
    /// The text has more than this many bytes.
    #[error("this is too long: at most {0} bytes are allowed")]
    TooLong(usize),
    /// The value is not one of those for `chunks`.
    #[error("this is either {ENCRYPTED_CHUNKS} or {PLAIN_CHUNKS}")]
    Chunks,
    /// The value is not one of those for `topics`.
    #[error("this is either {KEYS_FOR_TOPICS} or {OPEN_TOPICS}")]
    Topics,
    /// The value is not one of those for `lan`.
    #[error("this is {OFF}, {TLS_LAN} or {PLAIN_LAN}")]
    Lan,
    /// The value is not one of those for a switch.
    #[error("this is either {ON} or {OFF}")]
    Switch,
    /// The rate is so low that a pass would never end.
    #[error("scrub-rate must be at least 1MiB, or a large disk would take weeks")]
    TooSlow,
    /// Undo cannot reach back that far.
    #[error("keep is at most 90d; a snapshot or S3 versioning retains files for longer")]
    KeepTooLong,
    /// The limit would leave hardly anything to undo.
    #[error("keep-rows must be at least 1000; `gossamer config set keep 0` turns undo off")]
    TooFewRows,
    /// The limit would catch no mistyped date.
    #[error("compliance-max is at most 100 years")]
    ComplianceTooLong,
    /// The number of copies is not one of those allowed.
    #[error("copies is a number from 2 to 7, or all")]
    Copies,
    /// The time is so short that a node would lose its shards when it is only busy.
    #[error("rebuild-after must be at least 1s, or the files of nodes that are only busy would be moved")]
    RebuildTooSoon,
}

/// The names of all settings, for error messages.
fn known() -> String {
    let texts = TextSetting::ALL.map(TextSetting::key);
    Setting::ALL.map(Setting::key).iter().chain(&texts).copied().collect::<Vec<_>>().join(", ")
}

/// Which settings there are at a [`level`](crate::level), and which values they may have.
#[derive(Debug)]
pub struct Rules {
    /// The settings that are numbers, with their lowest and highest value.
    pub numbers: &'static [(Setting, RangeInclusive<u64>)],
    /// The settings that are texts.
    pub texts: &'static [TextSetting],
    /// Longest text in bytes.
    pub text_bytes: usize,
}

impl Rules {
    /// Refuses a value that the setting cannot have.
    pub fn check(&self, setting: Setting, value: u64) -> Result<(), SettingError> {
        let known = self.numbers.iter().find(|(known, _)| *known == setting);
        let (_, range) = known.ok_or_else(|| SettingError::Unknown(setting.key().to_owned()))?;
        let is_in_range = range.contains(&value);
        match setting {
            Setting::Voters if is_in_range && value.is_multiple_of(2) => Err(SettingError::Even(value)),
            Setting::Copies if value == 1 => Err(SettingError::Copies),
            _ if is_in_range => Ok(()),
            Setting::Voters => Err(SettingError::Voters(value)),
            Setting::ReplaceAfter => Err(SettingError::TooSoon),
            Setting::ScrubEvery => Err(SettingError::TooOften),
            Setting::ScrubRate => Err(SettingError::TooSlow),
            Setting::Keep => Err(SettingError::KeepTooLong),
            Setting::KeepRows => Err(SettingError::TooFewRows),
            Setting::ComplianceMax => Err(SettingError::ComplianceTooLong),
            Setting::Copies => Err(SettingError::Copies),
            Setting::RebuildAfter => Err(SettingError::RebuildTooSoon),
        }
    }

    /// Refuses a text that the setting cannot have.
    pub fn check_text(&self, setting: TextSetting, text: &str) -> Result<(), SettingError> {
        let is_allowed = match setting {
            _ if !self.texts.contains(&setting) => false,
            TextSetting::Chunks => match text {
                "" | ENCRYPTED_CHUNKS | PLAIN_CHUNKS => true,
                _ => return Err(SettingError::Chunks),
            },
            TextSetting::Topics => match text {
                "" | KEYS_FOR_TOPICS | OPEN_TOPICS => true,
                _ => return Err(SettingError::Topics),
            },
            TextSetting::Lan => match text {
                "" | OFF | TLS_LAN | PLAIN_LAN => true,
                _ => return Err(SettingError::Lan),
            },
            TextSetting::S3 | TextSetting::Mqtt | TextSetting::Mdns | TextSetting::S3PublicAcls => match text
            {
                "" | ON | OFF => true,
                _ => return Err(SettingError::Switch),
            },
            // Whether these are networks or names depends on the standard library, which nodes need not have in the same version.
            TextSetting::HookTargets
            | TextSetting::Registry
            | TextSetting::Relays
            | TextSetting::S3Domains
            | TextSetting::S3Origins
            | TextSetting::Names
            | TextSetting::Address
            | TextSetting::Proxies
            | TextSetting::PublicUrl => {
                if text.len() > self.text_bytes {
                    return Err(SettingError::TooLong(self.text_bytes));
                }
                !text.contains(char::is_control)
            }
            TextSetting::RegistryKey => {
                text.is_empty() || (text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit()))
            }
        };
        if is_allowed { Ok(()) } else { Err(SettingError::Text) }
    }
}

impl Setting {
    /// All settings, in the order in which they are shown.
    pub const ALL: [Setting; 9] = [
        Setting::Voters,
        Setting::ReplaceAfter,
        Setting::ScrubEvery,
        Setting::ScrubRate,
        Setting::Keep,
        Setting::KeepRows,
        Setting::ComplianceMax,
        Setting::Copies,
        Setting::RebuildAfter,
    ];

    /// The name in commands and messages.
    pub fn key(self) -> &'static str {
        match self {
            Setting::Voters => "voters",
            Setting::ReplaceAfter => "replace-after",
            Setting::ScrubEvery => "scrub-every",
            Setting::ScrubRate => "scrub-rate",
            Setting::Keep => "keep",
            Setting::KeepRows => "keep-rows",
            Setting::ComplianceMax => "compliance-max",
            Setting::Copies => "copies",
            Setting::RebuildAfter => "rebuild-after",
        }
    }

    /// The setting of this name.
    pub fn of_key(key: &str) -> Result<Setting, SettingError> {
        let known = Setting::ALL.into_iter().find(|setting| setting.key() == key);
        known.ok_or_else(|| SettingError::Unknown(key.chars().take(64).collect()))
    }

    /// The value while none is set.
    pub fn default_value(self) -> u64 {
        match self {
            Setting::Voters => limits::VOTER_TARGET as u64,
            Setting::ReplaceAfter => limits::VOTER_SILENCE.as_millis() as u64,
            Setting::ScrubEvery => limits::SCRUB_EVERY.as_millis() as u64,
            Setting::ScrubRate => limits::SCRUB_RATE,
            Setting::Keep => history::DEFAULT_KEEP_MS,
            Setting::KeepRows => 10_000_000,
            Setting::ComplianceMax => 10 * history::YEAR_MS,
            Setting::Copies => 0,
            Setting::RebuildAfter => 3_600_000,
        }
    }

    /// Refuses a value that the setting cannot have at the highest level.
    pub fn check(self, value: u64) -> Result<(), SettingError> {
        level::newest().settings.check(self, value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every setting is found by its key and may have its default. Invalid values are refused with the reason.
    #[test]
    fn rules() {
        for setting in Setting::ALL {
            assert_eq!(Setting::of_key(setting.key()), Ok(setting));
            assert_eq!(setting.check(setting.default_value()), Ok(()));
        }
        let allowed: Vec<u64> = (0..20).filter(|voters| Setting::Voters.check(*voters).is_ok()).collect();
        assert_eq!(allowed, [1, 3, 5, 7]);
        assert_eq!(Setting::Voters.check(4), Err(SettingError::Even(4)));
        assert_eq!(Setting::ReplaceAfter.check(999), Err(SettingError::TooSoon));
        assert_eq!(Setting::ScrubEvery.check(0), Err(SettingError::TooOften));
        assert_eq!(Setting::ScrubRate.check((1 << 20) - 1), Err(SettingError::TooSlow));
        let chunks = ["", ENCRYPTED_CHUNKS, PLAIN_CHUNKS, "open"].map(|text| TextSetting::Chunks.check(text));
        assert_eq!(chunks, [Ok(()), Ok(()), Ok(()), Err(SettingError::Chunks)]);
        let unknown = Setting::of_key("voter").unwrap_err().to_string();
        assert!(unknown.contains("voters, replace-after"), "{unknown}");
    }
}
