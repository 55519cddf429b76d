//! Groups: keys without credentials, whose rights add to those of their members (ADR 149).
//!
//! The name of a group is [`MARK`] and a label. A member refers to its groups by their numbers, so a group that reuses a name inherits nobody.
//!
//! Nodes apply log entries by these definitions. So once they are released, they change only with a [`level`](crate::level).

use crate::name::is_label;
use crate::rights::{ANONYMOUS_NAME, GUESTS_NAME};
use crate::v1::AddKey;

/// Begins the name of a group.
pub const MARK: char = '@';
/// Maximum number of groups of one key. A listing of its rights looks at all of them.
pub const MAX_PER_KEY: usize = 32;
/// Maximum number of members in one command, so that the row that notes it stays small.
pub const MAX_MEMBERS_AT_ONCE: usize = 256;

/// Whether a group can have this name.
pub fn is_name(name: &str) -> bool {
    name.strip_prefix(MARK).is_some_and(is_label) && ![GUESTS_NAME, ANONYMOUS_NAME].contains(&name)
}

impl AddKey {
    /// Returns the numbers of the groups of a stored key, sorted.
    pub fn group_numbers(&self) -> &[u64] {
        self.memberships.as_ref().map_or(&[], |memberships| &memberships.numbers)
    }

    /// Returns the groups that a command or a listing names.
    pub fn group_names(&self) -> &[String] {
        self.memberships.as_ref().map_or(&[], |memberships| &memberships.names)
    }
}
