//! Settings with their values and explanations.

use gossamer_client::SettingInfo;
use gossamer_proto::placement::{Copies, MAX_DATA_PIECES, MAX_PARITY_PIECES};
use gossamer_proto::serving::exposure::Settings;
use gossamer_proto::setting::{Allowed, DefaultText, Form, Secrecy, Setting, TextSetting};
use serde::Serialize;

use super::shown;

/// Replaces the usual explanation of `keep` while it has the default of a new cluster.
const GIVING_WAY: &str =
    "how long deleted and replaced files can be restored; down to 3d when the disks near 80 %";

/// A setting in JSON. Fields are only ever added.
#[derive(Serialize)]
pub struct Row {
    /// Its name.
    pub key: String,
    /// In the form that `config set` takes.
    pub value: String,
    /// The value as a number, times in milliseconds. None for a text.
    pub number: Option<u64>,
    /// Whether the cluster uses the default value.
    pub is_default: bool,
    /// What it is for.
    pub explanation: &'static str,
}

impl Row {
    /// Describes a setting.
    pub fn of(info: SettingInfo) -> Row {
        if let Some(entry) = TextSetting::of_key(&info.key).map(TextSetting::entry) {
            let value = match entry.value.default {
                _ if entry.value.secrecy == Secrecy::Secret && info.is_set => "(secret)".to_owned(),
                // Earlier releases do not send every default.
                DefaultText::Always(default) if info.text.is_empty() => default.to_owned(),
                _ => info.text,
            };
            return Row {
                key: info.key,
                value,
                number: None,
                is_default: !info.is_set,
                explanation: entry.help,
            };
        }
        // A setting that only a later version knows is shown as a plain number.
        let known = Setting::of_key(&info.key).ok();
        let help = known.map_or("unknown to this version", |setting| setting.entry().help);
        Row {
            value: known.map_or_else(|| info.value.to_string(), |setting| shown(setting, info.value)),
            number: Some(info.value),
            is_default: !info.is_set,
            explanation: if info.gives_way() { GIVING_WAY } else { help },
            key: info.key,
        }
    }
}

/// A setting as the page of a machine shows it. Fields are only ever added.
#[derive(Clone, Debug, Serialize)]
pub struct FormField {
    /// Its name.
    pub name: String,
    /// The heading under which it is shown.
    pub group: &'static str,
    /// The value as people type it.
    pub value: String,
    /// The default, in the same form.
    pub default: String,
    /// Whether no value is set.
    pub is_default: bool,
    /// What it is for.
    pub help: &'static str,
    /// The possible values, if there is a fixed set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
}

impl FormField {
    /// Describes a setting. Some defaults depend on the `cluster`.
    pub fn of(info: SettingInfo, cluster: &Settings) -> FormField {
        let mut group = "From a later version";
        let mut default = String::new();
        let mut values = Vec::new();
        if let Some(setting) = TextSetting::of_key(&info.key) {
            group = setting.entry().group;
            default = cluster.default_of(setting).to_owned();
            if let Form::Choice(words) = setting.entry().value.form {
                values = words.iter().map(ToString::to_string).collect();
            }
        } else if let Ok(setting) = Setting::of_key(&info.key) {
            group = setting.entry().group;
            // The cluster knows better: in an upgraded one, undo is off until it is turned on.
            let after_reset = info.default_value.unwrap_or_else(|| setting.default_value());
            default = shown(setting, if info.is_set { after_reset } else { info.value });
            if let Allowed::OneOf(numbers) = setting.entry().value.allowed {
                values = numbers.iter().map(|number| shown(setting, *number)).collect();
            }
            if setting == Setting::Copies {
                let codes = |data| (1..=MAX_PARITY_PIECES).map(move |parity| Copies::Parity { data, parity });
                values.extend((2..=MAX_DATA_PIECES).flat_map(codes).map(|copies| copies.to_string()));
            }
        }
        let row = Row::of(info);
        FormField {
            name: row.key,
            group,
            value: row.value,
            default,
            is_default: row.is_default,
            help: row.explanation,
            values,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The page gets the group and the choices of a setting, and the default of this cluster, but no secret.
    #[test]
    fn fields_of_the_page() {
        let describe = |key: &str, is_set| {
            let info = SettingInfo {
                key: key.to_owned(),
                value: 0,
                text: String::new(),
                is_set,
                default_value: None,
                default_text: None,
            };
            let field = FormField::of(info, &Settings::default());
            format!("{}: {} ({}) [{}]", field.group, field.value, field.default, field.values.join(" "))
        };
        assert_eq!(
            describe("copies", true),
            "Machines and copies: all (all) [all 2 3 4 5 6 7 2+1 2+2 3+1 3+2 4+1 4+2 5+1 5+2 6+1 6+2]"
        );
        assert_eq!(describe("keep", false), format!("Undo and locks: {0} ({0}) []", shown(Setting::Keep, 0)));
        assert_eq!(describe("chunks", false), "Network: encrypted (encrypted) [encrypted plain]");
        assert_eq!(describe("s3", false), "S3:  (off) [on off]");
        assert_eq!(describe("registry-key", true), "Other clusters: (secret) () []");
        assert_eq!(describe("colour", true), "From a later version: 0 () []");
    }
}
