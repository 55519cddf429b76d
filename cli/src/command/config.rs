//! `gossamer config`: settings of the whole cluster.

use std::time::Duration;

use gossamer_client::{SettingInfo, SettingsError};
use gossamer_proto::level::{self, Wish};
use gossamer_proto::setting::{
    ENCRYPTED_CHUNKS, KEYS_FOR_TOPICS, OFF, ON, OPEN_TOPICS, PLAIN_CHUNKS, PLAIN_LAN, Setting, TLS_LAN,
    TextSetting,
};
use gossamer_proto::typed;
use gossamer_registry::without_password;
use gossamer_web::Change;
use serde::Serialize;

use super::history::keep;
use super::{client, copies, exposure, own_client, registry};
use crate::args::{Common, Config, ConfigAction, number};
use crate::failure::{Failure, USAGE};
use crate::show::{self, size, table};

/// A setting in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row {
    key: String,
    /// In the form that `config set` takes.
    value: String,
    /// The value as a number, times in milliseconds. None for a text.
    number: Option<u64>,
    /// Whether the cluster uses the default value.
    is_default: bool,
    explanation: &'static str,
}

impl Row {
    fn of(info: SettingInfo) -> Row {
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

pub(super) async fn run(common: &Common, config: Config) -> Result<(), Failure> {
    match config.action {
        None => list(common).await,
        Some(ConfigAction::Get { key }) => get(common, &key).await,
        Some(ConfigAction::Set { key, value, yes }) => set(common, &key, &value, yes).await,
    }
}

async fn list(common: &Common) -> Result<(), Failure> {
    let rows = read(common).await?;
    if common.json {
        return rows.iter().try_for_each(show::json);
    }
    let line = |row: &Row| {
        let origin = if row.is_default { "default" } else { "set" };
        vec![row.key.clone(), row.value.clone(), origin.to_owned(), row.explanation.to_owned()]
    };
    let lines: Vec<Vec<String>> = rows.iter().map(line).collect();
    table::lines(&lines, &[]).iter().try_for_each(|line| show::line(line))
}

async fn get(common: &Common, key: &str) -> Result<(), Failure> {
    if key == level::KEY {
        return Err(usage(
            "level can be set but not read, because each machine keeps its own value. `gossamer status` names machines that hold \
             back a rise, and `gossamer status --json` has the level of the cluster",
        ));
    }
    if TextSetting::of_key(key).is_none() {
        Setting::of_key(key).map_err(usage)?;
    }
    let rows = read(common).await?;
    let row = rows.iter().find(|row| row.key == key);
    let row = row.ok_or_else(|| usage(format!("this cluster does not know {key} yet")))?;
    if common.json { show::json(row) } else { show::line(&row.value) }
}

async fn set(common: &Common, key: &str, value: &str, yes: bool) -> Result<(), Failure> {
    if key == level::KEY {
        return set_level(common, value).await;
    }
    if let Some(setting) = TextSetting::of_key(key) {
        return set_text(common, setting, value).await;
    }
    let setting = Setting::of_key(key).map_err(usage)?;
    let number = parsed(setting, value).map_err(|error| usage(format!("{key} {value}: {error}")))?;
    setting.check(number).map_err(usage)?;
    let client = client(common).await?;
    match setting {
        Setting::Copies if !yes => copies::confirm_lowering(&client, number).await?,
        Setting::Keep if !yes => keep::confirm_for_cluster(&client, number).await?,
        _ => {}
    }
    client.configure(key, number).await.map_err(failed)?;
    if common.json {
        show::json(&Row::of(SettingInfo {
            key: key.to_owned(),
            value: number,
            text: String::new(),
            is_set: true,
        }))
    } else {
        show::line(&format!("{key} {}", shown(setting, number)))
    }
}

async fn set_text(common: &Common, setting: TextSetting, value: &str) -> Result<(), Failure> {
    let text = registry::text(setting, value)?;
    let client = own_client(common).await?;
    client.configure_text(setting, &text).await.map_err(failed)?;
    Box::pin(exposure::tell_effect(&client, setting)).await;
    if setting == TextSetting::Relays
        && let Ok(keys) = client.keys().await
    {
        for name in
            gossamer_proto::address::each(&text).filter(|name| keys.iter().all(|key| key.name != *name))
        {
            show::tell!(
                "There is no key {name} yet. Whoever makes one of that name gets a listed relay; see `gossamer key ls`"
            );
        }
    }
    let (key, is_set) = (setting.key().to_owned(), !text.is_empty());
    let row = Row::of(SettingInfo { key, value: 0, text: without_password(&text), is_set });
    if common.json { show::json(&row) } else { show::line(&format!("{} {}", row.key, row.value)) }
}

async fn set_level(common: &Common, value: &str) -> Result<(), Failure> {
    let wish = Wish::of_name(&typed::plain(value));
    let wish = wish.ok_or_else(|| usage(format!("level {value}: write hold, now or auto")))?;
    client(common).await?.configure_level(wish).await.map_err(failed)?;
    let row = Row {
        key: level::KEY.to_owned(),
        value: wish.name().to_owned(),
        number: None,
        is_default: wish == Wish::default(),
        explanation: "when the cluster may rise to the level of newer programs",
    };
    if common.json { show::json(&row) } else { show::line(&format!("{} {}", row.key, row.value)) }
}

/// A setting as the page of a machine shows it.
pub(super) fn on_page(info: SettingInfo) -> gossamer_web::Setting {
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
    gossamer_web::Setting { name, value, default, help: explanation.to_owned(), values }
}

/// Reads a value that was typed on the page. An empty one stands for the default.
pub(super) fn parse_change(key: &str, value: &str) -> Result<Change, Failure> {
    let is_default = value.trim().is_empty();
    if let Some(setting) = TextSetting::of_key(key) {
        if setting == TextSetting::RegistryKey && !is_default {
            // A browser must not name files of this machine.
            return Err(usage("this key is read from a file: gossamer config set registry-key FILE"));
        }
        return Ok(Change::Text(setting, registry::text(setting, value)?));
    }
    let setting = Setting::of_key(key).map_err(usage)?;
    let number = if is_default { Ok(setting.default_value()) } else { parsed(setting, value) };
    let number = number.map_err(|error| usage(format!("{key} {value}: {error}")))?;
    setting.check(number).map_err(usage)?;
    if setting == Setting::Copies && number > 0 {
        return Err(usage(format!(
            "this may delete copies, so it is set by a command that asks first: gossamer config set copies {number}"
        )));
    }
    Ok(Change::Number(number))
}

async fn read(common: &Common) -> Result<Vec<Row>, Failure> {
    let settings = client(common).await?.settings().await.map_err(failed)?;
    Ok(settings.into_iter().map(Row::of).collect())
}

fn failed(error: SettingsError) -> Failure {
    Failure::client(error.kind(), &error)
}

fn usage(error: impl std::fmt::Display) -> Failure {
    Failure::new(USAGE, error)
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

fn parsed(setting: Setting, value: &str) -> Result<u64, String> {
    match setting {
        Setting::Voters => {
            typed::plain(value).parse().map_err(|_| "not a number; write 1, 3, 5 or 7".to_owned())
        }
        Setting::Copies => copies::parse(value),
        Setting::KeepRows => typed::plain(value).parse().map_err(|_| "not a whole number".to_owned()),
        Setting::ScrubRate => number::size(typed::bare(value).trim_end_matches("/s")),
        Setting::Keep | Setting::ComplianceMax => number::retention_ms(value),
        Setting::ReplaceAfter | Setting::ScrubEvery | Setting::RebuildAfter => {
            u64::try_from(number::duration(value)?.as_millis()).map_err(|_| "this is too long".to_owned())
        }
    }
}

/// A value with its unit, as `config set` takes it.
pub(super) fn shown(setting: Setting, value: u64) -> String {
    match setting {
        Setting::Copies if value == 0 => copies::ALL.to_owned(),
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
