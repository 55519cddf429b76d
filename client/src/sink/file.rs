//! Writes a file of the user's, which is complete or not there: the content goes to a temporary file beside it, which is then renamed.

use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::WRITE_BACK_BYTES;
use gossamer_world::network::BoxFuture;
use gossamer_world::{World, files, user_file};

use super::older::OlderCopy;
use super::part::{PartFile, lock, name_prefix};
use super::{Held, Sink};
use crate::Info;

/// Leaves the mode of a new file to the umask.
const ANY_MODE: u32 = 0o666;

/// Is called with a path, and with the file that is about to replace what is there. Blocks.
type Keeper = dyn Fn(&Path, &Info) -> io::Result<()> + Send + Sync;

/// How a complete file gets its name.
#[derive(Clone)]
pub(super) struct Finish {
    pub(super) sync: bool,
    pub(super) keeper: Option<Arc<Keeper>>,
}

/// Writes `PATH` by way of `.NAME.<hash of NAME>.part` in the same folder. Zeros become holes if the file system supports them. It is no
/// error if the file system does not keep the modification time or the executable bit. The file gets no more permissions than it has in the
/// store, nor than the file that it replaces. Chunks that are the same in that file are copied from there.
///
/// # Durability
/// - When [`Sink::finish`] has returned, the content has been fdatasync'ed (unless [`FileSink::without_sync`] was called) and has its
///   name. Whether the name survives a power failure is up to the file system. Until then `PATH` is unchanged.
/// - A sink that is dropped or killed before it has finished leaves a `.part` file if the file has more than 1 MiB. The next sink for the
///   same path continues with it, and checks its content chunk by chunk.
pub struct FileSink {
    world: World,
    path: PathBuf,
    /// Where an older version of the content may be.
    older_copy: PathBuf,
    finish: Finish,
    /// The bits for reading and writing that the file may have.
    mode: u32,
    part: Option<Arc<PartFile>>,
    /// Bytes written since write-back was last started.
    dirty: u64,
}

impl FileSink {
    /// A sink for `path`. Creates nothing yet.
    pub fn new(world: &World, path: &Path) -> io::Result<Self> {
        if path.file_name().is_none() {
            let why = "not the name of a file; give a path that ends in one";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
        }
        if fs::metadata(path).is_ok_and(|there| !there.is_file()) {
            let why = "it exists and is not a regular file; use another name, or `-` and redirect";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
        }
        Ok(FileSink {
            world: world.clone(),
            path: path.to_owned(),
            older_copy: path.to_owned(),
            finish: Finish { sync: true, keeper: None },
            mode: ANY_MODE,
            part: None,
            dirty: 0,
        })
    }

    /// Leaves it to the caller to make small files durable: for many files, one sync of all is much quicker. After a power failure before
    /// that sync, a file may be too short or missing. Has an effect only on Linux, see [`sync_disk`](super::sync_disk).
    pub fn without_sync(mut self) -> Self {
        self.finish.sync = cfg!(not(target_os = "linux"));
        self
    }

    /// Gives nobody more than `mode` does, also while the file is written.
    pub fn within_mode(mut self, mode: Option<u32>) -> Self {
        self.limit_mode(mode.unwrap_or(ANY_MODE));
        self
    }

    /// Takes unchanged chunks from this file instead of the one at the sink's own path. For a download that is moved into place later.
    pub fn with_older_copy(mut self, path: &Path) -> Self {
        path.clone_into(&mut self.older_copy);
        self
    }

    /// Calls `keeper` just before something is replaced, with its path and the new file. If that fails, it is not replaced.
    pub fn with_keeper(
        mut self,
        keeper: impl Fn(&Path, &Info) -> io::Result<()> + Send + Sync + 'static,
    ) -> Self {
        self.finish.keeper = Some(Arc::new(keeper));
        self
    }

    /// The path of the temporary file for `path`.
    pub fn part_of(path: &Path) -> PathBuf {
        let name = path.file_name().unwrap_or_default();
        let hash = Hash::of(name.as_encoded_bytes()).to_string();
        path.with_file_name(format!(".{}.{}.part", name_prefix(name), &hash[..16]))
    }

    /// Whether a file of this name is one of our temporary files.
    pub fn is_part(name: &OsStr) -> bool {
        let middle = |name: &str| {
            let name = name.strip_prefix('.')?.strip_suffix(".part")?;
            let (_, hash) = name.rsplit_once('.')?;
            Some(hash.len() == 16 && hash.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f')))
        };
        name.to_str().and_then(middle).unwrap_or(false)
    }

    /// Removes a temporary file, unless another process is writing it. Also removes a hidden folder of such a name if it has only empty
    /// files in it: such folders remain from tests of file names.
    pub fn remove_part(path: &Path) {
        let is_folder = fs::symlink_metadata(path).is_ok_and(|there| there.is_dir());
        let removed = if is_folder {
            remove_probe_folder(path)
        } else {
            lock(path, 0o600).and_then(|locked| match locked {
                Some(_) => fs::remove_file(path),
                None => Ok(()),
            })
        };
        if let Err(error) = removed {
            tracing::warn!(path = %path.display(), %error, "what looks unfinished could not be removed");
        }
    }

    /// Writes a small file. Blocks.
    pub fn write_at_once(mut self, info: &Info, content: &[u8]) -> io::Result<()> {
        let before = self.part.take();
        let written =
            write_at_once(&self.world, (&self.path, self.mode), before, info, content, &self.finish);
        written.map_err(|error| self.explain(error))
    }

    /// The temporary file that [`Sink::begin`] has made.
    fn part(&self) -> io::Result<Arc<PartFile>> {
        self.part.clone().ok_or_else(|| io::Error::other("nothing was begun"))
    }

    /// Adds the path to an error. If the disk is full, also says what to do, and does not keep the temporary file.
    fn explain(&self, error: io::Error) -> io::Error {
        let path = self.path.display();
        let full = files::is_full(&error);
        if let (true, Some(part)) = (full, &self.part) {
            part.forget();
        }
        let next = match full {
            true => "; free some space or choose another disk (nothing was left behind)",
            false if user_file::is_busy(&error) => "; is it open in another program?",
            false => "",
        };
        io::Error::new(error.kind(), format!("cannot write {path}: {error}{next}"))
    }
}

/// Removes a folder of empty files, unless a process that uses it has locked it. A folder with anything else in it belongs to the user,
/// whatever its name.
fn remove_probe_folder(folder: &Path) -> io::Result<()> {
    let Ok(_lock) = user_file::try_lock_folder(folder) else { return Ok(()) };
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let metadata = entry.metadata()?;
        if !metadata.is_file() || metadata.len() > 0 {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        files.push(entry.path());
    }
    files.iter().try_for_each(fs::remove_file)?;
    fs::remove_dir(folder)
}

/// Writes a small file with as few system calls as possible, because each one counts for thousands of files. If neither `target` nor a
/// temporary file from an earlier attempt exists, the file has no name until it is complete.
fn write_at_once(
    world: &World,
    (target, mode): (&Path, u32),
    before: Option<Arc<PartFile>>,
    info: &Info,
    content: &[u8],
    finish: &Finish,
) -> io::Result<()> {
    let is_new = before.is_none()
        && [target, &FileSink::part_of(target)].iter().all(|path| fs::symlink_metadata(path).is_err());
    // Not all file systems support files without a name. Any other error will occur again below.
    if is_new && write_nameless(target, mode, info, content, finish.sync).is_ok() {
        return Ok(());
    }
    let mut part = PartFile::open_after(world, target, mode, before)?;
    part.expect(info.size)?;
    part.write(content, 0)?;
    part.finish(target, info, finish)
}

/// Writes a file without a name, which vanishes with this process, and then links it under a name that must be free.
#[cfg(target_os = "linux")]
fn write_nameless(target: &Path, mode: u32, info: &Info, content: &[u8], sync: bool) -> io::Result<()> {
    use std::os::fd::AsRawFd;

    use rustix::fs::{AtFlags, CWD, Mode, OFlags};

    use super::holes::{self, Run};

    let folder =
        target.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."));
    let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
    let file = fs::File::from(rustix::fs::open(folder, flags, Mode::from_raw_mode(mode))?);
    let mut end = 0;
    for run in holes::runs(content, 0) {
        if let Run::Data(range) = run {
            end = range.end;
            user_file::write_all_at(&file, &content[range.clone()], range.start as u64)?;
        }
    }
    if end < content.len() {
        file.set_len(content.len() as u64)?;
    }
    if sync {
        file.sync_data()?;
    }
    if info.is_executable() {
        user_file::set_executable(&file, true)?;
    }
    info.modified().give(&file)?;
    let itself = format!("/proc/self/fd/{}", file.as_raw_fd());
    Ok(rustix::fs::linkat(CWD, itself, CWD, target, AtFlags::SYMLINK_FOLLOW)?)
}

#[cfg(not(target_os = "linux"))]
fn write_nameless(_: &Path, _: u32, _: &Info, _: &[u8], _: bool) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

impl Sink for FileSink {
    fn is_positioned(&self) -> bool {
        true
    }

    fn limit_mode(&mut self, mode: u32) {
        // The owner can always read it.
        self.mode &= mode | 0o400;
    }

    fn begin(&mut self, size: u64) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async move {
            let (world, path, before) = (self.world.clone(), self.path.clone(), self.part.take());
            let mode = self.mode;
            let begin = move || {
                let mut part = PartFile::open_after(&world, &path, mode, before)?;
                part.expect(size)?;
                Ok(Arc::new(part))
            };
            let part = self.world.blocking.run(begin).await.map_err(|error| self.explain(error))?;
            self.part = Some(part);
            Ok(())
        })
    }

    fn write(&mut self, offset: u64, piece: Bytes) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async move {
            let part = self.part()?;
            self.dirty += piece.len() as u64;
            let write_back = self.dirty >= WRITE_BACK_BYTES;
            if write_back {
                self.dirty = 0;
            }
            let write = move || {
                part.write(&piece, offset)?;
                if write_back {
                    part.start_write_back();
                }
                Ok(())
            };
            self.world.blocking.run(write).await.map_err(|error| self.explain(error))
        })
    }

    fn finish(&mut self, info: &Info) -> BoxFuture<'_, io::Result<()>> {
        let info = info.clone();
        Box::pin(async move {
            let (path, part, how) = (self.path.clone(), self.part()?, self.finish.clone());
            let finish = move || part.finish(&path, &info, &how);
            self.world.blocking.run(finish).await.map_err(|error| self.explain(error))?;
            self.part = None;
            Ok(())
        })
    }

    /// Makes one blocking call instead of three: for a small file, such calls take longer than the work in them.
    fn whole<'a>(&'a mut self, info: &'a Info, content: Bytes) -> BoxFuture<'a, io::Result<()>> {
        let (world, path, before, finish) =
            (self.world.clone(), self.path.clone(), self.part.take(), self.finish.clone());
        let (info, mode) = (info.clone(), self.mode);
        Box::pin(async move {
            let write = move || write_at_once(&world, (&path, mode), before, &info, &content, &finish);
            self.world.blocking.run(write).await.map_err(|error| self.explain(error))
        })
    }

    fn held(&self) -> Option<Arc<dyn Held>> {
        let part = self.part.clone().filter(|part| part.resumed())?;
        Some(part)
    }

    /// The sink keeps no handle, because Windows could then not replace the file.
    fn older_copy(&self) -> Option<Arc<dyn Held>> {
        Some(Arc::new(OlderCopy::new(&self.older_copy)))
    }
}
