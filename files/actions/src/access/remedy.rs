//! The command that closes a road.

use std::fmt;

use gossamer_client::KeyInfo;
use gossamer_proto::group;
use gossamer_proto::input::typed::for_shell;
use gossamer_proto::v1::{AccessRow, Road};

use crate::text::name::shown;

/// What closes one road. Its holder may have others. It is shown as a command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the commands say it")]
pub enum Remedy<'a> {
    ReplaceToken,
    Revoke { key: &'a str, scope: &'a str },
    Leave { group: &'a str, key: &'a str },
    Unmap(&'a str),
    RemoveAdministrator(&'a str),
    EndKey(&'a str),
    EndLink(&'a str),
    EndChild { key: &'a str, id: &'a str },
    DisableUser(&'a str),
    RemoveAccessKey(&'a str),
    CloseRelay { key: &'a str, open_relays: &'a str },
    CloseTopics,
    DeletePolicy(&'a str),
    CloseBucket(&'a str),
    DeleteLifecycle(&'a str),
    CloseObject(&'a str),
    RemoveName(&'a str),
    RemoveHook(&'a str),
    RemoveMirror(&'a str),
    RemoveBackupJob(&'a str),
}

impl<'a> Remedy<'a> {
    /// What takes a member out of a group. Only its end takes a bound person out of a group that is mapped to a claim.
    pub fn of_membership(member: &'a KeyInfo, group: &'a KeyInfo) -> Self {
        if member.binding.is_some() && group.claim.is_some() {
            return Remedy::EndKey(&member.name);
        }
        Remedy::Leave { group: &group.name, key: &member.name }
    }

    /// `None` if no single command closes the road, or if it would name what the requester may not know.
    pub fn of(row: &'a AccessRow) -> Option<Self> {
        let key = row.who.as_str();
        let source = row.source.as_str();
        Some(match row.road() {
            Road::Unspecified | Road::NoToken | Road::Machines => return None,
            Road::HardLink | Road::OpenRelay if source.is_empty() => return None,
            Road::Token => Remedy::ReplaceToken,
            Road::Grant => Remedy::Revoke { key, scope: source },
            Road::Membership => Remedy::Leave { group: source, key },
            Road::Administrator => Remedy::RemoveAdministrator(key),
            Road::Link | Road::GuardedLink => Remedy::EndLink(key),
            Road::UserPolicy => Remedy::DisableUser(source),
            Road::Password | Road::ProviderAccount | Road::MappedMembership => Remedy::EndKey(key),
            Road::ProviderClaim => Remedy::Unmap(key),
            Road::Invitation
            | Road::Session
            | Road::S3Key
            | Road::SmbPassword
            | Road::WebdavPassword
            | Road::PairedFolder => Remedy::EndChild { key, id: source },
            Road::AccessKey => Remedy::RemoveAccessKey(source),
            Road::OpenRelay => Remedy::CloseRelay { key, open_relays: source },
            Road::OpenTopics => Remedy::CloseTopics,
            Road::BucketPolicy => Remedy::DeletePolicy(source),
            Road::BucketAcl | Road::AuthenticatedAcl => Remedy::CloseBucket(source),
            Road::Lifecycle => Remedy::DeleteLifecycle(source),
            Road::PublicObject => Remedy::CloseObject(&row.place),
            Road::HardLink => Remedy::RemoveName(source),
            Road::Hook => Remedy::RemoveHook(source),
            Road::Mirror => Remedy::RemoveMirror(source),
            Road::Backup => Remedy::RemoveBackupJob(source),
        })
    }
}

impl fmt::Display for Remedy<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Remedy::ReplaceToken => write!(out, "gossamer token new --leaked"),
            Remedy::Revoke { key, scope } => {
                write!(out, "gossamer key grant {key} --revoke {}", for_shell(shown(scope)))
            }
            Remedy::Leave { group, key } => {
                write!(out, "gossamer group leave {} {key}", group.trim_start_matches(group::MARK))
            }
            Remedy::Unmap(group) => {
                write!(out, "gossamer group unmap {}", group.trim_start_matches(group::MARK))
            }
            Remedy::RemoveAdministrator(key) => write!(out, "gossamer admin rm {key}"),
            Remedy::EndKey(key) => write!(out, "gossamer key end {key}"),
            Remedy::EndLink(key) => write!(out, "gossamer link rm {key}"),
            Remedy::EndChild { id, .. } => write!(out, "gossamer session end {id}"),
            Remedy::DisableUser(id) => write!(out, "mc admin user disable ALIAS {}", for_shell(id)),
            Remedy::RemoveAccessKey(id) => write!(out, "mc admin accesskey rm ALIAS {}", for_shell(id)),
            Remedy::CloseRelay { key, open_relays } => {
                let others: Vec<&str> = open_relays.split(',').filter(|name| *name != key).collect();
                write!(out, "gossamer config set open-relays {}", for_shell(&others.join(",")))
            }
            Remedy::CloseTopics => write!(out, "gossamer config set topics keys"),
            Remedy::DeletePolicy(bucket) => write!(out, "aws s3api delete-bucket-policy --bucket {bucket}"),
            Remedy::CloseBucket(bucket) => {
                write!(out, "aws s3api put-bucket-acl --bucket {bucket} --acl private")
            }
            Remedy::DeleteLifecycle(bucket) => {
                write!(out, "aws s3api delete-bucket-lifecycle --bucket {bucket}")
            }
            Remedy::CloseObject(name) => {
                let (bucket, key) = name.split_once('/').unwrap_or_default();
                write!(
                    out,
                    "aws s3api put-object-acl --bucket {bucket} --key={} --acl private",
                    for_shell(key)
                )
            }
            Remedy::RemoveName(name) => write!(out, "gossamer rm {}", for_shell(name)),
            Remedy::RemoveHook(number) => write!(out, "gossamer hook rm {number}"),
            Remedy::RemoveMirror(number) => write!(out, "gossamer mirror rm {number}"),
            Remedy::RemoveBackupJob(name) => write!(out, "gossamer backup rm {}", for_shell(name)),
        }
    }
}
