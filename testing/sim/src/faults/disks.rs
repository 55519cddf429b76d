//! Disks that fail, fill up or lose data.

use std::path::{Path, PathBuf};

use anyhow::Result;
use gossamer_cluster_node::storage::disks::extents_dir;
use gossamer_world::Files;
use gossamer_world::files::Mode;
use gossamer_world::memory::Memory;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::{Damage, Harm, Part, chunk_disks};

/// Number of places that are damaged at once.
const DAMAGED_PLACES: usize = 3;
/// Bytes that are read at a time.
const PAGE_BYTES: usize = 4096;
/// Space left on a full disk, bytes.
pub const FULL_DISK_FREE_BYTES: u64 = 4096;

/// Damages written bytes in the files of one part of the node's folder. Returns the number of damaged places.
pub fn damage(disk: &Memory, damage: Damage) -> Result<usize> {
    let mut dirs = vec![damage.of.folder().to_owned()];
    // An unreadable sector may take a whole chunk disk out, which only a person brings back.
    if (damage.of, damage.how) == (Part::Extents, Harm::Flip) {
        dirs.extend(chunk_disks::PATHS.map(extents_dir));
    }
    let mut random = SmallRng::seed_from_u64(damage.seed);
    let mut written: Vec<(PathBuf, u64)> = Vec::new();
    for path in dirs.iter().flat_map(|dir| disk.list(dir).into_iter().flatten().map(|name| dir.join(name))) {
        // Skips the lock file, folders and empty files.
        if let Ok(length) = written_length(disk, &path)
            && length > 0
        {
            written.push((path, length));
        }
    }
    let mut damaged = 0;
    for _ in 0..DAMAGED_PLACES {
        if written.is_empty() {
            break;
        }
        let (path, length) = &written[random.random_range(0..written.len())];
        let at = random.random_range(0..*length);
        match damage.how {
            Harm::Flip => disk.flip(path, at, 1 << random.random_range(0..8))?,
            Harm::Spoil => disk.spoil(path, at)?,
        }
        damaged += 1;
    }
    Ok(damaged)
}

/// The name under which this damage is counted.
pub fn name(damage: Damage) -> &'static str {
    match (damage.of, damage.how) {
        (Part::Extents, Harm::Flip) => "fault: flipped bits in an extent",
        (Part::Extents, Harm::Spoil) => "fault: unreadable sector of an extent",
        (Part::Log, Harm::Flip) => "fault: flipped bits in the log",
        (Part::Log, Harm::Spoil) => "fault: unreadable sector of the log",
        (Part::Snapshots, Harm::Flip) => "fault: flipped bits in a snapshot",
        (Part::Snapshots, Harm::Spoil) => "fault: unreadable sector of a snapshot",
    }
}

/// The length up to the last byte that is not zero: the rest of a file is only reserved. A page that cannot be read counts as written.
fn written_length(disk: &Memory, path: &Path) -> Result<u64> {
    let file = disk.open(path, Mode::Read)?;
    let mut end = file.len()?;
    let mut page = [0; PAGE_BYTES];
    while end > 0 {
        let start = (end - 1) / PAGE_BYTES as u64 * PAGE_BYTES as u64;
        let page = &mut page[..(end - start) as usize];
        if file.read_exact_at(page, start).is_err() {
            return Ok(end);
        }
        if let Some(last) = page.iter().rposition(|byte| *byte != 0) {
            return Ok(start + last as u64 + 1);
        }
        end = start;
    }
    Ok(0)
}
