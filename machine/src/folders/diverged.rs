//! `--new` in a folder whose node has diverged from its cluster.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use gossamer_cluster_node::barred::{self, State};
use gossamer_cluster_node::folder::Folder;
use gossamer_world::World;

use crate::{Error, Event, Events};

/// Moves the data of a diverged node out of the way, and returns whether it did. The folder of any other node stays as it is.
pub(crate) fn replace_diverged(world: &World, dir: &Path, events: &Events) -> Result<bool, Error> {
    let failed =
        |error: &dyn std::fmt::Display| Error::File(dir.to_owned(), io::Error::other(error.to_string()));
    let barred = barred::find(world, dir).map_err(|error| failed(&error))?;
    if barred.is_none_or(|barred| barred.state != State::Diverged) {
        return Ok(false);
    }
    let mut folder = Folder::open(world, dir).map_err(|error| failed(&error))?;
    let moved = folder.replace_diverged().map_err(|error| failed(&error))?;
    events.send(Event::DivergedMoved(&moved, size_on_disk(&moved)));
    Ok(true)
}

/// The space that a folder takes on the disk. What cannot be read does not count.
fn size_on_disk(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let size = |entry: fs::DirEntry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => size_on_disk(&entry.path()),
        Ok(metadata) => metadata.blocks() * 512,
        Err(_) => 0,
    };
    entries.map(size).sum()
}
