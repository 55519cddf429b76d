//! A disk in memory, whose bytes can be changed as the input says.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use gossamer_world::files::Mode;
use gossamer_world::memory::Memory;
use gossamer_world::{Blocking, Files, Random, World};

/// A source of random numbers for tests: it never repeats a number, and always has the same sequence.
pub struct Counter(AtomicU64);

impl Counter {
    /// A source that begins at this number.
    pub fn new(from: u64) -> Self {
        Counter(AtomicU64::new(from))
    }
}

impl Random for Counter {
    fn fill(&self, into: &mut [u8]) {
        for part in into.chunks_mut(8) {
            let number = self.0.fetch_add(1, Ordering::Relaxed).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            part.copy_from_slice(&number.to_le_bytes()[..part.len()]);
        }
    }
}

/// A world with this disk, always the same random numbers, and no threads.
pub fn world(disk: &Memory) -> World {
    World {
        files: Arc::new(disk.clone()),
        random: Arc::new(Counter::new(1)),
        blocking: Blocking::Inline,
        ..World::real()
    }
}

/// The files of a folder: paths and contents.
pub type Image = Vec<(PathBuf, Vec<u8>)>;

/// Reads all files in a folder of the disk.
pub fn image(disk: &Memory, dir: &Path) -> Image {
    let names = disk.list(dir).unwrap();
    let read = |name: String| {
        let path = dir.join(name);
        let file = disk.open(&path, Mode::Read).unwrap();
        let mut bytes = vec![0; file.len().unwrap() as usize];
        file.read_exact_at(&mut bytes, 0).unwrap();
        (path, bytes)
    };
    names.into_iter().map(read).collect()
}

/// Makes a disk with these files in a folder.
pub fn disk(dir: &Path, image: &Image) -> Memory {
    let disk = Memory::new();
    disk.create_dir_all(dir).unwrap();
    for (path, bytes) in image {
        disk.open(path, Mode::Create).unwrap().write_all_at(bytes, 0).unwrap();
    }
    disk
}

/// One change: in which file, at which position, and how.
#[derive(Clone, Copy, Debug)]
pub struct Change {
    file: usize,
    at: usize,
    kind: u8,
    value: u8,
}

/// The changes that the input describes, with five bytes for each; at most 32.
pub fn changes(bytes: &[u8]) -> Vec<Change> {
    let change = |part: &[u8]| Change {
        file: part[0].into(),
        at: u16::from_le_bytes([part[1], part[2]]).into(),
        kind: part[3],
        value: part[4],
    };
    bytes.as_chunks::<5>().0.iter().take(32).map(|it| change(it)).collect()
}

/// The damage that was done to an image.
#[derive(Debug, Default)]
pub struct Damage {
    /// The single bytes that were changed, as file number and offset. Unless `has_range_damage` is set, there is no other damage.
    pub flips: Vec<(usize, usize)>,
    /// Whether more than single bytes was changed.
    pub has_range_damage: bool,
}

/// Damages an image: changes bytes, fills ranges with zeros, truncates files, and copies parts from elsewhere.
pub fn damage(image: &mut Image, changes: &[Change]) -> Damage {
    let mut done = Damage::default();
    for change in changes {
        let number = change.file % image.len();
        let elsewhere = image[(number + 1) % image.len()].1.clone();
        let file = &mut image[number].1;
        if file.is_empty() {
            continue;
        }
        let at = change.at % file.len();
        match change.kind % 8 {
            0..=4 => {
                file[at] ^= change.value.max(1);
                done.flips.push((number, at));
                continue;
            }
            5 => {
                let end = file.len().min(at + usize::from(change.value) * 8);
                file[at..end].fill(0);
            }
            6 => file.truncate(at),
            _ => {
                let from = usize::from(change.value) * 8 % elsewhere.len().max(1);
                let length = 256.min(elsewhere.len() - from).min(file.len() - at);
                file[at..at + length].copy_from_slice(&elsewhere[from..from + length]);
            }
        }
        done.has_range_damage = true;
    }
    done
}
