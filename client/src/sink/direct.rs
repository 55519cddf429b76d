//! Lets the threads that receive chunks write into a temporary file (ADR 46).
//!
//! # Invariants
//! - A receiving thread never waits for another one's write, and writes nothing once the file is being finished.
//! - It keeps the file only during a write, so it does not outlast the sink by more than that.

use std::sync::Weak;

use super::DirectWriter;
use super::part::PartFile;

/// The [`DirectWriter`] of a [`FileSink`](super::FileSink).
pub(super) struct PartWriter(pub(super) Weak<PartFile>);

impl DirectWriter for PartWriter {
    fn try_write(&self, offset: u64, piece: &[u8]) -> bool {
        self.0.upgrade().is_some_and(|part| part.try_write(piece, offset))
    }
}
