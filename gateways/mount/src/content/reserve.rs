//! Reserves room for a change before the mount accepts it (ADR 121). Below level 5, every change is accepted without that.
//!
//! # Invariants
//! - No turn is held while the cluster is asked, because a refusal makes the mount store its drafts.
//! - While spare room lasts, no call waits for the cluster.

use std::ops::Range;
use std::sync::Arc;

use gossamer_client::mount::{CHUNK_BYTES, File, MountError, Reserving};
use gossamer_proto::history::bucket_of;
use gossamer_proto::patch::{RANGE_HEAD_BYTES, chunks_in};
use gossamer_proto::v1::{Room, RoomUse};
use rustix::io::{Errno, Result};

use super::account::{Account, Hold, Request};
use super::overlay::Overlay;
use super::write::Position;
use crate::error::errno_of;
use crate::node::{Node, NodeId, Place};
use crate::state::{FileSystem, State, Turn};

/// What a stored change takes of a disk beside its content.
const RECORD_BYTES: u64 = 4096;

/// A change of a file's content.
#[derive(Clone, Copy)]
pub(super) enum Change {
    /// Of so many bytes.
    Write(Position, u64),
    /// The same from a mapping. The kernel has accepted it, so it may overdraw the account.
    WriteBack(u64, u64),
    /// To this size. A hole takes nothing of the disks.
    Resize(u64),
    /// To at least this size.
    Allocate(u64),
    /// Up to this offset, with chunks of another file. They count against the quota, and take nothing of the disks.
    Share(u64),
}

/// Gets room for the calls of a mount.
#[derive(Clone, Copy)]
pub(crate) struct Reserver<'a>(pub(crate) &'a Arc<FileSystem>);

impl Reserver<'_> {
    /// Returns the turn of a file, and the room that its draft lacks for a change.
    pub(super) async fn prepare_change(self, id: NodeId, change: Change) -> Result<(Turn, Option<Hold>)> {
        // A shorter file needs room only under S3 versioning, of which a mount learns by asking.
        if let Change::Resize(1..) = change
            && let Some(account) = self.find_account(id)?.filter(|account| !account.is_current())
        {
            Box::pin(self.renew(id, account)).await?;
        }
        let mut refusal = None;
        loop {
            let turn = self.0.turn(id).await?;
            self.0.state().admit(id)?;
            let Some(account) = self.find_account(id)? else { return Ok((turn, None)) };
            let keeps_versions = account.keeps_versions();
            let patched_chunks = self.count_patched_chunks(id, change).await?;
            let (room, usage) =
                self.0.with_node(id, |node| change.weigh(node, keeps_versions, patched_chunks))?;
            if let Some(hold) = self.take(&account, room) {
                return Ok((turn, Some(hold)));
            }
            if let Some(errno) = refusal {
                return account.overdraw(room).map(|hold| (turn, Some(hold))).ok_or(errno);
            }
            drop(turn);
            match Box::pin(self.demand(id, &account, room, usage)).await {
                Err(errno @ (Errno::NOSPC | Errno::DQUOT)) if matches!(change, Change::WriteBack(..)) => {
                    refusal = Some(errno);
                }
                answer => answer?,
            }
        }
    }

    /// Returns the room for something new in a folder: so many files, with so many bytes. As on a local disk, it needs no free space.
    pub(crate) async fn prepare_name(self, folder: NodeId, files: u64, bytes: u64) -> Result<Option<Hold>> {
        let Some(account) = self.find_account(folder)? else { return Ok(None) };
        let room = Room { bytes, files, disk_bytes: bytes + RECORD_BYTES };
        loop {
            if let Some(hold) = self.take(&account, room) {
                return Ok(Some(hold));
            }
            Box::pin(self.demand(folder, &account, room, RoomUse::Overwrite)).await?;
        }
    }

    /// Gives back the room that this mount no longer needs. What fails is left for the next call.
    pub(crate) async fn return_surplus(self) {
        let accounts: Vec<_> = self.0.state().accounts.values().cloned().collect();
        for account in accounts {
            let _asking = account.asking.lock().await;
            if let Some(request) = account.find_surplus() {
                let _ = ask(self.0, &account, request).await;
            }
        }
        self.0.state().accounts.retain(|_, account| Arc::strong_count(account) > 1 || !account.is_closed());
    }

    /// The same, as if the mount had been idle.
    pub(crate) async fn return_spare(self) {
        self.0.state().accounts.values().for_each(|account| account.expire_spare());
        self.return_surplus().await;
    }

    /// `None` below the level of reservations, and for the folder of all buckets.
    fn find_account(self, id: NodeId) -> Result<Option<Arc<Account>>> {
        let mut state = self.0.state();
        let bucket = bucket_of(&state.node(id)?.path).to_owned();
        if bucket.is_empty() || !self.0.has_reservations() {
            return Ok(None);
        }
        Ok(Some(state.accounts.entry(bucket).or_insert_with_key(|bucket| Account::new(bucket)).clone()))
    }

    /// Returns how many chunks the commit may have to store anew because they have earlier patches.
    async fn count_patched_chunks(self, id: NodeId, change: Change) -> Result<u64> {
        let found = self.0.with_node(id, |node| {
            let base = node.file.as_ref().filter(|base| base.is_patched())?;
            let rewrites =
                matches!(change, Change::Share(_)) || may_rewrite(node, base, change.find_range(node)?);
            rewrites.then(|| (base.clone(), node.patched_chunks))
        })?;
        let Some((base, known)) = found else { return Ok(0) };
        let version = base.entry().version;
        if let Some((_, count)) = known.filter(|(of, _)| *of == version) {
            return Ok(count);
        }
        let counted = Box::pin(self.0.volume.count_patched_chunks(&base)).await;
        let count = counted.map_err(errno_of(&base.entry().name))?;
        self.0.with_node(id, |node| node.patched_chunks = Some((version, count)))?;
        Ok(count)
    }

    /// Takes spare room, and asks for more before it runs out.
    fn take(self, account: &Arc<Account>, room: Room) -> Option<Hold> {
        let hold = account.take(room)?;
        if account.runs_low()
            && let Ok(asking) = account.asking.clone().try_lock_owned()
        {
            let account = account.clone();
            self.0.detach(async move |fs| {
                let _asking = asking;
                ask(&fs, &account, Request::Renew).await.map(drop)
            });
        }
        Some(hold)
    }

    /// Waits for new spare room, which may be none.
    async fn renew(self, id: NodeId, account: Arc<Account>) -> Result<()> {
        let renewing = self.0.detach(async move |fs| {
            let _asking = account.asking.lock().await;
            let answer = ask(&fs, &account, Request::Renew).await?;
            answer.map_err(errno_of(&fs.path_of(id)))
        });
        renewing.result().await
    }

    /// Waits until the cluster has granted this room. Another call may take it first.
    async fn demand(self, id: NodeId, account: &Arc<Account>, room: Room, usage: RoomUse) -> Result<()> {
        let account = account.clone();
        let demanding = self.0.detach(async move |fs| {
            let _asking = account.asking.lock().await;
            if account.has_spare(room) {
                return Ok(());
            }
            let had_drafts = !fs.state().dirty.is_empty();
            let mut answer = ask(&fs, &account, Request::Need(room, usage)).await?;
            if had_drafts && matches!(answer, Err(MountError::NoSpace(_))) {
                // Drafts hold the most that they can take, and free nothing before they are stored. Their own calls report their errors.
                let _ = fs.commit_all().await;
                answer = ask(&fs, &account, Request::Need(room, usage)).await?;
            }
            answer.map_err(errno_of(&fs.path_of(id)))
        });
        demanding.result().await
    }
}

/// The caller has locked [`Account::asking`]. The inner error is the cluster's refusal, which is not logged yet.
async fn ask(
    fs: &FileSystem,
    account: &Account,
    request: Request,
) -> std::result::Result<std::result::Result<(), MountError>, Errno> {
    loop {
        let session = fs.session().await?;
        let reserve = account.begin_request(request);
        match Reserving(&session).reserve(reserve.clone()).await {
            Err(MountError::Ended) if session.is_ended() => {}
            answer => return Ok(answer.map(|answer| account.note_answer(&reserve, answer))),
        }
    }
}

/// Whether the draft of a node may be stored as whole chunks once this range is written, too.
fn may_rewrite(node: &Node, base: &File, range: Range<u64>) -> bool {
    let content = node.draft.as_deref().map(|draft| &draft.content);
    let is_cut = content.is_some_and(|content| content.kept() < base.entry().size);
    if is_cut || node.has_staged() || range.start > node.size() {
        return true;
    }
    let size = node.size().max(range.end);
    // In memory, a range has a larger overhead than in a patch.
    let earlier_bytes = content.map_or(0, Overlay::memory_bytes);
    let bytes = earlier_bytes + (range.end - range.start) + RANGE_HEAD_BYTES as u64;
    !base.takes_patches(bytes, count_chunks_with(node, range), size)
}

/// How many chunks of a node have unstored changes once this range is written, too.
fn count_chunks_with(node: &Node, range: Range<u64>) -> u64 {
    match &node.draft {
        Some(draft) => draft.content.count_chunks_with(range),
        None => chunks_in(range).count() as u64,
    }
}

impl Change {
    /// The bytes that it writes.
    fn find_range(self, node: &Node) -> Option<Range<u64>> {
        match self {
            Change::Write(Position::At(offset), length) | Change::WriteBack(offset, length) => {
                Some(offset..offset + length)
            }
            Change::Write(Position::End(_), length) => Some(node.size()..node.size() + length),
            Change::Resize(_) | Change::Allocate(_) | Change::Share(_) => None,
        }
    }

    /// Returns what the draft of a node has to hold beyond its present room.
    fn weigh(self, node: &Node, keeps_versions: bool, patched_chunks: u64) -> (Room, RoomUse) {
        let draft = node.draft.as_deref();
        let held = draft.and_then(|draft| draft.hold.as_ref()).map(Hold::room).unwrap_or_default();
        let weigh_write = |range: Range<u64>| {
            let size = node.size().max(range.end);
            let kept = draft.map_or(node.entry.size, |draft| draft.content.kept());
            let usage = if range.end <= kept { RoomUse::Overwrite } else { RoomUse::Growth };
            // A commit may rewrite each chunk in which a byte has changed.
            let chunks = count_chunks_with(node, range) + patched_chunks.min(kept.div_ceil(CHUNK_BYTES));
            (size, size.min(chunks * CHUNK_BYTES) + RECORD_BYTES, usage)
        };
        let (size, disk_bytes, usage) = match self {
            Change::Write(..) | Change::WriteBack(..) => {
                weigh_write(self.find_range(node).unwrap_or_default())
            }
            Change::Share(end) => weigh_write(end..end),
            Change::Resize(size) => (size, 0, RoomUse::Growth),
            Change::Allocate(size) => {
                (node.size().max(size), held.disk_bytes + size.saturating_sub(node.size()), RoomUse::Growth)
            }
        };
        let names = u64::from(node.names());
        let (bytes, files) = match node.place {
            Place::Delayed => (size, 1),
            Place::Stored if keeps_versions => (size * names, names),
            Place::Stored => (size.saturating_sub(node.entry.size) * names, 0),
            // A deleted file that is still open counts against no quota.
            _ => (0, 0),
        };
        (Room { bytes, files, disk_bytes } - held, usage)
    }
}

impl State {
    /// Lets the draft of a node hold this room until it is stored. Begins one if there is none.
    pub(crate) fn add_hold(&mut self, id: NodeId, hold: Option<Hold>) -> Result<()> {
        self.edit(id, |draft| match (&mut draft.hold, hold) {
            (Some(own), Some(more)) => own.absorb(more),
            (own @ None, more) => *own = more,
            (Some(_), None) => {}
        })
    }
}
