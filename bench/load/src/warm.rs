//! Prepares the memory that a measurement will use.
//!
//! A virtual machine gives free memory back to its host within seconds, and the next use of it then costs several times as much. A store's
//! speed would depend on what the previous store has left behind, and a store that takes longer would be slowed down even more. Linux gives
//! back only free blocks of 2 MiB and more. So the memory is used once, and a few pages of each block stay in use until the end.
//!
//! # What it does not guarantee
//! - That the store gets this memory. It usually does, because Linux prefers small free blocks to large ones.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// Bytes that are freed between two pages that are kept.
const FREED_BYTES: usize = 512 << 10;
const PAGE_BYTES: usize = 4 << 10;

/// Keeps free memory in the virtual machine until it is dropped.
#[must_use]
pub struct WarmMemory {
    _pages: File,
}

impl WarmMemory {
    /// Uses and frees `bytes` of memory. `tmpfs` is a folder in memory with room for them.
    pub fn new(tmpfs: &Path, bytes: u64) -> io::Result<Self> {
        let (mut freed, mut kept, piece) = (unnamed(tmpfs)?, unnamed(tmpfs)?, vec![1; FREED_BYTES]);
        for _ in 0..bytes.div_ceil(FREED_BYTES as u64) {
            freed.write_all(&piece)?;
            kept.write_all(&piece[..PAGE_BYTES])?;
        }
        Ok(WarmMemory { _pages: kept })
    }
}

/// Creates a file that is gone once it is closed.
fn unnamed(dir: &Path) -> io::Result<File> {
    let path = dir.join(format!("warm-{}", std::process::id()));
    let file = File::create_new(&path)?;
    fs::remove_file(path)?;
    Ok(file)
}
