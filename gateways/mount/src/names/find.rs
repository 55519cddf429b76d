//! Finds what is at a path, and the newest version of a node. One round trip validates the whole cache.

use std::collections::BTreeSet;
use std::time::Duration;

use gossamer_client::mount::{File, Lookup, MountError};
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use super::cache::Known;
use super::covered::{self, CoveredFiles};
use super::hard_links::{Aliases, LinkNotes};
use super::key_watch::KeyWatch;
use super::list::Listing;
use super::moved::Missing;
use super::path;
use super::top::Tops;
use crate::caller::Caller;
use crate::content::attributes::Attributes;
use crate::drops::names::DropNames;
use crate::error::errno_of;
use crate::node::{NodeId, Place};
use crate::state::{FileSystem, StablePaths, State};

/// How long the mount trusts its cache, and how long the kernel trusts the mount's answers.
pub(crate) const CACHE_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Freshness {
    /// At most [`CACHE_TIME`] old.
    Recent,
    /// With everything that was acknowledged to any client.
    Current,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    Entry,
    /// With chunks and extended attributes.
    File,
}

impl FileSystem {
    /// Fetches the changes that the cache lacks.
    pub(crate) async fn pull(&self) -> Result<()> {
        if !self.may_look_up() {
            return Ok(());
        }
        let (since, asked) = (self.state().cache.cursor(), Instant::now());
        let Lookup { feed, links, .. } = Box::pin(self.volume.lookup_with_links("", since))
            .await
            .map_err(errno_of(&self.config.folder))?;
        let mut state = self.state();
        state.follow(feed, asked, self.volume.extras());
        LinkNotes(links).apply(&mut state);
        Ok(())
    }

    /// Forgets all names after a change of rights. Late answers to the former rights are older than this pull, so the cache refuses them.
    pub(crate) async fn drop_cache(&self) -> Result<()> {
        let pulled = self.pull().await;
        self.state().cache.clear();
        pulled
    }

    /// The cluster denies all lookups to a key that may read nothing.
    pub(super) fn may_look_up(&self) -> bool {
        self.state().rights.reads_in(&self.config.folder)
    }

    pub(crate) async fn validate(&self, freshness: Freshness) -> Result<()> {
        if self.is_exclusive() {
            self.session().await?.confirmed().await.map_err(errno_of(&self.config.folder))?;
        }
        Box::pin(KeyWatch::check(self)).await?;
        let is_recent = self.state().is_recent();
        if is_recent && (freshness == Freshness::Recent || self.is_exclusive()) {
            Ok(())
        } else {
            self.pull().await
        }
    }

    pub(super) async fn find(
        &self,
        path: &str,
        freshness: Freshness,
        detail: Detail,
    ) -> Result<Option<Known>> {
        let suffices =
            |known: &Option<&Known>| detail == Detail::Entry || known.is_none_or(|it| it.file.is_some());
        let cached = || self.state().cache.get(path).filter(suffices).map(|known| known.cloned());
        if self.may_look_up() && cached().is_some() && self.is_mounted(path) {
            self.validate(freshness).await?;
            if let Some(known) = cached() {
                return Ok(known);
            }
        }
        self.ask(path).await
    }

    /// Whether the feed covers a path. Only a hard link leads outside.
    pub(super) fn is_mounted(&self, path: &str) -> bool {
        path.starts_with(&self.config.folder) || path == path::of(&self.config.folder)
    }

    /// Asks the cluster for a path, and for the changes that the cache lacks.
    pub(super) async fn ask(&self, path: &str) -> Result<Option<Known>> {
        if !self.may_look_up() {
            return Ok(None);
        }
        let (since, asked) = (self.state().cache.cursor(), Instant::now());
        let lookup = Box::pin(self.volume.lookup_with_links(path, since)).await.map_err(errno_of(path))?;
        Ok(self.note_lookup(path, lookup, asked))
    }

    /// Takes in the answer for a path, to a request that was sent at `asked`.
    pub(super) fn note_lookup(&self, path: &str, lookup: Lookup, asked: Instant) -> Option<Known> {
        let Lookup { file, feed, links } = lookup;
        let at = feed.cursor;
        let known = file.map(Known::from);
        let mut state = self.state();
        state.follow(feed, asked, self.volume.extras());
        LinkNotes(links).apply(&mut state);
        match &known {
            Some(known) => state.cache.add(at, known.clone()),
            None => state.cache.add_absence(at, path),
        }
        known
    }

    /// Looks up a name for a thread. `if_cached` is the freshness that [its call](super::intent) needs if the cache has the name.
    pub(crate) async fn lookup(
        &self,
        parent: NodeId,
        part: &str,
        thread: u32,
        if_cached: Freshness,
    ) -> Result<Attributes> {
        if let Some(attributes) = Box::pin(self.lookup_past(parent, part)).await? {
            return Ok(attributes);
        }
        let paths = self.paths.read().await;
        if self.with_node(parent, |node| node.path.is_empty())? && !path::is_bucket_name(part) {
            // The attempt to create it says why.
            return Err(Errno::NOENT);
        }
        let path = self.child(parent, part)?;
        if let Some(attributes) = self.lookup_delayed(&path) {
            return Ok(attributes);
        }
        if let Some(dropped) = DropNames(self).find_file(&path) {
            return self.enter_unnamed(dropped);
        }
        let detail = if self.state().reopening.contains_key(&thread) { Detail::File } else { Detail::Entry };
        let is_cached = detail == Detail::Entry && self.state().cache.get(&path).flatten().is_some();
        let freshness = if self.is_part_of_listing(parent, thread) {
            Freshness::Recent
        } else if is_cached {
            if_cached
        } else {
            Freshness::Current
        };
        let found = self.find(&path, freshness, detail).await?;
        self.refresh_in(&paths, parent, Freshness::Recent, Detail::Entry).await?;

        let Some(Known { entry, file }) = found.or_else(|| DropNames(self).find_folder(&path)) else {
            return match Box::pin(CoveredFiles(&self.volume).find(&path)).await? {
                Some(covered) => self.enter_unnamed(covered),
                // The kernel looks up every name before it makes it.
                None => path::check_new(&path).and(Err(Errno::NOENT)),
            };
        };
        let id = self.identify_found(&paths, &entry).await?;
        self.refresh_if_open(&paths, id).await;
        let mut state = self.state();
        state.enter(id, &entry, Place::Stored);
        state.budget.note_use();
        if let Some(reopening) = state.reopening.get_mut(&thread) {
            reopening.found = file.map(|file| (id, file));
        }
        self.attributes(&state, id)
    }

    /// Samba completes a listing by looking at each file, and for a Mac also for its resource fork.
    fn is_part_of_listing(&self, parent: NodeId, thread: u32) -> bool {
        let is_of_parent = |listing: &Listing| listing.first().is_some_and(|dot| dot.id == parent);
        let is_open = {
            let state = self.state();
            state.is_listing() && state.listings.values().any(is_of_parent)
        };
        is_open && Caller::new(thread).is_samba()
    }

    fn lookup_delayed(&self, path: &str) -> Option<Attributes> {
        let mut state = self.state();
        let id = *state.by_path.get(path).filter(|id| state.delayed.contains(id))?;
        state.node(id).ok()?.lookups += 1;
        self.attributes(&state, id).ok()
    }

    pub(crate) fn child(&self, parent: NodeId, part: &str) -> Result<String> {
        self.with_node(parent, |node| path::join(&node.path, covered::find_stored_part(parent, part)))?
    }

    /// Brings a node up to date. Returns its record if that was asked for, and it has one. ESTALE means that the node is gone.
    pub(crate) async fn refresh(
        &self,
        id: NodeId,
        freshness: Freshness,
        detail: Detail,
    ) -> Result<Option<File>> {
        self.refresh_in(&self.paths.read().await, id, freshness, detail).await
    }

    pub(super) async fn refresh_in(
        &self,
        _: &StablePaths<'_>,
        id: NodeId,
        freshness: Freshness,
        detail: Detail,
    ) -> Result<Option<File>> {
        loop {
            let (place, path, file) =
                self.with_node(id, |node| (node.place.clone(), node.path.clone(), node.file.clone()))?;
            let detail = if file.is_some() { Detail::File } else { detail };
            match place {
                Place::Stored if path::is_top(&path) => {
                    return Box::pin(Tops::refresh(self, id, &path, freshness)).await;
                }
                Place::Stored => {}
                Place::Removed => return Err(Errno::STALE),
                Place::Past(_, volume)
                    if file.is_none() && detail == Detail::File && !path::is_top(&path) =>
                {
                    let is_file = self.with_node(id, |node| !node.entry.is_folder())?;
                    return match Box::pin(volume.lookup(&path, None)).await {
                        Ok((Some(covering), _)) if is_file && covering.entry().is_folder() => {
                            Box::pin(volume.record(&path)).await.map_err(errno_of(&path))
                        }
                        // The key has lost its right. Without a record, the file would read as zeros.
                        Ok((None, _)) if is_file => Err(Errno::STALE),
                        Err(MountError::NotFound) => Err(Errno::STALE),
                        found => Ok(found.map_err(errno_of(&path))?.0),
                    };
                }
                _ => return Ok(file),
            }
            let found = self.find(&path, freshness, detail).await?;
            if found.is_none() && id != NodeId::ROOT && self.with_node(id, |node| node.is_implied())? {
                // It stays as an empty folder for the programs that are in it.
                return File::implied_folder(&path::folder(&path)).map(Some).map_err(errno_of(&path));
            }
            if found.is_none()
                && self.with_node(id, |node| node.entry.is_folder())?
                && let Some(unreadable) = DropNames(self).find_folder(&path)
            {
                return Ok(unreadable.file);
            }
            if let Some(known) = found.filter(|known| self.state().update(id, known)) {
                return Ok(known.file);
            }
            if id == NodeId::ROOT {
                return Ok(None);
            }
            if self.with_node(id, |node| node.path == path && node.linked.is_some())? {
                Box::pin(Aliases { fs: self, id }.replace_path(&path)).await?;
            }
            // The same answer may have said that it was renamed.
            if self.with_node(id, |node| node.path == path && matches!(node.place, Place::Stored))?
                && !Box::pin(Missing { fs: self, id, path: &path }.follow_moves()).await?
            {
                return Err(Errno::STALE);
            }
        }
    }

    pub(super) async fn refresh_if_open(&self, paths: &StablePaths<'_>, id: NodeId) {
        if self.with_node(id, |node| node.file.is_some()) == Ok(true) {
            // A file that is gone keeps its last version.
            let _ = self.refresh_in(paths, id, Freshness::Recent, Detail::File).await;
        }
    }

    /// Brings all open files up to date, also in the kernel.
    pub(crate) async fn catch_up(&self, freshness: Freshness) -> Result<()> {
        let open: BTreeSet<NodeId> = self.state().handles.values().map(|handle| handle.node).collect();
        if !open.is_empty() {
            self.validate(freshness).await?;
        }
        for id in open {
            // During a commit, a node takes no other version.
            let _turn = if freshness == Freshness::Current { self.turn(id).await.ok() } else { None };
            self.refresh_if_open(&self.paths.read().await, id).await;
        }
        self.pages.invalidate(|| std::mem::take(&mut self.state().outdated)).await;
        Ok(())
    }
}

impl State {
    /// Whether the cache is at most [`CACHE_TIME`] behind.
    pub(crate) fn is_recent(&self) -> bool {
        self.validated.is_some_and(|at| at.elapsed() < CACHE_TIME)
    }

    fn is_listing(&self) -> bool {
        self.listed.is_some_and(|at| at.elapsed() < CACHE_TIME)
    }

    /// Takes what was found at the path of a node, and returns whether that is the node.
    fn update(&mut self, id: NodeId, known: &Known) -> bool {
        let linked = self.cache.links.find(&known.entry);
        let Ok(node) = self.node(id) else { return false };
        let is_same = node.is(&known.entry) || (id == NodeId::ROOT && known.entry.is_folder());
        let has_left = node.linked.is_some() && node.path != known.entry.name;
        if !is_same || has_left || !matches!(node.place, Place::Stored) {
            return false;
        }
        if let Some(file) = linked {
            node.note_links(file);
        }
        let can_adopt = !node.is_committing && (node.file.is_none() || known.file.is_some());
        if node.linked.is_some() && node.entry.name != node.path && can_adopt {
            // Each name has versions of its own.
            node.entry.version = 0;
        }
        match &known.file {
            Some(file) if node.file.is_some() => self.adopt(id, file),
            _ => node.note(&known.entry),
        }
        true
    }

    /// Forgets repeated opens that did not come, and the tops that have no node.
    pub(super) fn forget_unused(&mut self) {
        self.reopening.retain(|_, reopening| reopening.is_recent());
        self.tops.retain(|path| self.by_path.contains_key(path));
    }
}
