//! Every setting of the cluster, declared once. Checks, parsing, `gossamer config` and the page follow from its entry.
//!
//! # Invariants
//! - Nodes apply the log by `key`, `level`, `allowed`, `form` and `secrecy`, and by the default of a number. Once released, these stay.
//! - A new setting comes last, and has the level that is not released yet.

use super::entry::Allowed::{AtLeast, AtMost, OneOf};
use super::entry::DefaultText::{Always, ByAge, ClusterName, Empty};
use super::entry::Secrecy::{Password, Public, Secret};
use super::entry::{Entry, Form, Number, Text, Unit};
use super::{ENCRYPTED_CHUNKS, KEYS_FOR_TOPICS, OFF, ON, OPEN_TOPICS, PLAIN_CHUNKS, PLAIN_LAN, TLS_LAN};
use crate::history::{MAX_KEEP_MS, SHORT_KEEP_MS, YEAR_MS};
use crate::limits::VOTER_TARGET;

const MACHINES: &str = "Machines and copies";
const DISKS: &str = "Checks of the disks";
const HISTORY: &str = "Undo and locks";
const NETWORK: &str = "Network";
const MESSAGES: &str = "Topics and hooks";
const CLUSTERS: &str = "Other clusters";
const S3: &str = "S3";

const SWITCH: Form = Form::Choice(&[ON, OFF]);

/// Makes an enum with a variant for each entry. The fields after `help` are those of the type of value.
macro_rules! declare_settings {
    ($(#[$doc:meta])* $name:ident: $value:ident {$(
        $variant:ident { key: $key:literal, group: $group:ident, level: $level:literal, help: $help:literal, $($rest:tt)+ }
    )+}) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name {
            $(#[doc = concat!("The setting `", $key, "`.")] $variant,)+
        }

        impl $name {
            /// All of them, in the order in which `gossamer config` lists them.
            pub const ALL: [$name; [$($key),+].len()] = [$($name::$variant),+];

            /// What the table says about the setting.
            pub fn entry(self) -> &'static Entry<$value> {
                match self {
                    $($name::$variant => &const {
                        Entry { key: $key, group: $group, level: $level, help: $help, value: $value { $($rest)+ } }
                    },)+
                }
            }

            /// The name in commands and messages.
            pub fn key(self) -> &'static str {
                self.entry().key
            }
        }
    };
}

declare_settings! {
    /// The settings that are numbers.
    Setting: Number {
        Voters {
            key: "voters", group: MACHINES, level: 1,
            help: "how many machines vote on each change: 1, 3, 5 or 7; the others store files too",
            unit: Unit::Count, default: VOTER_TARGET as u64, allowed: OneOf(&[1, 3, 5, 7]),
            refusal: "voters is 1, 3, 5 or 7. The number must be odd, because a majority of an even number survives no more failures than \
                      one of the odd number below it, and has to wait for one more answer",
        }
        // The default is far longer than a restart of the process.
        ReplaceAfter {
            key: "replace-after", group: MACHINES, level: 1,
            help: "how long a voting machine may be unreachable before another one votes in its place",
            unit: Unit::Duration, default: 5 * 60_000, allowed: AtLeast(1000),
            refusal: "replace-after must be at least 1s, or voters that are only busy would be replaced",
        }
        // Bad sectors are rare, and a second one on another node before the first is found is rarer still. Weekly passes over a
        // large hard disk would exceed the workload that it is rated for.
        ScrubEvery {
            key: "scrub-every", group: DISKS, level: 1,
            help: "how often each machine re-reads all its data, and repairs what is damaged",
            unit: Unit::Duration, default: 30 * 24 * 3_600_000, allowed: AtLeast(1000),
            refusal: "scrub-every must be at least 1s, or nodes would do nothing else",
        }
        // The default is about what a hard disk can do. The scrub rests half the time while the disk has other work.
        ScrubRate {
            key: "scrub-rate", group: DISKS, level: 1,
            help: "how much of each disk a machine re-reads per second while it looks for damage",
            unit: Unit::Rate, default: 200 << 20, allowed: AtLeast(1 << 20),
            refusal: "scrub-rate must be at least 1MiB, or a large disk would take weeks",
        }
        // New clusters have a longer default: see `Setting::default_in`.
        Keep {
            key: "keep", group: HISTORY, level: 3,
            help: "how long deleted and replaced files can be restored; 0 turns undo off",
            unit: Unit::Retention, default: SHORT_KEEP_MS, allowed: AtMost(MAX_KEEP_MS),
            refusal: "keep is at most 90d; a snapshot or S3 versioning retains files for longer",
        }
        KeepRows {
            key: "keep-rows", group: HISTORY, level: 3,
            help: "how much undo holds at most: each old version counts 3, and 1 more for each MiB",
            unit: Unit::Count, default: 10_000_000, allowed: AtLeast(1000),
            refusal: "keep-rows must be at least 1000; `gossamer config set keep 0` turns undo off",
        }
        ComplianceMax {
            key: "compliance-max", group: HISTORY, level: 3,
            help: "the longest time for which a compliance lock may keep a file from being deleted",
            unit: Unit::Retention, default: 10 * YEAR_MS, allowed: AtMost(100 * YEAR_MS),
            refusal: "compliance-max is at most 100 years",
        }
        Copies {
            key: "copies", group: MACHINES, level: 3,
            help: "on how many machines large files are stored: all, 2 to 7, or K+M with parity",
            unit: Unit::Copies, default: 0, allowed: OneOf(&[0, 2, 3, 4, 5, 6, 7]),
            refusal: "copies is all, a number from 2 to 7, or K+M such as 2+1, with K from 2 to 6 and M of 1 or 2",
        }
        RebuildAfter {
            key: "rebuild-after", group: MACHINES, level: 3,
            help: "with fewer copies than all, how long a machine may be unreachable before others take its files",
            unit: Unit::Duration, default: 3_600_000, allowed: AtLeast(1000),
            refusal: "rebuild-after must be at least 1s, or the files of nodes that are only busy would be moved",
        }
        FarRate {
            key: "far-rate", group: MACHINES, level: 5,
            help: "how much file content a far replica fetches each second; off lets it use the whole link",
            unit: Unit::RateOrOff, default: 0, allowed: AtLeast(0),
            refusal: "far-rate is a size such as 500KiB, or off",
        }
    }
}

declare_settings! {
    /// The settings that are texts. An empty text means that the setting is not set.
    TextSetting: Text {
        Chunks {
            key: "chunks", group: NETWORK, level: 2,
            help: "how file content travels when it is read: encrypted, or plain on a trusted network",
            form: Form::Choice(&[ENCRYPTED_CHUNKS, PLAIN_CHUNKS]), default: Always(ENCRYPTED_CHUNKS), secrecy: Public,
        }
        HookTargets {
            key: "hook-targets", group: MESSAGES, level: 2,
            help: "addresses that hooks may call although they are otherwise forbidden, such as 127.0.0.1",
            form: Form::Networks, default: Empty, secrecy: Public,
        }
        Registry {
            key: "registry", group: CLUSTERS, level: 1,
            help: "where clusters find each other: redis://HOST, rediss://USER:PASSWORD@HOST or drip://HOST,HOST,HOST",
            form: Form::Registry, default: Empty, secrecy: Password,
        }
        RegistryKey {
            key: "registry-key", group: CLUSTERS, level: 1,
            help: "the key shared by linked clusters; set from a file",
            form: Form::KeyFile, default: Empty, secrecy: Secret,
        }
        Relays {
            key: "relays", group: MESSAGES, level: 3,
            help: "names of the keys whose MQTT relays may serve other relays and clients: hall,barn",
            form: Form::KeyNames, default: Empty, secrecy: Public,
        }
        Topics {
            key: "topics", group: MESSAGES, level: 2,
            help: "who may use MQTT topics: clients with keys, or open to everybody",
            form: Form::Choice(&[KEYS_FOR_TOPICS, OPEN_TOPICS]), default: Always(KEYS_FOR_TOPICS), secrecy: Public,
        }
        S3Domains {
            key: "s3-domains", group: S3, level: 3,
            help: "domains under which S3 clients may put the bucket into the host name: s3.example.org",
            form: Form::Domains, default: Empty, secrecy: Public,
        }
        Lan {
            key: "lan", group: NETWORK, level: 3,
            help: "whether other machines may use the web UI, S3 and MQTT: off, tls, or plain on a trusted network",
            form: Form::Choice(&[OFF, TLS_LAN, PLAIN_LAN]), default: ByAge { new: TLS_LAN, upgraded: OFF }, secrecy: Public,
        }
        S3 {
            key: "s3", group: S3, level: 3,
            help: "whether the machines serve S3: on or off",
            form: SWITCH, default: ByAge { new: ON, upgraded: OFF }, secrecy: Public,
        }
        Mqtt {
            key: "mqtt", group: MESSAGES, level: 3,
            help: "whether the machines serve MQTT: on or off",
            form: SWITCH, default: Always(ON), secrecy: Public,
        }
        Mdns {
            key: "mdns", group: NETWORK, level: 3,
            help: "whether the cluster answers to its names that end in .local: on or off",
            form: SWITCH, default: ByAge { new: ON, upgraded: OFF }, secrecy: Public,
        }
        Names {
            key: "names", group: NETWORK, level: 3,
            help: "the DNS names of the cluster, for which it issues certificates",
            form: Form::ClusterNames, default: ClusterName, secrecy: Public,
        }
        Address {
            key: "address", group: NETWORK, level: 3,
            help: "an unused IP address that floats to a working machine: IPv4, IPv6 or both",
            form: Form::FloatingAddresses, default: Empty, secrecy: Public,
        }
        Proxies {
            key: "proxies", group: NETWORK, level: 3,
            help: "addresses or networks of the reverse proxies in front of the web UI",
            form: Form::Networks, default: Empty, secrecy: Public,
        }
        PublicUrl {
            key: "public-url", group: NETWORK, level: 3,
            help: "the URL at which a reverse proxy serves the web UI: https://files.lan/store/",
            form: Form::Url, default: Empty, secrecy: Public,
        }
        S3Origins {
            key: "s3-origins", group: S3, level: 3,
            help: "web pages that may use buckets without CORS rules: https://app.lan, or * for all",
            form: Form::Origins, default: Empty, secrecy: Public,
        }
        S3PublicAcls {
            key: "s3-public-acls", group: S3, level: 3,
            help: "whether S3 clients can make files public by access control lists: on or off",
            form: SWITCH, default: Always(OFF), secrecy: Public,
        }
        Shares {
            key: "shares", group: NETWORK, level: 4,
            help: "the folders that the cluster serves by SMB: family=family/,old=archive/+read-only",
            form: Form::Shares, default: Empty, secrecy: Public,
        }
        EncryptedDisks {
            key: "encrypted-disks", group: S3, level: 4,
            help: "on: you confirm that all disks are encrypted, so S3 clients may ask for AES256",
            form: SWITCH, default: Always(OFF), secrecy: Public,
        }
        OpenRelays {
            key: "open-relays", group: MESSAGES, level: 5,
            help: "names of the keys whose MQTT relays give their own rights to clients without a password: hall,barn",
            form: Form::KeyNames, default: Empty, secrecy: Public,
        }
        S3Region {
            key: "s3-region", group: S3, level: 5,
            help: "the region that S3 reports for buckets that were created without one: eu-west-1",
            form: Form::Label, default: Empty, secrecy: Public,
        }
    }
}
