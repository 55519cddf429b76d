//! Removes, renames and links names. The same request can bring the changes that a mount's cache lacks (ADR 170).

use gossamer_proto::history::bucket_of;
use gossamer_proto::mount;
use gossamer_proto::name::{self, internal};
use gossamer_proto::v1::{self, mount_change::Kind, outcome, task};

use super::cluster::read_version;
use super::{Cursor, Inode, Lookup, MountError, Replace, Session};
use crate::Condition;
use crate::bucket_safeguards::Safeguards;
use crate::folders::is_bucket;

/// Changes names in a session, each with one request.
#[derive(Clone, Copy)]
pub struct NameChanger<'a> {
    /// Fences the changes.
    pub session: &'a Session,
    /// If set, each change asks for a lookup with the feed since then.
    pub since: Option<Cursor>,
}

/// A change that the cluster has made.
#[derive(Debug)]
pub struct ChangedName {
    /// The version that was written or removed.
    pub version: u64,
    /// Covers this change, and everything that was acknowledged before it was sent. A leader of 0.4.0 leaves it out.
    pub lookup: Option<Lookup>,
}

impl NameChanger<'_> {
    /// As [`Session::remove`]. The lookup is that of the removed name.
    pub async fn remove(self, name: &str) -> Result<ChangedName, MountError> {
        let record = if is_bucket(name) {
            internal::settings(bucket_of(name))
        } else {
            name::check_record(name)?;
            let is_at_top = mount::parent(name).is_none() && !internal::is_internal(name);
            if is_at_top && self.session.volume.folder().is_empty() {
                Box::pin(self.session.keep_bucket(name)).await?;
            }
            name.to_owned()
        };
        let task = |operation, follow_up| {
            task::Kind::Delete(v1::Delete { operation, name: record, follow_up, ..Default::default() })
        };
        self.send(name, task).await
    }

    /// As [`Session::rename`]. The lookup is that of `from`.
    pub async fn rename(self, from: &str, to: &str, replace: Replace) -> Result<ChangedName, MountError> {
        if bucket_of(from) != bucket_of(to) {
            let client = &self.session.volume.client;
            // Programs answer `CannotMove` by copying.
            return Err(match Box::pin(Safeguards::find_left_behind(client, from, to)).await? {
                Some(safeguards) => MountError::Denied(safeguards.explain_refusal()),
                None => MountError::CannotMove,
            });
        }
        name::check_copy(from, to)?;
        let if_absent = replace == Replace::Never;
        if name::is_folder(from) {
            let moved =
                v1::MoveFolder { from: from.to_owned(), to: to.to_owned(), if_absent, may_take_steps: true };
            return self.change(from, Kind::MoveFolder(moved)).await;
        }
        let task = |operation, follow_up| {
            task::Kind::Copy(v1::Copy {
                operation,
                from: from.to_owned(),
                to: to.to_owned(),
                condition: if_absent.then(|| Condition::IfAbsent.into()),
                remove: true,
                from_version: 0,
                follow_up,
            })
        };
        self.send(from, task).await.map_err(MountError::of_new_name)
    }

    /// As [`HardLinks::add_in`](super::HardLinks::add_in). The lookup is that of `to`.
    pub async fn link(self, from: &str, inode: Inode, to: &str) -> Result<ChangedName, MountError> {
        let link = v1::HardLink { from: from.to_owned(), inode: inode.0, to: to.to_owned(), replaces: 0 };
        self.change(to, Kind::HardLink(link)).await.map_err(MountError::of_new_name)
    }

    async fn change(self, name: &str, kind: Kind) -> Result<ChangedName, MountError> {
        let change = Some(v1::MountChange { kind: Some(kind) });
        let task =
            |operation, follow_up| task::Kind::ChangeMount(v1::ChangeMount { operation, change, follow_up });
        Box::pin(self.send(name, task)).await
    }

    /// Sends a change, after which `name` is looked up.
    async fn send(
        self,
        name: &str,
        task: impl FnOnce(Option<v1::Operation>, Option<Box<v1::FollowUp>>) -> task::Kind + Send,
    ) -> Result<ChangedName, MountError> {
        let volume = &self.session.volume;
        let path = name.trim_end_matches('/');
        let follow_up = self.since.map(|since| {
            let folder = volume.folder().to_owned();
            Box::new(v1::FollowUp { name: path.to_owned(), folder, since: Some(since.encode()) })
        });
        let asking = volume.client.ask_as(Some(self.session.id()), |operation| task(operation, follow_up));
        match self.session.noting_end(asking.await)? {
            outcome::Kind::FollowedUp(answer) => {
                let v1::FollowedUp { version, found } = *answer;
                // The change has been made, even if the lookup makes no sense.
                let lookup = found.and_then(|mut found| {
                    volume.writable().note(volume.folder(), &mut found);
                    volume.read_lookup(path, found).ok()
                });
                Ok(ChangedName { version, lookup })
            }
            plain => Ok(ChangedName { version: read_version(&plain)?, lookup: None }),
        }
    }
}
