//! The files of one backup that a typed name stands for.

use std::collections::BTreeMap;
use std::sync::Arc;

use gossamer_backup::format::Manifest;
use gossamer_backup::{Contents, Error, Reader};
use gossamer_client::Kind;
use gossamer_proto::name::internal;
use gossamer_proto::v1::FileRecord;
use gossamer_storage::catalogue::backup::{Row, SavedRecord};

use super::journal;

/// What a name stands for. If a backup has a file and a folder of that name, it is the file, unless the name ends with a slash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// One file, and the journals beside it.
    File(String),
    /// It ends with a slash, or is empty for everything.
    Folder(String),
}

impl Scope {
    /// What all its names begin with.
    pub(super) fn prefix(&self) -> &str {
        let (Scope::File(prefix) | Scope::Folder(prefix)) = self;
        prefix
    }
}

/// The current records of a scope.
pub struct Selection {
    /// Reads their content.
    pub reader: Arc<Reader>,
    /// Describes the backup.
    pub manifest: Manifest,
    /// What the name stands for.
    pub scope: Scope,
    /// By name.
    pub records: BTreeMap<String, FileRecord>,
    /// Some of them may be missing.
    pub is_incomplete: bool,
}

impl Selection {
    /// The failure to report if the backup's list of files is damaged.
    pub fn gap(&self) -> Option<gossamer_sync::Error> {
        let message = || format!("{}, so files may be missing", Error::RowsLost);
        self.is_incomplete.then(|| gossamer_sync::Error::new(Kind::Failed, message()))
    }

    /// Reads the records of a file or folder from the backup with this manifest. Blocks.
    pub fn select(reader: Reader, manifest: Manifest, name: String) -> Result<Selection, Error> {
        let reader = Arc::new(reader);
        Selection::select_rows(&reader, &manifest, name, reader.rows(&manifest))
    }

    /// The same for a backup that is open. It reads only the pages that have the name. Blocks.
    pub fn select_in(contents: &Contents, name: String) -> Result<Selection, Error> {
        let gap = contents.is_incomplete.then_some(Err(Error::RowsLost));
        let rows = gap.into_iter().chain(contents.read_rows(&name));
        Selection::select_rows(&contents.reader, &contents.manifest, name, rows)
    }

    fn select_rows(
        reader: &Arc<Reader>,
        manifest: &Manifest,
        name: String,
        rows: impl Iterator<Item = Result<Row, Error>>,
    ) -> Result<Selection, Error> {
        let folder = if name.is_empty() || name.ends_with('/') { name.clone() } else { format!("{name}/") };
        let (mut records, mut is_incomplete) = (BTreeMap::new(), false);
        for row in rows {
            if let Err(Error::RowsLost) = row {
                is_incomplete = true;
            } else if let Some(saved) =
                SavedRecord::of(row?)?.filter(|saved| saved.is_current && !internal::is_internal(&saved.name))
            {
                if journal::is_part_of(&saved.name, &name) || saved.name.starts_with(&folder) {
                    records.insert(saved.name, saved.record);
                } else if saved.name > folder {
                    break;
                }
            }
        }
        let is_file = name != folder && records.contains_key(&name);
        records.retain(|saved, _| saved.starts_with(&folder) != is_file);
        Ok(Selection {
            reader: reader.clone(),
            manifest: manifest.clone(),
            scope: if is_file { Scope::File(name) } else { Scope::Folder(folder) },
            records,
            is_incomplete: is_incomplete && !is_file,
        })
    }
}
