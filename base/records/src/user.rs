//! Users: keys that work only at the S3 port, where policies say what they may do (ADR 117).
//!
//! The cluster lets a user do anything within buckets, and stores the policies without reading them. Its key derives from a salt that only
//! members know, so every request of a user passes a gateway.
//!
//! Nodes apply log entries by these definitions. So once they are released, they change only with a [`level`](crate::level).

use crate::rights;
use crate::v1::{AccessKey, EditAccessKey, NamedPolicy, PutUser, user_change::Kind};

/// The policies that exist without being stored. A stored one of the same name takes its place.
pub const CANNED_POLICIES: [&str; 5] = ["consoleAdmin", "diagnostics", "readonly", "readwrite", "writeonly"];
/// Longest document of a policy, in bytes.
pub const MAX_DOCUMENT_BYTES: usize = 20 << 10;
/// Longest name of a policy, and longest name or description of an access key, in bytes.
pub const MAX_TEXT_BYTES: usize = 256;
/// Maximum number of policies of one user or group.
pub const MAX_ATTACHED: usize = 64;
/// Maximum size of all users, groups, policies and access keys. Every node has them in memory, and one answer lists them.
pub const MAX_TOTAL_BYTES: usize = 4 << 20;

/// Whether a user may have this id. Policies put it into patterns, so it has no wildcards.
pub fn is_user_id(id: &str) -> bool {
    rights::is_id(id) && !id.contains(['*', '?'])
}

/// Whether a policy or group may have this name. Lists of names have commas between them.
pub fn is_policy_name(name: &str) -> bool {
    (1..=MAX_TEXT_BYTES).contains(&name.len())
        && !name.contains(|letter: char| letter == ',' || letter.is_control() || letter.is_whitespace())
}

impl AccessKey {
    /// Returns it as a change leaves it.
    pub fn edited(&self, edit: &EditAccessKey) -> AccessKey {
        let choose = |new: &Option<String>, old: &String| new.as_ref().unwrap_or(old).clone();
        AccessKey {
            id: self.id.clone(),
            secret: choose(&edit.secret, &self.secret),
            parent: self.parent.clone(),
            policy: choose(&edit.policy, &self.policy),
            is_disabled: edit.is_disabled.unwrap_or(self.is_disabled),
            until_ms: edit.until_ms.unwrap_or(self.until_ms),
            name: choose(&edit.name, &self.name),
            description: choose(&edit.description, &self.description),
        }
    }
}

impl Kind {
    /// Returns what is noted of it: no secrets, and no documents.
    pub fn redacted(&self) -> Kind {
        match self {
            Kind::PutUser(put) => Kind::PutUser(PutUser {
                id: put.id.clone(),
                is_disabled: put.is_disabled,
                ..PutUser::default()
            }),
            Kind::PutPolicy(put) => {
                Kind::PutPolicy(NamedPolicy { name: put.name.clone(), document: String::new() })
            }
            Kind::AddAccessKey(add) => Kind::AddAccessKey(AccessKey {
                id: add.id.clone(),
                parent: add.parent.clone(),
                ..AccessKey::default()
            }),
            Kind::EditAccessKey(edit) => Kind::EditAccessKey(EditAccessKey {
                id: edit.id.clone(),
                is_disabled: edit.is_disabled,
                ..EditAccessKey::default()
            }),
            Kind::SwitchUser(_)
            | Kind::Bind(_)
            | Kind::ChangeGroup(_)
            | Kind::BindGroup(_)
            | Kind::RemoveUser(_)
            | Kind::RemovePolicy(_)
            | Kind::RemoveAccessKey(_) => self.clone(),
        }
    }
}
