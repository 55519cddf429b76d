//! Settings that are texts.

use super::SettingError;
use crate::level;

/// The value of [`TextSetting::Chunks`] while none is set.
pub const ENCRYPTED_CHUNKS: &str = "encrypted";
/// The value of [`TextSetting::Chunks`] for unencrypted transfer.
pub const PLAIN_CHUNKS: &str = "plain";

/// The value of [`TextSetting::Topics`] while none is set.
pub const KEYS_FOR_TOPICS: &str = "keys";
/// The value of [`TextSetting::Topics`] that opens topics to clients without a key.
pub const OPEN_TOPICS: &str = "open";

/// The value that switches something on.
pub const ON: &str = "on";
/// The value that switches something off.
pub const OFF: &str = "off";
/// The value of [`TextSetting::Lan`] that admits other machines with TLS.
pub const TLS_LAN: &str = "tls";
/// The value of [`TextSetting::Lan`] that admits other machines with and without TLS.
pub const PLAIN_LAN: &str = "plain";

/// The settings that are texts. An empty text means that the setting is not set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TextSetting {
    /// How chunks are sent to readers: [`ENCRYPTED_CHUNKS`] or [`PLAIN_CHUNKS`].
    Chunks,
    /// Networks that hooks may post to although their addresses are otherwise forbidden.
    HookTargets,
    /// The address of the registry through which clusters find each other.
    Registry,
    /// The key that clusters share to recognize each other, as 64 hexadecimal digits. Never shown.
    RegistryKey,
    /// The keys whose MQTT relays get children, and clients that ask for a broker: their names, separated by commas.
    Relays,
    /// Whether MQTT topics are only for clients with a key ([`KEYS_FOR_TOPICS`]), or for everybody ([`OPEN_TOPICS`]).
    Topics,
    /// Domains below which a host name stands for a bucket: in lower case, without a final dot, and separated by commas.
    S3Domains,
    /// How browsers and clients of S3 and MQTT on other machines are served: [`OFF`], [`TLS_LAN`] or [`PLAIN_LAN`].
    Lan,
    /// Whether machines serve S3: [`ON`] or [`OFF`].
    S3,
    /// Whether machines serve MQTT: [`ON`] or [`OFF`].
    Mqtt,
    /// Whether the cluster answers to its names below `.local`: [`ON`] or [`OFF`].
    Mdns,
    /// The DNS names of the cluster, in the form of [`TextSetting::S3Domains`].
    Names,
    /// The floating addresses: at most one of IPv4 and one of IPv6, separated by a comma.
    Address,
    /// Networks of the reverse proxies whose `X-Forwarded-` headers the page believes.
    Proxies,
    /// The URL under which a reverse proxy offers the page.
    PublicUrl,
    /// Origins whose web pages may use buckets that have no CORS rules: separated by commas, with `*` for any text.
    S3Origins,
    /// Whether access control lists can make buckets and objects public: [`ON`] or [`OFF`].
    S3PublicAcls,
}

impl TextSetting {
    /// All settings that are texts, in the order in which they are shown.
    pub const ALL: [TextSetting; 17] = [
        TextSetting::Chunks,
        TextSetting::HookTargets,
        TextSetting::Registry,
        TextSetting::RegistryKey,
        TextSetting::Relays,
        TextSetting::Topics,
        TextSetting::S3Domains,
        TextSetting::Lan,
        TextSetting::S3,
        TextSetting::Mqtt,
        TextSetting::Mdns,
        TextSetting::Names,
        TextSetting::Address,
        TextSetting::Proxies,
        TextSetting::PublicUrl,
        TextSetting::S3Origins,
        TextSetting::S3PublicAcls,
    ];

    /// The name in commands and messages.
    pub fn key(self) -> &'static str {
        match self {
            TextSetting::Chunks => "chunks",
            TextSetting::HookTargets => "hook-targets",
            TextSetting::Registry => "registry",
            TextSetting::RegistryKey => "registry-key",
            TextSetting::Relays => "relays",
            TextSetting::Topics => "topics",
            TextSetting::S3Domains => "s3-domains",
            TextSetting::Lan => "lan",
            TextSetting::S3 => "s3",
            TextSetting::Mqtt => "mqtt",
            TextSetting::Mdns => "mdns",
            TextSetting::Names => "names",
            TextSetting::Address => "address",
            TextSetting::Proxies => "proxies",
            TextSetting::PublicUrl => "public-url",
            TextSetting::S3Origins => "s3-origins",
            TextSetting::S3PublicAcls => "s3-public-acls",
        }
    }

    /// The text setting of this name, if there is one.
    pub fn of_key(key: &str) -> Option<TextSetting> {
        TextSetting::ALL.into_iter().find(|setting| setting.key() == key)
    }

    /// Refuses a text that the setting cannot have at the highest level.
    pub fn check(self, text: &str) -> Result<(), SettingError> {
        level::newest().settings.check_text(self, text)
    }
}
