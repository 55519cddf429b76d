//! What the kernel and its callers are told about open files.

use std::io;

use fuser::asynchronous::{OpenResponse, RequestContext};
use fuser::{Errno, FileHandle, FopenFlags, INodeNo};

use crate::caller::Caller;
use crate::content::open::HandleId;
use crate::node::NodeId;
use crate::refusal;
use crate::state::FileSystem;

/// The kernel keeps the pages of the file, unless they are outdated.
pub(super) fn describe_existing(fs: &FileSystem, id: NodeId, handle: HandleId) -> OpenResponse {
    if fs.with_node(id, |node| node.has_old_pages) == Ok(false) {
        return describe_file(fs, id, handle, FopenFlags::FOPEN_KEEP_CACHE);
    }
    fs.pages.invalidate_attributes(id);
    describe_file(fs, id, handle, FopenFlags::empty())
}

pub(super) fn describe_new(fs: &FileSystem, id: NodeId, handle: HandleId) -> OpenResponse {
    describe_file(fs, id, handle, FopenFlags::empty())
}

pub(super) fn describe_folder(handle: HandleId) -> OpenResponse {
    OpenResponse::new(FileHandle(handle.0), FopenFlags::empty())
}

/// The kernel keeps no pages of a dropped file, because it would show them to every process.
fn describe_file(fs: &FileSystem, id: NodeId, handle: HandleId, flags: FopenFlags) -> OpenResponse {
    let flags = if fs.is_dropped(id) { FopenFlags::FOPEN_DIRECT_IO } else { flags };
    OpenResponse::new(FileHandle(handle.0), flags)
}

/// Sees to it that a client of Samba learns of a failed `fsync`. Samba repeats one that was interrupted.
pub(super) fn report_failed_sync(fs: &FileSystem, context: &RequestContext, ino: INodeNo, errno: Errno) {
    if errno != Errno::EINTR && Caller::new(context.pid()).end_if_it_loses_errors() {
        let cause = io::Error::from_raw_os_error(errno.code());
        refusal::warn(
            &fs.path_of(NodeId(ino.0)),
            format_args!("a flush has failed, so its client is disconnected: {cause}"),
        );
    }
}
