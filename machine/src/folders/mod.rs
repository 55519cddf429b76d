//! Detects data folders that are empty although this machine had a node there. Most likely their disk is not mounted. A
//! server that started anyway would write to the disk below, and its files would be hidden once the disk is mounted.
//!
//! # Layout
//! - `diverged`: moves away what a diverged node left; `fingerprint`: which directory is at a path; `note`: what is noted
//!   about a folder; `notes`: the file with these notes; [`disks`]: the chunk disks of a folder; `locked`: waits for encrypted folders;
//!   `volatile`: folders that a restart empties
//!
//! # Invariants
//! - A folder is checked before anything is created in it. A node starts even if the notes cannot be read or written.
//!
//! # What it does not guarantee
//! - A missing disk goes unnoticed if the notes are lost together with it, as in a container, and `/etc/fstab` does not
//!   name it.

pub mod disks;
mod diverged;
mod fingerprint;
mod locked;
mod note;
mod notes;
mod volatile;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use gossamer_cluster_node::config::Config;
use gossamer_cluster_node::folder::{self, names};
use gossamer_cluster_node::identity::Member;
use gossamer_proto::hex;
use gossamer_proto::identity::token::Token;
use gossamer_queue_server as queue_server;
use gossamer_world::{World, mounts};

use crate::{Error, config, minio};
pub(crate) use diverged::replace_diverged;
pub use fingerprint::resolved;
use fingerprint::{Fingerprint, FolderChange};
pub use locked::{check_unlocked, find_encryption};
pub(crate) use locked::{notice_locking, wait_until_unlocked};
use note::{Note, Role};
pub(crate) use volatile::{is_private_tmp, is_volatile};

/// The file that lists what is mounted.
pub(crate) const MOUNTINFO: &str = "/proc/self/mountinfo";
/// The files that list what should be mounted, and what is mounted.
const MOUNT_TABLES: [&str; 2] = ["/etc/fstab", MOUNTINFO];
const ADVICE_IF_GONE: &str = "If it is gone: --new";
const ADVICE_IF_COVERED: &str = "Another disk is mounted there. To start over on it: --new";
/// How long the search for unmounted disks may take: a file server that hangs would block it for ever.
const MOUNT_CHECK_TIMEOUT: Duration = Duration::from_secs(3);

impl config::Role {
    /// Files that show that this server was there before, apart from the node's identity.
    fn traces(self) -> &'static [&'static str] {
        match self {
            Self::Up => &["token", "queue-server/cluster"],
            Self::Node => &["token"],
            Self::Queue => &["token", "cluster"],
            Self::Dev { .. } => &["queue-server/cluster"],
        }
    }
}

/// What was found in a folder.
#[derive(Debug, Default)]
pub(crate) struct FolderState {
    /// Whether its node is a member of a cluster, as far as can be read.
    pub(crate) is_member: bool,
    /// A message about what the folder used to be, if it has been emptied since. No cluster is founded there unless the user says so.
    pub(crate) emptied: Option<String>,
}

/// Checks a folder before a server starts there. Fails if its disk seems not to be mounted: then nothing may be created
/// there. `has_token`: the server is to join the cluster of a token that was given now.
pub(crate) fn look(
    dir: &Path,
    server: config::Role,
    has_token: bool,
    is_new: bool,
) -> Result<FolderState, Error> {
    locked::check_start(dir, is_new)?;
    // If the folder cannot be read, the server itself says so when it opens it.
    let Ok(member) = folder::member(&World::real(), dir) else { return Ok(FolderState::default()) };
    let is_used = member.is_some() || server.traces().iter().any(|trace| dir.join(trace).exists());
    let found = FolderState { is_member: member.is_some(), emptied: None };
    // Releases up to 0.2.0 started in such a folder, and their data has to open.
    if !is_used {
        minio::check_no_data(dir)?;
    }
    if is_new {
        return Ok(found);
    }
    let at = resolved(dir);
    let was = latest_note(dir, &at);
    // A symbolic link may lead elsewhere by now.
    let now = was
        .as_ref()
        .map(|note| if note.at == at { note.fingerprint.now(&at) } else { FolderChange::Another });
    let is = match &member {
        Some(member) => format!("is node {} of {}", member.node_id, member.cluster_name),
        None => emptiness(dir).to_owned(),
    };
    let is_dev = matches!(server, config::Role::Dev { .. });
    let refused = |why: &str, advice: &'static str| {
        let advice = if is_dev { "If it is gone, use another --dir" } else { advice };
        Err(Error::Unmounted { dir: dir.to_owned(), found: format!("{is} and {why}"), advice })
    };
    if let (Some(note), Some(now)) = (&was, now) {
        let is_its_cluster = member.is_some_and(|member| hex(&member.cluster_id) == note.cluster_id);
        // A node that was never admitted has lost nothing.
        let is_free = is_dev || has_token && note.role == Role::Waiting;
        let was = format!("was {note}");
        match now {
            // A server that skipped this check may have started below the mount point while the disk was unmounted. It is refused unless it
            // is in the cluster of the noted node, because it would run alongside the real one.
            FolderChange::Unmounted if is_used && (is_its_cluster || !matches!(note.role, Role::Node(_))) => {
            }
            FolderChange::Unmounted => return refused(&was, ADVICE_IF_GONE),
            FolderChange::Another if !is_used && !is_free => return refused(&was, ADVICE_IF_GONE),
            FolderChange::Covered if !is_used && !is_free => return refused(&was, ADVICE_IF_COVERED),
            FolderChange::Emptied | FolderChange::Another | FolderChange::Covered => {}
        }
    }
    if is_used {
        return Ok(found);
    }
    match missing(&at) {
        Some(disk) => refused(&format!("/etc/fstab has a disk for {}", disk.display()), ADVICE_IF_GONE),
        None => {
            let emptied = was.map(|note| format!("{} {is} and was {note}", dir.display()));
            Ok(FolderState { emptied, ..found })
        }
    }
}

/// Fails if a machine's data folder is locked, or its disk seems not to be mounted.
pub fn check_mounted(dir: &Path) -> Result<(), Error> {
    look(dir, config::Role::Up, true, false).map(drop)
}

/// Fails if `/etc/fstab` has a disk for this folder, and that disk is not mounted.
pub fn check_fstab(dir: &Path) -> Result<(), Error> {
    let Some(disk) = missing(&resolved(dir)) else { return Ok(()) };
    let found = format!("lies below {}, for which /etc/fstab has a disk", disk.display());
    Err(Error::Unmounted { dir: dir.to_owned(), found, advice: "Nothing was written" })
}

/// The folders in which this user has run nodes on this machine, the latest first.
pub fn of_nodes() -> impl Iterator<Item = PathBuf> {
    of_this_machine().into_iter().rev().filter(|note| matches!(note.role, Role::Node(_))).map(|note| note.at)
}

/// Whether a node has used the folder.
pub fn has_node(dir: &Path) -> bool {
    names::FIRST_FILES.iter().any(|name| dir.join(name).exists())
}

/// Fails if no node has used the folder yet, and a node would take some of the user's files there for its own.
pub(crate) fn check_names(dir: &Path) -> Result<(), Error> {
    if has_node(dir) {
        return Ok(());
    }
    // If the folder cannot be read, the server itself says so when it opens it.
    let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
    // An empty folder has nothing to lose. It may be a disk that was mounted there for the node.
    let is_empty = |path: &Path| {
        fs::read_dir(path).is_ok_and(|inside| inside.flatten().all(|entry| entry.file_name() == "lost+found"))
    };
    let is_in_the_way = |entry: &fs::DirEntry| {
        entry.file_name().to_str().is_some_and(names::is_taken_over) && !is_empty(&entry.path())
    };
    let Some(taken) = entries.find(is_in_the_way) else {
        return Ok(());
    };
    Err(Error::InTheWay { dir: dir.to_owned(), entry: taken.path() })
}

/// Fails if the folder's node is a member of another cluster than that of `token`. This is known even if the folder has lost its token.
pub(crate) fn check_cluster(dir: &Path, token: &Token) -> Result<(), Error> {
    // If the folder cannot be read, the server itself says so when it opens it.
    let Ok(Some(member)) = folder::member(&World::real(), dir) else { return Ok(()) };
    if member.cluster_id[..] == token.cluster()[..] {
        return Ok(());
    }
    let advice = "give the right token or another --dir";
    Err(Error::OtherCluster { dir: dir.to_owned(), name: member.cluster_name, advice })
}

/// Describes a folder without a node, for messages.
fn emptiness(dir: &Path) -> &'static str {
    let mut entries = match fs::read_dir(dir) {
        Ok(entries) => entries.flatten(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return "is not there",
        Err(_) => return "is empty",
    };
    // A newly formatted disk has this folder.
    if entries.all(|entry| entry.file_name() == "lost+found") { "is empty" } else { "has no node in it" }
}

/// The latest note on a folder, whether it was written for the path `dir` or for another path that resolves to `at`.
fn latest_note(dir: &Path, at: &Path) -> Option<Note> {
    of_this_machine().into_iter().rfind(|note| note.folder == dir || note.at == at)
}

fn of_this_machine() -> Vec<Note> {
    let here = machine();
    let mut notes = notes::read();
    notes.retain(|note| note.machine.is_empty() || here.is_empty() || note.machine == here);
    notes
}

/// The mount point of the disk that the folder should be on, if that disk is not mounted.
fn missing(at: &Path) -> Option<PathBuf> {
    let [fstab, mounted] = MOUNT_TABLES.map(fs::read);
    // Without the list of mounts, a missing disk cannot be detected.
    let mounted = mounts::mounted(&mounted.ok()?);
    let mut wanted = mounts::wanted(&fstab.ok()?);
    // Mounted disks are not accessed: a file server may hang.
    wanted.retain(|at| !mounted.contains(at));
    let wanted: Vec<PathBuf> = wanted.iter().map(|at| resolved(at)).collect();
    mounts::missing(at, &wanted, &mounted).map(Path::to_owned)
}

/// Notes that a folder has a token and is to become a member soon.
pub fn note_token(dir: &Path, token: &Token) {
    note(dir, token.name(), &hex(token.cluster()), Role::Waiting);
}

/// Notes the folder of a node at every start, as soon as the cluster has admitted the node.
pub(crate) fn note_member(config: &Config, dir: &Path) {
    let (mut member, dir) = (config.member.subscribe(), dir.to_owned());
    tokio::spawn(async move {
        let Ok(member) = member.wait_for(Option::is_some).await.map(|member| member.clone()) else { return };
        let Some(Member { cluster_id, cluster_name, node_id, .. }) = member else { return };
        // Nothing waits for this, as the disk may hang.
        let write = move || note(&dir, &cluster_name, &hex(&cluster_id), Role::Node(node_id));
        tokio::task::spawn_blocking(write);
    });
}

/// Notes the folder of a queue server, once it has a cluster.
pub(crate) fn note_queue(config: &queue_server::Config) {
    let (mut serves, dir) = (config.serves.subscribe(), config.dir.clone());
    tokio::spawn(async move {
        let Ok(cluster) = serves.wait_for(Option::is_some).await.map(|cluster| cluster.clone()) else {
            return;
        };
        let Some((name, id)) = cluster else { return };
        tokio::task::spawn_blocking(move || note(&dir, &name, &hex(&id), Role::Queue));
    });
}

/// Notes the folder of `gossamer dev`, if it is on a disk that may be missing at the next start.
pub fn note_dev(dir: &Path) {
    let at = resolved(dir);
    if Fingerprint::of(&at).is_ok_and(|fingerprint| !fingerprint.is_on_root(&at)) {
        note(dir, "dev", "", Role::Waiting);
    }
}

fn note(dir: &Path, cluster: &str, cluster_id: &str, role: Role) {
    let at = resolved(dir);
    let Ok(fingerprint) = Fingerprint::of(&at) else { return };
    notes::write(&Note {
        folder: dir.to_owned(),
        at,
        machine: machine(),
        cluster: cluster.to_owned(),
        cluster_id: cluster_id.to_owned(),
        role,
        began: UNIX_EPOCH.elapsed().unwrap_or_default().as_secs(),
        fingerprint,
    });
}

/// An id that tells this machine from others with the same home folder; empty if it has none. It is a hash, because the
/// machine's id itself must not be disclosed.
fn machine() -> String {
    let id = fs::read_to_string("/etc/machine-id").unwrap_or_default();
    let id = id.trim();
    if id.len() < 32 {
        String::new()
    } else {
        hex(&blake3::derive_key("gossamer folders machine", id.as_bytes())[..8])
    }
}

/// Messages about nodes of this machine whose folders are locked or not mounted now, except for nodes that a later one has replaced. Empty if the
/// search takes longer than a few seconds.
pub fn unmounted() -> Vec<String> {
    run_with_timeout(MOUNT_CHECK_TIMEOUT, look_for_unmounted).unwrap_or_default()
}

/// Runs work that may block for ever on a thread of its own. Returns its result, or `None` after `time`.
fn run_with_timeout<T: Send + 'static>(
    time: Duration,
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let (tell, told) = mpsc::channel();
    thread::Builder::new().spawn(move || tell.send(work()).is_ok()).ok()?;
    told.recv_timeout(time).ok()
}

fn look_for_unmounted() -> Vec<String> {
    let notes = of_this_machine();
    let is_away = |(number, note): &(usize, &Note)| {
        let is_replaced = notes[number + 1..].iter().any(|later| later.cluster_id == note.cluster_id);
        matches!(note.role, Role::Node(_))
            && !is_replaced
            && (note.fingerprint.now(&note.at) == FolderChange::Unmounted
                || check_unlocked(&note.at).is_err())
    };
    let away = notes.iter().enumerate().filter(is_away);
    away.filter_map(|(_, note)| check_mounted(&note.folder).err())
        .map(|refused| refused.to_string())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Work that hangs is not waited for.
    #[test]
    fn in_time() {
        assert_eq!(run_with_timeout(Duration::from_secs(60), || 7), Some(7));
        assert_eq!(run_with_timeout(Duration::ZERO, || thread::sleep(Duration::from_secs(60))), None);
    }
}
