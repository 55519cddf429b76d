//! The log file: reads it, appends to it, and rewrites it.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use gossamer_world::World;
use gossamer_world::files::{File, Lock, Mode, is_full};
use serde::{Deserialize, Serialize};

use super::{FORMAT, OpenError};
use crate::entry::{Entry, Key};
use crate::id::NodeId;

/// The next log while it is written.
const NEW_LOG_FILE: &str = "log.new";
/// How many counters are reserved for each run: enough for a hundred messages a second during a year.
const COUNTERS_PER_RUN: u64 = 1 << 32;
/// The log is rewritten when it has doubled in length and grown by this many bytes more.
const GROWTH_BYTES: u64 = 1 << 20;

/// One line of the log.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Line {
    Node(Start),
    Entry(Saved),
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Start {
    format: u32,
    id: NodeId,
    /// The first counter of the next run.
    counter: u64,
}

#[derive(Clone, Serialize, Deserialize)]
struct Saved {
    /// The wall clock when the entry was saved: the only clock that keeps running while the node is off.
    unix_ms: u64,
    entry: Entry,
}

/// The open log of a locked folder.
pub(super) struct LogFile {
    world: World,
    pub(super) dir: PathBuf,
    start: Start,
    /// The greatest entry of each key.
    saved: BTreeMap<Key, Saved>,
    file: Arc<dyn File>,
    /// Where the next line begins.
    end: u64,
    /// The length at which the log is rewritten.
    rewrite_at: u64,
    _lock: Box<dyn Lock>,
}

impl LogFile {
    /// Opens the folder or creates it. Also returns the first counter of this run.
    pub(super) fn open(world: World, dir: PathBuf) -> Result<(Self, u64), OpenError> {
        let refused = |error| OpenError::Io(dir.clone(), error);
        world.files.create_dir_durably(&dir).map_err(refused)?;
        let lock = world.files.lock(&dir.join("lock")).map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => OpenError::Locked(dir.clone()),
            _ => refused(error),
        })?;
        let unix_ms = world.clock.unix_ms();
        let (mut start, mut saved) = (None, BTreeMap::new());
        let text = read(&world, &dir.join("log")).map_err(refused)?;
        for (number, line) in text.split_inclusive(|byte| *byte == b'\n').enumerate() {
            match parse(line) {
                Some(Line::Node(found)) if found.format > FORMAT => {
                    return Err(OpenError::Newer(dir, found.format));
                }
                Some(Line::Node(found)) => start = Some(found),
                Some(Line::Entry(found)) => keep(&mut saved, found, unix_ms),
                None => tracing::warn!("{}: line {} of the log is damaged", dir.display(), number + 1),
            }
        }
        let mut start = start.unwrap_or_else(|| {
            let id = NodeId(u128::from_be_bytes(world.random.id()));
            Start { format: FORMAT, id, counter: 0 }
        });
        let counter = start.counter;
        start.counter += COUNTERS_PER_RUN;
        let (file, end) = write(&world, &dir, start, &mut saved).map_err(refused)?;
        let rewrite_at = 2 * end + GROWTH_BYTES;
        Ok((LogFile { world, dir, start, saved, file, end, rewrite_at, _lock: lock }, counter))
    }

    pub(super) fn node(&self) -> NodeId {
        self.start.id
    }

    /// All entries with their current age.
    pub(super) fn entries(&self) -> Vec<Entry> {
        let unix_ms = self.world.clock.unix_ms();
        self.saved.values().map(|saved| saved.at(unix_ms)).collect()
    }

    /// Adds entries durably. Those that the log has already, or has greater ones of, cost no write.
    pub(super) fn save<'a>(&mut self, entries: impl Iterator<Item = &'a Entry>) -> io::Result<()> {
        let unix_ms = self.world.clock.unix_ms();
        let added: Vec<Saved> = entries
            .map(|entry| Saved { unix_ms, entry: entry.clone() })
            .filter(|new| is_new(&self.saved, new, unix_ms))
            .collect();
        if added.is_empty() {
            return Ok(());
        }
        let lines = lines(added.iter().cloned().map(Line::Entry))?;
        if let Err(error) = self.file.write_all_at(&lines, self.end) {
            if is_full(&error) {
                // Nothing was synced yet, so the partial lines can be cut off and overwritten later.
                self.file.set_len(self.end)?;
            }
            return Err(error);
        }
        // After a failed sync the file must not be synced again, not even if only the disk was full. So this counts as a failure of the
        // disk.
        self.file.sync_data().map_err(io::Error::other)?;
        self.end += lines.len() as u64;
        added.into_iter().for_each(|added| keep(&mut self.saved, added, unix_ms));
        if self.end < self.rewrite_at {
            return Ok(());
        }
        match write(&self.world, &self.dir, self.start, &mut self.saved) {
            Ok((file, end)) => (self.file, self.end) = (file, end),
            // There is no space for a second log, so the present one keeps growing. The unfinished second one is removed. If that fails,
            // the next attempt overwrites it.
            Err(error) if is_full(&error) => drop(self.world.files.remove(&self.dir.join(NEW_LOG_FILE))),
            Err(error) => return Err(error),
        }
        self.rewrite_at = 2 * self.end + GROWTH_BYTES;
        Ok(())
    }
}

impl Saved {
    fn at(&self, unix_ms: u64) -> Entry {
        self.entry.later(unix_ms.saturating_sub(self.unix_ms))
    }
}

/// False if an entry has expired, or if an unexpired entry of at least its rank is there.
fn is_new(saved: &BTreeMap<Key, Saved>, new: &Saved, unix_ms: u64) -> bool {
    let is_gone = |saved: &Saved| saved.at(unix_ms).left_ms() == Some(0);
    let there = saved.get(&new.entry.key).filter(|there| !is_gone(there));
    !is_gone(new) && there.is_none_or(|there| there.entry.rank() < new.entry.rank())
}

fn keep(saved: &mut BTreeMap<Key, Saved>, new: Saved, unix_ms: u64) {
    if is_new(saved, &new, unix_ms) {
        saved.insert(new.entry.key.clone(), new);
    }
}

/// Replaces the log by one with these entries, except those that have expired. Returns the file and its length.
fn write(
    world: &World,
    dir: &Path,
    start: Start,
    saved: &mut BTreeMap<Key, Saved>,
) -> io::Result<(Arc<dyn File>, u64)> {
    let unix_ms = world.clock.unix_ms();
    saved.retain(|_, saved| saved.at(unix_ms).left_ms() != Some(0));
    let entries = saved.values().cloned().map(Line::Entry);
    let lines = lines(std::iter::once(Line::Node(start)).chain(entries))?;
    let new = dir.join(NEW_LOG_FILE);
    let file = world.files.open(&new, Mode::CreateOrWrite)?;
    file.set_len(0)?;
    file.write_all_at(&lines, 0)?;
    file.sync_data()?;
    world.files.rename(&new, &dir.join("log"))?;
    // If this fails, a crash may leave either the old log or the new one.
    world.files.sync_dir(dir).map_err(io::Error::other)?;
    Ok((file, lines.len() as u64))
}

/// Reads the whole file; it is empty if there is none.
fn read(world: &World, path: &Path) -> io::Result<Vec<u8>> {
    match world.files.open(path, Mode::Read) {
        Ok(file) => file.read_new(file.len()? as usize, 0),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

fn lines(lines: impl Iterator<Item = Line>) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    for line in lines {
        let json = serde_json::to_string(&line)?;
        text.extend_from_slice(format!("{:08x} {json}\n", crc32fast::hash(json.as_bytes())).as_bytes());
    }
    Ok(text)
}

/// Reads a line with its line break; none if it is damaged.
fn parse(line: &[u8]) -> Option<Line> {
    let (checksum, json) = std::str::from_utf8(line.strip_suffix(b"\n")?).ok()?.split_once(' ')?;
    let is_whole = u32::from_str_radix(checksum, 16) == Ok(crc32fast::hash(json.as_bytes()));
    if is_whole { serde_json::from_str(json).ok() } else { None }
}
