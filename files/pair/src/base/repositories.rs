//! What the base knows of each git repository beyond its rows. Release 0.4.0 ignores this table.

use std::collections::{BTreeMap, BTreeSet};

use redb::{ReadableTable, TableDefinition};

use super::{Base, BaseError, read_name};
use crate::{Hash, Name};

type HashColumn = [u8; Hash::BYTES];
type NotesColumns<'a> = (Vec<(HashColumn, HashColumn)>, Vec<(&'a str, Option<HashColumn>)>);

const REPOSITORIES: TableDefinition<&str, NotesColumns> = TableDefinition::new("repositories");

/// The notes on one repository.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Notes {
    /// The digests of contents, by their hashes. That of the index in the base is needed when neither side has it any more.
    pub(crate) digests: BTreeMap<Hash, Hash>,
    /// Contents of files, or their absence, that are no change by the user: an unfinished arrival may have brought them, or a conflict copy
    /// has them. While there are any, the local state may be a mixture.
    pub(crate) journal: BTreeSet<(Name, Option<Hash>)>,
}

impl Notes {
    pub(crate) fn read_all(base: &Base) -> Result<BTreeMap<Name, Notes>, BaseError> {
        let mut all = BTreeMap::new();
        let Some(table) = base.read_table(REPOSITORIES)? else { return Ok(all) };
        for entry in table.iter().map_err(BaseError::of)? {
            let (repository, columns) = entry.map_err(BaseError::of)?;
            let (digests, journal) = columns.value();
            let digests = digests.into_iter().map(|(hash, digest)| (hash.into(), digest.into())).collect();
            let journal =
                journal.into_iter().map(|(name, hash)| Ok((read_name(name)?, hash.map(Hash::from))));
            let notes = Notes { digests, journal: journal.collect::<Result<_, BaseError>>()? };
            all.insert(read_name(repository.value())?, notes);
        }
        Ok(all)
    }

    /// Commits, unless there is nothing to save.
    pub(crate) fn save_all(base: &Base, changed: &[(Name, Notes)]) -> Result<(), BaseError> {
        let write = || -> Result<(), redb::Error> {
            let transaction = base.database.begin_write()?;
            let mut table = transaction.open_table(REPOSITORIES)?;
            for (repository, notes) in changed {
                if *notes == Notes::default() {
                    table.remove(repository.as_str())?;
                } else {
                    table.insert(repository.as_str(), notes.to_columns())?;
                }
            }
            drop(table);
            Ok(transaction.commit()?)
        };
        if changed.is_empty() { Ok(()) } else { write().map_err(BaseError::of) }
    }

    fn to_columns(&self) -> NotesColumns<'_> {
        let digests = self.digests.iter().map(|(hash, digest)| (*hash.as_bytes(), *digest.as_bytes()));
        let journal =
            self.journal.iter().map(|(name, hash)| (name.as_str(), hash.map(|hash| *hash.as_bytes())));
        (digests.collect(), journal.collect())
    }
}
