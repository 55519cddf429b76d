//! Reads extended attributes. Samba and `rsync -X` read those of each name in a listing, so listings bring them.

use gossamer_client::mount::{Entry, Xattrs};
use rustix::io::{Errno, Result};

use crate::names::find::{Detail, Freshness};
use crate::names::path;
use crate::node::{NodeId, Place};
use crate::state::{FileSystem, State};

/// A request for one file costs about as much as this many names in a listing.
const NAMES_PER_REQUEST: usize = 100;

pub(crate) struct XattrReader<'a>(pub(crate) &'a FileSystem);

impl XattrReader<'_> {
    pub(crate) async fn read(&self, id: NodeId) -> Result<Xattrs> {
        let fs = self.0;
        let is_cached = self.find_cached(&mut fs.state(), id).is_some();
        if is_cached {
            fs.validate(Freshness::Recent).await?;
            if let Some(xattrs) = self.find_cached(&mut fs.state(), id) {
                return Ok(xattrs);
            }
        }
        let found = match fs.refresh(id, Freshness::Recent, Detail::File).await {
            Err(Errno::STALE) if fs.with_node(id, |node| node.file.is_some())? => None,
            found => found?,
        };
        fs.with_node(id, |node| node.xattrs(found.as_ref()))
    }

    /// As [`XattrReader::read`], if that would not have to wait.
    pub(crate) fn read_at_once(&self, id: NodeId) -> Option<Xattrs> {
        let mut state = self.0.state();
        let is_confirmed =
            !self.0.is_exclusive() || state.session.as_ref().is_some_and(|it| it.is_confirmed());
        if is_confirmed && state.is_recent() { self.find_cached(&mut state, id) } else { None }
    }

    /// Whether it is quicker to fetch a cached listing again than the attributes that it lacks. The feed of changes brings none.
    pub(crate) fn wants_new_listing(&self, state: &State, cached: &[Entry]) -> bool {
        let lacking = || cached.iter().filter(|entry| self.0.volume.extras().lacks_listing(entry)).count();
        state.are_xattrs_read && lacking() > 1 + cached.len() / NAMES_PER_REQUEST
    }

    /// They are as recent as the cache.
    fn find_cached(&self, state: &mut State, id: NodeId) -> Option<Xattrs> {
        state.are_xattrs_read = true;
        let node = state.nodes.get(&id).filter(|node| !path::is_top(&node.path))?;
        let volume = match &node.place {
            Place::Past(_, volume) => &**volume,
            Place::Dropped => return state.drops.find_xattrs(id),
            Place::Stored => {
                let known = state.cache.get(&node.path)??;
                (known.entry.version == node.entry.version && node.is(&known.entry))
                    .then_some(&self.0.volume)?
            }
            _ => return None,
        };
        if node.file.is_some() { Some(node.xattrs(None)) } else { volume.extras().find_xattrs(&node.entry) }
    }
}
