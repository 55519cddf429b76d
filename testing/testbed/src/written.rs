//! Finds the end of the data in a file whose space was allocated in advance.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// Bytes that are read and compared at a time.
const BLOCK_BYTES: usize = 64 << 10;

/// The length of a file up to its last byte that is not zero; 0 if there is no such byte.
pub fn written_length(path: &Path) -> io::Result<u64> {
    let file = File::open(path)?;
    let (mut buffer, zeros) = (vec![0_u8; BLOCK_BYTES], vec![0_u8; BLOCK_BYTES]);
    let mut end = file.metadata()?.len();
    while end > 0 {
        let start = end.saturating_sub(BLOCK_BYTES as u64);
        let length = (end - start) as usize;
        file.read_exact_at(&mut buffer[..length], start)?;
        // Comparing slices is fast even without optimization. Looking at each byte of a whole segment takes seconds.
        if buffer[..length] != zeros[..length] {
            let trailing = buffer[..length].iter().rev().take_while(|byte| **byte == 0).count();
            return Ok(end - trailing as u64);
        }
        end = start;
    }
    Ok(0)
}
