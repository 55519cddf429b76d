//! The ZIP archive of `mc admin cluster iam export`, which has a JSON file for each kind of thing.
//!
//! # Invariants
//! - An archive without one of the files that can restrict a user is refused. MinIO ends the archive early if it fails.
//! - An unknown status counts as disabled.
//! - Nothing here implements `Debug`, and no error quotes a file: they contain secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor, Read};

use gossamer_s3_client::{Method, Request, Store};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use zip::ZipArchive;
use zip::result::ZipError;

/// Largest archive, and largest file in it. That is several times what a cluster can store.
pub const MAX_EXPORT_BYTES: u64 = 32 << 20;
const FOLDER: &str = "iam-assets";
/// The policies of users and groups of an identity provider. Not every release writes these files.
const EXTERNAL_FILES: [&str; 2] = ["stsuser_mappings.json", "stsgroup_mappings.json"];

type Archive<'a> = ZipArchive<Cursor<&'a [u8]>>;

/// Why an export cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// It is no archive, or a damaged one.
    #[error("it is not an archive of `mc admin cluster iam export`: {0}")]
    Archive(#[from] ZipError),
    /// It lacks this file.
    #[error("it has no {FOLDER}/{0}, so it is not a complete archive of `mc admin cluster iam export`")]
    Missing(&'static str),
    /// This file cannot be unpacked.
    #[error("its {0} is damaged: {1}")]
    Damaged(&'static str, io::Error),
    /// It, or a file in it, is too large.
    #[error("it has more than {} MiB", MAX_EXPORT_BYTES >> 20)]
    TooLong,
    /// This file is not understood at this line and column.
    #[error("its {0} is not understood at line {1}, column {2}")]
    Malformed(&'static str, usize, usize),
}

/// The users, groups, policies and access keys of a MinIO server.
pub struct Export {
    pub(super) policies: BTreeMap<String, Value>,
    pub(super) users: BTreeMap<String, User>,
    pub(super) groups: BTreeMap<String, Group>,
    pub(super) access_keys: BTreeMap<String, ServiceAccount>,
    user_mappings: BTreeMap<String, Mapping>,
    group_mappings: BTreeMap<String, Mapping>,
    external_mappings: BTreeMap<String, Mapping>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct User {
    pub(super) secret_key: String,
    pub(super) status: Status,
}

#[derive(Deserialize)]
pub(super) struct Group {
    pub(super) status: Status,
    members: Option<BTreeSet<String>>,
}

/// An access key.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ServiceAccount {
    pub(super) parent: String,
    pub(super) secret_key: String,
    pub(super) status: Status,
    /// Those of its parent at an identity provider.
    pub(super) groups: Option<Vec<String>>,
    pub(super) claims: Option<BTreeMap<String, Value>>,
    pub(super) session_policy: Option<Value>,
    pub(super) expiration: Option<String>,
    #[serde(default)]
    pub(super) name: String,
    #[serde(default)]
    pub(super) description: String,
}

#[derive(Deserialize)]
pub(super) struct Status(String);

#[derive(Deserialize)]
struct Mapping {
    /// Names with commas between them.
    policy: String,
}

impl Export {
    /// Asks a running MinIO for its archive. That takes the action `admin:ExportIAM`.
    pub async fn download(source: &Store) -> Result<Vec<u8>, gossamer_s3_client::Error> {
        let request = Request::new(Method::GET, "minio", "admin/v3/export-iam");
        Ok(source.call(&request).await?.into())
    }

    /// Reads an archive.
    pub fn read(bytes: &[u8]) -> Result<Export, ExportError> {
        if bytes.len() as u64 > MAX_EXPORT_BYTES {
            return Err(ExportError::TooLong);
        }
        let archive = &mut ZipArchive::new(Cursor::new(bytes))?;
        let mut external_mappings = BTreeMap::new();
        for name in EXTERNAL_FILES {
            match read_file::<Mapping>(archive, name) {
                Err(ExportError::Missing(_)) => {}
                mappings => external_mappings.extend(mappings?),
            }
        }
        Ok(Export {
            policies: read_file(archive, "policies.json")?,
            users: read_file(archive, "users.json")?,
            groups: read_file(archive, "groups.json")?,
            access_keys: read_file(archive, "svcaccts.json")?,
            user_mappings: read_file(archive, "user_mappings.json")?,
            group_mappings: read_file(archive, "group_mappings.json")?,
            external_mappings,
        })
    }

    /// The names of the policies that are attached to a user itself.
    pub(super) fn list_user_policies(&self, id: &str) -> Vec<&str> {
        self.list_policies(self.user_mappings.get(id))
    }

    /// The same for a group.
    pub(super) fn list_group_policies(&self, name: &str) -> Vec<&str> {
        self.list_policies(self.group_mappings.get(name))
    }

    /// The groups of a user, with their names.
    pub(super) fn list_groups(&self, id: &str) -> Vec<(&str, &Group)> {
        let all = self.groups.iter().map(|(name, group)| (name.as_str(), group));
        all.filter(|(_, group)| group.members.as_ref().is_some_and(|members| members.contains(id))).collect()
    }

    /// The users and groups that have policies, but that MinIO does not store itself.
    pub(super) fn list_external(&self) -> BTreeSet<&str> {
        let users = self.user_mappings.iter().filter(|(id, _)| !self.users.contains_key(*id));
        let groups = self.group_mappings.iter().filter(|(name, _)| !self.groups.contains_key(*name));
        let all = users.chain(groups).chain(&self.external_mappings);
        all.filter(|(_, mapping)| !mapping.policy.is_empty()).map(|(name, _)| name.as_str()).collect()
    }

    /// Whether policies are attached to distinguished names, such as `uid=anna,dc=lab`.
    pub(super) fn uses_ldap(&self) -> bool {
        self.list_external().iter().any(|name| name.contains('=') && name.contains(','))
    }

    /// Leaves out those that were deleted, as MinIO does.
    fn list_policies<'a>(&self, mapping: Option<&'a Mapping>) -> Vec<&'a str> {
        let names = mapping.into_iter().flat_map(|mapping| mapping.policy.split(','));
        names.filter(|name| self.policies.contains_key(*name)).collect()
    }
}

impl Status {
    /// Users and groups are `enabled`, and access keys `on`.
    pub(super) fn is_disabled(&self) -> bool {
        !matches!(self.0.as_str(), "enabled" | "on")
    }
}

fn read_file<T: DeserializeOwned>(
    archive: &mut Archive<'_>,
    name: &'static str,
) -> Result<BTreeMap<String, T>, ExportError> {
    let file = match archive.by_name(&format!("{FOLDER}/{name}")) {
        Err(ZipError::FileNotFound) => return Err(ExportError::Missing(name)),
        found => found?,
    };
    let mut text = Vec::new();
    file.take(MAX_EXPORT_BYTES + 1)
        .read_to_end(&mut text)
        .map_err(|error| ExportError::Damaged(name, error))?;
    if text.len() as u64 > MAX_EXPORT_BYTES {
        return Err(ExportError::TooLong);
    }
    // Go writes a map that was never filled as `null`.
    let entries: Option<BTreeMap<String, T>> = serde_json::from_slice(&text)
        .map_err(|error| ExportError::Malformed(name, error.line(), error.column()))?;
    Ok(entries.unwrap_or_default())
}
