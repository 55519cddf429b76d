//! Settings of the whole cluster, as people read and type them, and what changing them does.
//!
//! # Layout
//! - `number`, `text`: parse values; `describe`: shows them
//! - `durability`, `copies`: the consequences of changing a number; `reachability`: those of changing a text
//!
//! # Invariants
//! - Both matches on the settings are exhaustive, so a new setting cannot be added without deciding on its consequences.

mod copies;
mod describe;
mod durability;
mod number;
mod reachability;
mod text;

pub use describe::{FormField, Row};
use gossamer_client::{Client, SettingsError};
use gossamer_proto::setting::{Form, Setting, TextSetting};
pub use number::{parse_number, shown};
pub use text::{parse_text, read_registry_key};

use crate::{Consequences, Error, usage};

/// A setting and its parsed value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A numeric setting and its value.
    Number(Setting, u64),
    /// A numeric setting gets its default again.
    Reset(Setting),
    /// A text setting and its value. An empty one stands for the default.
    Text(TextSetting, String),
}

impl Change {
    /// Reads a value that was typed in the web UI. An empty one stands for the default.
    pub fn parse(key: &str, value: &str) -> Result<Change, Error> {
        let is_default = value.trim().is_empty();
        if let Some(setting) = TextSetting::of_key(key) {
            if setting.entry().value.form == Form::KeyFile && !is_default {
                // A browser must not name files of this machine.
                return Err(usage(format!("this key is read from a file: `gossamer config set {key} FILE`")));
            }
            return Ok(Change::Text(setting, parse_text(setting, value)?));
        }
        let setting = Setting::of_key(key).map_err(usage)?;
        if is_default {
            return Ok(Change::Reset(setting));
        }
        Ok(Change::Number(setting, parse_number(setting, value)?))
    }

    /// The name of the setting.
    pub fn key(&self) -> &'static str {
        match self {
            Change::Number(setting, _) | Change::Reset(setting) => setting.key(),
            Change::Text(setting, _) => setting.key(),
        }
    }

    /// Finds out what the change would do to this cluster. It has a question if it can destroy data, lower safety or lock people out.
    pub async fn assess(&self, client: &Client) -> Result<Consequences, Error> {
        let all = client.settings().await.map_err(|error| Error::new(error.kind(), &error))?;
        // An older cluster refuses the change itself.
        let Some(present) = all.into_iter().find(|info| info.key == self.key()) else {
            return Ok(Consequences::default());
        };
        match self {
            Change::Number(setting, value) => {
                Box::pin(durability::assess(client, *setting, present.value, *value)).await
            }
            Change::Reset(setting) => Box::pin(durability::assess_reset(client, *setting, &present)).await,
            Change::Text(setting, text) => Ok(reachability::assess(*setting, present, text)),
        }
    }

    /// Makes the change.
    pub async fn apply(&self, client: &Client) -> Result<(), SettingsError> {
        match self {
            Change::Number(setting, value) => client.configure(setting.key(), *value).await,
            Change::Reset(setting) => client.reset_setting(*setting).await,
            Change::Text(setting, text) => client.configure_text(*setting, text).await,
        }
    }
}

/// The consequences of a change that needs consent.
fn require_consent(line: impl Into<String>, question: impl Into<String>) -> Consequences {
    Consequences { lines: vec![line.into()], question: Some(question.into()) }
}

/// The consequences of a change that the user only has to know.
fn give_notice(line: impl Into<String>) -> Consequences {
    Consequences { lines: vec![line.into()], question: None }
}
