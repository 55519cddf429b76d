//! Settings of the whole cluster. They are kept in the catalogue and are the same for every node.
//!
//! # Layout
//! - `table.rs`: one entry for each setting; `entry.rs`: what an entry consists of
//! - this file: which values a level accepts

mod entry;
mod table;

use std::fmt;

pub use entry::{Allowed, DefaultText, Entry, Form, Number, Secrecy, Text, Unit};
pub use table::{Setting, TextSetting};

use crate::history::LONG_KEEP_MS;
use crate::placement::Copies;
use crate::{level, name, share};

/// The value of [`TextSetting::Chunks`] while none is set.
pub const ENCRYPTED_CHUNKS: &str = "encrypted";
/// The value of [`TextSetting::Chunks`] for unencrypted transfer.
pub const PLAIN_CHUNKS: &str = "plain";

/// The value of [`TextSetting::Topics`] while none is set.
pub const KEYS_FOR_TOPICS: &str = "keys";
/// The value of [`TextSetting::Topics`] that opens topics to clients without a key.
pub const OPEN_TOPICS: &str = "open";

/// The value that switches something on.
pub const ON: &str = "on";
/// The value that switches something off.
pub const OFF: &str = "off";
/// The value of [`TextSetting::Lan`] that admits other machines with TLS.
pub const TLS_LAN: &str = "tls";
/// The value of [`TextSetting::Lan`] that admits other machines with and without TLS.
pub const PLAIN_LAN: &str = "plain";

/// Why a setting cannot have a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SettingError {
    /// There is no such setting.
    #[error("there is no setting {0:?}; there are: {known}", known = list_keys().join(", "))]
    Unknown(String),
    /// This setting does not allow the number.
    #[error("{}", .0.entry().value.refusal)]
    Number(Setting),
    /// The text is none of these words.
    #[error("this is {}{}", if .0.len() == 2 { "either " } else { "" }, join_choices(.0))]
    Choice(&'static [&'static str]),
    /// The text is no label.
    #[error("this must be a short word of a-z, 0-9, - and _")]
    Label,
    /// The text is not valid for this setting.
    #[error("this is not a valid value of the setting")]
    Text,
    /// The text has more than this many bytes.
    #[error("this is too long: at most {0} bytes are allowed")]
    TooLong(usize),
}

fn list_keys() -> Vec<&'static str> {
    Setting::ALL.map(Setting::key).into_iter().chain(TextSetting::ALL.map(TextSetting::key)).collect()
}

/// Writes choices for a message: `1, 3 or 5`.
pub fn join_choices(choices: &[impl ToString]) -> String {
    let mut words: Vec<String> = choices.iter().map(ToString::to_string).collect();
    let last = words.pop().unwrap_or_default();
    format!("{} or {last}", words.join(", "))
}

/// Which settings there are at a [`level`], and which values they may have.
pub struct Rules {
    /// The settings of this level and of earlier ones exist.
    pub(crate) level: u32,
    /// Longest text in bytes.
    pub(crate) text_bytes: usize,
}

impl Rules {
    /// The settings that are numbers.
    pub fn numbers(&self) -> impl Iterator<Item = Setting> {
        Setting::ALL.into_iter().filter(|setting| setting.entry().level <= self.level)
    }

    fn texts(&self) -> impl Iterator<Item = TextSetting> {
        TextSetting::ALL.into_iter().filter(|setting| setting.entry().level <= self.level)
    }

    /// Refuses a value that the setting cannot have.
    pub fn check(&self, setting: Setting, value: u64) -> Result<(), SettingError> {
        let entry = setting.entry();
        if entry.level > self.level {
            return Err(SettingError::Unknown(entry.key.to_owned()));
        }
        let is_parity = setting == Setting::Copies
            && self.level >= level::PARITY
            && Copies::from_setting(value).is_some_and(Copies::has_parity);
        if is_parity || entry.value.allowed.contains(value) {
            Ok(())
        } else {
            Err(SettingError::Number(setting))
        }
    }

    /// Refuses a text that the setting cannot have.
    pub fn check_text(&self, setting: TextSetting, text: &str) -> Result<(), SettingError> {
        let entry = setting.entry();
        let max_bytes = if entry.value.form == Form::Shares { share::TEXT_BYTES } else { self.text_bytes };
        let is_allowed = match entry.value.form {
            _ if entry.level > self.level => false,
            _ if text.is_empty() => true,
            Form::Choice(words) if words.contains(&text) => true,
            Form::Choice(words) => return Err(SettingError::Choice(words)),
            Form::KeyFile => text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit()),
            Form::Label if name::is_label(text) => true,
            Form::Label => return Err(SettingError::Label),
            // Whether a text is a network or a name depends on the standard library, which nodes need not have in the same version.
            _ if text.len() > max_bytes => return Err(SettingError::TooLong(max_bytes)),
            _ => !text.contains(char::is_control),
        };
        if is_allowed { Ok(()) } else { Err(SettingError::Text) }
    }
}

/// Spells out what the table gives the level. The record of each released level has this text, so a change of it fails a test.
impl fmt::Debug for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let with_bounds = |setting: Setting| (setting, setting.entry().value.allowed.bounds());
        f.debug_struct("Rules")
            .field("numbers", &self.numbers().map(with_bounds).collect::<Vec<_>>())
            .field("texts", &self.texts().collect::<Vec<_>>())
            .field("text_bytes", &self.text_bytes)
            .finish()
    }
}

impl Setting {
    /// The setting of this name.
    pub fn of_key(key: &str) -> Result<Setting, SettingError> {
        let known = Setting::ALL.into_iter().find(|setting| setting.key() == key);
        known.ok_or_else(|| SettingError::Unknown(key.chars().take(64).collect()))
    }

    /// The value while none is set, as far as it does not depend on the cluster.
    pub fn default_value(self) -> u64 {
        self.entry().value.default
    }

    /// The default in a cluster that was founded at this level.
    pub fn default_in(self, founded_at: u32) -> u64 {
        if self == Setting::Keep && founded_at >= level::LONG_UNDO {
            LONG_KEEP_MS
        } else {
            self.default_value()
        }
    }

    /// Refuses a value that the setting cannot have at the highest level.
    pub fn check(self, value: u64) -> Result<(), SettingError> {
        level::newest().settings.check(self, value)
    }
}

impl TextSetting {
    /// The text setting of this name, if there is one.
    pub fn of_key(key: &str) -> Option<TextSetting> {
        TextSetting::ALL.into_iter().find(|setting| setting.key() == key)
    }

    /// Whether the whole value may be shown.
    pub fn is_public(self) -> bool {
        self.entry().value.secrecy == Secrecy::Public
    }

    /// Refuses a text that the setting cannot have at the highest level.
    pub fn check(self, text: &str) -> Result<(), SettingError> {
        level::newest().settings.check_text(self, text)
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
        for setting in TextSetting::ALL {
            assert_eq!(TextSetting::of_key(setting.key()), Some(setting));
            assert_eq!(setting.check(""), Ok(()));
        }
        let allowed = |setting: Setting| (0..20).filter(|n| setting.check(*n).is_ok()).collect::<Vec<u64>>();
        assert_eq!(allowed(Setting::Voters), [1, 3, 5, 7]);
        assert_eq!(allowed(Setting::Copies), [0, 2, 3, 4, 5, 6, 7]);
        let too_low =
            [(Setting::ReplaceAfter, 999), (Setting::ScrubEvery, 0), (Setting::ScrubRate, (1 << 20) - 1)];
        for (setting, value) in too_low {
            assert_eq!(setting.check(value), Err(SettingError::Number(setting)));
        }
        assert!([ENCRYPTED_CHUNKS, PLAIN_CHUNKS].iter().all(|text| TextSetting::Chunks.check(text).is_ok()));
        let refusal = |setting: TextSetting| setting.check("open").unwrap_err().to_string();
        assert_eq!(refusal(TextSetting::Chunks), "this is either encrypted or plain");
        assert_eq!(refusal(TextSetting::Lan), "this is off, tls or plain");
        let unknown = Setting::of_key("voter").unwrap_err().to_string();
        assert!(unknown.contains("voters, replace-after"), "{unknown}");
    }

    /// Each setting is in the first column of a table of the manual.
    #[test]
    fn the_manual_names_every_setting() {
        let manual = include_str!("../../../../docs/reference/settings.md");
        let named: String =
            manual.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next()).collect();
        for key in list_keys() {
            assert!(named.contains(&format!("`{key}`")), "docs/reference/settings.md lacks {key}");
        }
    }
}
