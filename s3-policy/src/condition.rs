//! The conditions of a statement.

use std::net::IpAddr;

use gossamer_proto::input::networks::Network;
use gossamer_proto::{level, v1};

use super::PolicyError::{self, Malformed, Unsupported};
use super::time::TimeTest;
use super::{Action, Verdict, fits};

/// Begins a condition key, which goes on with the name of a tag.
const TAG_KEY: &str = "s3:existingobjecttag/";
/// A statement for a larger IPv4 network than this counts as public.
const MIN_IPV4_PREFIX_BITS: u32 = 8;
/// The same for IPv6.
const MIN_IPV6_PREFIX_BITS: u32 = 32;

/// The values of a request for the condition keys.
#[derive(Clone, Copy, Debug, Default)]
pub struct Context<'a> {
    /// `s3:prefix`.
    pub prefix: Option<&'a str>,
    /// `s3:delimiter`.
    pub delimiter: Option<&'a str>,
    /// `s3:x-amz-acl`.
    pub acl: Option<&'a str>,
    /// `aws:Referer`.
    pub referer: Option<&'a str>,
    /// `aws:SourceIp`. If it is unknown, a condition on it fails in an `Allow`, and holds in a `Deny`.
    pub source: Option<IpAddr>,
    /// `aws:SecureTransport`.
    pub is_encrypted: bool,
    /// `aws:username` and `aws:userid`: the id that has signed, or the parent of an access key or a session.
    pub user: Option<&'a str>,
    /// `aws:CurrentTime` and `aws:EpochTime`, as Unix time. An unknown time counts like an unknown `source`.
    pub now_ms: Option<u64>,
}

/// All that conditions ask about.
#[derive(Clone, Copy)]
pub(super) struct Facts<'a> {
    pub(super) object: Option<&'a v1::Object>,
    pub(super) context: Context<'a>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Condition {
    test: Test,
    is_negated: bool,
    /// Whether it holds for a request that has no value for the key.
    holds_if_absent: bool,
}

#[derive(Clone, Debug, PartialEq)]
enum Test {
    Equals(TextKey, Vec<String>),
    Like(TextKey, Vec<String>),
    IsAbsent(TextKey, bool),
    IsEncrypted(bool),
    ComesFrom(Vec<Network>),
    Time(TimeTest),
}

#[derive(Clone, Debug, PartialEq)]
enum TextKey {
    Prefix,
    Delimiter,
    Acl,
    Referer,
    User,
    /// With its name in lower case.
    Tag(String),
}

impl TextKey {
    fn named(key: &str) -> Option<TextKey> {
        Some(match key.to_ascii_lowercase().as_str() {
            "s3:prefix" => TextKey::Prefix,
            "s3:delimiter" => TextKey::Delimiter,
            "s3:x-amz-acl" => TextKey::Acl,
            "aws:referer" => TextKey::Referer,
            "aws:username" | "aws:userid" => TextKey::User,
            lower if lower.starts_with(TAG_KEY) => TextKey::Tag(key[TAG_KEY.len()..].to_lowercase()),
            _ => return None,
        })
    }

    /// The values of a request. An object may have several tags whose names differ only in case.
    fn values<'a>(&self, facts: Facts<'a>) -> Vec<&'a str> {
        Vec::from_iter(match self {
            TextKey::Prefix => facts.context.prefix,
            TextKey::Delimiter => facts.context.delimiter,
            TextKey::Acl => facts.context.acl,
            TextKey::Referer => facts.context.referer,
            TextKey::User => facts.context.user,
            TextKey::Tag(name) => {
                let tags = facts.object.into_iter().flat_map(|object| &object.tags);
                return tags.filter(|tag| tag.name.to_lowercase() == *name).map(|tag| &*tag.value).collect();
            }
        })
    }

    /// Whether a value passes a test. `None` if the request has none.
    fn passes(&self, facts: Facts<'_>, test: impl Fn(&str) -> bool) -> Option<bool> {
        self.values(facts).into_iter().map(test).max()
    }
}

impl Condition {
    pub(super) fn new(operator: &str, key: &str, values: Vec<String>) -> Result<Condition, PolicyError> {
        let plain = operator.strip_suffix("IfExists").unwrap_or(operator);
        let truth = || match &values[..] {
            [one] if one.eq_ignore_ascii_case("true") => Ok(true),
            [one] if one.eq_ignore_ascii_case("false") => Ok(false),
            _ => Err(Malformed(format!("{operator} requires true or false"))),
        };
        let test = match (plain, TextKey::named(key)) {
            ("StringEquals" | "StringNotEquals", Some(key)) => Test::Equals(key, values),
            ("StringLike" | "StringNotLike", Some(key)) => Test::Like(key, values),
            ("Null", Some(key)) if plain == operator => Test::IsAbsent(key, truth()?),
            ("Bool", _) if key.eq_ignore_ascii_case("aws:SecureTransport") => Test::IsEncrypted(truth()?),
            ("IpAddress" | "NotIpAddress", _) if key.eq_ignore_ascii_case("aws:SourceIp") => {
                let networks: Result<_, _> = values.iter().map(|value| value.parse::<Network>()).collect();
                Test::ComesFrom(networks.map_err(|error| Malformed(error.to_string()))?)
            }
            _ if TimeTest::has_key(key) => Test::Time(TimeTest::new(plain, key, &values)?),
            _ => return Err(Unsupported(format!("the condition {operator} on {key}"))),
        };
        let is_negated = plain.contains("Not");
        Ok(Condition { test, is_negated, holds_if_absent: is_negated || plain != operator })
    }

    /// `effect` is that of its statement.
    pub(super) fn holds(&self, facts: Facts<'_>, effect: Verdict) -> bool {
        let passes = match &self.test {
            Test::Equals(key, texts) => key.passes(facts, |value| texts.iter().any(|text| text == value)),
            Test::Like(key, patterns) => {
                key.passes(facts, |value| patterns.iter().any(|pattern| fits(pattern, value)))
            }
            Test::IsAbsent(key, wanted) => Some(key.values(facts).into_iter().all(str::is_empty) == *wanted),
            Test::IsEncrypted(wanted) => Some(facts.context.is_encrypted == *wanted),
            Test::ComesFrom(networks) => match facts.context.source {
                Some(ip) => Some(networks.iter().any(|network| network.contains(ip))),
                None => return effect == Verdict::Deny,
            },
            Test::Time(test) => match facts.context.now_ms {
                Some(now_ms) => Some(test.passes(now_ms)),
                None => return effect == Verdict::Deny,
            },
        };
        passes.map_or(self.holds_if_absent, |passes| passes != self.is_negated)
    }

    /// The same condition, but it holds for a request that has no value for its key. None if it then always holds.
    pub(super) fn holding_if_absent(self) -> Option<Condition> {
        (!matches!(self.test, Test::IsAbsent(_, false)))
            .then_some(Condition { holds_if_absent: true, ..self })
    }

    /// Fails if the requests for an action have no value for the key. `reached` are the actions for which `written` stands.
    pub(super) fn check_actions(&self, written: &str, reached: &[Action]) -> Result<(), PolicyError> {
        use Action::*;
        let (Test::Equals(key, _) | Test::Like(key, _) | Test::IsAbsent(key, _)) = &self.test else {
            return Ok(());
        };
        let reaches = |actions: &[Action]| actions.iter().any(|action| reached.contains(action));
        let why = match key {
            // With a wildcard, too, the author would believe that the prefix limits what is read.
            TextKey::Prefix | TextKey::Delimiter
                if reaches(&[GetObject])
                    || !reaches(&[ListBucket, ListBucketVersions, ListBucketMultipartUploads]) =>
            {
                "s3:prefix and s3:delimiter apply only to listings; put the prefix of objects into the Resource"
            }
            TextKey::Acl if !reaches(&[PutObject, PutObjectAcl, PutObjectVersionAcl, PutBucketAcl]) => {
                "s3:x-amz-acl applies only to requests that set an access control list"
            }
            TextKey::Tag(_) if !reached.iter().any(|action| action.is_on_objects()) => {
                "s3:ExistingObjectTag applies only to objects"
            }
            _ => return Ok(()),
        };
        Err(Malformed(format!("a Condition does not fit the Action {written}: {why}")))
    }

    pub(super) fn reads_tags(&self) -> bool {
        use Test::*;
        matches!(
            self.test,
            Equals(TextKey::Tag(_), _) | Like(TextKey::Tag(_), _) | IsAbsent(TextKey::Tag(_), _)
        )
    }

    /// The lowest level at which every machine understands it.
    pub(super) fn level(&self) -> u32 {
        use Test::*;
        match self.test {
            Time(_) | Equals(TextKey::User, _) | Like(TextKey::User, _) | IsAbsent(TextKey::User, _) => {
                level::TIME_AND_USER_CONDITIONS
            }
            _ => level::OLDEST_SERVED,
        }
    }

    /// Whether it holds only for certain networks. No other condition keeps a statement from counting as public.
    pub(super) fn limits_senders(&self) -> bool {
        let is_small = |network: &Network| match network.prefix() {
            (IpAddr::V4(_), bits) => bits >= MIN_IPV4_PREFIX_BITS,
            (IpAddr::V6(_), bits) => bits >= MIN_IPV6_PREFIX_BITS,
        };
        !self.holds_if_absent
            && matches!(&self.test, Test::ComesFrom(networks) if networks.iter().all(is_small))
    }
}
