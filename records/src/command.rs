//! Which files a command of the log is about.

use crate::v1::{self, command::Kind, history_change};

impl v1::Command {
    /// Returns the names of the files that the command affects. A batch has each name at most once.
    pub fn affected_names(&self) -> impl Iterator<Item = &str> {
        let (name, other) = match &self.kind {
            Some(Kind::Put(put)) => (Some(&put.name), None),
            Some(Kind::Commit(commit)) => (Some(&commit.name), None),
            Some(Kind::Remove(remove)) => (Some(&remove.name), None),
            Some(Kind::CopyFile(copy)) => (Some(&copy.from), Some(&copy.to).filter(|to| **to != copy.from)),
            Some(Kind::History(change)) => match &change.kind {
                Some(history_change::Kind::RemoveVersion(remove)) => (Some(&remove.name), None),
                Some(history_change::Kind::DropLost(lost)) => (Some(&lost.name), None),
                _ => (None, None),
            },
            _ => (None, None),
        };
        name.into_iter().chain(other).map(String::as_str)
    }
}
