//! Small files that are read and replaced as a whole.
//!
//! # Invariants
//! - A reader finds the old content or the new one, also during a replacement and after a crash of the process.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::World;
use crate::files::{File, Mode, is_full};

/// Maximum number of bytes that [`read`] returns.
pub const TEXT_BYTES: usize = 4096;

/// Returns a file's text, or `None` if there is no such file.
pub fn read(world: &World, path: &Path) -> io::Result<Option<String>> {
    let Some(bytes) = read_bytes(world, path, TEXT_BYTES)? else { return Ok(None) };
    String::from_utf8(bytes).map(Some).map_err(|_| io::ErrorKind::InvalidData.into())
}

/// Returns the first `limit` bytes of a file, or `None` if there is no such file.
pub fn read_bytes(world: &World, path: &Path, limit: usize) -> io::Result<Option<Vec<u8>>> {
    let file = match world.files.open(path, Mode::Read) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        other => other?,
    };
    let (mut bytes, mut length) = (vec![0; limit], 0);
    while length < limit {
        match file.read_at(&mut bytes[length..], length as u64) {
            Ok(0) => break,
            Ok(count) => length += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    bytes.truncate(length);
    Ok(Some(bytes))
}

/// Replaces the file `name` in `dir`. The new content is durable when this returns.
pub fn replace(world: &World, dir: &Path, name: &str, content: impl AsRef<[u8]>) -> io::Result<()> {
    write_new(world, dir, name, content.as_ref())?.sync_data()?;
    world.files.rename(&new(dir, name), &dir.join(name))?;
    world.files.sync_dir(dir)
}

/// Replaces a file of one short line like [`replace`]. On a full disk, it overwrites the line in place, which takes neither a block nor an
/// inode. After a crash, the end of a longer former line may then follow the new one.
pub fn replace_line(world: &World, dir: &Path, name: &str, line: &str) -> io::Result<()> {
    match replace(world, dir, name, line) {
        Err(error) if is_full(&error) => {
            let file = world.files.open(&dir.join(name), Mode::Write).or(Err(error))?;
            file.write_all_at(line.as_bytes(), 0)?;
            file.set_len(line.len() as u64)?;
            file.sync_data()?;
            world.files.sync_dir(dir)
        }
        replaced => replaced,
    }
}

/// Replaces a file without syncing it: after a power failure it may have the old content, or be damaged.
pub fn replace_unsynced(world: &World, dir: &Path, name: &str, content: &[u8]) -> io::Result<()> {
    write_new(world, dir, name, content)?;
    world.files.rename(&new(dir, name), &dir.join(name))
}

fn new(dir: &Path, name: &str) -> PathBuf {
    dir.join(format!("{name}.new"))
}

fn write_new(world: &World, dir: &Path, name: &str, content: &[u8]) -> io::Result<Arc<dyn File>> {
    let file = world.files.open(&new(dir, name), Mode::CreateOrWrite)?;
    file.set_len(0)?;
    file.write_all_at(content, 0)?;
    Ok(file)
}
