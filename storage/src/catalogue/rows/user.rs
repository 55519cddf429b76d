//! `gp` + name -> a policy for users. `gk` + id -> an access key. `gg` + name -> a group of users. The users themselves are
//! [keys](super::client_key).

use bytes::Bytes;

/// The kind of the rows of policies.
pub(in super::super) const POLICY_KIND: &[u8] = b"gp";
/// The kind of the rows of access keys.
pub(in super::super) const ACCESS_KEY_KIND: &[u8] = b"gk";
/// The kind of the rows of groups.
pub(in super::super) const GROUP_KIND: &[u8] = b"gg";

/// Returns the key of the row of a policy.
pub(in super::super) fn policy_key(name: &str) -> Bytes {
    [POLICY_KIND, name.as_bytes()].concat().into()
}

/// Returns the key of the row of an access key.
pub(in super::super) fn access_key(id: &str) -> Bytes {
    [ACCESS_KEY_KIND, id.as_bytes()].concat().into()
}

/// Returns the key of the row of a group.
pub(in super::super) fn group_key(name: &str) -> Bytes {
    [GROUP_KIND, name.as_bytes()].concat().into()
}
