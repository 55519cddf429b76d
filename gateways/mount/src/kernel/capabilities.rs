//! What the mount asks of the kernel when they connect.

use std::io;

use fuser::{InitFlags, KernelConfig};
use gossamer_client::mount::CHUNK_BYTES;

/// Reads ahead, writes of mapped pages and releases that the kernel may have under way.
const MAX_BACKGROUND_REQUESTS: u16 = 64;

pub(super) fn negotiate(config: &mut KernelConfig) -> io::Result<()> {
    let listings =
        InitFlags::FUSE_DO_READDIRPLUS | InitFlags::FUSE_READDIRPLUS_AUTO | InitFlags::FUSE_PARALLEL_DIROPS;
    let wanted =
        InitFlags::FUSE_POSIX_LOCKS | InitFlags::FUSE_FLOCK_LOCKS | (listings & config.capabilities());
    // With this, the pieces of a direct write could be appended out of order, and no signal would end their wait.
    config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
    // These only tune the speed.
    let _ = config.set_max_write(CHUNK_BYTES as u32);
    let _ = config.set_max_background(MAX_BACKGROUND_REQUESTS);
    config
        .add_capabilities(wanted)
        .map_err(|lacking| io::Error::other(format!("the kernel lacks {lacking:?}")))
}
