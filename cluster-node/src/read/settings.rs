//! Reads the settings of the cluster.

use gossamer_proto::setting::{Setting, TextSetting};
use gossamer_proto::v1::{self, outcome};
use gossamer_registry::without_password;

use crate::steal::Answer;
use crate::storage::catalogue::Catalogue;

/// Returns all settings with their current values. The caller has passed a read barrier.
pub(super) fn settings(catalogue: &Catalogue) -> Answer {
    let number = |setting: Setting| v1::SettingValue {
        key: setting.key().to_owned(),
        value: catalogue.setting(setting),
        set: catalogue.set_to(setting).is_some(),
        text: String::new(),
    };
    let text = |setting: TextSetting| {
        let text = catalogue.text(setting);
        let set = !text.is_empty();
        let text = match setting {
            TextSetting::Chunks | TextSetting::HookTargets | TextSetting::Topics | TextSetting::S3Domains => {
                text
            }
            TextSetting::Registry => without_password(&text),
            TextSetting::RegistryKey => String::new(),
        };
        v1::SettingValue { key: setting.key().to_owned(), value: 0, set, text }
    };
    let settings = Setting::ALL.into_iter().map(number).chain(TextSetting::ALL.into_iter().map(text));
    Answer::Done(outcome::Kind::Settings(v1::SettingValues { settings: settings.collect() }))
}
