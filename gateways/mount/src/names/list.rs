//! Lists folders. An open folder keeps its listing until it is rewound, so positions stay valid while names come and go.

use std::sync::Arc;

use gossamer_client::mount::Entry;
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use super::budget::{Fetch, make_room_for_listing};
use super::covered::{self, CoveredFiles};
use super::find::{Detail, Freshness};
use super::hard_links::LinkNotes;
use super::path;
use super::versions::Versions;
use crate::content::open::HandleId;
use crate::content::xattrs::XattrReader;
use crate::drops::names::DropNames;
use crate::error::errno_of;
use crate::node::{NodeId, Place, plain_folder};
use crate::state::{FileSystem, StablePaths};

/// Begins with `.` and `..`.
pub(crate) type Listing = Arc<Vec<Child>>;

#[derive(Clone)]
pub(crate) struct Child {
    pub(crate) part: String,
    pub(crate) id: NodeId,
    pub(crate) entry: Entry,
    pub(crate) place: Place,
}

impl Child {
    pub(crate) fn new(id: NodeId, entry: Entry, place: Place) -> Child {
        Child { part: path::split(path::of(&entry.name)).1.to_owned(), id, entry, place }
    }

    pub(crate) fn is_dot(&self) -> bool {
        matches!(self.part.as_str(), "." | "..")
    }
}

impl FileSystem {
    pub(crate) async fn open_folder(&self, id: NodeId) -> Result<HandleId> {
        self.refresh(id, Freshness::Current, Detail::Entry).await?;
        Ok(self.state().next_handle())
    }

    pub(crate) async fn listing(
        self: &Arc<Self>,
        id: NodeId,
        handle: HandleId,
        position: u64,
    ) -> Result<Listing> {
        self.state().listed = Some(Instant::now());
        self.state().budget.note_use();
        let known = self.state().listings.get(&handle).cloned();
        let freshness = match known {
            Some(listing) if position > 0 => return Ok(listing),
            Some(_) => Freshness::Current,
            None => Freshness::Recent,
        };
        let (place, path) = self.with_node(id, |node| (node.place.clone(), node.path.clone()))?;
        let mut children = match place {
            Place::Stored => {
                let is_readable = self.state().rights.reads_in(&path::folder(&path));
                let mut children = if is_readable { self.list(id, freshness).await? } else { Vec::new() };
                DropNames(self).extend_listing(&path, &mut children);
                children.retain(|child| !Versions(self).is_reserved(&child.part));
                children
            }
            Place::Versions => Versions(self).list_times(Freshness::Current).await?,
            Place::Second(second) => Box::pin(Versions(self).list(second, &path)).await?,
            Place::Snapshots => self.list_snapshots().await?,
            Place::Past(number, volume) => self.list_past(number, &volume, &path).await?,
            _ => return Err(Errno::NOENT),
        };
        if id == NodeId::ROOT {
            children
                .iter_mut()
                .for_each(|child| child.part = covered::show_part(id, &child.part).into_owned());
        }
        let mut state = self.state();
        let parent = state.by_path.get(path::split(&path).0).copied().unwrap_or(NodeId::ROOT);
        let dots =
            [(".", id), ("..", parent)].map(|(part, id)| Child::new(id, plain_folder(part), Place::Stored));
        children.splice(..0, dots);
        let listing = Arc::new(children);
        state.listings.insert(handle, listing.clone());
        Ok(listing)
    }

    async fn list(self: &Arc<Self>, id: NodeId, freshness: Freshness) -> Result<Vec<Child>> {
        self.commit_delayed().await;
        let _paths = self.paths.read().await;
        self.validate(freshness).await?;
        let path = self.with_node(id, |node| node.path.clone())?;
        let cached = {
            let state = self.state();
            state.cache.list(&path).filter(|all| !XattrReader(self).wants_new_listing(&state, all))
        };
        let mut covered = Vec::new();
        let entries = match cached {
            Some(entries) => entries,
            None => {
                if make_room_for_listing(self) {
                    // The empty cache refuses answers that may be older than this mount's last write.
                    self.pull().await?;
                }
                let at = self.state().cache.cursor().ok_or(Errno::IO)?;
                let (folder, mut links) = (path::folder(&path), Vec::new());
                let fetch = Fetch::begin(&self.state(), self.volume.extras());
                let mut entries = Box::pin(self.volume.list_with_links(&folder, &mut links))
                    .await
                    .map_err(errno_of(&path))?;
                covered = CoveredFiles(&self.volume).split_off(&mut entries);
                let mut state = self.state();
                // The cache has only one entry for each path.
                if covered.is_empty() {
                    state.cache.add_listing(at, &path, &entries);
                }
                LinkNotes(links).apply(&mut state);
                fetch.end(&mut state, self.volume.extras());
                entries
            }
        };
        let state = self.state();
        let id_of = |entry: &Entry| state.node_of(entry).unwrap_or_else(|| NodeId::of(entry));
        Ok(entries
            .into_iter()
            .map(|entry| Child::new(id_of(&entry), entry, Place::Stored))
            .chain(covered)
            .collect())
    }

    /// The next names of a listing as they are now, each with the position after it. The kernel would otherwise cache files that were
    /// removed since.
    pub(crate) async fn present_children(
        self: &Arc<Self>,
        id: NodeId,
        handle: HandleId,
        position: u64,
        most: usize,
    ) -> Result<(Vec<(u64, Child)>, StablePaths<'_>)> {
        let (listing, mut children) = (self.listing(id, handle, position).await?, Vec::new());
        let paths = self.paths.read().await;
        for (next, child) in (position + 1..).zip(listing.iter().skip(position as usize)) {
            children.extend(self.revisit(&paths, id, child).await?.map(|child| (next, child)));
            if children.len() >= most {
                break;
            }
        }
        Ok((children, paths))
    }

    async fn revisit(&self, paths: &StablePaths<'_>, parent: NodeId, child: &Child) -> Result<Option<Child>> {
        if matches!(child.place, Place::Dropped) {
            return Ok(DropNames(self).find_file(&child.entry.name));
        }
        if child.is_dot() || !matches!(child.place, Place::Stored) {
            return Ok(Some(child.clone()));
        }
        let path = self.child(parent, &child.part)?;
        let found = self.find(&path, Freshness::Recent, Detail::Entry).await?;
        let Some(known) = found.or_else(|| DropNames(self).find_folder(&path)) else { return Ok(None) };
        let id = self.identify_found(paths, &known.entry).await?;
        self.refresh_if_open(paths, id).await;
        Ok(Some(Child { part: child.part.clone(), id, entry: known.entry, place: Place::Stored }))
    }
}
