//! The base: what both sides had when they last agreed, in a redb database.
//!
//! # Invariants
//! - A commit is durable and atomic. The rows and the header that says to which store and folder they belong change together.
//! - Nothing is written unless something has changed.
//!
//! # What it does not guarantee
//! - That it is up to date. After a kill it lacks the last batches, whose names then differ from it on both sides.

mod columns;
mod repositories;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::time::UNIX_EPOCH;

use redb::{
    Builder, Database, DatabaseError, Key, ReadOnlyTable, ReadableDatabase, ReadableTable, StorageBackend,
    TableDefinition, TableError, Value,
};

use self::columns::{BIRTH, FORMAT, HEADER, MARKS, ROWS, TRASH};
pub(crate) use self::repositories::Notes;
use crate::plan::{Agreed, Mark, MarkChange};
use crate::{Identity, Marker, Name, Stamp};

/// The rows are read once and then kept in memory, so the cache only has to serve a commit.
const CACHE_BYTES: usize = 2 << 20;
/// Rises with any change of the columns.
const CURRENT_FORMAT: u32 = 1;

/// The saved state of a pair. Only one process can have it open.
pub struct Base {
    database: Database,
    /// When its file was created, if the disk tells. Unlike the number of an inode, no copy can have the same.
    birth_ns: Option<u128>,
}

/// To what the rows belong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    /// With the highest index that was seen.
    pub(crate) store: Identity,
    pub(crate) marker: Marker,
    pub(crate) is_held_here: bool,
    pub(crate) is_held_there: bool,
}

/// Why the base cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum BaseError {
    /// Another process has it open.
    #[error("another `gossamer pair` is running in this folder")]
    Locked,
    /// Its content makes no sense. It can be removed: the next run then joins the sides.
    #[error("the state of the pair is damaged: {0}")]
    Damaged(String),
    /// A later release has written it.
    #[error("the state of the pair was written by a newer gossamer")]
    Newer,
    /// The disk has failed.
    #[error("the state of the pair cannot be read or written: {0}")]
    Failed(String),
}

impl BaseError {
    fn of(error: impl Into<redb::Error>) -> BaseError {
        let is_nonsense = |error: &io::Error| {
            matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof)
        };
        match error.into() {
            redb::Error::DatabaseAlreadyOpen => BaseError::Locked,
            redb::Error::Io(error) if is_nonsense(&error) => BaseError::Damaged(error.to_string()),
            error @ (redb::Error::Corrupted(_) | redb::Error::TableTypeMismatch(_)) => {
                BaseError::Damaged(error.to_string())
            }
            error => BaseError::Failed(error.to_string()),
        }
    }
}

impl Base {
    /// Opens the base in this file, or begins an empty one.
    pub fn open(file: &Path) -> Result<Base, BaseError> {
        let base = Base::open_with(|builder| builder.create(file))?;
        let birth = file.metadata().and_then(|metadata| metadata.created()).ok();
        let birth = birth.and_then(|birth| birth.duration_since(UNIX_EPOCH).ok());
        Ok(Base { birth_ns: birth.map(|birth| birth.as_nanos()), ..base })
    }

    /// Opens the base on any storage, or begins an empty one.
    pub fn with_backend(backend: impl StorageBackend) -> Result<Base, BaseError> {
        Base::open_with(|builder| builder.create_with_backend(backend))
    }

    /// An empty base that is not saved, for the dry run of a new pair.
    pub fn in_memory() -> Result<Base, BaseError> {
        Base::with_backend(redb::backends::InMemoryBackend::new())
    }

    fn open_with(
        create: impl FnOnce(&Builder) -> Result<Database, DatabaseError>,
    ) -> Result<Base, BaseError> {
        let mut builder = Builder::new();
        // A row that a disk has changed could make an edit look old.
        builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true);
        let base = Base { database: create(&builder).map_err(BaseError::of)?, birth_ns: None };
        let Some(table) = base.read_table(FORMAT)? else { return Ok(base) };
        let format = table.get(()).map_err(BaseError::of)?.map(|format| format.value());
        if format > Some(CURRENT_FORMAT) { Err(BaseError::Newer) } else { Ok(base) }
    }

    fn read_table<K: Key + 'static, V: Value + 'static>(
        &self,
        table: TableDefinition<K, V>,
    ) -> Result<Option<ReadOnlyTable<K, V>>, BaseError> {
        match self.database.begin_read().map_err(BaseError::of)?.open_table(table) {
            Err(TableError::TableDoesNotExist(_)) => Ok(None),
            opened => opened.map(Some).map_err(BaseError::of),
        }
    }

    /// `None` before the first commit.
    pub(crate) fn read_header(&self) -> Result<Option<Header>, BaseError> {
        let Some(table) = self.read_table(HEADER)? else { return Ok(None) };
        let header = table.get(()).map_err(BaseError::of)?;
        Ok(header.map(|header| columns::read_header(header.value())))
    }

    pub(crate) fn read_rows(&self, mut take: impl FnMut(Name, Agreed)) -> Result<(), BaseError> {
        let Some(table) = self.read_table(ROWS)? else { return Ok(()) };
        for entry in table.iter().map_err(BaseError::of)? {
            let (name, row) = entry.map_err(BaseError::of)?;
            let name = read_name(name.value())?;
            let agreed = columns::read_row(&name, row.value());
            take(name, agreed);
        }
        Ok(())
    }

    /// Whether the last commit was made in another file.
    pub(crate) fn is_copy(&self) -> Result<bool, BaseError> {
        let (Some(birth_ns), Some(table)) = (self.birth_ns, self.read_table(BIRTH)?) else {
            return Ok(false);
        };
        Ok(table.get(()).map_err(BaseError::of)?.is_some_and(|saved| saved.value() != birth_ns))
    }

    pub(crate) fn read_marks(&self, mut take: impl FnMut(Mark, Name, u64)) -> Result<(), BaseError> {
        let Some(table) = self.read_table(MARKS)? else { return Ok(()) };
        for entry in table.iter().map_err(BaseError::of)? {
            let (key, value) = entry.map_err(BaseError::of)?;
            let (kind, name) = key.value();
            if let Some(mark) = Mark::ALL.into_iter().find(|mark| *mark as u8 == kind) {
                take(mark, read_name(name)?, value.value());
            }
        }
        Ok(())
    }

    /// The files in the trash, each with the stamp under which its content was checked.
    pub(crate) fn read_trash(&self) -> Result<BTreeMap<Name, Stamp>, BaseError> {
        let mut stamps = BTreeMap::new();
        let Some(table) = self.read_table(TRASH)? else { return Ok(stamps) };
        for entry in table.iter().map_err(BaseError::of)? {
            let (name, stamp) = entry.map_err(BaseError::of)?;
            stamps.insert(read_name(name.value())?, columns::read_stamp(stamp.value()));
        }
        Ok(stamps)
    }

    /// Saves changes. `None` removes a row.
    pub(crate) fn commit(
        &self,
        header: &Header,
        rows: impl Iterator<Item = (Name, Option<Agreed>)>,
        trash: impl Iterator<Item = (Name, Option<Stamp>)>,
        marks: Vec<MarkChange>,
    ) -> Result<(), BaseError> {
        let write = || -> Result<(), redb::Error> {
            let transaction = self.database.begin_write()?;
            transaction.open_table(FORMAT)?.insert((), CURRENT_FORMAT)?;
            transaction.open_table(HEADER)?.insert((), columns::write_header(header))?;
            let mut table = transaction.open_table(ROWS)?;
            for (name, agreed) in rows {
                match agreed {
                    Some(agreed) => drop(table.insert(name.as_str(), columns::write_row(agreed))?),
                    None => drop(table.remove(name.as_str())?),
                }
            }
            drop(table);
            let mut table = transaction.open_table(TRASH)?;
            for (name, stamp) in trash {
                match stamp {
                    Some(stamp) => drop(table.insert(name.as_str(), columns::write_stamp(stamp))?),
                    None => drop(table.remove(name.as_str())?),
                }
            }
            drop(table);
            if !marks.is_empty() {
                let mut table = transaction.open_table(MARKS)?;
                for (mark, name, value) in marks {
                    match value {
                        Some(value) => drop(table.insert((mark as u8, name.as_str()), value)?),
                        None => drop(table.remove((mark as u8, name.as_str()))?),
                    }
                }
            }
            if let Some(birth_ns) = self.birth_ns {
                transaction.open_table(BIRTH)?.insert((), birth_ns)?;
            }
            Ok(transaction.commit()?)
        };
        write().map_err(BaseError::of)
    }
}

fn read_name(text: &str) -> Result<Name, BaseError> {
    Name::parse(text)
        .ok()
        .filter(|name| !name.is_top())
        .ok_or_else(|| BaseError::Damaged(format!("{text:?} is no name")))
}

#[cfg(test)]
mod tests {
    use std::iter::empty;

    use super::*;
    use crate::plan::{Content, Synced};
    use crate::{Hash, LocalFile, Modified};

    /// All columns come back. A second process, a damaged file and a later format are told apart.
    #[test]
    fn rows_come_back_or_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("base");
        let store = Identity { place: "cluster docs/".to_owned(), epoch: 2, index: 3 };
        let header = Header { store, marker: Marker(4), is_held_here: true, is_held_there: false };
        let stamp = Stamp { inode: 5, size: 6, modified: Modified { seconds: -7, nanos: 8 }, changed_ns: 9 };
        let content = Content { hash: Hash::of(b"content"), is_racy: true };
        let file =
            Agreed::File(Synced { version: 10, file: LocalFile { stamp, executable: Some(true) }, content });
        let rows = [("a/", Agreed::Folder(None)), ("a/a-long-name", file), ("b/", Agreed::Folder(Some(11)))];
        let rows = rows.map(|(name, agreed)| (Name::parse(name).unwrap(), agreed));
        let base = Base::open(&path).unwrap();
        assert!(matches!(Base::open(&path), Err(BaseError::Locked)));
        let mark = (Mark::Lost, rows[1].0.clone(), Some(12));
        let changed = rows.iter().map(|(name, agreed)| (name.clone(), Some(*agreed)));
        base.commit(&header, changed, empty(), vec![mark.clone()]).unwrap();
        drop(base);
        let saved = std::fs::read(&path).unwrap();

        let base = Base::open(&path).unwrap();
        let mut read = Vec::new();
        base.read_rows(|name, agreed| read.push((name, agreed))).unwrap();
        assert_eq!((base.read_header().unwrap(), read), (Some(header), rows.to_vec()));
        let mut marks = Vec::new();
        base.read_marks(|mark, name, value| marks.push((mark, name, Some(value)))).unwrap();
        assert_eq!((marks, base.is_copy().unwrap()), (vec![mark], false));
        let transaction = base.database.begin_write().unwrap();
        transaction.open_table(FORMAT).unwrap().insert((), CURRENT_FORMAT + 1).unwrap();
        transaction.commit().unwrap();
        drop(base);
        assert!(matches!(Base::open(&path), Err(BaseError::Newer)));

        let mut flipped = saved.clone();
        flipped[saved.windows(11).position(|bytes| bytes == b"a-long-name").unwrap()] ^= 1;
        for damaged in [&flipped, &saved[..100], &saved[..saved.len() / 2], &[0; 4096]] {
            std::fs::write(&path, damaged).unwrap();
            assert!(matches!(Base::open(&path), Err(BaseError::Damaged(_))), "{:?}", Base::open(&path).err());
        }
    }
}
