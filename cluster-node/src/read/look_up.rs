//! Looks up a name for a mount, and tells it what has changed. So one round trip validates its whole cache.

use gossamer_proto::hard_link::LinkId;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::name;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{self, Code, outcome};
use prost::Message;

use super::folder_times::FolderTimes;
use super::serve::{Server, hide_former_name};
use crate::steal::answer::{Answer, awaiting_move, definite, unavailable};
use crate::storage::catalogue::hard_links::{HardLinks, IndirectPage};
use crate::storage::kv::backend::BackendError;

/// Maximum bytes of changes in one answer, about 10,000 of them. A mount that is further behind drops its cache.
const MAX_SENT_BYTES: usize = 2 << 20;
/// Maximum bytes of the feed that are searched for them.
const MAX_SEARCHED_BYTES: usize = 16 << 20;
/// Maximum number of writable scopes in one answer. A mount whose key has more learns of a missing right only from a refused change.
const MAX_WRITABLE_SCOPES: usize = 1024;

impl Server {
    /// Checks the rights, and looks up. The caller has applied everything that was acknowledged before the request. Blocks.
    pub(crate) fn judge_and_look_up(&self, by: u64, task: v1::LookUp) -> Answer {
        self.judge(by, &v1::task::Kind::LookUp(task)).answer
    }

    /// The caller has passed a read barrier. Blocks.
    pub(super) fn look_up(&self, by: u64, task: &v1::LookUp) -> Answer {
        if let Err(error) = name::check_prefix(&task.name).and_then(|()| name::check_prefix(&task.folder)) {
            return definite(Code::Invalid, error);
        }
        // Such a mount would accept writes that a quota then refuses.
        if !task.knows_quotas {
            return definite(
                Code::Refused,
                "mounts of gossamer 0.3.0 are no longer supported; upgrade this program",
            );
        }
        if let Some(half) = self.node.catalogue.moves().find_half_done(&task.name) {
            return Answer::Done(outcome::Kind::Failure(awaiting_move(half.stepped_at)));
        }
        self.looked_up(by, task)
            .map_or_else(unavailable, |found| Answer::Done(outcome::Kind::LookedUp(Box::new(found))))
    }

    fn looked_up(&self, by: u64, task: &v1::LookUp) -> Result<v1::LookedUp, BackendError> {
        // This comes first, so that rights and records are at least as new.
        let index = self.node.catalogue.applied().at.map_or(0, |at| at.index);
        let access = self.node.catalogue.access().ok_or(BackendError::Replacing)?;
        let may_read = |name: &str| access.clients.rights(by, name).has(Rights::READ);
        let since = task.since.filter(|since| since.epoch == self.node.member.epoch && since.index <= index);
        // A mount that drops its cache has to look up the names of a move, and so sees no half of it.
        let moves = self.node.catalogue.moves();
        let since = since.filter(|since| !moves.has_moved_since(since.index, &task.folder));
        let changes = since.and_then(|since| {
            self.changes_between(since.index, index, |name| name.starts_with(&task.folder) && may_read(name))
        });
        let times = FolderTimes(&self.node.catalogue);
        let folder_times = match (&changes, since) {
            (Some(changes), Some(since)) => times.find_changed(changes, &task.folder, since.index)?,
            _ => None,
        };
        let changes = changes.filter(|_| folder_times.is_some());
        let mut found = v1::LookedUp {
            // Mounts of 0.4.0 read this.
            has_folder_times: true,
            folder_times: folder_times.unwrap_or_default(),
            position: Some(v1::FeedPosition { epoch: self.node.member.epoch, index }),
            is_complete: changes.is_some(),
            changes: changes.unwrap_or_default(),
            ..Default::default()
        };
        if !access.clients.rights(by, &task.folder).has(Rights::WRITE) {
            let scopes = access.clients.scopes_with(by, Rights::WRITE, &task.folder);
            found.writable = (scopes.len() <= MAX_WRITABLE_SCOPES)
                .then(|| v1::WritableScopes { scopes: scopes.into_iter().map(str::to_owned).collect() });
        }
        let mounts = self.node.catalogue.mounts();
        let exclusive =
            mounts.all().filter(|session| session.exclusive.is_some()).map(|session| &session.folder);
        found.exclusive_folders = exclusive
            .filter_map(|folder| match task.folder.starts_with(folder) {
                true => Some(&task.folder),
                false => folder.starts_with(&task.folder).then_some(folder),
            })
            .filter(|folder| may_read(folder))
            .cloned()
            .collect();
        if task.named_at > 0 {
            let moved_to = moves.follow(&task.name, task.named_at);
            found.moved_to =
                moved_to.filter(|name| name.starts_with(&task.folder) && may_read(name)).unwrap_or_default();
        }
        if task.lists_buckets {
            found.buckets = self.node.catalogue.buckets_for(&access.clients, by)?;
        }
        if !task.name.is_empty() {
            let folder = format!("{}/", task.name);
            found.is_folder = self.node.catalogue.has_folder_for(&access.clients, by, &folder)?;
            if !task.name.contains('/') && may_read(&folder) {
                found.top = self.node.catalogue.top(&folder)?;
                // A key that does not own a bucket cannot keep it from vanishing with its last file, but its own mount still has it.
                found.is_folder |= found.top.is_some() && folder == task.folder;
            }
            if found.is_folder {
                found.folder_times.extend(times.find(&folder)?);
            }
            let name = if found.is_folder { &folder } else { &task.name };
            found.record = self.node.catalogue.file(name)?.filter(|_| may_read(name)).map(hide_former_name);
        }
        let links = HardLinks(&self.node.catalogue);
        if let Some(record) = &found.record {
            found.linked = links.describe(record)?;
        }
        if task.link_id != 0 {
            found.linked_names = links.list_names(LinkId(task.link_id))?;
            found.linked_names.retain(|name| may_read(name));
        } else if let Some(asked) = &task.linked_access
            && let Some((key, _)) = access.clients.named(&asked.key)
            && access.clients.rights(by, &task.folder).has(Rights::OWN)
        {
            let IndirectPage { names, next } =
                links.find_indirect(&access.clients, key, &task.folder, &asked.after)?;
            found.linked_names = names;
            found.linked_next = next.filter(|next| may_read(next));
        }
        if let Some(small) = found.record.as_ref().filter(|record| record.size <= INLINE_BYTES as u64)
            && let Ok(hash) = Hash::try_from(&small.chunks[..])
        {
            // Without the content, the mount asks for it when it is read.
            found.data = self.node.chunks.get_checked(&hash).ok().flatten().unwrap_or_default();
        }
        Ok(found)
    }

    /// `None` if the feed lacks some of the changes, or there are too many.
    fn changes_between(
        &self,
        mut after: u64,
        upto: u64,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Option<Vec<v1::Change>> {
        let (mut changes, mut searched, mut sent) = (Vec::new(), 0, 0);
        while after < upto {
            let piece = self.node.changes.read(after).filter(|piece| piece.last > after)?;
            (after, searched) = (piece.last, searched + piece.changes.len());
            let wanted = piece.only(&is_wanted).changes;
            sent += wanted.len();
            if sent > MAX_SENT_BYTES || searched > MAX_SEARCHED_BYTES {
                return None;
            }
            // A mount orders writes by their versions, and shows no tags or ACLs, whose changes keep the version.
            let is_new = |change: &v1::Change| !change.is_merge || change.version == change.index;
            let decoded = v1::Changes::decode(wanted).ok()?.changes.into_iter();
            changes.extend(decoded.filter(|change| change.index <= upto).filter(is_new));
        }
        Some(changes)
    }
}
