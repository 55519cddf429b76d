//! The ACLs that Samba sees in a squashed mount (ADR 122).
//!
//! Each person owns everything in their mount, so no ACL or mode can tell people apart. Samba therefore reads an ACL that gives everybody
//! the same: the owner's bits of the mode, without writing where the key has no right to it. Samba decides by that whether a client may open
//! a file for writing or deleting. An ACL that treats anybody differently is refused.
//!
//! # What it does not guarantee
//! - Anything in a user namespace, from which Linux passes no ACL on.

use std::ffi::OsStr;
use std::sync::Arc;

use rustix::io::{Errno, Result};

use crate::Ownership;
use crate::caller::Caller;
use crate::content::attributes::Update;
use crate::content::draft::PERMISSION_BITS;
use crate::node::{NodeId, Place};
use crate::refusal::refuse;
use crate::state::FileSystem;

/// Linux's format: this version, and then entries of a tag, permissions and an id.
const VERSION: [u8; 4] = 2u32.to_le_bytes();
const ENTRY_BYTES: usize = 8;
const OWNER_TAG: u16 = 0x01;
const GROUP_TAG: u16 = 0x04;
const MASK_TAG: u16 = 0x10;
const OTHERS_TAG: u16 = 0x20;
const NO_ID: u32 = u32::MAX;

const READ: u32 = 0o4;
const WRITE: u32 = 0o2;
const OWNER_SHIFT: u32 = 6;
const WRITE_FOR_ALL: u32 = 0o222;

/// One of the ACLs of a node.
pub(crate) struct Acl<'a> {
    fs: &'a Arc<FileSystem>,
    id: NodeId,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Access,
    /// What new files in a folder would inherit.
    Default,
}

impl<'a> Acl<'a> {
    /// The ACL that an extended attribute stands for, if Samba asks for it.
    pub(crate) fn named(fs: &'a Arc<FileSystem>, id: NodeId, name: &OsStr, thread: u32) -> Option<Acl<'a>> {
        let kind = match name.to_str()? {
            "system.posix_acl_access" => Kind::Access,
            "system.posix_acl_default" => Kind::Default,
            _ => return None,
        };
        let is_served = fs.config.ownership == Ownership::Squashed && Caller::new(thread).is_samba();
        is_served.then_some(Acl { fs, id, kind })
    }

    /// Never waits. Samba has just looked the node up, which has brought the key's rights.
    pub(crate) fn read(&self) -> Result<Vec<u8>> {
        if self.kind == Kind::Default {
            return Err(Errno::NODATA);
        }
        let state = self.fs.state();
        let node = state.nodes.get(&self.id).ok_or(Errno::STALE)?;
        let of_owner = (node.metadata().mode >> OWNER_SHIFT) & 0o7;
        // Windows asks for write access to a previous version that it restores. Samba grants that by the ACL.
        let is_restorable = matches!(node.place, Place::Past(1.., _)) && state.may_write(&node.entry.name);
        let permissions =
            if is_restorable || state.has_write_right(node) { of_owner } else { of_owner & !WRITE };
        Ok(encode(&[OWNER_TAG, GROUP_TAG, OTHERS_TAG].map(|tag| (tag, permissions))))
    }

    /// Stores what an ACL gives to everybody as the owner's bits of the mode. `None` removes the ACL, which changes nothing.
    pub(crate) async fn write(&self, value: Option<&[u8]>) -> Result<()> {
        self.fs.state().require_write_right(self.id)?;
        let Some(value) = value else { return Ok(()) };
        let is_enforced = |wanted: &u32| self.kind == Kind::Access || *wanted == READ | WRITE;
        let Some(wanted) = find_common_permissions(value).filter(is_enforced) else {
            let why = "this ACL would not be enforced; rights are granted with `gossamer key grant`";
            return Err(refuse(&self.fs.path_of(self.id), why, Errno::ACCESS));
        };
        let mode = self.fs.with_node(self.id, |node| node.metadata().mode)? & PERMISSION_BITS;
        if self.kind == Kind::Default || (mode >> OWNER_SHIFT) & (READ | WRITE) == wanted {
            return Ok(());
        }
        let kept = if wanted & WRITE == 0 { mode & !WRITE_FOR_ALL } else { mode };
        let update = Update { permissions: Some(kept | (wanted << OWNER_SHIFT)), ..Update::default() };
        self.fs.update(self.id, update).await.map(drop)
    }
}

fn encode(entries: &[(u16, u32)]) -> Vec<u8> {
    let mut acl = VERSION.to_vec();
    for (tag, permissions) in entries {
        acl.extend(tag.to_le_bytes());
        acl.extend((*permissions as u16).to_le_bytes());
        acl.extend(NO_ID.to_le_bytes());
    }
    acl
}

/// Reading, or reading and writing, if all entries give that. Linux has checked the format.
fn find_common_permissions(acl: &[u8]) -> Option<u32> {
    let (entries, _) = acl.strip_prefix(&VERSION)?.as_chunks::<ENTRY_BYTES>();
    let decode = |entry: &[u8; ENTRY_BYTES]| {
        (u16::from_le_bytes([entry[0], entry[1]]), u32::from(entry[2]) & (READ | WRITE))
    };
    let (_, common) = entries.first().map(decode)?;
    let agrees =
        |(tag, given): (u16, u32)| if tag == MASK_TAG { given & common == common } else { given == common };
    (common & READ != 0 && entries.iter().map(decode).all(agrees)).then_some(common)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An ACL passes only if nobody gets less or more than the others.
    #[test]
    fn same_for_everybody() {
        let find = |[owner, named, group, mask, others]: [u32; 5]| {
            let entries = [
                (OWNER_TAG, owner),
                (0x02, named),
                (GROUP_TAG, group),
                (MASK_TAG, mask),
                (OTHERS_TAG, others),
            ];
            find_common_permissions(&encode(&entries))
        };
        assert_eq!(find([7, 6, 6, 7, 6]), Some(READ | WRITE));
        assert_eq!(find([4, 5, 4, 7, 4]), Some(READ));
        for unequal in
            [[7, 7, 0, 7, 0], [6, 6, 4, 7, 4], [6, 0, 6, 7, 6], [4, 6, 4, 7, 4], [6, 6, 6, 4, 6], [0; 5]]
        {
            assert_eq!(find(unequal), None, "{unequal:?}");
        }
        assert_eq!(find_common_permissions(&VERSION), None);
    }
}
