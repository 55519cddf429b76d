//! Settings of the whole cluster, as people read and type them.

mod copies;
mod describe;
mod number;
mod text;

pub use copies::CopiesChange;
pub use describe::{FormField, Row};
use gossamer_proto::setting::{Form, Setting, TextSetting};
pub use number::{parse_number, shown};
pub use text::{parse_text, read_registry_key};

use crate::{Error, usage};

/// The parsed value of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The value of a numeric setting.
    Number(u64),
    /// A numeric setting gets its default again.
    Reset(Setting),
    /// A text setting and its value.
    Text(TextSetting, String),
}

impl Change {
    /// Reads a value that was typed on the page. An empty one stands for the default.
    pub fn parse(key: &str, value: &str) -> Result<Change, Error> {
        let is_default = value.trim().is_empty();
        if let Some(setting) = TextSetting::of_key(key) {
            if setting.entry().value.form == Form::KeyFile && !is_default {
                // A browser must not name files of this machine.
                return Err(usage(format!("this key is read from a file: gossamer config set {key} FILE")));
            }
            return Ok(Change::Text(setting, parse_text(setting, value)?));
        }
        let setting = Setting::of_key(key).map_err(usage)?;
        if is_default {
            return Ok(Change::Reset(setting));
        }
        Ok(Change::Number(parse_number(setting, value)?))
    }
}
