//! The files of one backup that a typed name stands for.

use std::collections::BTreeMap;
use std::sync::Arc;

use gossamer_backup::format::Manifest;
use gossamer_backup::{Error, Reader, Repository};
use gossamer_cluster_node::storage::catalogue::backup::SavedRecord;
use gossamer_proto::name::internal;
use gossamer_proto::v1::FileRecord;

use super::journal;
use super::opened::Opened;
use crate::args::{Common, time};
use crate::failure::{FAILED, Failure, NOT_FOUND};
use crate::show::tell;

/// What a name stands for. If a backup has a file and a folder of that name, it is the file, unless the name ends with a slash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Scope {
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
pub(super) struct Selection {
    pub(super) reader: Arc<Reader>,
    pub(super) manifest: Manifest,
    pub(super) scope: Scope,
    pub(super) records: BTreeMap<String, FileRecord>,
    /// Some of them may be missing.
    pub(super) is_incomplete: bool,
}

impl Selection {
    /// Reads the backup that `at` names. Fails if that is whole, and has nothing of this name.
    pub(super) async fn read(
        common: &Common,
        (opened, repository): (Opened, Repository),
        at: Option<&str>,
        typed: &str,
    ) -> Result<Selection, Failure> {
        let (manifest, repository) = opened.choose(repository, at).await?;
        if !common.quiet {
            tell!("gossamer: from the backup of {}", time::shown(manifest.unix_ms));
        }
        let name = typed.trim_start_matches('/').to_owned();
        let select = move || Selection::select(Reader::open(repository)?, manifest, name);
        let selection = opened.blocking("listing", select).await?;
        if selection.records.is_empty() && !selection.is_incomplete {
            let id = selection.manifest.id();
            return Err(Failure::new(NOT_FOUND, format!("the backup {id} has no {typed}")));
        }
        Ok(selection)
    }

    /// The failure to report if the backup's list of files is damaged.
    pub(super) fn gap(&self) -> Option<gossamer_sync::Error> {
        let message = || format!("{}, so files may be missing", Error::RowsLost);
        self.is_incomplete.then(|| Failure::new(FAILED, message()).named(None, None))
    }

    fn select(reader: Reader, manifest: Manifest, name: String) -> Result<Selection, Error> {
        let folder = if name.is_empty() || name.ends_with('/') { name.clone() } else { format!("{name}/") };
        let (mut records, mut is_incomplete) = (BTreeMap::new(), false);
        for row in reader.rows(&manifest) {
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
            reader: Arc::new(reader),
            manifest,
            scope: if is_file { Scope::File(name) } else { Scope::Folder(folder) },
            records,
            is_incomplete: is_incomplete && !is_file,
        })
    }
}
