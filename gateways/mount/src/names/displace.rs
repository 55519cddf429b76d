//! Takes the name of a node, as a removal does, or a rename onto it. The node lives on under a hard link, or under an internal name while
//! it is open.

use std::sync::Arc;

use gossamer_client::mount::File;
use rustix::io::{Errno, Result};

use super::find::{Detail, Freshness};
use super::hard_links::Aliases;
use crate::node::{NodeId, Place};
use crate::state::FileSystem;

/// A change that is about to take a name. The caller has the turn of the node at that name.
pub(super) struct Displacement<'a> {
    fs: &'a Arc<FileSystem>,
    /// The node that loses its last name, if the kernel knows one.
    id: Option<NodeId>,
    /// Its copy under an internal name.
    kept: Option<File>,
}

impl<'a> Displacement<'a> {
    /// Gives a node another path if it has hard links, and otherwise copies its record if it is open.
    pub(super) async fn prepare(fs: &'a Arc<FileSystem>, evictions: u64, id: Option<NodeId>) -> Result<Self> {
        match id {
            Some(id) if !Box::pin(Aliases { fs, id }.leave_path()).await? => {
                let kept = keep_if_open(fs, evictions, id).await?;
                Ok(Displacement { fs, id: Some(id), kept })
            }
            _ => Ok(Displacement { fs, id: None, kept: None }),
        }
    }

    /// For a new file that is not stored yet.
    pub(super) fn of_delayed(fs: &'a Arc<FileSystem>, id: NodeId) -> Self {
        Displacement { fs, id: Some(id), kept: None }
    }

    /// Notes that the name is gone if the change has succeeded, and returns its result.
    pub(super) fn finish<T>(self, changed: Result<T>) -> Result<T> {
        let Displacement { fs, id, mut kept } = self;
        let mut state = fs.state();
        if let Some(id) = id.filter(|_| changed.is_ok())
            && let Ok(node) = state.node(id)
        {
            let needed = kept.take_if(|_| node.handles > 0);
            node.place = if needed.is_some() { Place::Kept } else { Place::Removed };
            match needed {
                Some(file) => {
                    // The name may have got a newer version since the copy was made, when its folder was renamed.
                    node.entry.version = 0;
                    state.adopt(id, &file);
                }
                None if node.handles == 0 => drop(state.take_draft(id)),
                None => {}
            }
            state.unname(id);
            state.patched.remove(&id);
            state.tidy(id);
        }
        if let Some(unused) = kept {
            fs.discard(unused);
        }
        changed
    }
}

/// Copies the record of an open file to an internal name, before it loses its own.
async fn keep_if_open(fs: &FileSystem, evictions: u64, id: NodeId) -> Result<Option<File>> {
    if fs.with_node(id, |node| node.handles > 0) != Ok(true) {
        return Ok(None);
    }
    let kept = async {
        let paths = fs.paths.read().await;
        let file = &fs.refresh_in(&paths, id, Freshness::Current, Detail::File).await?.ok_or(Errno::STALE)?;
        fs.send(evictions, &file.entry().name, |session| async move { session.keep(file).await }).await
    };
    match kept.await {
        // Another client was quicker, or removing is the way to get room.
        Err(Errno::STALE | Errno::NOENT | Errno::NOSPC) => Ok(None),
        kept => kept.map(Some),
    }
}
