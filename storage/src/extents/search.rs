//! Looks for a few chunks in a directory of extents that is not open. The simulation judges disks this way.
//!
//! # What it does not guarantee
//! - That a chunk which it finds is in use: the record of a freed chunk stays until its extent is compacted.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::placement::Form;
use gossamer_world::Files;
use gossamer_world::files::Mode;

use super::record::{DecodedHeader, EXTENT_HEADER_BYTES, ExtentHeader, RECORD_HEADER_BYTES, is_intact};
use super::scan::Scan;

/// The payloads of intact records, by chunk and form.
pub type StoredForms = BTreeMap<(Hash, Form), Bytes>;

/// Returns those of the chunks of which no extent in `dir` has a whole record. Reads the content of no other chunk, and writes nothing.
pub fn absent_from(files: &dyn Files, dir: &Path, chunks: &[Hash]) -> io::Result<Vec<Hash>> {
    let found = search(files, dir, chunks, |form| form == Form::Whole)?;
    Ok(chunks.iter().copied().filter(|hash| !found.contains_key(&(*hash, Form::Whole))).collect())
}

/// Returns all forms of the chunks that the extents in `dir` have.
pub fn find_forms(files: &dyn Files, dir: &Path, chunks: &[Hash]) -> io::Result<StoredForms> {
    search(files, dir, chunks, |_| true)
}

fn search(
    files: &dyn Files,
    dir: &Path,
    chunks: &[Hash],
    is_wanted: fn(Form) -> bool,
) -> io::Result<StoredForms> {
    let mut found = StoredForms::new();
    for name in files.list(dir)?.iter().filter(|name| name.ends_with(".extent")) {
        let file = files.open(&dir.join(name), Mode::Read)?;
        if file.len()? < EXTENT_HEADER_BYTES {
            continue;
        }
        let mut header = [0; EXTENT_HEADER_BYTES as usize];
        file.read_exact_at(&mut header, 0)?;
        let DecodedHeader::Known(header) = ExtentHeader::decode(&header) else { continue };
        let mut scan = Scan::new(&*file, header.number, header.nonce, EXTENT_HEADER_BYTES)?;
        while let Some((hash, at)) = scan.next()? {
            if chunks.contains(&hash) && is_wanted(at.form) && !found.contains_key(&(hash, at.form)) {
                let payload =
                    file.read_new(at.length as usize, at.offset + RECORD_HEADER_BYTES as u64)?.into();
                if is_intact(&hash, at.form, &payload) {
                    found.insert((hash, at.form), payload);
                }
            }
        }
    }
    Ok(found)
}
