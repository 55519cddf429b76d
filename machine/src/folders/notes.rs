//! The file that has the notes on data folders. It is outside all of them, so that it is there when their disks are
//! not.
//!
//! It has a line for each folder, the latest start last. It is replaced as a whole, by one process at a time. A file
//! that is damaged, or cannot be read or written, counts as an empty one.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use gossamer_world::small_file::{self, Access, Durability};
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::fingerprint::resolved;
use super::note::Note;

/// The environment variable that names the file.
const NOTES_FILE_VARIABLE: &str = "GOSSAMER_KNOWN";
/// The notes file of the service and of root, if the Debian package is installed. Every user may read it.
const SERVICE_NOTES_FILE: &str = "/var/lib/gossamer-known/folders";
/// The notes file of root without the Debian package. Every user may read it.
const ROOT_NOTES_FILE: &str = "/etc/gossamer/folders";
/// The notes file of any other user, relative to the home folder.
const USER_NOTES_FILE: &str = ".local/state/gossamer/folders";
/// How many folders are noted at most: far more than a machine has disks. Beyond that, folders whose parent no longer exists are dropped
/// first.
const FOLDERS_MAX: usize = 200;
/// Bytes of the longest file that is read: room for [`FOLDERS_MAX`] folders with the longest paths.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// Longest wait for the lock. A process holds it while the disk syncs a small file, and one that hangs must not keep a server from
/// starting.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const FILE_HEADER: &str = "# The data folders on this machine: `gossamer up` asks for the disk of one that is empty all of a sudden.\n";

/// The files with notes, in the order in which writing is tried.
fn files() -> Vec<PathBuf> {
    if let Some(file) = std::env::var_os(NOTES_FILE_VARIABLE).filter(|file| !file.is_empty()) {
        return std::path::absolute(file).into_iter().collect();
    }
    let home = std::env::var_os("HOME").map(PathBuf::from).filter(|home| home.is_absolute());
    let mut files: Vec<PathBuf> = home.map(|home| home.join(USER_NOTES_FILE)).into_iter().collect();
    // Everybody reads the machine's files, so that nodes started as root or by systemd are known to other users too.
    let at = if rustix::process::geteuid().is_root() { 0 } else { files.len() };
    files.insert(at, PathBuf::from(ROOT_NOTES_FILE));
    if Path::new(SERVICE_NOTES_FILE).parent().is_some_and(Path::exists) {
        files.insert(at, PathBuf::from(SERVICE_NOTES_FILE));
    }
    files
}

/// All notes on this machine, in the order of the starts.
pub(super) fn read() -> Vec<Note> {
    let mut notes: Vec<Note> = files().iter().flat_map(|file| lines(file)).map(|(_, note)| note).collect();
    notes.sort_by_key(|note| note.began);
    notes
}

/// Notes a folder in the first file that can be written.
pub(super) fn write(note: &Note) {
    let mut failed = None;
    for file in files() {
        match replace(&file, note) {
            Ok(()) => return,
            Err(error) => _ = failed.get_or_insert((file, error)),
        }
    }
    if let Some((file, error)) = failed {
        tracing::info!(%error, file = %file.display(), "the folder is not noted: a disk that is not mounted may go unnoticed");
    }
}

fn lines(file: &Path) -> Vec<(String, Note)> {
    let read = || {
        let mut bytes = Vec::new();
        // Only a regular file is read: a pipe could block.
        if fs::metadata(file)?.is_file() {
            File::open(file)?.take(FILE_BYTES_MAX).read_to_end(&mut bytes)?;
        }
        io::Result::Ok(bytes)
    };
    let bytes = read().unwrap_or_default();
    let line = |line: &[u8]| {
        let line = std::str::from_utf8(line).ok()?;
        Some((line.to_owned(), Note::parse(line)?))
    };
    bytes.split(|byte| *byte == b'\n').filter_map(line).collect()
}

fn replace(file: &Path, note: &Note) -> io::Result<()> {
    let is_for_all = [SERVICE_NOTES_FILE, ROOT_NOTES_FILE].iter().any(|of_all| file == Path::new(of_all));
    // If the file is a symbolic link, it stays one.
    let file = &resolved(file);
    let folder = file.parent().ok_or(io::ErrorKind::InvalidInput)?;
    if file.starts_with(&note.at) {
        return Err(io::Error::other("it would be in the data folder itself"));
    }
    if fs::metadata(file).is_ok_and(|metadata| !metadata.is_file()) {
        return Err(io::Error::other("this is not a file"));
    }
    if !folder.exists() {
        fs::create_dir_all(folder)?;
        if is_for_all {
            fs::set_permissions(folder, fs::Permissions::from_mode(0o755))?;
        }
    }
    // The lock is on the folder, as the file itself is replaced each time.
    let lock = File::open(folder)?;
    let began = Instant::now();
    // Some file systems have no locks.
    while flock(&lock, FlockOperation::NonBlockingLockExclusive) == Err(Errno::WOULDBLOCK)
        && began.elapsed() < LOCK_TIMEOUT
    {
        std::thread::sleep(Duration::from_millis(5));
    }
    let mut lines = lines(file);
    lines.retain(|(_, other)| other.folder != note.folder || other.machine != note.machine);
    forget(&mut lines, FOLDERS_MAX - 1);
    let text: String = lines.iter().map(|(line, _)| format!("{line}\n")).collect();
    let content = format!("{FILE_HEADER}{text}{}\n", note.line());
    let access = if is_for_all { Access::Mode(fs::Permissions::from_mode(0o644)) } else { Access::Owner };
    small_file::replace_private(file, content.as_bytes(), access, Durability::OldOrNew)
}

/// Keeps at most `most` lines. Folders whose parent no longer exists, such as those of tests, are dropped first, then the oldest.
fn forget(lines: &mut Vec<(String, Note)>, most: usize) {
    let mut too_many = lines.len().saturating_sub(most);
    let is_gone = |note: &Note| note.at.parent().is_some_and(|above| !above.exists());
    lines.retain(|(_, note)| {
        let goes = too_many > 0 && is_gone(note);
        too_many -= usize::from(goes);
        !goes
    });
    lines.drain(..too_many);
}

#[cfg(test)]
mod tests {
    use super::super::fingerprint::{Directory, Fingerprint};
    use super::*;

    fn note(folder: &Path) -> Note {
        let directories = vec![Directory { inode: Some(1), born: None }];
        let fingerprint = Fingerprint { directories, ..Fingerprint::default() };
        Note {
            folder: folder.to_owned(),
            at: folder.to_owned(),
            cluster: "lab".to_owned(),
            fingerprint,
            ..Note::default()
        }
    }

    /// When many servers start at once, each folder is noted once, even if the file has damaged lines, and no other
    /// file is left behind.
    #[test]
    fn side_by_side() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("known");
        fs::write(&file, b"\xff\xfe\0 nonsense\n/half at=/ha").unwrap();
        std::thread::scope(|scope| {
            for number in 0..24 {
                let (file, note) = (&file, note(&PathBuf::from(format!("/{}", number % 12))));
                scope.spawn(move || replace(file, &note).unwrap());
            }
        });
        let mut folders: Vec<PathBuf> = lines(&file).into_iter().map(|(_, note)| note.folder).collect();
        folders.sort();
        folders.dedup();
        assert_eq!((folders.len(), lines(&file).len()), (12, 12));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
        assert!(fs::read_to_string(&file).unwrap().starts_with(FILE_HEADER));
    }

    /// The file does not outgrow its limit. Folders that are gone for good are dropped before an older one whose disk
    /// is only not mounted.
    #[test]
    fn bounded() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("known");
        replace(&file, &note(&dir.path().join("mount-point"))).unwrap();
        for number in 0..FOLDERS_MAX + 20 {
            replace(&file, &note(&dir.path().join(format!("gone-{number}/data")))).unwrap();
        }
        let lines = lines(&file);
        assert_eq!(lines.len(), FOLDERS_MAX);
        assert!(lines[0].1.folder.ends_with("mount-point") && lines[1].1.folder.ends_with("gone-21/data"));
    }

    /// The file is never written in the data folder itself, and never replaces a device.
    #[test]
    fn not_there() {
        let dir = tempfile::tempdir().unwrap();
        let inside = dir.path().join("state/known");
        assert!(replace(&inside, &note(dir.path())).is_err() && !inside.exists());
        assert!(replace(Path::new("/dev/null"), &note(dir.path())).is_err());
        assert!(!fs::metadata("/dev/null").unwrap().is_file());
    }
}
