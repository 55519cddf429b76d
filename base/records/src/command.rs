//! Which files a command of the log is about, and which content it carries.

use bytes::Bytes;

use crate::mount;
use crate::v1::{self, command::Kind, history_change, mount_change};

impl v1::Command {
    /// Returns the changes of a transaction. Any other command is its own only change.
    pub fn changes(&self) -> &[v1::Command] {
        match &self.kind {
            Some(Kind::Transaction(transaction)) => &transaction.changes,
            _ => std::slice::from_ref(self),
        }
    }

    /// Like [`Command::changes`](v1::Command::changes), to alter them.
    pub fn changes_mut(&mut self) -> &mut [v1::Command] {
        match self.kind {
            Some(Kind::Transaction(ref mut transaction)) => &mut transaction.changes,
            _ => std::slice::from_mut(self),
        }
    }

    /// Returns the names of the files that the command affects. A batch has each name at most once.
    pub fn affected_names(&self) -> impl Iterator<Item = &str> {
        self.changes().iter().flat_map(v1::Command::own_names)
    }

    fn own_names(&self) -> impl Iterator<Item = &str> {
        let (name, other) = match &self.kind {
            Some(Kind::Put(put)) => (Some(&put.name), put.carried_name()),
            Some(Kind::Commit(commit)) => (Some(&commit.name), None),
            Some(Kind::Remove(remove)) => (Some(&remove.name), None),
            Some(Kind::CopyFile(copy)) => (Some(&copy.from), Some(&copy.to).filter(|to| **to != copy.from)),
            Some(Kind::Mount(v1::MountChange { kind: Some(mount_change::Kind::KeepOpen(keep)) })) => {
                (Some(&keep.to), None)
            }
            Some(Kind::Mount(v1::MountChange { kind: Some(mount_change::Kind::FinishSave(finish)) })) => {
                (Some(&finish.name), None)
            }
            Some(Kind::Mount(v1::MountChange { kind: Some(mount_change::Kind::SetTop(set)) })) => {
                (Some(&set.folder), None)
            }
            Some(Kind::Mount(v1::MountChange { kind: Some(mount_change::Kind::HardLink(link)) })) => {
                (Some(&link.from), Some(&link.to))
            }
            Some(Kind::History(change)) => match &change.kind {
                Some(history_change::Kind::RemoveVersion(remove)) => (Some(&remove.name), None),
                Some(history_change::Kind::DropLost(lost)) => (Some(&lost.name), None),
                _ => (None, None),
            },
            _ => (None, None),
        };
        name.into_iter().chain(other).map(String::as_str).chain(self.left_folder())
    }

    /// Returns the folder out of which a mount removes or moves something. It gets a record if it would vanish otherwise.
    pub fn left_folder(&self) -> Option<&str> {
        self.operation.as_ref().filter(|operation| operation.mount != 0 && !operation.rolls_back)?;
        mount::parent(match self.kind.as_ref()? {
            Kind::Remove(remove) => &remove.name,
            Kind::CopyFile(copy) if copy.remove => &copy.from,
            _ => &self.moved_folder()?.from,
        })
    }

    /// Whether the command numbers its records itself, or affects names that are not known beforehand. No other may be in its batch.
    pub fn needs_own_batch(&self) -> bool {
        use mount_change::Kind::{ContinueMove, MoveFolder};
        match &self.kind {
            Some(Kind::Mount(change)) => matches!(change.kind, Some(MoveFolder(_) | ContinueMove(_))),
            other => matches!(other, Some(Kind::Transaction(_))),
        }
    }

    /// Returns the move of a folder.
    pub fn moved_folder(&self) -> Option<&v1::MoveFolder> {
        match &self.kind {
            Some(Kind::Mount(v1::MountChange { kind: Some(mount_change::Kind::MoveFolder(moved)) })) => {
                Some(moved)
            }
            _ => None,
        }
    }

    /// Returns the name of the file that a mount changes in place. That change reaches all [names](crate::hard_link) of the file.
    pub fn revised_name(&self) -> Option<&str> {
        let (name, revision) = match self.kind.as_ref()? {
            Kind::Put(put) => (&put.name, put.revision.as_ref()?),
            Kind::Commit(commit) => (&commit.name, commit.revision.as_ref()?),
            _ => return None,
        };
        (revision.kind() != v1::RevisionKind::New).then_some(name.as_str())
    }

    /// Returns the chunks that come with the command: small files, patches and hash trees. The log may have their only copy.
    pub fn inline_chunks(&self) -> impl Iterator<Item = &Bytes> {
        self.changes().iter().filter_map(v1::Command::own_chunk)
    }

    fn own_chunk(&self) -> Option<&Bytes> {
        let content = match self.kind.as_ref()? {
            Kind::Put(put) => &put.data,
            Kind::Commit(v1::Commit { revision: Some(revision), .. }) if !revision.tree.is_empty() => {
                &revision.tree
            }
            Kind::Commit(commit) => &commit.tree,
            _ => return None,
        };
        Some(content).filter(|content| !content.is_empty())
    }
}
