//! Child keys: further credentials of a key, each of which can be ended by itself (ADR 62).
//!
//! A login session and an S3 key are admitted under the number of their parent, so they have its rights as they are at each moment. An
//! invitation has a number without any rights, and can only be exchanged for a session and a password. A [password for
//! programs](crate::password) has a number with fewer rights.
//!
//! Nodes apply log entries by these definitions. So once they are released, they change only with a [`level`](crate::level).

use std::fmt;
use std::str::FromStr;

use crate::password::Protocol;
use crate::v1::{ChildKey, ChildKind};

/// Length of a day.
pub const DAY_MS: u64 = 24 * 3600 * 1000;
/// How long a login session lasts.
pub const SESSION_LIFETIME_MS: u64 = 30 * DAY_MS;
/// For how long an invitation can be accepted.
pub const INVITATION_LIFETIME_MS: u64 = 7 * DAY_MS;
/// How long an invitation is remembered, so that its holder can be told why it no longer works.
const INVITATION_MEMORY_MS: u64 = 90 * DAY_MS;
/// Maximum number of sessions of one key, of its S3 keys, and of its passwords for each protocol.
pub const MAX_PER_KEY: usize = 16;
/// Maximum number of sessions in a cluster, and of S3 keys. Queue servers get a list of them in one message.
pub const MAX_PER_CLUSTER: usize = 4096;
/// Longest description of a device.
pub const DEVICE_BYTES: usize = 100;
/// Length of the salt of a password.
pub const SALT_BYTES: usize = 16;
/// Length of the hash of a password.
pub const HASH_BYTES: usize = 32;

/// Marks the requester number of an invitation. The numbers of keys are log indexes, which never get that high.
const INVITED: u64 = 1 << 63;

/// Returns the requester number of whoever holds the invitation to the key with this number.
pub const fn invited(parent: u64) -> u64 {
    parent | INVITED
}

/// Whether a requester has only an invitation.
pub const fn is_invited(by: u64) -> bool {
    by & INVITED != 0
}

/// Returns the number of the day, in UTC and since 1970.
pub fn day_of(unix_ms: u64) -> u32 {
    u32::try_from(unix_ms / DAY_MS).unwrap_or(u32::MAX)
}

/// Names a child key, and is no secret: the beginning of its public key. S3 clients use it as the id of an S3 key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChildId(pub u64);

/// A text is not a [`ChildId`].
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("an id consists of 16 hexadecimal digits")]
pub struct ChildIdError;

impl ChildId {
    /// The id of the child key with this public key.
    pub fn of(public_key: &[u8]) -> Self {
        ChildId(public_key.first_chunk().copied().map_or(0, u64::from_be_bytes))
    }
}

impl fmt::Display for ChildId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// Accepts only what `Display` writes.
impl FromStr for ChildId {
    type Err = ChildIdError;

    fn from_str(text: &str) -> Result<Self, ChildIdError> {
        let id = u64::from_str_radix(text, 16).ok().map(ChildId);
        id.filter(|id| id.to_string() == text).ok_or(ChildIdError)
    }
}

impl ChildKey {
    /// Its name.
    pub fn id(&self) -> ChildId {
        ChildId::of(&self.public_key)
    }

    /// Its protocol, if it is a password for programs.
    pub fn protocol(&self) -> Option<Protocol> {
        Protocol::of_kind(self.kind())
    }

    /// The requester number under which it is admitted.
    pub fn requester(&self, parent: u64) -> u64 {
        match self.kind() {
            ChildKind::Session | ChildKind::S3 => parent,
            ChildKind::Smb => Protocol::Smb.requester(parent),
            ChildKind::Webdav => Protocol::WebDav.requester(parent),
            ChildKind::Pair => Protocol::Pair.requester(parent),
            ChildKind::Invitation | ChildKind::Unspecified => invited(parent),
        }
    }

    /// When it stops working, unless its parent ends earlier.
    pub fn until_ms(&self) -> Option<u64> {
        match self.kind() {
            ChildKind::Session => Some(self.created_ms.saturating_add(SESSION_LIFETIME_MS)),
            ChildKind::Invitation => Some(self.created_ms.saturating_add(INVITATION_LIFETIME_MS)),
            ChildKind::S3 | ChildKind::Smb | ChildKind::Webdav | ChildKind::Pair | ChildKind::Unspecified => {
                None
            }
        }
    }

    /// When the leader removes it.
    pub fn removal_ms(&self) -> Option<u64> {
        match self.kind() {
            ChildKind::Invitation => Some(self.created_ms.saturating_add(INVITATION_MEMORY_MS)),
            _ => self.until_ms(),
        }
    }

    /// A copy that may be shown. Of the public key it has only the id.
    pub fn redacted(&self) -> ChildKey {
        let (greeting, secret, salt) = Default::default();
        let public_key = self.id().0.to_be_bytes().to_vec().into();
        ChildKey { public_key, greeting, secret, salt, ..self.clone() }
    }
}
