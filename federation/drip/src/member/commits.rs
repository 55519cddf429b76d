//! Handles commits: the greatest version of a key is kept, and is passed on to all other peers once.

use super::{Action, Entries, FloodId, Member, Message, Now, Transaction};
use crate::entry::Entry;
use crate::id::NodeId;

/// Committed entries may take this multiple of the space that votes allow, because concurrent votes, and meshes that merge, do not know
/// each other's entries.
const COMMIT_LIMIT_FACTOR: usize = 2;

impl Member {
    /// A peer has sent entries. Those that are new here go on to the other peers as `onward` says.
    pub(super) fn committed(
        &mut self,
        now: Now,
        from: NodeId,
        entries: &Entries,
        onward: Option<(FloodId, u32)>,
        out: &mut Vec<Action>,
    ) {
        let news = entries.iter().filter(|entry| self.store_new(now, entry, out)).cloned();
        let news: Entries = news.collect();
        if news.is_empty() {
            return;
        }
        if let Some((flood, hops)) = onward {
            let (transaction, entries) = (Transaction::Update, news.clone());
            let message = Message::Commit { flood, hops, transaction, entries };
            self.send_to_others(Some(from), &message, out);
        }
        out.push(Action::Save(news.clone()));
        news.iter().for_each(|entry| self.overtaken(now, entry, out));
    }

    /// Stores an entry if it is greater than what is there.
    fn store_new(&mut self, now: Now, entry: &Entry, out: &mut Vec<Action>) -> bool {
        if !self.store.is_new(entry) || !self.store.has_room(entry, COMMIT_LIMIT_FACTOR) {
            return false;
        }
        let replaced = self.store.put(now.ms, entry.clone());
        // The writer of the new entry did not know the one that it replaces.
        if let Some(lost) = replaced.filter(|replaced| Some(replaced.version) > entry.base) {
            out.push(Action::Warn { lost, by: entry.version });
        }
        true
    }
}
