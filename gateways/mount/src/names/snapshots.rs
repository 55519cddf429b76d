//! `.snapshots` at the top of a mount, with one read-only folder for each snapshot. No listing shows it, so that `find` and backups stay in
//! the present.

use std::collections::BTreeMap;
use std::sync::Arc;

use gossamer_client::Modified;
use gossamer_client::mount::{Entry, Metadata, Volume};
use rustix::io::{Errno, Result};

use super::covered::CoveredFiles;
use super::list::Child;
use super::path;
use super::versions::Versions;
use crate::content::attributes::Attributes;
use crate::error::errno_of;
use crate::node::{NodeId, Place, plain_folder};
use crate::state::FileSystem;

const NAME: &str = ".snapshots";

pub(super) fn is_entrance(parent: NodeId, part: &str) -> bool {
    parent == NodeId::ROOT && part == NAME
}

impl FileSystem {
    /// `None` if the name belongs to the present.
    pub(super) async fn lookup_past(&self, parent: NodeId, part: &str) -> Result<Option<Attributes>> {
        let child = match self.with_node(parent, |node| node.place.clone())? {
            Place::Snapshots => self.list_snapshots().await?.into_iter().find(|child| child.part == part),
            Place::Past(number, volume) => {
                self.find_past(number, &volume, &self.child(parent, part)?).await?
            }
            Place::Versions => Versions(self).find_time(part).await?,
            Place::Second(second) => Versions(self).find(second, &self.child(parent, part)?).await?,
            _ if Versions(self).is_reserved(part) => {
                (parent == NodeId::ROOT).then(Versions::describe_entrance)
            }
            _ if is_entrance(parent, part) => {
                Some(Child::new(NodeId::derived(NAME), plain_folder(NAME), Place::Snapshots))
            }
            _ => return Ok(None),
        };
        self.enter_unnamed(child.ok_or(Errno::NOENT)?).map(Some)
    }

    pub(super) async fn find_past(
        &self,
        number: u64,
        volume: &Arc<Volume>,
        path: &str,
    ) -> Result<Option<Child>> {
        let (file, _) = Box::pin(volume.lookup(path, None)).await.map_err(errno_of(path))?;
        match file {
            Some(file) => Ok(Some(child(number, volume, self.protect_bucket(file.entry().clone()).await?))),
            None => CoveredFiles(volume).find(path).await,
        }
    }

    /// Gives the kernel a node that has no path in the present.
    pub(super) fn enter_unnamed(&self, Child { id, entry, place, .. }: Child) -> Result<Attributes> {
        let mut state = self.state();
        state.enter(id, &entry, place);
        self.attributes(&state, id)
    }

    /// Each snapshot shows the mounted folder, or its own if that lies deeper.
    pub(super) async fn list_snapshots(&self) -> Result<Vec<Child>> {
        let all =
            Box::pin(self.volume.client().snapshots()).await.map_err(|error| errno_of(NAME)(error.into()))?;
        let (mounted, mut children) = (&self.config.folder, BTreeMap::new());
        for snapshot in all.into_iter().filter(|snapshot| !snapshot.is_removed) {
            let folder = mounted.max(&snapshot.folder);
            let is_part = !snapshot.name.contains('/') && !matches!(snapshot.name.as_str(), "" | "." | "..");
            if !is_part || !folder.starts_with(mounted.min(&snapshot.folder)) {
                continue;
            }
            let mut entry = plain_folder(folder);
            entry.metadata.modified = Modified::of_ms(snapshot.created_ms);
            entry.metadata.changed = entry.metadata.modified;
            if folder != mounted {
                // The way to it passes none of the folders whose modes protect its files.
                entry.metadata.mode &= !0o077;
            }
            let top = child(snapshot.number, &Arc::new(self.volume.at(&snapshot)), entry);
            children.insert(snapshot.name.clone(), Child { part: snapshot.name, ..top });
        }
        Ok(children.into_values().collect())
    }

    pub(super) async fn list_past(
        &self,
        number: u64,
        volume: &Arc<Volume>,
        path: &str,
    ) -> Result<Vec<Child>> {
        let listed = Box::pin(volume.list_with_links(&path::folder(path), &mut Vec::new())).await;
        let mut entries = listed.map_err(errno_of(path))?;
        let mut children = CoveredFiles(volume).split_off(&mut entries);
        for entry in entries {
            children.push(child(number, volume, self.protect_bucket(entry).await?));
        }
        Ok(children)
    }

    /// A snapshot has no metadata of buckets. Their present mode and owner keep others out of their past, too.
    async fn protect_bucket(&self, mut entry: Entry) -> Result<Entry> {
        let path = path::of(&entry.name);
        if path::is_top(path)
            && let Some(present) = self.ask(path).await?
        {
            let Metadata { mode, uid, gid, .. } = present.entry.metadata;
            entry.metadata = Metadata { mode, uid, gid, ..entry.metadata };
        }
        Ok(entry)
    }
}

fn child(number: u64, volume: &Arc<Volume>, entry: Entry) -> Child {
    Child::new(NodeId::derived((number, &entry.name)), entry, Place::Past(number, volume.clone()))
}
