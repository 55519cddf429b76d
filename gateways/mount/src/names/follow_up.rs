//! Brings a removal, rename or link of this mount into the cache. The answer to the change has the feed, and a lookup of the name, because
//! the feed alone would not say that a folder is gone (ADR 170).

use gossamer_client::mount::{Cursor, Lookup, NameChanger, Session};
use tokio::time::Instant;

use super::path;
use crate::node::NodeId;
use crate::state::FileSystem;

/// The lookup that travels with a change. It is begun before that is sent.
#[derive(Clone, Copy)]
pub(super) struct FollowUp<'a> {
    fs: &'a FileSystem,
    since: Option<Cursor>,
    asked: Instant,
}

impl<'a> FollowUp<'a> {
    pub(super) fn begin(fs: &'a FileSystem) -> Self {
        let since = fs.state().cache.cursor();
        FollowUp { fs, since: since.filter(|_| fs.may_look_up()), asked: Instant::now() }
    }

    pub(super) fn attach_to(self, session: &Session) -> NameChanger<'_> {
        NameChanger { session, since: self.since }
    }

    /// Takes in the lookup of a name that has come or gone in these folders, or asks for it if the answer had none.
    pub(super) async fn learn(self, name: &str, lookup: Option<Lookup>, folders: &[NodeId]) {
        let learned = match lookup {
            Some(lookup) => Ok(self.fs.note_lookup(path::of(name), lookup, self.asked)),
            None => self.fs.ask(path::of(name)).await,
        };
        let mut state = self.fs.state();
        if learned.is_err() {
            state.cache.clear();
        }
        folders.iter().for_each(|id| state.touch(*id));
    }
}
