//! Texts and rules that the page takes from the command line, so that people read the same in both places.

use gossamer_client::SettingInfo;
use gossamer_proto::rights::Rights;
use gossamer_proto::setting::TextSetting;
use gossamer_proto::v1::Description;
use serde::{Deserialize, Serialize};

/// The texts and parsers that the command line provides. An error says what is wrong, and what to do.
pub trait Words: Send + Sync {
    /// Summarizes the health of the cluster.
    fn health(&self, description: &Description) -> Health;
    /// A setting with its explanation.
    fn setting(&self, info: SettingInfo) -> Setting;
    /// Reads the value of a setting as people type it. An empty text stands for the default.
    fn change(&self, name: &str, value: &str) -> Result<Change, String>;
    /// Reads rights as people type them, once for each scope.
    fn rights(&self, typed: &TypedRights) -> Result<Vec<(String, Rights)>, String>;
    /// Reads a scope as people type it.
    fn scope(&self, typed: &str) -> Result<String, String>;
    /// Reads a day or time as people type it: Unix time in milliseconds.
    fn time(&self, typed: &str) -> Result<u64, String>;
}

/// The health of the cluster.
#[derive(Clone, Debug, Serialize)]
pub struct Health {
    /// `good`, `warning` or `bad`.
    pub state: &'static str,
    /// The state in one sentence.
    pub sentence: String,
    /// What to do; empty if nothing.
    pub advice: String,
    /// Further problems and warnings, each with what to do.
    pub more: Vec<String>,
    /// Lines about what can be brought back, such as how far undo reaches.
    pub facts: Vec<String>,
    /// How many more machines may fail.
    #[serde(skip)]
    pub can_lose: usize,
}

/// A setting for people. Fields are only ever added.
#[derive(Clone, Debug, Serialize)]
pub struct Setting {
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

/// The parsed value of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The value of a numeric setting.
    Number(u64),
    /// A text setting and its value.
    Text(TextSetting, String),
}

/// Folders as people type them, by the right that is granted there.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct TypedRights {
    /// Where files may be read.
    pub read: Vec<String>,
    /// Where files may be written.
    pub write: Vec<String>,
    /// Where everything may be done.
    pub own: Vec<String>,
    /// Topics that may be used.
    pub topics: Vec<String>,
}
