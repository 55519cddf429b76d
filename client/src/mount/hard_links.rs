//! Files with several names (ADR 91).

use gossamer_proto::hard_link::LinkId;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::v1::{self, mount_change::Kind, task};
use gossamer_proto::{level, name};

use super::{Inode, MountError, NameChanger, Session};
use crate::Client;

/// What an answer says about a file with hard links.
#[derive(Clone, Debug)]
pub struct LinkNote {
    /// One of its names, with the version of that. `None` if it has lost a name.
    pub name: Option<(String, u64)>,
    /// Its id, and the number of its names.
    pub file: v1::LinkedFile,
}

impl LinkNote {
    pub(super) fn of_listed(listed: &v1::Listed) -> Option<LinkNote> {
        listed.linked.map(|file| LinkNote { name: Some((listed.name.clone(), listed.version)), file })
    }

    /// Returns those of the changes in their order, and then that of the name.
    pub(super) fn of_lookup(name: &str, found: &v1::LookedUp) -> Vec<LinkNote> {
        let mut notes = Vec::new();
        for change in &found.changes {
            notes.extend(change.unlinked.map(|file| LinkNote { name: None, file }));
            notes.extend(
                change
                    .linked
                    .map(|file| LinkNote { name: Some((change.name.clone(), change.version)), file }),
            );
        }
        let version = found.record.as_ref().map_or(0, |record| record.version);
        notes.extend(found.linked.map(|file| LinkNote { name: Some((name.to_owned(), version)), file }));
        notes
    }
}

/// Makes and finds hard links.
pub struct HardLinks<'a>(pub &'a Client);

impl HardLinks<'_> {
    /// Gives the file `from` a further name for a mount, if it has this inode. [`MountError::TooLarge`] means that it has too many.
    pub async fn add_in(session: &Session, from: &str, inode: Inode, to: &str) -> Result<u64, MountError> {
        Ok(NameChanger { session, since: None }.link(from, inode, to).await?.version)
    }

    /// Whether the request that creates a file of this size can carry a further name.
    pub fn can_carry(&self, size: u64) -> bool {
        self.0.level() >= level::CARRIED_LINKS && size <= INLINE_BYTES as u64
    }

    /// Makes the next [`Session::create`] ask for a further name in the same folder. The file is created even if that is refused, so only a lookup tells.
    pub fn carry_in(mut session: Session, to: Option<&str>) -> Session {
        session.hard_link = to.map(Into::into);
        session
    }

    /// Gives a file a further name, outside any mount.
    pub async fn add(&self, link: v1::HardLink) -> Result<u64, MountError> {
        name::check_copy(&link.from, &link.to)?;
        self.0.change_mount(None, Kind::HardLink(link)).await
    }

    /// Lists the names of a file that this key may read. It has to be allowed to read something in `scope`.
    pub async fn list_names(&self, id: LinkId, scope: &str) -> Result<Vec<String>, MountError> {
        let question =
            v1::LookUp { folder: scope.to_owned(), link_id: id.0, knows_quotas: true, ..Default::default() };
        Ok(self.ask(question).await?.linked_names)
    }

    /// Passes on the files in a scope that `key` reads only under another of their names. This key has to own the scope.
    pub async fn find_indirect(
        &self,
        key: &str,
        scope: &str,
        mut each: impl FnMut(String),
    ) -> Result<(), MountError> {
        let mut next = Some(String::new());
        while let Some(after) = next {
            let linked_access = Some(v1::LinkedAccess { key: key.to_owned(), after });
            let question = v1::LookUp {
                folder: scope.to_owned(),
                linked_access,
                knows_quotas: true,
                ..Default::default()
            };
            let page = self.ask(question).await?;
            page.linked_names.into_iter().for_each(&mut each);
            next = page.linked_next;
        }
        Ok(())
    }

    async fn ask(&self, question: v1::LookUp) -> Result<Box<v1::LookedUp>, MountError> {
        let mut budget = self.0.mount_budget();
        Ok(Box::pin(self.0.ask_for(task::Kind::LookUp(question), &mut budget)).await?)
    }
}
