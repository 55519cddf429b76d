//! Folders whose node takes no part in its cluster, and why: a small file for each such state.
//!
//! # Invariants
//! - A state is on disk before it is reported, and lasts over restarts until it is ended.
//! - While it lasts, the file `format` holds [`FORMAT_OFFSET`] more than before: a program that knows no such state refuses the folder. The
//!   state's file is written first and removed last, so a raised format without a state's file comes from a newer program.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use gossamer_records::v1;
use gossamer_world::World;

use crate::folder::{read, replace};

/// Offset that is added to the number in `format` while a folder is barred.
pub const FORMAT_OFFSET: u32 = 1_000_000;

/// Why a node takes no part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It holds committed entries that the leader lacks. A person has to decide.
    Diverged,
    /// Its folder is an older copy, or its cluster was recovered without it. The node ends this state itself, once the other nodes hold
    /// everything that it holds, or report that they never will.
    Suspended,
    /// It was told to recover the cluster alone, and has not finished yet. Its next start reads the stored reason
    /// (`cluster-node/src/node/recover.rs`).
    Recovering,
}

/// The state of a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Barred {
    /// What keeps the node out of its cluster.
    pub state: State,
    /// The reason, for people. At most a thousand characters of it are kept.
    pub why: String,
}

/// Prefix of the name under which a node keeps its log from before a recovery. The number of the recovery follows.
pub const OLD_LOG_PREFIX: &str = "log-before-";

/// Longest reason that is kept, in characters. At most 4096 bytes of a small file are read.
const MAX_REASON_CHARS: usize = 1000;

impl State {
    /// All states. If a folder has several, the first one in this order counts. The one that needs a person's decision comes first.
    const ALL: [State; 3] = [State::Diverged, State::Suspended, State::Recovering];

    fn file(self) -> &'static str {
        match self {
            State::Diverged => "diverged",
            State::Suspended => "suspended",
            State::Recovering => "recover",
        }
    }

    /// Converts the state to its form in a node's report.
    pub fn report(self) -> v1::Barred {
        match self {
            State::Diverged => v1::Barred::Diverged,
            State::Suspended => v1::Barred::Suspended,
            // A node in this state sends no reports.
            State::Recovering => v1::Barred::NotBarred,
        }
    }
}

impl fmt::Display for Barred {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.state.file(), self.why)
    }
}

/// The state that the folder is in.
pub fn find(world: &World, dir: &Path) -> io::Result<Option<Barred>> {
    for state in State::ALL {
        if let Some(why) = read(world, &dir.join(state.file()))? {
            return Ok(Some(Barred { state, why: why.trim_end().to_owned() }));
        }
    }
    Ok(None)
}

/// Notes the state durably. The format is raised after that.
pub(crate) fn note(world: &World, dir: &Path, barred: &Barred) -> io::Result<()> {
    let why: String = barred.why.replace('\n', " ").chars().take(MAX_REASON_CHARS).collect();
    replace(world, dir, barred.state.file(), why + "\n")
}

/// Forgets every state. The format must have been lowered before.
pub(crate) fn forget(world: &World, dir: &Path) -> io::Result<()> {
    for state in State::ALL {
        match world.files.remove(&dir.join(state.file())) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    world.files.sync_dir(dir)
}

/// Files and folders from the node's time in its cluster, without `identity` and `format`. `founder` marks the machine that founded the
/// cluster. The token and the queue server's folder stay in place.
const MOVED_NAMES: [&str; 10] = [
    "log",
    "snapshots",
    "catalogue",
    "extents",
    "terms",
    "scrub",
    "entering",
    "successor",
    "suspended",
    "founder",
];

/// Moves all files of the node to a folder of their own beside them, and returns its path. If that was interrupted, the next call continues
/// with the same folder.
pub(crate) fn move_away(world: &World, dir: &Path) -> io::Result<PathBuf> {
    let files = &world.files;
    let names = files.list(dir)?;
    let numbers = names.iter().filter_map(|name| name.strip_prefix("diverged-")?.parse::<u32>().ok());
    let last = numbers.max().unwrap_or(0);
    let folder = |number: u32| dir.join(format!("diverged-{number}"));
    // The state's own file comes last.
    let is_whole = last > 0 && files.exists(&folder(last).join(State::Diverged.file()))?;
    let is_moved = |name: &&String| {
        MOVED_NAMES.contains(&name.as_str())
            || name.starts_with("damaged-")
            || name.starts_with(OLD_LOG_PREFIX)
    };
    let moved: Vec<&String> = names.iter().filter(is_moved).collect();
    if is_whole && moved.is_empty() {
        return Ok(folder(last));
    }
    let to = folder(if last == 0 || is_whole { last + 1 } else { last });
    files.create_dir_durably(&to)?;
    for name in moved {
        files.rename(&dir.join(name), &to.join(name))?;
    }
    files.sync_dir(&to)?;
    files.sync_dir(dir)?;
    // `running` is copied, too, so that the files are read as after a crash: there may have been one.
    for name in ["running", "identity", "format", State::Diverged.file()] {
        if let Some(text) = read(world, &dir.join(name))? {
            replace(world, &to, name, text)?;
        }
    }
    Ok(to)
}
