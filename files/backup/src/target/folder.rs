//! A target in a local or mounted folder. Only `create` makes its root, so nothing is written below a disk that is not mounted.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use gossamer_storage::extents::is_damage;

use super::{MAX_FILE_BYTES, PART_SUFFIX, Store};
use crate::format::{FOLDERS, Owner, PACKS};
use crate::{Damage, Error, Meter};

/// Packs lie below at most this many subfolders, whose names have at most this length.
const PACK_DEPTH: usize = 2;
const SUBFOLDER_BYTES: usize = 2;

pub(super) struct Folder {
    pub root: PathBuf,
    pub meter: Meter,
}

impl Store for Folder {
    fn create(&self) -> Result<(), Error> {
        make_folder(&self.root)?;
        FOLDERS.iter().try_for_each(|folder| make_folder(&self.root.join(folder)))
    }

    fn list(&self, folder: &str) -> Result<Vec<(String, u64)>, Error> {
        self.list_below(&self.root.join(folder), if folder == PACKS { PACK_DEPTH } else { 0 })
    }

    fn is_empty(&self) -> Result<bool, Error> {
        for entry in unless_missing(fs::read_dir(&self.root))?.into_iter().flatten() {
            // A new file system has this folder.
            if entry.map_err(cause)?.file_name() != "lost+found" {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn get(&self, file: &str, range: Option<Range<u64>>) -> Result<Bytes, Error> {
        let Range { start, end } = range.unwrap_or(0..MAX_FILE_BYTES);
        let read = || -> io::Result<Bytes> {
            let mut file = File::open(self.root.join(file))?;
            let length = file.metadata()?.len().min(end).saturating_sub(start);
            let mut content = Vec::with_capacity(length as usize);
            file.seek(SeekFrom::Start(start))?;
            file.take(length).read_to_end(&mut content)?;
            Ok(content.into())
        };
        read().map_err(|error| match error.kind() {
            ErrorKind::NotFound if file == Owner::FILE || self.is_mounted() => Damage::missing(file).into(),
            _ if is_damage(&error) && self.is_mounted() => Damage::new(file, error).into(),
            _ => cause(error),
        })
    }

    fn put(&self, file: &str, content: Bytes) -> Result<(), Error> {
        let (path, part) = (self.root.join(file), self.root.join(format!("{file}{PART_SUFFIX}")));
        // Subfolders are made as they are needed, and a copy of a target may lack its empty folders.
        if path.parent().is_some_and(|folder| !folder.exists()) && self.is_mounted() {
            file.match_indices('/').try_for_each(|(end, _)| make_folder(&self.root.join(&file[..end])))?;
        }
        let write = || {
            unless_missing(fs::remove_file(&part))?;
            let mut file = File::create_new(&part).map_err(cause)?;
            for step in content.chunks(self.meter.step_bytes()) {
                std::thread::sleep(self.meter.step(step.len())?);
                file.write_all(step).map_err(cause)?;
            }
            file.sync_all().map_err(cause)?;
            fs::rename(&part, &path).map_err(cause)?;
            sync_parent(&path)
        };
        // The first error matters more. The next run removes what is left.
        write().inspect_err(|_| drop(fs::remove_file(&part)))
    }

    /// The part file is the lock. exFAT has no hard links, and NFS no rename that refuses to replace.
    fn put_if_absent(&self, file: &str, content: Bytes) -> Result<(), Error> {
        let path = self.root.join(file);
        let part = self.root.join(format!("{file}{PART_SUFFIX}"));
        let mut opened = File::create_new(&part).map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => Error::Target(format!(
                "another job is being added there; if none is, remove the file {file}{PART_SUFFIX}"
            )),
            _ => cause(error),
        })?;
        let mut write = || -> io::Result<()> {
            if path.try_exists()? {
                return fs::remove_file(&part);
            }
            opened.write_all(&content)?;
            opened.sync_all()?;
            fs::rename(&part, &path)
        };
        write().map_err(cause).inspect_err(|_| drop(fs::remove_file(&part)))?;
        sync_parent(&path)
    }

    fn remove(&self, file: &str) -> Result<(), Error> {
        let path = self.root.join(file);
        unless_missing(fs::remove_file(&path))?.map_or(Ok(()), |()| sync_parent(&path))
    }

    fn absent(&self) -> Error {
        Error::Unmounted
    }
}

impl Folder {
    fn list_below(&self, folder: &Path, depth: usize) -> Result<Vec<(String, u64)>, Error> {
        let mut files = Vec::new();
        for entry in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
            let entry = entry.map_err(cause)?;
            self.meter.hear();
            let found = unless_missing(fs::metadata(entry.path()))?;
            let Some((name, found)) = entry.file_name().into_string().ok().zip(found) else { continue };
            if found.is_dir() && depth > 0 && name.len() <= SUBFOLDER_BYTES {
                let below = self.list_below(&entry.path(), depth - 1)?;
                files.extend(below.into_iter().map(|(path, length)| (format!("{name}/{path}"), length)));
            } else {
                files.push((name, found.len()));
            }
        }
        Ok(files)
    }

    fn is_mounted(&self) -> bool {
        [Owner::FILE, PACKS].iter().any(|name| self.root.join(name).exists())
    }
}

fn make_folder(path: &Path) -> Result<(), Error> {
    if path.is_dir() {
        return Ok(());
    }
    match fs::create_dir(path) {
        // Otherwise another thread was quicker.
        Err(error) if !path.is_dir() => Err(cause(error)),
        _ => sync_parent(path),
    }
}

fn sync_parent(path: &Path) -> Result<(), Error> {
    match File::open(path.parent().unwrap_or(path)).and_then(|folder| folder.sync_all()) {
        // Some network file systems cannot sync a folder.
        Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
        synced => synced.map_err(cause),
    }
}

fn unless_missing<T>(result: io::Result<T>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some).map_err(cause),
    }
}

fn cause(error: io::Error) -> Error {
    match error.kind() {
        ErrorKind::NotFound => Error::Unmounted,
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Error::Full,
        ErrorKind::ReadOnlyFilesystem => Error::ReadOnly,
        ErrorKind::PermissionDenied => Error::Forbidden,
        _ => Error::Target(error.to_string()),
    }
}
