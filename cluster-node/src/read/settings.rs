//! Reads the settings and the root certificates of the cluster.

use gossamer_proto::level;
use gossamer_proto::serving::exposure::Settings;
use gossamer_proto::setting::{ON, Secrecy, Setting, TextSetting};
use gossamer_proto::v1::{self, outcome};
use gossamer_registry::without_password;

use crate::exposure::Reader;
use crate::steal::answer::{Answer, unavailable};
use crate::storage::catalogue::Catalogue;

/// Returns all settings with their current values. The caller has passed a read barrier.
pub(super) fn settings(catalogue: &Catalogue, in_effect: &Settings) -> Answer {
    let number = |setting: Setting| v1::SettingValue {
        key: setting.key().to_owned(),
        value: catalogue.setting(setting),
        set: catalogue.set_to(setting).is_some(),
        text: String::new(),
        default_value: Some(setting.default_in(catalogue.founded_at())),
        default_text: None,
    };
    let text = |setting: TextSetting| {
        let text = catalogue.text(setting);
        let set = !text.is_empty();
        let text = match setting.entry().value.secrecy {
            _ if setting == TextSetting::S3PublicAcls && are_acls_undecided(catalogue) => ON.to_owned(),
            Secrecy::Public => in_effect.get(setting).to_owned(),
            Secrecy::Password => without_password(&text),
            Secrecy::Secret => String::new(),
        };
        let default_text = Some(in_effect.default_of(setting).to_owned());
        v1::SettingValue {
            key: setting.key().to_owned(),
            value: 0,
            set,
            text,
            default_value: None,
            default_text,
        }
    };
    let settings = Setting::ALL.into_iter().map(number).chain(TextSetting::ALL.into_iter().map(text));
    Answer::Done(outcome::Kind::Settings(v1::SettingValues { settings: settings.collect() }))
}

/// An upgraded cluster keeps the former default of `s3-public-acls`, until a gateway has found out whether anything depends on it.
fn are_acls_undecided(catalogue: &Catalogue) -> bool {
    catalogue.text(TextSetting::S3PublicAcls).is_empty() && catalogue.founded_at() < level::CLOSED_ACLS
}

/// Whether gateways obey public access control lists.
pub(super) fn obeys_acls(catalogue: &Catalogue) -> bool {
    are_acls_undecided(catalogue) || catalogue.text(TextSetting::S3PublicAcls) == ON
}

/// Returns the root certificates. The caller has passed a read barrier.
pub(super) fn roots(reader: &Reader) -> Answer {
    match reader.stored() {
        Some(stored) => Answer::Done(outcome::Kind::Roots(stored.roots)),
        None => unavailable("this node is about to get the catalogue"),
    }
}
