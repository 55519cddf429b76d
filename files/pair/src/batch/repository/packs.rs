//! Finds out from the indexes of packs which missing files are packed.
//!
//! # Invariants
//! - An index that cannot be read shows nothing: its pack replaces no file, and no pack replaces it.

use std::collections::{BTreeMap, BTreeSet};

use super::Abort;
use super::download::MAX_DIGESTED_BYTES;
use crate::batch::trash::name_download;
use crate::batch::{Guard, Sides};
use crate::plan::repository::{Ending, PackSearch};
use crate::sets::git::{self, Holding, ObjectId};
use crate::{Download, Folder, FolderError, Name, Record, Store};

pub(super) struct PackSearcher<'a, S> {
    pub(super) guard: &'a Guard<'a, S>,
}

impl<S: Sides> PackSearcher<'_, S> {
    pub(super) async fn search_all(&self, searches: Vec<PackSearch>) -> Result<Ending, Abort> {
        let mut packed = BTreeSet::new();
        for search in searches.iter().filter(|search| !search.kept.is_empty()) {
            packed.extend(self.search(search).await?);
        }
        Ok(Ending::SearchedPacks(searches, packed))
    }

    async fn search(&self, search: &PackSearch) -> Result<Vec<Name>, Abort> {
        let mut unfound = BTreeSet::new();
        let mut missing_packs = BTreeMap::new();
        for holding in search.missing.iter().filter_map(|(_, holding)| holding.as_ref()) {
            match holding {
                Holding::Loose(id) => unfound.extend([*id]),
                Holding::Pack(index) if missing_packs.contains_key(index) => {}
                Holding::Pack(index) => {
                    let ids = match search.stored.get(index) {
                        Some(record) => self.fetch_index(index, *record).await?,
                        None => self.read_index(index, index).await?,
                    };
                    unfound.extend(ids.iter().flatten().copied());
                    missing_packs.insert(index, ids);
                }
            }
        }
        for index in &search.kept {
            if unfound.is_empty() {
                break;
            }
            for id in self.read_index(index, index).await?.unwrap_or_default() {
                unfound.remove(&id);
            }
        }
        let is_found = |id: &ObjectId| !unfound.contains(id);
        missing_packs.retain(|_, ids| ids.as_ref().is_some_and(|ids| ids.iter().all(is_found)));
        let packed = search.missing.iter().filter(|(_, holding)| match holding {
            Some(Holding::Loose(id)) => is_found(id),
            Some(Holding::Pack(index)) => missing_packs.contains_key(index),
            None => false,
        });
        Ok(packed.map(|(name, _)| name.clone()).collect())
    }

    async fn fetch_index(&self, index: &Name, record: Record) -> Result<Option<Vec<ObjectId>>, Abort> {
        if record.size > MAX_DIGESTED_BYTES {
            return Ok(None);
        }
        let folder = self.guard.folder();
        let file = name_download(self.guard);
        let download = Download { name: index.clone(), record, into: folder.file(&file), replaces: None };
        let read = async {
            self.guard.store().fetch(vec![download]).await.into_iter().collect::<Result<(), _>>()?;
            self.read_index(index, &file).await
        };
        let read = read.await;
        // The next run removes one that is left.
        let _ = folder.remove(&file).await;
        read
    }

    /// `file` has the content of `index`.
    async fn read_index(&self, index: &Name, file: &Name) -> Result<Option<Vec<ObjectId>>, Abort> {
        match self.guard.folder().read(file, MAX_DIGESTED_BYTES).await {
            Ok(content) => Ok(git::read_pack_index(index, &content)),
            Err(FolderError::Missing) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }
}
