//! Guesses from `/proc` whether a flush is the last one of its handle. FUSE does not tell.
//!
//! # What it does not guarantee
//! - It sees neither other processes that share the handle, nor the descriptors of a process that it may not inspect.

use std::fs;
use std::path::Path;

use crate::caller::{Caller, LOOK_TIMEOUT};
use crate::names::spelling::Subject;

/// Further descriptors of a process are not looked at.
const MAX_DESCRIPTORS: usize = 64;

/// A thread that closes a descriptor for the first time since its file was opened.
pub(super) struct ClosingThread {
    pub(super) thread: u32,
    /// The thread that has opened the file.
    pub(super) opener: u32,
    /// The last part of the file's name. The process may reach it by another path than this mount's.
    pub(super) part: String,
}

impl ClosingThread {
    /// Whether it belongs to the process that has opened the file, and that has no other descriptor for it.
    pub(super) async fn closes_last_copy(self) -> bool {
        let looking = tokio::task::spawn_blocking(move || self.is_of_opener() && !self.has_copy());
        matches!(tokio::time::timeout(LOOK_TIMEOUT, looking).await, Ok(Ok(true)))
    }

    fn is_of_opener(&self) -> bool {
        self.thread == self.opener
            || Path::new(&format!("/proc/{}/task/{}", self.thread, self.opener)).exists()
    }

    fn has_copy(&self) -> bool {
        let descriptors = fs::read_dir(format!("/proc/{}/fd", self.thread)).into_iter().flatten().flatten();
        let mut files =
            descriptors.take(MAX_DESCRIPTORS).filter_map(|descriptor| fs::read_link(descriptor.path()).ok());
        let caller = Caller::new(self.thread);
        let part = caller.show(Subject::File, &self.part);
        files.any(|file| file.ends_with(&part))
    }
}
