//! Writes and reads a dropped file in its spool, and stores it when it is flushed or closed. All of that has the turn of its node.

use std::io;
use std::ops::Range;

use gossamer_client::Bytes;
use rustix::io::{Errno, Result};

use super::spool::Spool;
use super::upload::Upload;
use super::{MAX_SPOOLED_BYTES, list_files, make_room};
use crate::content::attributes::{Attributes, Update};
use crate::content::draft::PERMISSION_BITS;
use crate::content::open::HandleId;
use crate::content::room::SpaceMonitor;
use crate::content::write::Position;
use crate::node::{NodeId, now};
use crate::refusal::refuse;
use crate::state::FileSystem;

/// The place of a process's start time among the fields of `/proc/PID/stat` that follow its name.
const START_TIME_FIELD: usize = 19;

/// Who has written a file. Samba has a process for each client.
#[derive(PartialEq, Eq)]
pub(super) enum Author {
    /// The start time tells it from a later one with its number.
    Process { number: u32, started: u64 },
    /// Several processes, or one that `/proc` does not show.
    Unknown,
}

impl Author {
    fn identify(number: u32) -> Author {
        let stat = std::fs::read_to_string(format!("/proc/{number}/stat")).unwrap_or_default();
        let field = stat.rsplit_once(')').and_then(|(_, it)| it.split_whitespace().nth(START_TIME_FIELD));
        let started = field.and_then(|field| field.parse().ok());
        started.map_or(Author::Unknown, |started| Author::Process { number, started })
    }
}

#[derive(Clone, Copy)]
pub(crate) struct DropContent<'a> {
    pub(crate) fs: &'a FileSystem,
    pub(crate) id: NodeId,
}

impl<'a> DropContent<'a> {
    pub(crate) async fn write(self, handle: HandleId, position: Position, data: Bytes) -> Result<()> {
        let _turn = self.fs.turn(self.id).await?;
        self.write_spool(handle, position, data).await.inspect_err(|errno| self.note_failure(*errno))
    }

    async fn write_spool(self, handle: HandleId, position: Position, data: Bytes) -> Result<()> {
        let size = self.read_size()?;
        let offset = if let Position::At(offset) = position { offset } else { size };
        let end = size.max(offset.saturating_add(data.len() as u64));
        let spool = self.begin_change(end).await?;
        let author = self.identify_opener(handle)?;
        {
            let mut state = self.fs.state();
            let file = state.drops.use_file(self.id)?;
            let is_only_author = std::mem::replace(&mut file.is_blank, false) || file.author == author;
            file.author = if is_only_author { author } else { Author::Unknown };
        }
        spool.write(offset, data).await.map_err(|error| self.refuse_spool(&error))?;
        self.note_size(end)
    }

    pub(crate) async fn read(self, handle: HandleId, range: Range<u64>) -> Result<Bytes> {
        let _turn = self.fs.turn(self.id).await?;
        let size = self.read_size()?;
        let reader = self.identify_opener(handle)?;
        let (spool, is_own) = {
            let mut state = self.fs.state();
            let is_shown = list_files(&state).any(|(id, _)| id == self.id);
            let file = state.drops.use_file(self.id)?;
            let is_author = reader != Author::Unknown && file.author == reader;
            (file.spool.clone(), is_shown && (file.is_blank || is_author))
        };
        if !is_own {
            let why = "in a drop folder, only the connection that has written a file can read it";
            return Err(refuse(&self.fs.path_of(self.id), why, Errno::ACCESS));
        }
        spool.read(range.start..range.end.min(size)).await.map_err(|error| self.refuse_spool(&error))
    }

    /// Makes the file at least this long.
    pub(crate) async fn extend(self, size: u64) -> Result<()> {
        let _turn = self.fs.turn(self.id).await?;
        if size > self.read_size()? { self.resize(size).await } else { Ok(()) }
    }

    pub(crate) async fn update(self, update: Update) -> Result<Attributes> {
        let _turn = self.fs.turn(self.id).await?;
        if let Some(size) = update.size {
            self.resize(size).await?;
        }
        let path = self.fs.path_of(self.id);
        let mut state = self.fs.state();
        if let Some(xattr) = update.xattr {
            let xattrs = &mut state.drops.use_file(self.id)?.xattrs;
            xattr.check_among(xattrs.clone(), &path)?;
            match xattr.value {
                Some(value) => xattrs.insert(xattr.name, value),
                None => xattrs.remove(&xattr.name),
            };
        }
        let metadata = &mut state.node(self.id)?.entry.metadata;
        metadata.modified = update.modified.unwrap_or(metadata.modified);
        if let Some(permissions) = update.permissions {
            metadata.mode = (metadata.mode & !PERMISSION_BITS) | permissions;
        }
        self.fs.attributes(&state, self.id)
    }

    /// Stores what has changed. If that fails and nobody can try again, the file loses its name, so that it does not look delivered.
    pub(crate) async fn flush(self) -> Result<()> {
        let _turn = self.fs.turn(self.id).await?;
        let failure = self.fs.state().drops.files.get(&self.id).and_then(|file| file.failure);
        if let Some(errno) = failure {
            return self.discard().await.and(Err(errno));
        }
        let former = match self.fs.state().drops.files.get(&self.id) {
            Some(file) if file.is_changed && !file.is_removed => file.uploaded.clone(),
            _ => return Ok(()),
        };
        let path = self.fs.path_of(self.id);
        let upload = self.prepare_upload()?;
        let stored = upload.store(&path, former).await;
        let mut state = self.fs.state();
        let is_closed = state.node(self.id)?.writers == 0;
        if let Ok(file) = state.drops.use_file(self.id) {
            match &stored {
                Ok(uploaded) => {
                    file.uploaded = Some(uploaded.clone());
                    file.is_changed = false;
                }
                Err(_) => file.is_removed = is_closed,
            }
        }
        stored.map(drop)
    }

    /// Removes what was stored of an incomplete file. It keeps its name while it is open.
    async fn discard(self) -> Result<()> {
        let uploaded = {
            let mut state = self.fs.state();
            let is_closed = state.node(self.id)?.writers == 0;
            let file = state.drops.use_file(self.id)?;
            file.is_removed |= is_closed;
            file.uploaded.clone()
        };
        let Some(uploaded) = uploaded else { return Ok(()) };
        uploaded.remove(self.fs).await?;
        self.fs.state().drops.use_file(self.id)?.uploaded = None;
        Ok(())
    }

    fn note_failure(self, errno: Errno) {
        let mut state = self.fs.state();
        if let Ok(file) = state.drops.use_file(self.id) {
            file.failure = Some(errno);
        }
    }

    fn check_complete(self) -> Result<()> {
        let failure = self.fs.state().drops.use_file(self.id)?.failure;
        failure.map_or(Ok(()), Err)
    }

    pub(super) fn prepare_upload(self) -> Result<Upload<'a>> {
        self.check_complete()?;
        let size = self.read_size()?;
        let spool = self.fs.state().drops.use_file(self.id)?.spool.clone();
        Ok(Upload { fs: self.fs, spool, size })
    }

    /// A device that always uses one name empties its last scan to write the next. So what is written from then on is another file.
    async fn resize(self, size: u64) -> Result<()> {
        let former = self.read_size()?;
        if size == former {
            return Ok(());
        }
        let begun = self.begin_change(size).await;
        // Windows sets the size before it writes, and gives up if that fails.
        if let Err(errno) = &begun
            && size > former
        {
            self.note_failure(*errno);
        }
        let spool = begun?;
        spool.resize(size).await.map_err(|error| self.refuse_spool(&error))?;
        if size == 0 {
            let mut state = self.fs.state();
            let file = state.drops.use_file(self.id)?;
            file.uploaded.take_if(|uploaded| uploaded.size > 0);
            file.is_blank = true;
        }
        self.note_size(size)
    }

    /// Fails unless the file may be changed, and is likely to fit with this size.
    async fn begin_change(self, size: u64) -> Result<Spool> {
        self.check_complete()?;
        let path = self.fs.path_of(self.id);
        let growth = size.saturating_sub(self.read_size()?);
        let room = if growth > 0 { Some(SpaceMonitor(self.fs).read(self.id).await?.space) } else { None };
        let mut state = self.fs.state();
        state.admit(self.id)?;
        let stored = state.drops.use_file(self.id)?.uploaded.as_ref().map_or(0, |uploaded| uploaded.size);
        if room.is_some_and(|room| room.total_bytes > 0 && size.saturating_sub(stored) > room.free_bytes) {
            return Err(refuse(&path, "it would exceed the quota, or the room on the disks", Errno::NOSPC));
        }
        if !make_room(&mut state, 0, growth) {
            let why = format!("the open files in drop folders may have {} GiB", MAX_SPOOLED_BYTES >> 30);
            return Err(refuse(&path, why, Errno::FBIG));
        }
        let file = state.drops.use_file(self.id)?;
        file.is_changed = true;
        Ok(file.spool.clone())
    }

    fn read_size(self) -> Result<u64> {
        self.fs.with_node(self.id, |node| node.entry.size)
    }

    fn note_size(self, size: u64) -> Result<()> {
        self.fs.with_node(self.id, |node| {
            node.entry.size = size;
            node.entry.metadata.modified = now();
        })
    }

    fn identify_opener(self, handle: HandleId) -> Result<Author> {
        let opener = self.fs.state().handles.get(&handle).ok_or(Errno::BADF)?.opener;
        Ok(Author::identify(opener))
    }

    fn refuse_spool(self, error: &io::Error) -> Errno {
        refuse_spool(&self.fs.path_of(self.id), error)
    }
}

pub(super) fn refuse_spool(path: &str, error: &io::Error) -> Errno {
    let errno = if error.kind() == io::ErrorKind::StorageFull { Errno::NOSPC } else { Errno::IO };
    refuse(path, format_args!("its copy in {} has failed: {error}", std::env::temp_dir().display()), errno)
}
