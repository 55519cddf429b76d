//! Settings with their values and explanations.

use gossamer_client::SettingInfo;
use gossamer_proto::setting::{
    ENCRYPTED_CHUNKS, KEYS_FOR_TOPICS, OFF, ON, OPEN_TOPICS, PLAIN_CHUNKS, PLAIN_LAN, Setting, TLS_LAN,
    TextSetting,
};
use serde::Serialize;

use super::shown;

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
        if let Some(setting) = TextSetting::of_key(&info.key) {
            let value = match setting {
                TextSetting::Chunks if info.text.is_empty() => ENCRYPTED_CHUNKS.to_owned(),
                TextSetting::Topics if info.text.is_empty() => KEYS_FOR_TOPICS.to_owned(),
                TextSetting::Chunks
                | TextSetting::HookTargets
                | TextSetting::Registry
                | TextSetting::Relays
                | TextSetting::S3Domains
                | TextSetting::Topics => info.text,
                TextSetting::Lan
                | TextSetting::S3
                | TextSetting::Mqtt
                | TextSetting::Mdns
                | TextSetting::Names
                | TextSetting::Address
                | TextSetting::Proxies
                | TextSetting::S3Origins
                | TextSetting::S3PublicAcls
                | TextSetting::PublicUrl => info.text,
                TextSetting::RegistryKey => if info.is_set { "(secret)" } else { "" }.to_owned(),
            };
            let explanation = text_explanation(setting);
            return Row { key: info.key, value, number: None, is_default: !info.is_set, explanation };
        }
        // A setting that only a later version knows is shown as a plain number.
        let known = Setting::of_key(&info.key).ok();
        Row {
            value: known.map_or_else(|| info.value.to_string(), |setting| shown(setting, info.value)),
            number: Some(info.value),
            is_default: !info.is_set,
            explanation: known.map_or("unknown to this version", explanation),
            key: info.key,
        }
    }
}

/// A setting as the page of a machine shows it. Fields are only ever added.
#[derive(Clone, Debug, Serialize)]
pub struct FormField {
    /// Its name.
    pub name: String,
    /// The value as people type it.
    pub value: String,
    /// The default, in the same form.
    pub default: String,
    /// What it is for.
    pub help: String,
    /// The possible values, if there is a fixed set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<&'static str>,
}

impl FormField {
    /// Describes a setting.
    pub fn of(info: SettingInfo) -> FormField {
        let text = TextSetting::of_key(&info.key);
        let number = Setting::of_key(&info.key).ok();
        let default = match text {
            Some(TextSetting::Chunks) => ENCRYPTED_CHUNKS.to_owned(),
            Some(TextSetting::Topics) => KEYS_FOR_TOPICS.to_owned(),
            // In an upgraded cluster, undo is off until it is turned on.
            None if number == Some(Setting::Keep) && !info.is_set => shown(Setting::Keep, info.value),
            _ => number.map_or_else(String::new, |setting| shown(setting, setting.default_value())),
        };
        let values = match (text, number) {
            (Some(TextSetting::Chunks), _) => vec![ENCRYPTED_CHUNKS, PLAIN_CHUNKS],
            (Some(TextSetting::Topics), _) => vec![KEYS_FOR_TOPICS, OPEN_TOPICS],
            (Some(TextSetting::Lan), _) => vec![OFF, TLS_LAN, PLAIN_LAN],
            (Some(TextSetting::S3 | TextSetting::Mqtt | TextSetting::Mdns), _) => vec![ON, OFF],
            (_, Some(Setting::Voters)) => vec!["1", "3", "5", "7"],
            _ => Vec::new(),
        };
        let Row { key: name, value, explanation, .. } = Row::of(info);
        FormField { name, value, default, help: explanation.to_owned(), values }
    }
}

fn text_explanation(setting: TextSetting) -> &'static str {
    match setting {
        TextSetting::Chunks => {
            "how file content travels when it is read: encrypted, or plain on a trusted network"
        }
        TextSetting::Lan => {
            "whether other machines may use page, S3 and MQTT: off, tls, or plain on a trusted network"
        }
        TextSetting::S3 => "whether the machines serve S3: on or off",
        TextSetting::Mqtt => "whether the machines serve MQTT: on or off",
        TextSetting::Mdns => "whether the cluster answers to its names that end in .local: on or off",
        TextSetting::Names => "the DNS names of the cluster, for which it makes certificates",
        TextSetting::Address => "a free IP address that moves to a machine that works: IPv4, IPv6 or both",
        TextSetting::Proxies => "addresses or networks of the reverse proxies in front of the page",
        TextSetting::PublicUrl => "where a reverse proxy offers the page: https://files.lan/store/",
        TextSetting::HookTargets => {
            "networks in which hooks may reach what they otherwise may not, such as this machine: 127.0.0.1"
        }
        TextSetting::Registry => {
            "where clusters find each other: redis://HOST, rediss://USER:PASSWORD@HOST or drip://HOST,HOST,HOST"
        }
        TextSetting::RegistryKey => "the key shared by linked clusters; set from a file",
        TextSetting::Relays => "keys whose MQTT relays get other relays below them, and clients from /broker",
        TextSetting::S3Domains => {
            "domains under which S3 clients may put the bucket into the host name: s3.example.org"
        }
        TextSetting::S3Origins => {
            "web pages that may use buckets without CORS rules: https://app.lan, or * for all"
        }
        TextSetting::S3PublicAcls => {
            "whether S3 clients can make files public by access control lists: on or off"
        }
        TextSetting::Topics => "who may use MQTT topics: clients with keys, or open to everybody",
    }
}

fn explanation(setting: Setting) -> &'static str {
    match setting {
        Setting::Voters => "number of voting nodes: 1, 3, 5 or 7; the others store everything too",
        Setting::ReplaceAfter => "how long a voter may be unreachable before another node replaces it",
        Setting::ScrubEvery => "how often each node re-reads all its data, and repairs what is damaged",
        Setting::ScrubRate => "how fast it re-reads, in bytes per second",
        Setting::Keep => "how long deleted and replaced files can be brought back; 0 turns undo off",
        Setting::KeepRows => "limit of undo in the catalogue: three rows a version, and one for each MiB",
        Setting::ComplianceMax => "longest compliance retention that an object lock may have",
        Setting::Copies => "on how many machines large files are stored: all, or 2 to 7",
        Setting::RebuildAfter => {
            "with fewer copies than all, how long a node may be silent before others take its share"
        }
    }
}
