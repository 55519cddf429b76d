//! Files with several names (ADR 91). Each name has a whole record, and the records of one file have the same [`LinkId`].
//!
//! Nodes apply log entries by these definitions. So once they are released, they change only with a [`level`](crate::level).

use crate::name::{self, internal};
use crate::v1;

/// Maximum number of names of one file. One log entry changes them all.
pub const MAX_NAMES: u32 = 1024;
/// Maximum size of a file times its names, because each name references every chunk.
pub const MAX_LINKED_BYTES: u64 = 256 << 30;

/// The low bits of an id, which tell the members of a family apart.
const MEMBER_BITS: u32 = 4;
/// The bits above them, which have the position of a command in its entry.
const ORDINAL_BITS: u32 = 16;

/// Identifies a file with hard links. Unlike an inode, no client can choose it.
///
/// If undo or a rollback takes some names of a file back to an earlier state, they become another file of the same *family*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId(pub u64);

impl LinkId {
    /// The id of a file that gets its second name by this command of this log entry.
    pub fn new(index: u64, ordinal: u32) -> LinkId {
        LinkId((index << ORDINAL_BITS | u64::from(ordinal)) << MEMBER_BITS)
    }

    /// The id in a record.
    pub fn of(record: &v1::FileRecord) -> Option<LinkId> {
        (record.link_id != 0).then_some(LinkId(record.link_id))
    }

    /// The first id of its family.
    pub fn origin(self) -> LinkId {
        LinkId(self.0 >> MEMBER_BITS << MEMBER_BITS)
    }

    /// All ids of its family.
    pub fn family(self) -> impl Iterator<Item = LinkId> {
        (0..1 << MEMBER_BITS).map(move |member: u64| LinkId(self.origin().0 | member))
    }
}

impl v1::PutSmall {
    /// Returns the further name in its folder that this put asks for (ADR 172). Only a new file with an inode and a time of its own can have one, because
    /// its names have to agree on both.
    pub fn carried_name(&self) -> Option<&String> {
        let revision = self.revision.as_deref().filter(|revision| !revision.hard_link.is_empty())?;
        let is_new_file = revision.kind() == v1::RevisionKind::New
            && !name::is_folder(&self.name)
            && !internal::is_internal(&self.name);
        let has_identity = self.attributes.is_some() && revision.posix.is_some_and(|posix| posix.inode != 0);
        let to = &revision.hard_link;
        let is_sibling = *to != self.name && find_folder(to) == find_folder(&self.name);
        (is_new_file && has_identity && is_sibling).then_some(to)
    }

    /// Returns the link that gives the file its [further name](v1::PutSmall::carried_name).
    pub fn carried_link(&self) -> Option<v1::HardLink> {
        let to = self.carried_name()?.clone();
        let inode = self.revision.as_ref()?.posix?.inode;
        Some(v1::HardLink { from: self.name.clone(), inode, to, replaces: 0 })
    }
}

fn find_folder(name: &str) -> Option<&str> {
    name.rsplit_once('/').map(|(folder, _)| folder)
}

/// Whether a file of this size may have so many names.
pub fn is_within_limits(names: u32, size: u64) -> bool {
    names == 1 || (names <= MAX_NAMES && size.saturating_mul(names.into()) <= MAX_LINKED_BYTES)
}

/// Returns the deepest folder that contains both of these files or folders.
pub fn common_folder<'a>(one: &'a str, other: &str) -> &'a str {
    let mut folders = one.rmatch_indices('/').map(|(slash, _)| &one[..=slash]);
    folders.find(|folder| other.starts_with(folder)).unwrap_or_default()
}

/// Whether two records look the same to a program in a mount, apart from inode and ctime.
pub fn look_alike(one: &v1::FileRecord, other: &v1::FileRecord) -> bool {
    let access = |record: &v1::FileRecord| {
        record.posix.and_then(v1::Posix::for_copy).map(|posix| (posix.mode, posix.uid, posix.gid))
    };
    (one.size, &one.blake3, &one.xattrs, one.device())
        == (other.size, &other.blake3, &other.xattrs, other.device())
        && one.attributes_for_copy() == other.attributes_for_copy()
        && access(one) == access(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_common_folder_ends_at_a_slash() {
        assert_eq!(common_folder("home/anna/a", "home/annabel/a"), "home/");
        assert_eq!(common_folder("home/anna/", "home/anna/d/a"), "home/anna/");
        assert_eq!(common_folder("home/a", "work/a"), "");
    }
}
