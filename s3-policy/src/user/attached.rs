//! The policies that a user has, by itself and through its groups.
//!
//! # Invariants
//! - Disabling a group never lets a member do more: its policies go on denying.

use std::collections::BTreeSet;

use gossamer_proto::v1::{NamedPolicy, S3User, UserGroup};

use super::{UserPolicy, find_document};
use crate::Verdict;

/// What the cluster has stored about one user.
#[derive(Clone, Copy)]
pub struct Attached<'a> {
    /// The user.
    pub user: &'a S3User,
    /// Its groups.
    pub groups: &'a [UserGroup],
    /// Those of their policies that are not canned.
    pub stored: &'a [NamedPolicy],
}

impl<'a> Attached<'a> {
    /// Reads them for the user with this id, in a cluster at this level.
    pub fn read(self, id: &str, level: u32) -> Vec<UserPolicy> {
        let enabled = self.groups.iter().filter(|group| !group.is_disabled).flat_map(|group| &group.policies);
        let allowing: BTreeSet<&'a String> = self.user.policies.iter().chain(enabled).collect();
        let mut all = allowing.clone();
        all.extend(self.groups.iter().flat_map(|group| &group.policies));
        let read = |name: &'a String| {
            // A missing document is read as one that denies everything.
            let document = find_document(self.stored, name).unwrap_or_default();
            let mut policy = UserPolicy::read_stored(name, &document, id, level);
            if !allowing.contains(name) {
                policy.statements.retain(|statement| statement.effect == Verdict::Deny);
            }
            policy
        };
        all.into_iter().map(read).collect()
    }
}
