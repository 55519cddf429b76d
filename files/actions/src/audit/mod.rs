//! The audit log in words: who changed keys, machines, settings and the token, and who has made files public.
//!
//! # Layout
//! - [`Row`]: one change; `change`: the words for a command; `people`, `history`: those for logins and users, and for buckets and snapshots

mod change;
mod history;
mod people;

use gossamer_client::{Effect, LastingEffect};
use gossamer_proto::setting::Setting;
use gossamer_proto::v1::NotedChange;
use serde::Serialize;

use crate::settings;
use crate::text::size;

/// What has happened, to what, and the details.
type Words = (&'static str, String, String);

const SETTING_CHANGED: &str = "setting changed";
/// A change that only a later version knows.
const UNKNOWN: Words = ("unknown to this version", String::new(), String::new());

/// A change in JSON. Fields are only ever added.
#[derive(Serialize)]
pub struct Row {
    /// Counts all changes of the cluster. 0 for a public object or bucket.
    pub number: u64,
    time: String,
    /// When it was made.
    pub unix_ms: u64,
    /// The key that asked for it. None: the token, a machine, or the cluster itself.
    pub by: Option<String>,
    change: &'static str,
    /// The key, node or setting that changed; empty for the token.
    pub object: String,
    /// What it is like now.
    details: String,
}

impl Row {
    /// Of something that was set up through S3, and lasts.
    pub fn of_effect(lasting: LastingEffect) -> Row {
        let LastingEffect { effect, name: object, by, changed_by, stored_ms: unix_ms, .. } = lasting;
        let details = match changed_by == by {
            true => String::new(),
            false => format!("last changed by {}", changed_by.as_deref().unwrap_or("the token")),
        };
        let change = match effect {
            Effect::PublicObject => "public object",
            Effect::PublicBucket => "public bucket",
            Effect::BucketPolicy => "bucket policy",
            Effect::LifecycleRules => "lifecycle rules",
        };
        Row { number: 0, time: size::time(unix_ms), unix_ms, by, change, object, details }
    }

    /// Of an entry of the audit log.
    pub fn of(change: NotedChange) -> Row {
        let kind = change.command.and_then(|command| command.kind);
        let (what, object, details) = change::describe(kind, change.node);
        Row {
            number: change.number,
            time: size::time(change.unix_ms),
            unix_ms: change.unix_ms,
            by: Some(change.by).filter(|by| !by.is_empty()),
            change: what,
            object,
            details,
        }
    }

    /// The change as people read it. Only here a setting gets its unit: programs expect the plain number in JSON.
    pub fn text(&self) -> String {
        let details = match (Setting::of_key(&self.object), self.details.parse::<u64>()) {
            (Ok(setting), Ok(value)) if self.change == SETTING_CHANGED => settings::shown(setting, value),
            _ => self.details.clone(),
        };
        let parts = [self.change, self.object.as_str(), details.as_str()];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{Command, SetSetting, command::Kind};

    use super::*;

    /// People see a setting as `config` shows it, and programs get its number.
    #[test]
    fn units_of_settings() {
        for (key, value, expected) in [
            ("replace-after", 300_000, "5m"),
            ("scrub-rate", 20 << 20, "20MiB"),
            ("voters", 3, "3"),
            ("keep", 0, "0"),
            ("of-a-later-version", 7, "7"),
        ] {
            let set =
                SetSetting { key: key.to_owned(), value, text: String::new(), if_text: None, resets: false };
            let command = Some(Command { operation: None, kind: Some(Kind::SetSetting(set)) });
            let row = Row::of(NotedChange { command, ..NotedChange::default() });
            assert_eq!(row.text(), format!("setting changed {key} {expected}"));
            assert_eq!(row.details, value.to_string());
        }
    }
}
