//! Renames a file or folder in the cluster, and gives its node, and the nodes below it, their new paths.

use std::collections::BTreeSet;
use std::sync::Arc;

use gossamer_client::mount::{ChangedName, Cursor, Replace};
use rustix::fs::FileType;
use rustix::io::{Errno, Result};

use super::change::Name;
use super::displace::Displacement;
use super::follow_up::FollowUp;
use super::hard_links::find_aliased;
use super::path;
use crate::node::NodeId;
use crate::state::{FileSystem, State, Turn};

/// A `rename` that the mount has admitted.
pub(super) struct Rename {
    pub(super) from: Name,
    pub(super) to: Name,
    pub(super) replace: Replace,
    /// For [`FileSystem::send`].
    pub(super) evictions: u64,
}

impl Rename {
    /// Must not be dropped.
    pub(super) async fn run(&self, fs: &Arc<FileSystem>) -> Result<()> {
        let &Rename { ref from, ref to, replace, evictions } = self;
        let id = find_named(fs, from).await?.ok_or(Errno::STALE)?;
        if find_named(fs, to).await? == Some(id) {
            // As POSIX demands, both names of one file stay.
            return if replace == Replace::Never { Err(Errno::EXIST) } else { Ok(()) };
        }
        let replaced = fs.node_at(to).await?;
        // A file must not replace another one before it has its content.
        fs.commit(id).await?;
        let kind = fs.with_node(id, |node| FileType::from_raw_mode(node.entry.metadata.mode))?;
        let _turns = take_turns(fs, id, replaced).await;
        let displacement = Displacement::prepare(fs, evictions, replaced).await?;
        let _paths = match kind {
            FileType::Directory => (None, Some(fs.paths.write().await)),
            _ => (Some(fs.paths.read().await), None),
        };
        let old = &fs.full(from, kind)?;
        let new = &fs.full(to, kind)?;
        let follow_up = FollowUp::begin(fs);
        let renamed = fs
            .send(evictions, old, |session| async move {
                follow_up.attach_to(&session).rename(old, new, replace).await
            })
            .await;
        let ChangedName { version, lookup } = displacement.finish(renamed)?;
        let cursor = fs.state().cache.cursor();
        if let Some(now) = cursor.filter(|_| kind.is_dir()) {
            // The target was empty before the move, and the feed has all that came into it.
            fs.state().cache.add_listing(Cursor { index: version - 1, ..now }, path::of(new), &[]);
        }
        // The cache has to know the new path before a node has it.
        follow_up.learn(old, lookup, &[from.parent, to.parent]).await;
        move_nodes(&mut fs.state(), id, path::of(old), path::of(new), version);
        Ok(())
    }
}

/// The node whose path or alias this is.
async fn find_named(fs: &FileSystem, name: &Name) -> Result<Option<NodeId>> {
    let _paths = fs.paths.read().await;
    let path = fs.child(name.parent, &name.part)?;
    let state = fs.state();
    Ok(find_aliased(&state, &path).or_else(|| state.by_path.get(&path).copied()))
}

/// Takes them in the order of the ids.
async fn take_turns(fs: &FileSystem, moved: NodeId, replaced: Option<NodeId>) -> Vec<Turn> {
    let mut ids = BTreeSet::from([moved]);
    ids.extend(replaced);
    let mut turns = Vec::new();
    for id in ids {
        turns.extend(fs.turn(id).await);
    }
    turns
}

fn move_nodes(state: &mut State, id: NodeId, from: &str, to: &str, version: u64) {
    let prefix = path::folder(from);
    let below = state.by_path.range(prefix.clone()..);
    let moved: Vec<_> =
        below.map_while(|(path, id)| Some((*id, format!("{to}/{}", path.strip_prefix(&prefix)?)))).collect();
    state.name(id, to, version);
    if let Some(node) = state.nodes.get_mut(&id).filter(|node| node.path == to) {
        // The kernel knows of this rename.
        node.moved = None;
    }
    moved.iter().for_each(|(id, path)| state.name(*id, path, version));
}
