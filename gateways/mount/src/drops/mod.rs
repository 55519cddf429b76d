//! Drop folders: the places of a share in which its person may write but not read (ADR 155). They show only what this mount has recently
//! put there.
//!
//! # Layout
//! - this file: what the mount remembers; [`names`]: finds, makes, removes and renames it; [`content`]: writes and reads a file
//! - [`spool`]: the local copy of a file; [`upload`]: stores that under a free name
//!
//! # Invariants
//! - Only a version that this mount has stored is replaced or removed, and no call fails because of another file.
//! - A file that is emptied, or over which another is renamed, stays in the store.
//! - After a failed write, the next flush fails, and removes what was stored of the file.
//! - Content is read only by the process that has written all of it.
//!
//! # What it does not guarantee
//! - Room for the writes that it accepts. Nothing is reserved, so a close can fail.
//! - To store modes, times and extended attributes.

pub(crate) mod content;
pub(crate) mod names;
mod spool;
mod upload;

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use gossamer_client::mount::Xattrs;
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use self::content::Author;
use self::spool::Spool;
use self::upload::Uploaded;
use crate::node::NodeId;
use crate::state::State;

/// How long a name is shown after its last use. Scanners close and reopen a file between pages.
const SHOWN_TIME: Duration = Duration::from_secs(300);
/// Each takes a file descriptor.
const MAX_FILES: usize = 256;
const MAX_FOLDERS: usize = 4096;
/// Of all spools of a mount.
const MAX_SPOOLED_BYTES: u64 = 4 << 30;

/// What this mount has recently put into drop folders.
#[derive(Default)]
pub(crate) struct DropTable {
    /// Each counts as a lookup of its node, which has its path, size and metadata.
    files: HashMap<NodeId, DroppedFile>,
    /// By their names.
    folders: BTreeMap<String, MadeFolder>,
}

struct DroppedFile {
    spool: Spool,
    /// What the store has of it, perhaps under another name.
    uploaded: Option<Uploaded>,
    is_changed: bool,
    /// Why a write has failed. The file lacks a part then, so it is neither changed nor stored again.
    failure: Option<Errno>,
    /// Whether it has lost its path, and so is never stored again.
    is_removed: bool,
    /// Whether nothing has been written since it was empty.
    is_blank: bool,
    author: Author,
    xattrs: Xattrs,
    used: Instant,
}

struct MadeFolder {
    /// That of its record, unless it had one already.
    version: Option<u64>,
    used: Instant,
}

impl DropTable {
    pub(crate) fn find_xattrs(&self, id: NodeId) -> Option<Xattrs> {
        self.files.get(&id).map(|file| file.xattrs.clone())
    }

    /// Fails if the file has been forgotten.
    fn use_file(&mut self, id: NodeId) -> Result<&mut DroppedFile> {
        let file = self.files.get_mut(&id).ok_or(Errno::STALE)?;
        file.used = Instant::now();
        Ok(file)
    }

    fn add_folder(&mut self, name: String, version: Option<u64>) {
        if self.folders.len() >= MAX_FOLDERS {
            let oldest = self.folders.iter().min_by_key(|(_, it)| it.used).map(|(name, _)| name.clone());
            self.folders.retain(|name, _| Some(name) != oldest.as_ref());
        }
        self.folders.insert(name, MadeFolder { version, used: Instant::now() });
    }
}

/// The files that are shown, with their paths.
fn list_files(state: &State) -> impl Iterator<Item = (NodeId, &str)> {
    let named = state.drops.files.iter().filter(|(_, file)| !file.is_removed);
    let paths = named.filter_map(|(id, _)| Some((*id, state.nodes.get(id)?.path.as_str())));
    paths.filter(|(_, path)| state.rights.is_write_only(path))
}

fn list_closed(state: &State) -> impl Iterator<Item = (NodeId, &DroppedFile)> {
    let files = state.drops.files.iter().map(|(id, file)| (*id, file));
    files.filter(|(id, _)| state.nodes.get(id).is_some_and(|node| node.handles == 0))
}

/// Forgets the names that are no longer in use. Their files stay in the store.
pub(crate) fn forget_unused(state: &mut State) {
    state.drops.folders.retain(|_, folder| folder.used.elapsed() < SHOWN_TIME);
    let unused = list_closed(state).filter(|(_, file)| file.is_removed || file.used.elapsed() >= SHOWN_TIME);
    let unused: Vec<NodeId> = unused.map(|(id, _)| id).collect();
    unused.into_iter().for_each(|id| forget_file(state, id));
}

/// Forgets closed files, the oldest first, until there is room for so many more files and bytes. Returns whether there is.
fn make_room(state: &mut State, files: usize, bytes: u64) -> bool {
    if bytes > MAX_SPOOLED_BYTES {
        return false;
    }
    loop {
        let nodes = state.drops.files.keys().filter_map(|id| state.nodes.get(id));
        let spooled: u64 = nodes.map(|node| node.entry.size).sum();
        if state.drops.files.len() + files <= MAX_FILES && spooled + bytes <= MAX_SPOOLED_BYTES {
            return true;
        }
        let oldest = list_closed(state).min_by_key(|(_, file)| file.used).map(|(id, _)| id);
        let Some(oldest) = oldest else { return false };
        forget_file(state, oldest);
    }
}

fn forget_file(state: &mut State, id: NodeId) {
    state.drops.files.remove(&id);
    state.forget(id, 1);
}
