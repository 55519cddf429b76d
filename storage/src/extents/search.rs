//! Looks for a few chunks in a directory of extents that is not open. The simulation judges disks this way.
//!
//! # What it does not guarantee
//! - That a chunk which it finds is in use: the record of a freed chunk stays until its extent is compacted.

use std::io;
use std::path::Path;

use gossamer_records::hash::Hash;
use gossamer_world::Files;
use gossamer_world::files::Mode;

use super::record::{DecodedHeader, EXTENT_HEADER_BYTES, ExtentHeader, RECORD_HEADER_BYTES};
use super::scan::Scan;

/// Returns those of the chunks of which no extent in `dir` has a whole record. Reads the content of no other chunk, and writes nothing.
pub fn absent_from(files: &dyn Files, dir: &Path, chunks: &[Hash]) -> io::Result<Vec<Hash>> {
    let mut absent = chunks.to_vec();
    for name in files.list(dir)?.iter().filter(|name| name.ends_with(".extent")) {
        let file = files.open(&dir.join(name), Mode::Read)?;
        if absent.is_empty() || file.len()? < EXTENT_HEADER_BYTES {
            continue;
        }
        let mut header = [0; EXTENT_HEADER_BYTES as usize];
        file.read_exact_at(&mut header, 0)?;
        let DecodedHeader::Known(header) = ExtentHeader::decode(&header) else { continue };
        let mut scan = Scan::new(&*file, header.number, header.nonce, EXTENT_HEADER_BYTES)?;
        while let Some((hash, at)) = scan.next()? {
            if absent.contains(&hash)
                && Hash::of(&file.read_new(at.length as usize, at.offset + RECORD_HEADER_BYTES as u64)?)
                    == hash
            {
                absent.retain(|other| *other != hash);
            }
        }
    }
    Ok(absent)
}
