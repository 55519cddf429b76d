//! Groups as people type and list them.

use gossamer_client::KeyInfo;
use gossamer_proto::group::MARK;

use crate::text::spelling::spell_label;

/// Returns the name of a group, with its `@`, however it is typed. The cluster refuses one that is still invalid.
pub fn spell_group(typed: &str) -> String {
    format!("{MARK}{}", spell_label(typed.strip_prefix(MARK).unwrap_or(typed)))
}

/// Returns the names of those keys that are in a group, sorted.
pub fn list_members(keys: &[KeyInfo], group: &str) -> Vec<String> {
    let members = keys.iter().filter(|key| key.groups.iter().any(|joined| joined == group));
    let mut names: Vec<String> = members.map(|key| key.name.clone()).collect();
    names.sort_unstable();
    names
}
