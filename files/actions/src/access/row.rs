//! The words for one road.

use gossamer_client::json;
use gossamer_proto::name::is_folder;
use gossamer_proto::rights::{GUESTS_NAME, topics_of};
use gossamer_proto::v1::{Ability, AccessRow, Road};
use serde::Serialize;

use super::Remedy;
use crate::text::name::shown;

/// A road as people and programs get it. In JSON, fields are only ever added.
#[derive(Debug, Serialize)]
pub struct ShownRow {
    /// A key or group, or words such as `everybody`.
    pub who: String,
    /// Some of `list`, `read`, `write`, `delete` and `manage`; for topics, `subscribe` and `publish`.
    pub may: Vec<&'static str>,
    /// `None` for a credential, which reaches the places of the other rows of its key.
    pub place: Option<String>,
    /// The kind of road, such as `membership`.
    pub road: String,
    /// What opens it.
    pub why: String,
    /// On what it depends, if it is not open for all names and requests.
    #[serde(rename = "if")]
    pub condition: Option<&'static str>,
    /// When it closes by itself, in UTC.
    pub until: Option<String>,
    /// The command that closes it.
    pub end: Option<String>,
}

impl ShownRow {
    /// Puts a row into words.
    pub fn of(row: &AccessRow) -> ShownRow {
        let road = row.road();
        ShownRow {
            who: name_holder(row),
            may: row.may().filter_map(|ability| name_ability(ability, &row.place)).collect(),
            place: (!is_credential(road)).then(|| shown(&row.place).to_owned()),
            road: road.as_str_name().trim_start_matches("ROAD_").to_ascii_lowercase(),
            why: explain(row),
            condition: row.is_uncertain.then(|| name_condition(row)),
            until: (row.until_ms > 0).then(|| json::time(row.until_ms)),
            end: Remedy::of(row).map(|remedy| remedy.to_string()),
        }
    }
}

/// Whether a road is one more way to use the rights of a key.
pub fn is_credential(road: Road) -> bool {
    use Road::*;
    matches!(
        road,
        Password
            | Invitation
            | Session
            | S3Key
            | SmbPassword
            | WebdavPassword
            | PairedFolder
            | AccessKey
            | OpenRelay
            | ProviderAccount
            | ProviderClaim
    )
}

fn name_holder(row: &AccessRow) -> String {
    match row.road() {
        Road::Token => "the token",
        Road::Machines => "the machines",
        Road::AuthenticatedAcl => "every key",
        Road::Lifecycle => "the cluster",
        Road::Hook if row.who.is_empty() => "a receiver",
        _ if row.who.is_empty() => "everybody",
        _ => &row.who,
    }
    .to_owned()
}

fn name_ability(ability: Ability, place: &str) -> Option<&'static str> {
    let is_for_topics = topics_of(place).is_some();
    match ability {
        Ability::Read if is_for_topics => Some("subscribe"),
        Ability::Write if is_for_topics => Some("publish"),
        Ability::List | Ability::Delete if is_for_topics => None,
        Ability::List => Some("list"),
        Ability::Read => Some("read"),
        Ability::Write => Some("write"),
        Ability::Delete => Some("delete"),
        Ability::Manage => Some("manage"),
        Ability::Unspecified => None,
    }
}

fn explain(row: &AccessRow) -> String {
    let AccessRow { source, detail, .. } = row;
    let by_maker = if detail.is_empty() { String::new() } else { format!(", made by {detail}") };
    let with_device =
        |what: &str| if detail.is_empty() { what.to_owned() } else { format!("{what}: {detail}") };
    match row.road() {
        Road::Unspecified => "a road that only a newer program knows".to_owned(),
        Road::NoToken => "the cluster has no token".to_owned(),
        Road::Token => "it allows everything".to_owned(),
        Road::Machines => "they hold the files and the token".to_owned(),
        Road::Grant if row.who == GUESTS_NAME => format!("linked clusters, grant on {}", shown(source)),
        Road::Grant => format!("grant on {}{by_maker}", shown(source)),
        Road::Membership => format!("member of {source}"),
        Road::MappedMembership => format!("member of {source}, as the provider says"),
        Road::ProviderAccount => format!("account {detail} at {source}"),
        Road::ProviderClaim => format!("whoever has the group {detail} at {source}"),
        Road::Administrator => "administrator".to_owned(),
        Road::Link => format!("share link to {}{by_maker}", shown(source)),
        Road::GuardedLink => format!("share link to {} with a password{by_maker}", shown(source)),
        Road::UserPolicy => format!("S3 user with the policies {detail}"),
        Road::Password => "password for the web UI".to_owned(),
        Road::Invitation => "open invitation".to_owned(),
        Road::Session => with_device("session"),
        Road::S3Key => with_device("S3 key"),
        Road::SmbPassword => with_device("SMB password"),
        Road::WebdavPassword => with_device("WebDAV password"),
        Road::PairedFolder => with_device("paired folder"),
        Road::AccessKey => with_device("S3 access key"),
        Road::OpenRelay => "MQTT relay without passwords".to_owned(),
        Road::OpenTopics => "MQTT without a key".to_owned(),
        Road::BucketPolicy => format!("S3 policy of {source}"),
        Road::BucketAcl | Road::AuthenticatedAcl => format!("S3 ACL of {source}, except private objects"),
        Road::Lifecycle => format!("S3 lifecycle rules of {source}"),
        Road::PublicObject => "public S3 object".to_owned(),
        Road::HardLink if source.is_empty() => "hard link in another folder".to_owned(),
        Road::HardLink => format!("hard link {source}"),
        Road::Hook => "hook".to_owned(),
        Road::Mirror => "mirror".to_owned(),
        Road::Backup => format!("backup job {source}"),
    }
}

fn name_condition(row: &AccessRow) -> &'static str {
    match row.road() {
        _ if row.is_suspended => "the provider lets the suspended person in again",
        Road::Link | Road::GuardedLink if row.detail.is_empty() => "its file returns",
        Road::Link | Road::GuardedLink if is_folder(&row.source) => "its maker regains the rights",
        Road::Link | Road::GuardedLink => "its file is there, and its maker has the rights",
        Road::OpenRelay => "the relay runs",
        Road::Lifecycle => "a rule matches",
        Road::HardLink => "they may read that name",
        Road::Hook | Road::Mirror => "the name has its prefix, and its key has the rights",
        _ => "the policies allow the name and the request",
    }
}
