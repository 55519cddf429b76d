//! Whom changing a text setting locks out, and whom it lets in.
//!
//! # Invariants
//! - No consequence repeats a value that is not public.

use gossamer_client::SettingInfo;
use gossamer_proto::setting::{DefaultText, OFF, ON, OPEN_TOPICS, PLAIN_CHUNKS, PLAIN_LAN, TextSetting};
use gossamer_registry::without_password;

use super::{Row, require_consent};
use crate::Consequences;

/// The consequences of giving a setting this text. An empty one stands for the default.
pub(super) fn assess(setting: TextSetting, present: SettingInfo, text: &str) -> Consequences {
    if text.is_empty() && !present.is_set {
        return Consequences::default();
    }
    let after = if text.is_empty() { find_default(setting, &present) } else { text.to_owned() };
    compare(setting, &Row::of(present).value, &after)
}

/// Earlier releases do not tell their default. The one that serves fewer clients is assumed then.
fn find_default(setting: TextSetting, present: &SettingInfo) -> String {
    if let Some(default) = &present.default_text {
        return default.clone();
    }
    match setting.entry().value.default {
        DefaultText::Always(text) | DefaultText::ByAge { upgraded: text, .. } => text.to_owned(),
        DefaultText::Empty | DefaultText::ClusterName => String::new(),
    }
}

fn compare(setting: TextSetting, before: &str, after: &str) -> Consequences {
    let removed = list_missing(before, after);
    let added = list_missing(after, before);
    match setting {
        _ if before == after => Consequences::default(),
        TextSetting::Lan if after == OFF => Consequences {
            lines: vec![
                "the web UI, WebDAV, S3 and MQTT then work only on the machines themselves".to_owned(),
                "browsers on other devices lose their connection at once, and cannot take this back"
                    .to_owned(),
                "`gossamer config set lan tls` lets them in again".to_owned(),
            ],
            question: Some("lock out all other devices".to_owned()),
        },
        TextSetting::Lan if after == PLAIN_LAN => require_consent(
            "whoever listens on the network can read the passwords and files of clients that do not use TLS",
            "accept unencrypted connections",
        ),
        TextSetting::Lan if before == PLAIN_LAN => require_consent(
            "browsers and programs on other devices then need https, or TLS for MQTT",
            "lock out the clients that do not use TLS",
        ),
        TextSetting::Chunks if after == PLAIN_CHUNKS => require_consent(
            "whoever listens on the network can read the files that are downloaded",
            "send files unencrypted",
        ),
        TextSetting::S3 if after == OFF => {
            require_consent("applications that use S3 can no longer reach their files", "turn S3 off")
        }
        TextSetting::Mqtt if after == OFF => {
            require_consent("devices that use MQTT are disconnected", "turn MQTT off")
        }
        TextSetting::Mdns if after == OFF => require_consent(
            "bookmarks, share links and programs that use a name ending in .local stop working",
            "stop answering to these names",
        ),
        TextSetting::Names | TextSetting::Address | TextSetting::S3Domains if !removed.is_empty() => {
            require_consent(
                format!("bookmarks, links and programs that use {removed} stop working"),
                format!("give up {removed}"),
            )
        }
        TextSetting::PublicUrl if !before.is_empty() => require_consent(
            format!("the web UI, share links and invitations under {before} stop working"),
            format!("give up {before}"),
        ),
        TextSetting::Proxies if !removed.is_empty() => require_consent(
            format!("people who come through {removed} may no longer be able to sign in"),
            format!("stop trusting {removed}"),
        ),
        TextSetting::Proxies if !added.is_empty() => require_consent(
            format!("programs at {added} are believed about a browser's address and its use of TLS"),
            format!("trust {added} as a proxy"),
        ),
        TextSetting::Shares if !removed.is_empty() => require_consent(
            "people who use them lose their connection, and what they have not saved",
            format!("end or change the shares {removed}"),
        ),
        TextSetting::Topics if after == OPEN_TOPICS => require_consent(
            "every device that reaches the cluster can then use topics without a key",
            "open the topics",
        ),
        TextSetting::Topics => {
            require_consent("MQTT clients without a key are disconnected", "require keys for topics")
        }
        TextSetting::OpenRelays if !added.is_empty() => require_consent(
            format!("clients without a password get the rights of {added} at these relays"),
            "open these relays",
        ),
        TextSetting::Relays | TextSetting::OpenRelays if !removed.is_empty() => require_consent(
            format!("the relays of {removed} no longer serve all their clients"),
            format!("remove {removed}"),
        ),
        TextSetting::HookTargets if !added.is_empty() => require_consent(
            format!("whoever may add a hook can make the machines send requests to {added}"),
            "allow hooks to call these addresses",
        ),
        TextSetting::HookTargets if !removed.is_empty() => {
            require_consent(format!("hooks that call {removed} may stop"), format!("remove {removed}"))
        }
        TextSetting::Registry if !before.is_empty() && before != without_password(after) => require_consent(
            "linked clusters that stay with the former registry lose contact, and mirrors stop",
            "leave that registry",
        ),
        TextSetting::RegistryKey if !before.is_empty() => require_consent(
            "linked clusters that have another key lose contact, and mirrors stop",
            "discard the present key, which cannot be shown again",
        ),
        TextSetting::S3Origins if !added.is_empty() => require_consent(
            format!("web pages of {added} can then send requests to all buckets without CORS rules"),
            "allow these web pages",
        ),
        TextSetting::S3Origins if !removed.is_empty() => require_consent(
            format!("web pages of {removed} can no longer use buckets without CORS rules"),
            format!("remove {removed}"),
        ),
        TextSetting::S3PublicAcls if after == ON => require_consent(
            "everybody can then read the files that have a public ACL, without a key",
            "obey public ACLs",
        ),
        TextSetting::S3PublicAcls => {
            require_consent("files that are public by an ACL need a key again", "ignore public ACLs")
        }
        TextSetting::EncryptedDisks if after == ON => require_consent(
            "S3 clients are then told that their files are encrypted, although this setting encrypts nothing",
            "confirm that the disks of all machines are encrypted",
        ),
        TextSetting::EncryptedDisks => require_consent(
            "uploads of S3 clients that ask for AES256 are refused",
            "stop promising encryption",
        ),
        TextSetting::Lan
        | TextSetting::Chunks
        | TextSetting::S3
        | TextSetting::Mqtt
        | TextSetting::Mdns
        | TextSetting::Names
        | TextSetting::Address
        | TextSetting::S3Domains
        | TextSetting::PublicUrl
        | TextSetting::Proxies
        | TextSetting::Shares
        | TextSetting::Relays
        | TextSetting::OpenRelays
        | TextSetting::HookTargets
        | TextSetting::Registry
        | TextSetting::RegistryKey
        | TextSetting::S3Region
        | TextSetting::S3Origins => Consequences::default(),
    }
}

/// The entries of one stored list that another lacks, for a message.
fn list_missing(list: &str, other: &str) -> String {
    let is_missing = |entry: &&str| !entry.is_empty() && !other.split(',').any(|known| known == *entry);
    list.split(',').filter(is_missing).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_locking_out_and_opening_up_need_consent() {
        for (key, before, after, is_asked) in [
            ("lan", "tls", "off", true),
            ("lan", "plain", "tls", true),
            ("lan", "off", "plain", true),
            ("lan", "off", "tls", false),
            ("names", "lab.local", "lab.local,files.lan", false),
            ("names", "lab.local,files.lan", "files.lan", true),
            ("address", "", "10.0.0.5", false),
            ("topics", "keys", "keys", false),
            ("registry", "", "redis://one", false),
            ("registry", "redis://one", "redis://two", true),
        ] {
            let consequences = compare(TextSetting::of_key(key).unwrap(), before, after);
            assert_eq!(consequences.question.is_some(), is_asked, "{key}: {before} to {after}");
        }
    }

    #[test]
    fn an_emptied_setting_is_judged_by_the_default_of_its_cluster() {
        for (default, is_asked) in [(Some("tls"), false), (Some("off"), true), (None, true)] {
            let present = SettingInfo {
                key: "lan".to_owned(),
                value: 0,
                text: "tls".to_owned(),
                is_set: true,
                default_value: None,
                default_text: default.map(str::to_owned),
            };
            assert_eq!(assess(TextSetting::Lan, present, "").question.is_some(), is_asked, "{default:?}");
        }
    }
}
