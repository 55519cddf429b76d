//! Fills the kernel's buffer with the next names of an open folder.

use std::sync::Arc;

use fuser::asynchronous::{
    DirEntList, DirEntListBuilder, DirEntPlusList, DirEntPlusListBuilder, RequestContext,
};
use fuser::{FileHandle, INodeNo};
use rustix::io::Result;

use super::convert;
use super::entries::Entries;
use crate::caller::Caller;
use crate::content::open::HandleId;
use crate::names::spelling::Subject;
use crate::node::{Node, NodeId};
use crate::state::FileSystem;

/// The least that a listed name takes together with its attributes.
const LISTED_BYTES: usize = 160;

/// The names of a listing that one request asks for.
pub(super) struct Page<'a> {
    fs: &'a Arc<FileSystem>,
    thread: u32,
    folder: NodeId,
    handle: HandleId,
    offset: u64,
}

impl<'a> Page<'a> {
    pub(super) fn new(
        fs: &'a Arc<FileSystem>,
        context: &RequestContext,
        folder: INodeNo,
        handle: FileHandle,
        offset: u64,
    ) -> Self {
        Page { fs, thread: context.pid(), folder: NodeId(folder.0), handle: HandleId(handle.0), offset }
    }

    pub(super) async fn fill_with_names(self, mut list: DirEntListBuilder) -> Result<DirEntList> {
        let Page { fs, thread, folder, handle, offset } = self;
        let listing = fs.listing(folder, handle, offset).await?;
        let caller = Caller::new(thread);
        for (next, child) in (offset + 1..).zip(listing.iter().skip(offset as usize)) {
            let kind = convert::kind(child.entry.metadata.mode);
            if list.add(next, caller.show(Subject::File, &child.part), INodeNo(child.id.0), kind).is_err() {
                break;
            }
        }
        Ok(list.build())
    }

    /// The kernel counts each name in the answer as a lookup.
    pub(super) async fn fill_with_attributes(
        self,
        mut list: DirEntPlusListBuilder,
    ) -> Result<DirEntPlusList> {
        let Page { fs, thread, folder, handle, offset } = self;
        let most = list.remaining_capacity() / LISTED_BYTES;
        let (children, _paths) = fs.present_children(folder, handle, offset, most).await?;
        let caller = Caller::new(thread);
        let entries = Entries::listed(&caller, offset);
        let mut state = fs.state();
        for (next, child) in children {
            let counts = !child.is_dot();
            let attributes = if counts {
                state.enter(child.id, &child.entry, child.place);
                fs.attributes(&state, child.id)?
            } else {
                fs.describe(child.id, &Node::new(child.entry, child.place))
            };
            if list.add(next, caller.show(Subject::File, &child.part), &entries.describe(attributes)).is_err()
            {
                state.forget(child.id, counts.into());
                break;
            }
        }
        Ok(list.build())
    }
}
