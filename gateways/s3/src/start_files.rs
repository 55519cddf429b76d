//! The files that a server in MinIO mode has read at its start. Only the first machine stores their values in the cluster, so
//! restarting another one does not put a change into effect.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Files with variables or secrets, as they were at the start.
#[derive(Clone, Default)]
pub struct StartFiles(Vec<StartFile>);

/// A missing file has neither a time nor a hash.
#[derive(Clone)]
struct StartFile {
    path: PathBuf,
    modified: Option<SystemTime>,
    hash: Option<blake3::Hash>,
}

impl StartFiles {
    /// Notes a file, which may be missing. Blocks.
    pub fn add(&mut self, path: &Path) {
        self.0.push(StartFile::read(path));
    }

    /// One that has changed since. The time is compared first, because the server may no longer be allowed to read the file. Blocks.
    pub(crate) fn find_changed(&self) -> Option<PathBuf> {
        let has_changed = |former: &&StartFile| {
            let now = StartFile::read(&former.path);
            now.modified != former.modified && now.hash != former.hash
        };
        self.0.iter().find(has_changed).map(|file| file.path.clone())
    }
}

impl StartFile {
    fn read(path: &Path) -> StartFile {
        // What is read from a pipe would be lost to the reader of the variables.
        let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file);
        let content = metadata.as_ref().and_then(|_| fs::read(path).ok());
        StartFile {
            path: path.to_owned(),
            modified: metadata.and_then(|metadata| metadata.modified().ok()),
            hash: content.map(|content| blake3::hash(&content)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_other_content_is_a_change() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("config.env");
        let write = |content: &str, seconds| {
            fs::write(&path, content).unwrap();
            let time = SystemTime::UNIX_EPOCH + std::time::Duration::from_secs(seconds);
            fs::File::open(&path).unwrap().set_modified(time).unwrap();
        };
        let mut missing = StartFiles::default();
        missing.add(&path);
        write("old", 1);
        let mut files = StartFiles::default();
        files.add(&path);
        write("old", 2);
        assert_eq!((files.find_changed(), missing.find_changed()), (None, Some(path.clone())));
        write("new", 3);
        assert_eq!(files.find_changed(), Some(path));
    }
}
