//! Settings of the whole cluster.

use gossamer_proto::history::LONG_KEEP_MS;
use gossamer_proto::level::{self, Wish};
use gossamer_proto::setting::{Setting, SettingError, TextSetting};
use gossamer_proto::v1::{Code, Configure, Configured, ReadSettings, SettingValue, SettingValues, task};

use crate::Client;
use crate::kind::Kind;
use crate::retry::AskError;

/// A setting and its current value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingInfo {
    /// Its name, as in [`Setting::key`]. It may belong to a later version than this library.
    pub key: String,
    /// The current value; times are in milliseconds.
    pub value: u64,
    /// The current value of a text setting; empty if it is a secret.
    pub text: String,
    /// Whether the value was set; otherwise it is the default.
    pub is_set: bool,
    /// What [`Client::reset_setting`] gives a number, if the cluster tells.
    pub default_value: Option<u64>,
    /// The value of a text setting while it is not set, if the cluster tells.
    pub default_text: Option<String>,
}

impl SettingInfo {
    /// Whether this is the default period of undo that gives way on filling disks.
    pub fn gives_way(&self) -> bool {
        self.key == Setting::Keep.key() && !self.is_set && self.value == LONG_KEEP_MS
    }
}

/// Why settings cannot be read or set.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// There is no such setting, or it cannot have this value. The cluster was not asked.
    #[error("{0}")]
    Setting(#[from] SettingError),
    /// The cluster did not answer, or answered with a failure.
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl SettingsError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            SettingsError::Setting(_) => Kind::Usage,
            SettingsError::Ask(error) => error.kind(),
        }
    }
}

impl Client {
    /// All settings of the cluster, including every change acknowledged before the call.
    pub async fn settings(&self) -> Result<Vec<SettingInfo>, SettingsError> {
        let read = task::Kind::ReadSettings(ReadSettings {});
        let values: SettingValues = self.query("read the settings", read).await?;
        let info = |SettingValue { key, value, set, text, default_value, default_text }| SettingInfo {
            key,
            value,
            text,
            is_set: set,
            default_value,
            default_text,
        };
        Ok(values.settings.into_iter().map(info).collect())
    }

    /// Sets a numeric setting (see [`Setting`]); times are in milliseconds. The change is applied once,
    /// however often it is sent.
    pub async fn configure(&self, key: &str, value: u64) -> Result<(), SettingsError> {
        Setting::of_key(key)?.check(value)?;
        self.change(key, Configure { value, ..Configure::default() }).await
    }

    /// Gives a numeric setting its default again.
    pub async fn reset_setting(&self, setting: Setting) -> Result<(), SettingsError> {
        let reset = Configure { value: setting.default_value(), resets: true, ..Configure::default() };
        self.change(setting.key(), reset).await
    }

    /// Sets a text setting (see [`TextSetting`]); an empty text unsets it.
    pub async fn configure_text(&self, setting: TextSetting, text: &str) -> Result<(), SettingsError> {
        setting.check(text)?;
        self.change(setting.key(), Configure { text: text.to_owned(), ..Configure::default() }).await
    }

    /// The same, but fails if the setting has a value by now.
    pub async fn configure_unset_text(&self, setting: TextSetting, text: &str) -> Result<(), SettingsError> {
        let if_text = Some(String::new());
        self.change(setting.key(), Configure { text: text.to_owned(), if_text, ..Configure::default() }).await
    }

    /// Decides when the cluster may rise to the next [`level`].
    pub async fn configure_level(&self, wish: Wish) -> Result<(), SettingsError> {
        self.change(level::KEY, Configure { text: wish.name().to_owned(), ..Configure::default() }).await
    }

    async fn change(&self, key: &str, change: Configure) -> Result<(), SettingsError> {
        let mut budget = self.budget(&*self.0.progress, format!("set {key}"));
        let operation = Some(self.operation(&mut budget).await?);
        let configure = Configure { operation, key: key.to_owned(), ..change };
        let is_copies = key == Setting::Copies.key();
        let wanted = configure.value;
        budget.checks_refusals = is_copies;
        let answered = self.ask_for::<Configured>(task::Kind::Configure(configure), &mut budget).await;
        let Err(error) = answered else { return Ok(()) };
        if is_copies && budget.uncertain && error.code() == Some(Code::Refused) {
            // An earlier attempt has had no effect if the setting has another value.
            let differs = |info: &SettingInfo| info.key == key && info.value != wanted;
            let is_unchanged = Box::pin(self.settings()).await.is_ok_and(|all| all.iter().any(differs));
            if !is_unchanged {
                let last = "the answer was lost, and a second attempt was refused".to_owned();
                return Err(AskError::Unknown { doing: format!("set {key}"), last }.into());
            }
        }
        Err(error.into())
    }
}
